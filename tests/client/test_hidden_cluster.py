"""The processes that an isolated test starts reach a cluster only if the test selects it."""

import os
import subprocess
import sys

import pytest

from glassraft import BadArgument, JobQueue
from glassraft.client.addresses import resolve_cluster
from glassraft.testing import isolated_queue
from tests.support.scripts import ROOT

SUBMIT = "from glassraft import JobQueue; JobQueue(timeout_s=60).submit('t')"


@pytest.fixture(params=["address", "file"])
def default_cluster(request, tmp_path, monkeypatch):
    """Make port 1 the default cluster, through the environment or the config.json in the current directory."""
    monkeypatch.chdir(tmp_path)
    monkeypatch.setenv("GLASSRAFT_CLUSTER", "127.0.0.1:1" if request.param == "address" else "")
    write_config(tmp_path, 1)


def write_config(directory, port):
    directory.mkdir(exist_ok=True)
    node = f'{{"id": 1, "host": "127.0.0.1", "port": {port}}}'
    (directory / "config.json").write_text(f'{{"nodes": [{node}]}}', encoding="utf-8")


def look_up_port(location=None):
    """Return the port that a new process with this environment and directory would use."""
    [(_, port)] = resolve_cluster(location).addresses
    return port


def test_default_cluster_is_hidden_until_the_outermost_block_ends(default_cluster):
    environment = dict(os.environ)
    with isolated_queue():
        with isolated_queue(), pytest.raises(BadArgument, match="job_queue"):
            look_up_port()
        with pytest.raises(BadArgument, match="job_queue"):
            look_up_port()
    assert look_up_port() == 1
    assert dict(os.environ) == environment


def test_cluster_that_the_test_selects_is_not_hidden(default_cluster, tmp_path, monkeypatch):
    write_config(tmp_path / "other", 2)
    with isolated_queue():
        assert look_up_port(os.environ["GLASSRAFT_CLUSTER"] or "config.json") == 1
        monkeypatch.setenv("GLASSRAFT_CLUSTER", "127.0.0.1:3")
        assert look_up_port() == 3
        monkeypatch.delenv("GLASSRAFT_CLUSTER")
        monkeypatch.chdir(tmp_path / "other")
        assert look_up_port() == 2


@pytest.mark.lengthy
def test_subprocess_submits_to_the_default_cluster_only_outside_an_isolated_test(make_cluster, monkeypatch):
    path = make_cluster(1).config.path
    monkeypatch.setenv("GLASSRAFT_CLUSTER", str(path))
    with isolated_queue():
        for arguments in (["-c", SUBMIT], ["-m", "glassraft", "submit", "t"]):
            process = subprocess.run([sys.executable, *arguments], cwd=ROOT, capture_output=True, text=True)
            assert process.returncode != 0
            assert "job_queue" in process.stderr
    subprocess.run([sys.executable, "-c", SUBMIT], cwd=ROOT, check=True)
    with JobQueue(path) as queue:
        assert len(queue.list()["jobs"]) == 1
