"""The addresses under which the dashboard may be reached: the Host check, and operation behind a reverse proxy.

The Host check stops DNS rebinding, in which another site points its own name at the dashboard's address. No
X-Forwarded header is ever trusted. Behind a proxy, the operator states the public URL instead.
"""

import ipaddress
import re
from collections.abc import Iterable
from typing import Final
from urllib.parse import unquote_to_bytes
from wsgiref.types import StartResponse, WSGIApplication, WSGIEnvironment

from flask import Request
from werkzeug.exceptions import BadRequest, Forbidden

from glassraft.errors import ConfigError
from glassraft.util.secret_hiding import hide_if_secret

_HOST_HEADER: Final = re.compile(r"(?:\[(?P<ipv6>[0-9a-f:.]+)\]|(?P<name>[a-z0-9._-]+?)\.?)(?::\d{1,5})?")
_PROXY_HEADERS: Final = ("Forwarded", "Via", "X-Forwarded-For", "X-Forwarded-Host", "X-Forwarded-Proto", "X-Real-IP")


class HostPolicy:
    """The host names and the public URL of one dashboard."""

    def __init__(self, allowed_hosts: Iterable[str], public_url: str | None, trust_loopback: bool) -> None:
        """Raise `ConfigError` if a name or the URL is malformed."""
        names = [allowed_hosts] if isinstance(allowed_hosts, str) else allowed_hosts
        self._names = [_parse_allowed_host(name) for name in names]
        self._trust_loopback = trust_loopback is True  # A setting such as "false" must not admit anyone.
        self._scheme = self._prefix = ""
        self.public_origin = ""
        if public_url is not None:
            match = re.fullmatch(r"(https?)://([^/?#]+)((?:/[^/?#\\]+)*)/?", public_url)
            if match is None or not _parse_host(match[2]):
                raise ConfigError(
                    "the dashboard's public URL must look like https://example.org/path, "
                    f"not {hide_if_secret(public_url)!r}"
                )
            self._scheme, self._prefix = match[1], unquote_to_bytes(match[3]).decode("latin-1")  # as in PEP 3333
            self.public_origin = f"{match[1]}://{match[2].lower()}".removesuffix(
                ":443" if match[1] == "https" else ":80"
            )
            self._names.append(_parse_host(match[2]))

    def check_host(self, request: Request) -> None:
        """Raise `BadRequest` unless the Host header is an IP address, localhost or an allowed name."""
        host = _parse_host(request.headers.get("Host", ""))
        if not host:
            raise BadRequest("the Host header is missing or malformed")
        is_listed = any(name in ("*", host) or (name[0] == "." and f".{host}".endswith(name)) for name in self._names)
        if not (is_listed or is_loopback_host(host) or _parse_ip_address(host)):
            raise BadRequest(
                f"{host} is not one of this dashboard's host names: add it with --allow-host, or with allowed_hosts "
                "in create_app"
            )

    def check_login_is_waived(self, request: Request) -> None:
        """Raise `Forbidden` unless `trust_loopback` is set and the request seems to come from this host."""
        if not self._trust_loopback:
            raise Forbidden(
                "this dashboard has no login, so it admits no visitor: pass login or authorize to create_app, or "
                "trust_loopback=True to admit every user of this host and every visitor of a proxy on it "
                "(see docs/how-to/dashboard.md)"
            )
        if not self._appears_local(request):
            raise Forbidden(
                "this dashboard has no login, and trust_loopback admits only a browser on its own host: open it as "
                "localhost, or pass login or authorize to create_app (see docs/how-to/dashboard.md)"
            )

    def _appears_local(self, request: Request) -> bool:
        """Return whether a request came from this host with no sign of a proxy, which may relay anyone's requests."""
        peer = request.remote_addr or ""
        return (
            _parse_ip_address(peer) is not None
            and is_loopback_host(peer)
            and is_loopback_host(_parse_host(request.headers.get("Host", "")))
            and not self.public_origin
            and not any(header in request.headers for header in _PROXY_HEADERS)
        )

    def wrap(self, application: WSGIApplication) -> WSGIApplication:
        """Return a WSGI application that presents the public URL's scheme and path to `application`."""

        def at_public_url(environ: WSGIEnvironment, start_response: StartResponse) -> Iterable[bytes]:
            path = environ.get("SCRIPT_NAME", "") + environ.get("PATH_INFO", "")
            has_prefix = self._prefix and f"{path}/".startswith(f"{self._prefix}/")
            changes = {"wsgi.url_scheme": self._scheme}
            if self._prefix:
                rest = path.removeprefix(self._prefix) if has_prefix else environ.get("PATH_INFO", "")
                changes |= {"SCRIPT_NAME": self._prefix, "PATH_INFO": rest}
            return application(environ | changes, start_response)

        return at_public_url if self.public_origin else application


def is_loopback_host(host: str) -> bool:
    """Return whether `host` is a loopback address or localhost. DNS is not consulted, because it can change."""
    address = _parse_ip_address(host)
    if address is None:
        return host == "localhost" or host.endswith(".localhost")
    return (getattr(address, "ipv4_mapped", None) or address).is_loopback


def _parse_ip_address(host: str) -> ipaddress.IPv4Address | ipaddress.IPv6Address | None:
    try:
        return ipaddress.ip_address(host)
    except ValueError:
        return None


def _parse_host(header: str) -> str:
    """Return the host in HOST or HOST:PORT, in lower case, or "" if the text is malformed."""
    match = _HOST_HEADER.fullmatch(header.lower())
    return "" if match is None else match["ipv6"] or match["name"]


def _parse_allowed_host(text: str) -> str:
    name = text if text == "*" else _parse_host(text)
    if not name:
        raise ConfigError(
            f"{text!r} is not a host name: use a name such as jobs.example.org, or .example.org to include subdomains"
        )
    return name
