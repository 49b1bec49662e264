"""Building and serving the website in tests."""

import threading
from collections.abc import Iterator
from contextlib import contextmanager
from http import HTTPStatus
from pathlib import Path

from glassraft.site.build import build_site
from glassraft.site.npm_packages import find_node_problem
from glassraft.site.serve import SiteRequestHandler, SiteServer
from tests.support.requirements import skip_or_fail

PICTURED_LESSONS = (1,)
"""The lessons whose still pictures the tests need. Recording all lessons would make every build slow."""


def build_or_skip(directory: Path) -> Path:
    """Build the site without the documentation, or skip the test if Node.js is missing."""
    if problem := find_node_problem():
        skip_or_fail(problem)
    build_site(directory, docs=False, pictured_lessons=PICTURED_LESSONS)
    return directory


class RecordingServer(SiteServer):
    """A server that records what it sends, which shows what a browser did not find in its caches."""

    def __init__(self, directory: Path, prefix: str) -> None:
        super().__init__(directory, prefix=prefix)
        self.RequestHandlerClass = _RecordingHandler
        self.sent: list[tuple[str, int]] = []
        """The file name and the transferred bytes of each response that has a body."""


class _RecordingHandler(SiteRequestHandler):
    server: RecordingServer

    def respond(self, status: HTTPStatus, headers: dict[str, str], body: bytes = b"") -> None:
        if body:
            self.server.sent.append((self.path.rpartition("/")[2], len(body)))
        super().respond(status, headers, body)


@contextmanager
def serve_site(directory: Path, prefix: str = "/courses/raft/") -> Iterator[RecordingServer]:
    """Serve a site on a free port of the loopback interface."""
    with RecordingServer(directory, prefix) as server:
        thread = threading.Thread(target=server.serve_forever, kwargs={"poll_interval": 0.02})
        thread.start()
        try:
            yield server
        finally:
            server.shutdown()
            thread.join()
