"""Protection against other sites: cross-site request forgery, framing, injected scripts and open redirects.

A form is accepted only if the browser does not report it as coming from another origin, and if it repeats the random
token in the visitor's cookie. Neither check needs a secret key, so every process of a server accepts every form.
"""

import hmac
import re
import secrets
from typing import Final, TypedDict

from flask import g, request
from werkzeug.exceptions import Forbidden
from werkzeug.urls import iri_to_uri
from werkzeug.wrappers import Response

CSRF_COOKIE: Final = "glassraft_csrf"
CSRF_FIELD: Final = "csrf_token"
SAFE_METHODS: Final = frozenset({"GET", "HEAD", "OPTIONS"})
MAX_REQUEST_BYTES: Final = 64 * 1024

SECURITY_HEADERS: Final = {
    "Content-Security-Policy": (
        "default-src 'none'; script-src 'self'; style-src 'self'; img-src 'self' data:; connect-src 'self'; "
        "form-action 'self'; base-uri 'none'; frame-ancestors 'none'"
    ),
    "Cross-Origin-Opener-Policy": "same-origin",
    "Cross-Origin-Resource-Policy": "same-origin",
    "Referrer-Policy": "same-origin",  # With no-referrer, browsers would send forms with "Origin: null".
    "X-Content-Type-Options": "nosniff",
    "X-Frame-Options": "DENY",
}

_TOKEN: Final = re.compile(r"[0-9a-f]{64}")


class CookieOptions(TypedDict):
    path: str
    secure: bool
    httponly: bool
    samesite: str


def cookie_options() -> CookieOptions:
    """Return the attributes that confine a cookie to the dashboard, wherever it is mounted."""
    return {"path": request.script_root or "/", "secure": request.is_secure, "httponly": True, "samesite": "Lax"}


def csrf_token() -> str:
    """Return the value for a form's `csrf_token` field."""
    token: str = _read_token_cookie() or g.setdefault("new_csrf_token", secrets.token_hex(32))
    return token


def check_form_is_ours(public_origin: str) -> None:
    """Raise `Forbidden` unless the request comes from one of the dashboard's own pages."""
    site, origin = request.headers.get("Sec-Fetch-Site"), request.headers.get("Origin")
    # Browsers send Sec-Fetch-Site only to HTTPS and localhost. "same-site" includes other ports and subdomains.
    if site is not None:
        is_same_origin = site in ("same-origin", "none")
    else:
        is_same_origin = origin in (None, f"http://{request.host}", f"https://{request.host}", public_origin or None)
    if not is_same_origin:
        raise Forbidden("the form was sent from another site, so nothing was changed")
    token = _read_token_cookie()
    if not token or not hmac.compare_digest(token.encode(), request.form.get(CSRF_FIELD, "").encode()):
        raise Forbidden("the form has expired, or cookies are blocked: go back, reload the page and try again")


def current_url() -> str:
    """Return the path and query of this request, in the form that `local_url` accepts."""
    return iri_to_uri(request.script_root + request.full_path.removesuffix("?"))


def local_url(url: str | None, default: str) -> str:
    """Return `url` if it is a path within the dashboard, and otherwise `default`."""
    if not url or re.search(r"[\x00-\x1f\x7f\\]", url) or url.startswith("//"):
        return default
    path = re.split("[?#]", url)[0]
    leaves_prefix = ".." in path.lower().replace("%2e", ".").split("/")
    return url if path.startswith(_root_url()) and not leaves_prefix else default


def protect_response(response: Response) -> Response:
    """Add the security headers and the token's cookie, and keep a redirect within the dashboard."""
    response.headers.update(SECURITY_HEADERS)
    if request.endpoint != "static":
        response.headers["Cache-Control"] = "no-store"
    if "new_csrf_token" in g:
        response.set_cookie(CSRF_COOKIE, g.new_csrf_token, **cookie_options())
    if response.location and not g.get("is_application_response"):
        # Werkzeug's own redirects are absolute, and behind a proxy they could name the internal address.
        path = response.location.removeprefix(request.host_url.rstrip("/"))
        response.location = local_url(iri_to_uri(path), _root_url())
    return response


def _root_url() -> str:
    return iri_to_uri(f"{request.script_root}/")


def _read_token_cookie() -> str:
    token = request.cookies.get(CSRF_COOKIE, "")
    return token if _TOKEN.fullmatch(token) else ""
