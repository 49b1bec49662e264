"""Tests that a job with unsorted keys is submitted once if leaders of different releases receive its retries."""

import json
from contextlib import closing
from pathlib import Path

import pytest

from glassraft import JobQueue
from glassraft.jobqueue.machine.state_machine_versions import STATE_MACHINE_V4
from glassraft.rpc.leader_client import LeaderClient
from glassraft.supervisor.admin_client import transfer_leadership
from tests.released.mixed_cluster import MixedCluster
from tests.support.live_cluster import PortAllocator, eventually, write_config

JOBS = json.dumps([{"task": "t", "args": [{"z": 1, "a": 2}]}])


def upgrade(cluster: MixedCluster, id: int) -> None:
    cluster.supervisor.stop(id)
    cluster.upgrade_at_next_start(id)
    cluster.restart(id)


@pytest.mark.thorough
@pytest.mark.parametrize("commit", ["56c858f"])
def test_retry_is_recognised_throughout_a_rolling_upgrade(release: Path, tmp_path: Path, ports: PortAllocator) -> None:
    config = write_config(tmp_path / "cluster", ports.take(3))
    with closing(MixedCluster(config, release)) as cluster, JobQueue(config.path) as queue:
        cluster.start()
        submitted: dict[str, object] = {}

        def submit_and_retry_earlier_commands(leader: int) -> None:
            with closing(LeaderClient([*config.addresses().values()])) as client:
                eventually(lambda: cluster.leader().id == leader or transfer_leadership(client, leader) == leader)
            for session in (*submitted, f"{len(submitted):032x}"):
                jobs = queue.submit_command(JOBS, session, 1)
                assert submitted.setdefault(session, jobs) == jobs

        eventually(lambda: queue.get_cluster()["machine_version"] == 3)
        cluster.wait_until_caught_up()
        upgrade(cluster, 1)
        for leader in (1, 2, 1):
            submit_and_retry_earlier_commands(leader)
        cluster.assert_converged_without_incident()
        upgrade(cluster, 2)
        upgrade(cluster, 3)
        eventually(lambda: queue.get_cluster()["machine_version"] >= STATE_MACHINE_V4)
        submit_and_retry_earlier_commands(1)
        cluster.assert_converged_without_incident()
        orders = ["".join(job["args"][0]) for job in queue.list(full=True)["jobs"]]
        assert orders == ["za", "az", "az", "az"]
