"""Tests of the server for a built site."""

import gzip
from collections.abc import Iterator
from contextlib import closing
from http.client import HTTPConnection, HTTPMessage
from pathlib import Path

import pytest

from glassraft.site.__main__ import main
from glassraft.site.build import write_site
from glassraft.site.serve import SiteServer
from tests.support.site import serve_site

APP = "app-0123456789abcdef"
FILES = {
    "index.html": b"<p>lessons",
    "docs/index.html": b"<p>manual",
    f"{APP}/main.js": b"// main",
    f"{APP}/python.wasm": b"\0asm" * 100,
}


@pytest.fixture(scope="module")
def server(tmp_path_factory: pytest.TempPathFactory) -> Iterator[SiteServer]:
    parent = tmp_path_factory.mktemp("serve")
    (parent / "outside.txt").write_text("not part of the site")
    write_site(parent / "site", FILES)
    with serve_site(parent / "site", "my course") as server:
        yield server


def get(server: SiteServer, path: str, headers: dict[str, str] | None = None) -> tuple[int, HTTPMessage, bytes]:
    with closing(HTTPConnection("127.0.0.1", server.server_port)) as connection:
        connection.request("GET", path, headers=headers or {})
        response = connection.getresponse()
        return response.status, response.headers, response.read()


def test_server_listens_on_loopback_under_its_prefix(server: SiteServer) -> None:
    assert server.socket.getsockname()[0] == "127.0.0.1"
    assert server.url.endswith("/my%20course/")
    assert get(server, "/my%20course/?from=slides")[2] == FILES["index.html"]


@pytest.mark.parametrize(
    ("path", "target"),
    [("/", "/my%20course/"), ("/my%20course?a", "/my%20course/?a"), ("/my%20course/docs", "/my%20course/docs/")],
)
def test_directory_without_a_slash_is_redirected(server: SiteServer, path: str, target: str) -> None:
    status, headers, _ = get(server, path)
    assert (status, headers["Location"]) == (302, target)


@pytest.mark.parametrize(
    "name", ["missing", "../outside.txt", "%2e%2e/outside.txt", ".glassraft-site.json", "a%00", f"{APP}/"]
)
def test_only_files_of_the_site_are_served(server: SiteServer, name: str) -> None:
    assert get(server, f"/my%20course/{name}")[0] == 404


def test_webassembly_has_its_media_type_and_is_compressed_on_request(server: SiteServer) -> None:
    path = f"/my%20course/{APP}/python.wasm"
    _, headers, body = get(server, path, {"Accept-Encoding": "gzip, br"})
    assert (headers["Content-Type"], headers["Content-Encoding"]) == ("application/wasm", "gzip")
    assert gzip.decompress(body) == get(server, path)[2] == FILES[f"{APP}/python.wasm"]


def test_hashed_files_are_immutable_and_the_page_is_revalidated(server: SiteServer) -> None:
    script = get(server, f"/my%20course/{APP}/main.js")[1]
    assert "immutable" in script["Cache-Control"]
    assert "default-src 'self'" in script["Content-Security-Policy"]
    page = get(server, "/my%20course/")[1]
    assert page["Cache-Control"] == "no-cache"
    assert get(server, "/my%20course/", {"If-None-Match": page["ETag"]})[0] == 304


def test_serving_a_directory_without_a_site_suggests_building_it(
    tmp_path: Path, capsys: pytest.CaptureFixture[str]
) -> None:
    assert main(["serve", str(tmp_path)]) == 1
    assert "contains no site; build it with: python -m glassraft.site build" in capsys.readouterr().err


def test_port_in_use_is_reported(server: SiteServer, capsys: pytest.CaptureFixture[str]) -> None:
    assert main(["serve", str(server.directory), "--port", str(server.server_port)]) == 1
    assert "choose another port with --port" in capsys.readouterr().err
