"""A web server on the loopback interface for a built site, with compression and the right caching headers."""

import gzip
import re
import sys
from functools import lru_cache
from http import HTTPStatus
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path
from typing import Any, Final
from urllib.parse import quote, unquote

from glassraft.errors import GlassraftError
from glassraft.site.build import CONTENT_SECURITY_POLICY, FILE_LIST
from glassraft.util.console import quote_command

HOST: Final = "127.0.0.1"

COMPRESSIBLE_TYPES: Final = {
    ".css": "text/css; charset=utf-8",
    ".html": "text/html; charset=utf-8",
    ".js": "text/javascript; charset=utf-8",
    ".json": "application/json",
    ".mjs": "text/javascript; charset=utf-8",
    ".svg": "image/svg+xml",
    ".txt": "text/plain; charset=utf-8",
    ".wasm": "application/wasm",
}
MEDIA_TYPES: Final = COMPRESSIBLE_TYPES | {".gif": "image/gif", ".png": "image/png", ".zip": "application/zip"}
"""Media types by suffix. `mimetypes` is not used because on Windows it may report JavaScript as plain text."""

_HASHED_DIRECTORY: Final = re.compile(r"(app|python)-[0-9a-f]{16}/")


class SiteServer(ThreadingHTTPServer):
    """Serves the site in `directory` under a URL prefix. Port 0 selects a free port.

    Raises:
        GlassraftError: The directory contains no built site, or the port is not available.
    """

    allow_reuse_address = sys.platform != "win32"  # On Windows, this option would permit a port that is in use.
    request_queue_size = 64  # A page requests all its modules at once.

    def __init__(self, directory: Path, port: int = 0, prefix: str = "/") -> None:
        if not (directory / FILE_LIST).is_file():
            command = quote_command("python", "-m", "glassraft.site", "build", str(directory))
            raise GlassraftError(f"{directory} contains no site; build it with: {command}")
        self.directory = directory.resolve()
        self.prefix = "/" + "".join(f"{part}/" for part in prefix.split("/") if part)
        try:
            super().__init__((HOST, port), SiteRequestHandler)
        except (OSError, OverflowError) as error:
            raise GlassraftError(f"cannot listen on {HOST}:{port}: {error}; choose another port with --port") from error

    @property
    def url(self) -> str:
        """The address of the landing page. It ends with a slash."""
        return f"http://{HOST}:{self.server_port}{quote(self.prefix)}"

    def handle_error(self, request: Any, client_address: Any) -> None:
        if not isinstance(sys.exception(), ConnectionError):  # Browsers abandon downloads when a page is closed.
            super().handle_error(request, client_address)


class SiteRequestHandler(BaseHTTPRequestHandler):
    """Handles GET and HEAD requests for the files of a `SiteServer`."""

    protocol_version = "HTTP/1.1"
    disable_nagle_algorithm = True
    server: SiteServer

    def do_GET(self) -> None:
        address, separator, query = self.path.partition("?")
        path = unquote(address)
        name = path.removeprefix(self.server.prefix)
        file = self._find(name) if path.startswith(self.server.prefix) else None
        if file is None and path in ("/", self.server.prefix[:-1]) and self.server.prefix != "/":
            self.respond(HTTPStatus.FOUND, {"Location": quote(self.server.prefix) + separator + query})
        elif file is None:
            self.send_error(HTTPStatus.NOT_FOUND)
        elif file.is_dir():
            self.respond(HTTPStatus.FOUND, {"Location": quote(path) + "/" + separator + query})
        else:
            self._send_file(name, file)

    do_HEAD = do_GET

    def log_message(self, format: str, *args: Any) -> None:
        """Log nothing, since the browser's developer tools show the requests."""

    def _find(self, name: str) -> Path | None:
        """Return the file or directory with this name, unless it is missing, hidden or outside the site."""
        if name.startswith("/") or any(part.startswith(".") for part in re.split(r"[/\\]", name)):
            return None
        if name == "" or name.endswith("/"):
            name += "index.html"
        try:
            file = (self.server.directory / name).resolve(strict=True)
        except OSError, ValueError:
            return None
        return file if file.is_relative_to(self.server.directory) else None

    def _send_file(self, name: str, file: Path) -> None:
        status = file.stat()
        headers = {
            "Content-Type": MEDIA_TYPES.get(file.suffix, "application/octet-stream"),
            "Cache-Control": "max-age=31536000, immutable" if _HASHED_DIRECTORY.match(name) else "no-cache",
            "ETag": f'W/"{status.st_mtime_ns:x}-{status.st_size:x}"',
            "Vary": "Accept-Encoding",
            "X-Content-Type-Options": "nosniff",
        }
        if _HASHED_DIRECTORY.match(name):  # A worker obeys the policy of its script, not that of the page.
            headers["Content-Security-Policy"] = CONTENT_SECURITY_POLICY
        if self.headers["If-None-Match"] == headers["ETag"]:
            self.respond(HTTPStatus.NOT_MODIFIED, headers)
        elif file.suffix in COMPRESSIBLE_TYPES and "gzip" in self.headers.get("Accept-Encoding", ""):
            self.respond(HTTPStatus.OK, headers | {"Content-Encoding": "gzip"}, _compress(file, headers["ETag"]))
        else:
            self.respond(HTTPStatus.OK, headers, file.read_bytes())

    def respond(self, status: HTTPStatus, headers: dict[str, str], body: bytes = b"") -> None:
        self.send_response(status)
        for name, value in headers.items():
            self.send_header(name, value)
        if status != HTTPStatus.NOT_MODIFIED:
            self.send_header("Content-Length", str(len(body)))
        self.end_headers()
        if self.command != "HEAD":
            self.wfile.write(body)


@lru_cache(maxsize=256)
def _compress(file: Path, _version: str) -> bytes:
    return gzip.compress(file.read_bytes(), compresslevel=6)
