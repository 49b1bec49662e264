"""Tests that per-process state is initialised again in a forked child."""

import os

import pytest

from glassraft.util.at_fork import init_now_and_after_fork
from tests.support.forks import in_a_fork


class Begun:
    """Records the ID of each process in which it is initialised."""

    def __init__(self) -> None:
        self.processes: list[int] = []

    def init_process_state(self) -> None:
        self.processes.append(os.getpid())


@pytest.mark.skipif(not hasattr(os, "fork"), reason="nothing is forked off there")
def test_it_has_begun_before_anything_else_happens_there() -> None:
    thing = Begun()
    init_now_and_after_fork(thing)
    assert thing.processes == [os.getpid()]
    assert in_a_fork(lambda: str(thing.processes[1:] == [os.getpid()])) == "True"
