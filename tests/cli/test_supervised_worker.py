"""Tests of `worker --supervised`, which stops when its parent closes its standard input."""

import subprocess
import sys
from pathlib import Path

import pytest

from glassraft import JobQueue
from tests.conftest import MakeCluster
from tests.support.live_cluster import eventually
from tests.support.scripts import ROOT

TASKS = """
import pathlib, time
from glassraft import task

@task
def hang():
    pathlib.Path("started").touch()
    time.sleep(3_600)
"""


@pytest.mark.lengthy
def test_running_job_is_released_without_a_grace_period(make_cluster: MakeCluster, tmp_path: Path) -> None:
    config = make_cluster(1).config.path
    (tmp_path / "hanging.py").write_text(TASKS, encoding="utf-8")
    command = [sys.executable, ROOT / "jobs.py", "worker", "--config", config, "--tasks", "hanging.py", "--supervised"]
    command += ["--grace", "3600", "--concurrency", "1"]
    with JobQueue(config) as queue, subprocess.Popen(command, stdin=subprocess.PIPE, cwd=tmp_path) as worker:
        try:
            job = queue.submit("hang")
            eventually((tmp_path / "started").exists, 60)
            worker.communicate(timeout=60)
        finally:
            worker.kill()
        assert (worker.returncode, job.state) == (0, "ready")
