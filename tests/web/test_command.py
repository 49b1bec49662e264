"""Tests of `glassraft web`."""

import http.client
import json
import socket
import subprocess
import sys
from contextlib import closing
from pathlib import Path

import pytest

from glassraft.cli import main
from glassraft.cli.commands import web
from glassraft.web import server
from tests.conftest import MakeCluster
from tests.support.live_cluster import PortAllocator
from tests.web.support import write_patient_script


@pytest.fixture
def command(ports: PortAllocator, monkeypatch: pytest.MonkeyPatch) -> list[str]:
    """The command for a cluster that is not running."""
    monkeypatch.delenv(web.LOGIN_ENV_VAR, raising=False)
    return ["web", "--cluster", f"127.0.0.1:{ports.take(1)[0]}"]


@pytest.mark.thorough
def test_command_serves_no_page_without_login(make_cluster: MakeCluster, tmp_path: Path) -> None:
    cluster = make_cluster(1)
    cluster.leader()
    arguments = [
        str(write_patient_script(tmp_path)),
        "web",
        "--port",
        "0",
        "--json",
        "--cluster",
        str(cluster.config.path),
    ]
    with subprocess.Popen([sys.executable, *arguments], stdout=subprocess.PIPE) as process:
        try:
            assert process.stdout is not None
            started = json.loads(process.stdout.readline())
            assert started["url"] == f"http://127.0.0.1:{started['port']}/"
            assert started["link"].startswith(f"{started['url']}login?token=")
            for headers, status in (({}, 403), ({"Host": "example.org"}, 400), ({"X-Forwarded-For": "192.0.2.7"}, 403)):
                with closing(http.client.HTTPConnection("127.0.0.1", started["port"], timeout=60)) as connection:
                    connection.request("GET", "/", headers=headers)
                    assert connection.getresponse().status == status
        finally:
            process.kill()


@pytest.mark.parametrize(
    "options",
    [["--host", "0.0.0.0"], ["--host", ""], ["--host", "::"], ["--host", "0"], ["--public-url", "https://example.org"]],
)
def test_publishing_needs_authentication(
    command: list[str], options: list[str], monkeypatch: pytest.MonkeyPatch, capsys: pytest.CaptureFixture[str]
) -> None:
    served: list[object] = []
    monkeypatch.setattr(server, "serve", lambda *arguments: served.append(arguments))
    assert (main([*command, *options]) != 0, served) == (True, [])
    assert "without authentication: set GLASSRAFT_WEB_LOGIN" in capsys.readouterr().err
    monkeypatch.setenv(web.LOGIN_ENV_VAR, "ada:a-long-enough-secret")
    assert (main([*command, *options]), len(served)) == (0, 1)


def test_port_in_use_is_reported_in_one_line(command: list[str], capsys: pytest.CaptureFixture[str]) -> None:
    with socket.create_server(("127.0.0.1", 0)) as taken:
        assert main([*command, "--port", str(taken.getsockname()[1])]) != 0
    [line] = capsys.readouterr().err.splitlines()
    assert "cannot listen on 127.0.0.1" in line


def test_missing_extra_is_reported_with_pip_command(
    command: list[str], monkeypatch: pytest.MonkeyPatch, capsys: pytest.CaptureFixture[str]
) -> None:
    monkeypatch.setattr(web, "find_spec", lambda name: None)
    assert main(command) != 0
    assert capsys.readouterr().err.endswith('run pip install "flask>=3.1" "waitress>=3.1"\n')
