"""Tests that a node that root starts leaves files for the service's user, and of the errors about file ownership.

Each case runs in a subprocess, because a process cannot become root again.
"""

import json
import os
import sys
import tempfile
from collections.abc import Iterator
from pathlib import Path

import pytest

from tests.support.scripts import run_script

pytestmark = pytest.mark.skipif(sys.platform == "win32" or os.geteuid() != 0, reason="only root can switch users")

SERVICE_UID = 54321
"""A user without a name, as in a container."""

PRELUDE = """
import os
from pathlib import Path
from glassraft.config import load
from glassraft.errors import GlassraftError
from glassraft.node import data_owner
from glassraft.util import text_file_decoding
import glob, pwd  # the test's Python may be in a directory that only root can read
data_owner.PROGRAM_FILES = ()
config = load(Path({host!r}) / "config.json")
try:
    {statements}
except GlassraftError as error:
    print(error)
print(os.getuid(), os.geteuid(), os.getegid())
"""
AS_SERVICE = f"os.setgid({SERVICE_UID}); os.setuid({SERVICE_UID}); "
START = "data_owner.run_as_data_owner(config, 1)"


@pytest.fixture
def host() -> Iterator[Path]:
    """A directory with config.json and the service's `state` directory. Other users cannot enter `tmp_path`."""
    with tempfile.TemporaryDirectory() as name:
        host = Path(name).resolve()
        host.chmod(0o755)
        (host / "state").mkdir()
        os.chown(host / "state", SERVICE_UID, SERVICE_UID)
        write_config(host)
        yield host


def write_config(host: Path, port: int = 7401, **settings: object) -> None:
    nodes = [{"id": 1, "host": "127.0.0.1", "port": port}]
    folders = {"data": "state/data", "logs": "state/logs"}
    (host / "config.json").write_text(json.dumps({"nodes": nodes, "folders": folders, **settings}))


def run(host: Path, statements: str) -> tuple[str, set[int]]:
    """Return the output of the statements, and the user and group IDs that the process has afterwards."""
    out, err = run_script(PRELUDE.format(host=str(host), statements=statements), host)
    *lines, ids = out.splitlines()
    return "\n".join([*lines, err]), set(map(int, ids.split()))


def test_root_creates_files_as_owner_of_data_directory(host: Path) -> None:
    output, ids = run(host, START + "; config.make_folders(); config.raft_file(1).touch()")
    assert ids == {SERVICE_UID}
    assert f"n1: running as {SERVICE_UID} instead of root" in output
    assert {path.stat().st_uid for path in (host / "state").rglob("*")} == {SERVICE_UID}


def test_root_stays_root_in_its_own_directory(host: Path) -> None:
    os.chown(host / "state", 0, 0)
    assert run(host, START) == ("", {0})


def test_root_stays_root_and_warns_if_owner_cannot_read_secrets(host: Path) -> None:
    write_config(host, secrets="secrets.json")
    (host / "secrets.json").touch(0o600)
    output, ids = run(host, START)
    assert ids == {0}
    assert f"running as root, because {SERVICE_UID} has no access to {host}/secrets.json" in output
    assert f"chown -R {SERVICE_UID} {host}/state/data {host}/state/logs" in output


def test_root_stays_root_for_privileged_port(host: Path) -> None:
    write_config(host, port=443)
    output, ids = run(host, START)
    assert (ids, "only root can listen on port 443" in output) == ({0}, True)


def test_error_about_file_of_root_names_both_users_and_remedy(host: Path) -> None:
    data = host / "state" / "data"
    data.mkdir()
    os.chown(data, SERVICE_UID, SERVICE_UID)
    (data / "node-1.raft.db-wal").touch(0o644)
    output, _ = run(host, AS_SERVICE + START)
    assert f"node-1.raft.db-wal belongs to root and has mode 644, but this process runs as {SERVICE_UID}" in output
    assert f"chown -R {SERVICE_UID} {data} " in output


def test_error_about_unreadable_file_names_directory_that_denies_access(host: Path) -> None:
    (host / "private").mkdir(0o700)
    (host / "private" / "secrets.json").touch()
    output, _ = run(host, AS_SERVICE + "text_file_decoding.read_text(config.path.parent / 'private/secrets.json')")
    assert f"Permission denied; {host}/private belongs to root and has mode 700, but this process runs as" in output
