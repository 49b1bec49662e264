"""Tests of the host baseline benchmark, which times an fsync, an SQLite commit and an empty RPC."""

import tempfile
from pathlib import Path

import pytest

from glassraft.evaluation.benchmarks import machine_baseline


def test_each_floor_is_measured_and_nothing_is_left(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(tempfile, "tempdir", str(tmp_path))
    found = machine_baseline.measure(3)
    assert all(each.count == 3 and each.p50 > 0 for each in found)
    assert found.format_multiples(found.fsync.p50).startswith("1.0 / ")
    assert [*tmp_path.iterdir()] == []
