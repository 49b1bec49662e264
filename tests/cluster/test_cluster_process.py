"""Tests that the functions which inspect processes tolerate a process that exits at any moment."""

import os
import subprocess
import sys

import pytest

from tests.cluster.cluster_process import descendants, is_running

pytestmark = pytest.mark.skipif(sys.platform != "linux", reason="looks for processes in /proc")


def test_descendants_are_listed_while_others_exit():
    script = "for i in $(seq 500); do sleep 0; done"
    with subprocess.Popen(["cat"], stdin=subprocess.PIPE) as survivor, subprocess.Popen(["sh", "-c", script]) as shell:
        while shell.poll() is None:
            assert survivor.pid in descendants(os.getpid())
    assert shell.returncode == 0


def test_zombie_is_not_running_even_if_it_is_reaped_during_the_check(monkeypatch):
    with subprocess.Popen(["cat"], stdin=subprocess.PIPE) as process:
        assert is_running(process.pid)
        process.kill()
        os.waitid(os.P_PID, process.pid, os.WEXITED | os.WNOWAIT)
        assert not is_running(process.pid)
        monkeypatch.setattr(os, "kill", lambda pid, number: process.wait())  # Signal 0 still finds the zombie.
        assert not is_running(process.pid)
