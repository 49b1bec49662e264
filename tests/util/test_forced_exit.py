"""Tests of ending a process that a task's thread would keep alive."""

from pathlib import Path

from tests.support.scripts import run_script


def test_exit_is_forced_if_a_task_replaced_stdout_with_an_object_that_cannot_flush(tmp_path: Path) -> None:
    source = """
import sys, threading
from glassraft.util import forced_exit

print("unfinished line", end="", file=sys.stderr)
sys.stdout = object()
forced_exit.FORCED_EXIT_DELAY_S = 0
threading.excepthook = lambda _: has_failed.set()
has_failed = threading.Event()
forced_exit.schedule_forced_exit()
has_failed.wait()
sys.exit("the exit was not forced")
"""
    assert run_script(source, tmp_path) == ("", "unfinished line")
