"""Tests the first start of a cluster whose nodes run different releases."""

from contextlib import closing
from pathlib import Path

import pytest

from glassraft import JobQueue
from tests.released.mixed_cluster import MixedCluster
from tests.support.live_cluster import PortAllocator, write_config


@pytest.mark.thorough
@pytest.mark.parametrize("commit", ["56c858f"])
def test_nodes_of_two_releases_bootstrap_one_cluster(release: Path, tmp_path: Path, ports: PortAllocator) -> None:
    config = write_config(tmp_path / "cluster", ports.take(3))
    with closing(MixedCluster(config, release)) as cluster, JobQueue(config.path) as queue:
        cluster.upgrade_at_next_start(1)
        cluster.upgrade_at_next_start(2)
        cluster.start()
        queue.submit("t")
        assert queue.get_cluster()["machine_version"] == 3
        cluster.assert_converged_without_incident()
