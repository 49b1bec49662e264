"""Fixtures that write a config.json and run cluster.py as a subprocess."""

import os
import shutil
import signal
from collections.abc import Callable, Iterator
from contextlib import suppress
from pathlib import Path

import pytest

from glassraft.config import Config
from tests.cluster.cluster_process import ClusterProcess
from tests.node.conftest import run_node
from tests.support.live_cluster import PortAllocator, write_config
from tests.support.scripts import ROOT

__all__ = ["run_node"]

RunCluster = Callable[..., ClusterProcess]
MakeConfig = Callable[..., Config]


@pytest.fixture
def make_config(ports: PortAllocator, tmp_path: Path) -> MakeConfig:
    """Return a function that writes a config.json for `count` nodes in the test's temporary directory."""

    def make(count: int = 3, **settings: object) -> Config:
        return write_config(tmp_path, ports.take(count), **settings)

    return make


@pytest.fixture
def checkout(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Path:
    """A copy of the programs with their bytecode, which a test may edit or delete."""
    monkeypatch.delenv("PYTHONDONTWRITEBYTECODE", raising=False)
    monkeypatch.delenv("PYTHONPATH", raising=False)
    copy = tmp_path / "checkout"
    shutil.copytree(ROOT / "glassraft", copy / "glassraft", ignore=shutil.ignore_patterns("evaluation", "site"))
    for name in ("cluster.py", "jobs.py", "node.py", "visualizer.py"):
        shutil.copy2(ROOT / name, copy)
    return copy


@pytest.fixture
def run_cluster() -> Iterator[RunCluster]:
    """Return a function that starts cluster.py, headless unless `display` is given. Teardown kills its descendants."""
    processes: list[ClusterProcess] = []

    def run(config: Config, *options: str, display: str = "", checkout: Path = ROOT) -> ClusterProcess:
        mode = [] if display else ["--headless"]
        process = ClusterProcess(config, *mode, *options, display=display, checkout=checkout)
        processes.append(process)
        return process

    yield run
    for process in processes:
        leftover = process.descendants()
        process.close()
        for pid in leftover:
            with suppress(ProcessLookupError):
                os.kill(pid, signal.SIGKILL)
