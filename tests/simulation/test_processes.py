"""Tests that the process pool that runs seeds leaves no orphan processes."""

import os
import subprocess
import sys

import pytest

SCRIPT = """
import os, time
from glassraft.simulation.multi_seed_runner import open_process_pool
if __name__ == "__main__":
    with open_process_pool(2) as pool:
        print(pool.executor.submit(os.getpid).result(), flush=True)
        time.sleep(60)
"""


@pytest.mark.thorough
def test_pool_worker_exits_if_parent_is_killed(tmp_path) -> None:
    (tmp_path / "script.py").write_text(SCRIPT)
    environment = os.environ | {"PYTHONPATH": os.getcwd()}
    command = [sys.executable, str(tmp_path / "script.py")]
    with subprocess.Popen(command, stdout=subprocess.PIPE, env=environment, text=True) as parent:
        assert parent.stdout is not None
        assert int(parent.stdout.readline()) != parent.pid
        parent.kill()
        parent.communicate(timeout=30)  # The pool's processes share the pipe, so it ends only when all have exited.
