"""Tests of when a node computes the build ID that it reports."""

from pathlib import Path

import pytest

from glassraft.config import Config
from glassraft.util.build_id import compute_build_id
from tests.node.conftest import RunNode
from tests.support.live_cluster import eventually

READ_ONLY_ON_OWN_THREAD = """
import pathlib, threading
read_bytes = pathlib.Path.read_bytes

def read_on_own_thread(path):
    assert path.suffix != ".py" or threading.current_thread().name == "build ID"
    return read_bytes(path)

pathlib.Path.read_bytes = read_on_own_thread
"""


@pytest.mark.thorough
def test_ping_reads_no_source_file(
    config: Config, run_node: RunNode, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    """Reading them all can take longer than the supervisor and other nodes wait for a response."""
    (tmp_path / "sitecustomize.py").write_text(READ_ONLY_ON_OWN_THREAD, encoding="utf-8")
    monkeypatch.setenv("PYTHONPATH", str(tmp_path))
    node = run_node(config, "--new").wait_until_serving()
    assert eventually(lambda: node.call("Ping")["build"]) == compute_build_id()
