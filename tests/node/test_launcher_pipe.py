"""A node sees the launcher's notice as soon as it is written, however late the reading thread runs."""

import os
import sys
from concurrent.futures import ThreadPoolExecutor

import pytest

from glassraft.node.launcher_pipe import LauncherPipe
from glassraft.util.stop_with_parent import GROUP_STOP_NOTICE


@pytest.fixture
def ends():
    """Yield the node's and the launcher's end of a pipe."""
    reading, writing = os.pipe()
    with open(writing, "wb", buffering=0) as launcher:
        yield LauncherPipe(reading), launcher
    os.close(reading)


@pytest.mark.skipif(sys.platform == "win32", reason="Windows cannot poll a pipe")
def test_notice_is_seen_before_the_thread_has_read_it(ends):
    pipe, launcher = ends
    assert not pipe.has_announced_group_stop()
    launcher.write(GROUP_STOP_NOTICE)
    assert pipe.has_announced_group_stop()


@pytest.mark.parametrize("written", [b"", GROUP_STOP_NOTICE])
def test_wait_ends_when_the_pipe_closes_even_if_another_thread_reads_first(ends, written):
    pipe, launcher = ends
    with ThreadPoolExecutor(1) as threads:
        waiting = threads.submit(pipe.wait_until_closed)
        launcher.write(written)
        launcher.close()
        pipe.has_announced_group_stop()
        waiting.result()
    assert pipe.has_announced_group_stop() == bool(written)
