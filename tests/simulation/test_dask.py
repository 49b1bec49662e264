"""Tests of running seeds on a Dask cluster, and of the errors for a missing Dask or an invalid address."""

import importlib.util
import sys
from pathlib import Path

import pytest

from glassraft.simulation import __main__ as command
from glassraft.simulation.seed_runner import dask_pool
from glassraft.util.dask_cluster import DaskUnavailable
from tests.support.scripts import run_script

has_dask = importlib.util.find_spec("distributed") is not None


ON_A_LOCAL_CLUSTER = """
import sys
from distributed import LocalCluster
from glassraft.simulation.__main__ import main

if __name__ == "__main__":
    with LocalCluster(n_workers=2, threads_per_worker=1, dashboard_address=None) as cluster:
        address = "dask://" + cluster.scheduler_address.removeprefix("tcp://")
        sys.exit(main(["--seeds", "20", "--executor", address]))
"""


@pytest.mark.thorough
@pytest.mark.skipif(not has_dask, reason="Dask is not installed: pip install 'dask[distributed]'")
def test_seeds_are_spread_over_a_local_cluster(tmp_path: Path) -> None:
    """The cluster runs in a subprocess, because Dask leaks threads."""
    out, _ = run_script(ON_A_LOCAL_CLUSTER, tmp_path)
    assert "20 seeds in" in out
    assert "every property held" in out


def test_without_dask_it_says_what_to_install(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setitem(sys.modules, "distributed", None)
    with pytest.raises(DaskUnavailable, match="pip install"), dask_pool("dask://localhost:1"):
        pass


def test_another_address_is_refused(capsys: pytest.CaptureFixture[str]) -> None:
    assert command.main(["--seeds", "1", "--executor", "localhost:8786"]) == 2
    assert "dask://host:port" in capsys.readouterr().err
