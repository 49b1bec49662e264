"""Fixtures that write a config.json and run cluster.py as a subprocess."""

import os
import signal
from collections.abc import Callable, Iterator
from contextlib import suppress
from pathlib import Path

import pytest

from glassraft.config import Config
from tests.cluster.cluster_process import Program
from tests.node.conftest import run_node
from tests.support.live_cluster import Ports, write_config

__all__ = ["run_node"]

MakeProgram = Callable[..., Program]
MakeConfig = Callable[..., Config]


@pytest.fixture
def make_config(ports: Ports, tmp_path: Path) -> MakeConfig:
    """Return a function that writes a config.json for `count` nodes in the test's temporary directory."""

    def make(count: int = 3, **settings: object) -> Config:
        return write_config(tmp_path, ports.take(count), **settings)

    return make


@pytest.fixture
def run_cluster() -> Iterator[MakeProgram]:
    """Return a function that starts cluster.py, headless unless `display` is given. Teardown kills its descendants."""
    made: list[Program] = []

    def run(config: Config, *options: str, display: str = "") -> Program:
        program = Program(config, *([] if display else ["--headless"]), *options, display=display)
        made.append(program)
        return program

    yield run
    for program in made:
        left = program.descendants()
        program.close()
        for pid in left:
            with suppress(ProcessLookupError):
                os.kill(pid, signal.SIGKILL)
