"""The `web` command, which serves the dashboard."""

import argparse
import json
import os
import sys
from importlib.util import find_spec
from typing import Final

from glassraft.cli import options as args
from glassraft.cli.options import CommandRegistry
from glassraft.errors import BadArgument, ConfigError
from glassraft.util.host_port import MAX_PORT, format_address
from glassraft.util.output_errors import ignore_output_errors
from glassraft.util.stop_with_parent import ignore_hangup_without_terminal
from glassraft.util.suggested_commands import format_install_command

DEFAULT_PORT: Final = 7400
LOGIN_ENV_VAR: Final = "GLASSRAFT_WEB_LOGIN"
"""The environment variable with the NAME:SECRET that visitors of the dashboard must enter."""


def add_commands(commands: CommandRegistry) -> None:
    parser = commands.add("web", _serve_dashboard_command)
    parser.add_argument(
        "--port", type=int, default=DEFAULT_PORT, metavar="N", help=f"port, or 0 for any (default: {DEFAULT_PORT})"
    )
    parser.add_argument(
        "--host",
        default="127.0.0.1",
        metavar="ADDRESS",
        help="address to listen on (default: 127.0.0.1); any but loopback requires a cluster with secrets, "
        f"or {LOGIN_ENV_VAR}=NAME:SECRET",
    )
    parser.add_argument("--read-only", action="store_true", help="reject all changes")
    parser.add_argument(
        "--hide-arguments", action="store_true", help="hide arguments, results and the messages that may quote them"
    )
    parser.add_argument(
        "--allow-host",
        action="append",
        default=[],
        metavar="NAME",
        help="a host name under which browsers reach the dashboard; may be repeated",
    )
    parser.add_argument("--public-url", metavar="URL", help="the URL at which a reverse proxy publishes the dashboard")


def _serve_dashboard_command(options: argparse.Namespace) -> None:
    if find_spec("flask") is None or find_spec("waitress") is None:
        raise ConfigError(f"the dashboard needs Flask and waitress: run {format_install_command('web')}")
    from glassraft.web import create_app
    from glassraft.web.hosts import is_loopback_host
    from glassraft.web.login_link import LOGGED_LINK_LIFETIME_S, LoginLink
    from glassraft.web.server import serve

    if not 0 <= options.port <= MAX_PORT:
        raise BadArgument(f"--port must be from 0 to {MAX_PORT}, not {options.port}")
    host = options.host.strip("[]").lower() or "0.0.0.0"
    is_exposed = not is_loopback_host(host)
    with args.open_queue(options, reports_outage_early=True) as queue:
        app = create_app(
            queue,
            read_only=options.read_only,
            hide_arguments=options.hide_arguments,
            login=os.environ.get(LOGIN_ENV_VAR),
            allowed_hosts=[*options.allow_host, *([] if ":" in host else [host])],
            public_url=options.public_url,
        )
    authenticator = app.extensions["glassraft"].authenticator
    is_published = is_exposed or options.public_url
    if is_published and not authenticator.has_authentication():
        raise ConfigError(
            f"the dashboard cannot be published at {options.public_url or host} without authentication: set "
            f"{LOGIN_ENV_VAR}=NAME:SECRET, or start the cluster with secrets (see docs/how-to/dashboard.md)"
        )
    if is_exposed and not (options.public_url or "").startswith("https://"):
        print("warning: secrets cross the network in clear text; use an HTTPS proxy and --public-url", file=sys.stderr)

    has_link = not (is_published or LOGIN_ENV_VAR in os.environ or authenticator.lacks_own_secret())
    # Output that does not go to a terminal may be a log, which must not always end with a valid link.
    is_interactive = not options.json and sys.stdout is not None and sys.stdout.isatty()

    def announce(address: str, port: int) -> None:
        # The link has the IP address, because another user could listen on a name's other address, such as ::1.
        shown_host = address if has_link else {"0.0.0.0": "127.0.0.1", "::": "::1"}.get(host, host)
        origin = f"http://{format_address(shown_host, port)}"
        url = options.public_url or f"{origin}/"

        def print_next_link() -> None:
            print(f"a browser has logged in; the link for another one is {origin}{link.path}", flush=True)

        text = f"serving the dashboard at {url} (press Ctrl-C to stop)"
        link_url = None
        if has_link:
            link = authenticator.link = LoginLink(print_next_link if is_interactive else None)
            link_url = origin + link.path
            limit = "" if is_interactive else f" within {LOGGED_LINK_LIFETIME_S // 60} minutes"
            text += f"\nlog in{limit} with this single-use link: {link_url}"
        print(json.dumps({"url": url, "port": port, "link": link_url}) if options.json else text, flush=True)

    ignore_hangup_without_terminal()
    ignore_output_errors()
    serve(app, host, options.port, announce)
