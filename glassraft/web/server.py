"""Serving the dashboard with waitress, for the `web` command."""

import logging
import socket
from collections.abc import Callable
from contextlib import closing
from typing import Final

import waitress
from flask import Flask

from glassraft.errors import ConfigError
from glassraft.util.host_port import format_address
from glassraft.web.app import Dashboard
from glassraft.web.login_link import serve_under_session_paths
from glassraft.web.security import MAX_REQUEST_BYTES

THREADS: Final = 8


def serve(app: Flask, host: str, port: int, on_listening: Callable[[str, int], None]) -> None:
    """Serve the dashboard until Ctrl-C, or raise `ConfigError`. `on_listening` receives the IP address and the port."""
    dashboard: Dashboard = app.extensions["glassraft"]
    logging.getLogger("waitress.queue").setLevel(logging.ERROR)  # It warns whenever a request waits for a thread.
    with _listen(host, port) as listener, closing(dashboard):
        server = waitress.create_server(
            serve_under_session_paths(app),
            sockets=[listener],
            threads=THREADS,
            ident="Glassraft",
            max_request_body_size=MAX_REQUEST_BYTES,
            max_request_header_size=MAX_REQUEST_BYTES,
        )
        dashboard.sampler.start()
        on_listening(*listener.getsockname()[:2])
        server.run()


def _listen(host: str, port: int) -> socket.socket:
    try:
        return socket.create_server((host, port), family=socket.AF_INET6 if ":" in host else socket.AF_INET)
    except (OSError, UnicodeError) as error:
        reason = str(getattr(error, "strerror", None) or error).partition(" (while")[0]
        raise ConfigError(
            f"the dashboard cannot listen on {format_address(host, port)}: {reason}; choose another --port or --host"
        ) from error
