"""Tests of running seeds on a Dask cluster, and of the errors for a missing Dask or an invalid address."""

import importlib.util
import sys
from pathlib import Path

import pytest

from glassraft.simulation import __main__ as command
from glassraft.simulation.multi_seed_runner import open_dask_pool
from glassraft.util.dask_cluster import DaskUnavailable
from tests.support.dask_clusters import DASK_SCRIPT_TIMEOUT_S
from tests.support.scripts import run_script

has_dask = importlib.util.find_spec("distributed") is not None


LOCAL_CLUSTER_SCRIPT = """
import sys
from glassraft.simulation import multi_seed_runner
from glassraft.simulation.__main__ import main
from tests.support.dask_clusters import local_dask_cluster

if __name__ == "__main__":
    multi_seed_runner.SEED_BATCH_SIZE = 2  # A few seeds then make a batch for each worker.
    with local_dask_cluster(workers=2) as address:
        sys.exit(main(["--seeds", "4", "--executor", address]))
"""


@pytest.mark.lengthy
@pytest.mark.skipif(not has_dask, reason="Dask is not installed: pip install 'dask[distributed]'")
def test_seeds_run_on_local_dask_cluster(tmp_path: Path) -> None:
    """The cluster runs in a subprocess, because Dask leaks threads."""
    out, _ = run_script(LOCAL_CLUSTER_SCRIPT, tmp_path, DASK_SCRIPT_TIMEOUT_S)
    assert "4 seeds in" in out
    assert "every property held" in out


def test_missing_dask_error_names_install_command(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setitem(sys.modules, "distributed", None)
    with pytest.raises(DaskUnavailable, match="pip install"), open_dask_pool("dask://localhost:1"):
        pass


def test_executor_address_without_dask_scheme_is_rejected(capsys: pytest.CaptureFixture[str]) -> None:
    assert command.main(["--seeds", "1", "--executor", "localhost:8786"]) == 2
    assert "dask://host:port" in capsys.readouterr().err
