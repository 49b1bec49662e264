"""Tests that the process pool that runs seeds leaves no orphan processes."""

import os
import signal
import subprocess
import sys

from tests.support.live_cluster import eventually

SCRIPT = """
import os, time
from glassraft.simulation.seed_runner import process_pool
if __name__ == "__main__":
    with process_pool(2) as pool:
        print(pool.executor.submit(os.getpid).result(), flush=True)
        time.sleep(60)
"""


def is_there(pid: int) -> bool:
    try:
        os.kill(pid, 0)
    except ProcessLookupError:
        return False
    return True


def test_who_is_killed_leaves_no_process_behind(tmp_path) -> None:
    (tmp_path / "script.py").write_text(SCRIPT)
    environment = os.environ | {"PYTHONPATH": os.getcwd()}
    command = [sys.executable, str(tmp_path / "script.py")]
    with subprocess.Popen(command, stdout=subprocess.PIPE, env=environment, text=True) as program:
        assert program.stdout is not None
        pid = int(program.stdout.readline())
        program.send_signal(signal.SIGKILL if sys.platform != "win32" else signal.SIGTERM)
        program.wait(30)
    assert eventually(lambda: not is_there(pid))
