"""A workflow that a release with state machine version 8 has stored can be retried after the upgrade."""

from contextlib import closing

import pytest

from glassraft import JobQueue
from glassraft.config import load
from glassraft.jobqueue.machine.state_machine_versions import LATEST_STATE_MACHINE_VERSION
from tests.released.archives import extract
from tests.support.live_cluster import Cluster, eventually, reserve_released_block

pytestmark = pytest.mark.thorough

RELEASE_WITH_VERSION_8 = "0738c962"


def wait_for_latest_version(queue):
    eventually(lambda: queue.get_cluster()["machine_version"] == LATEST_STATE_MACHINE_VERSION)


def test_last_step_of_stored_group_waits_for_both_dead_jobs(tmp_path):
    config = load(extract(f"{RELEASE_WITH_VERSION_8}.tar.xz", tmp_path) / "config.json")
    with reserve_released_block(), closing(Cluster(config)) as cluster, JobQueue(config.path, timeout_s=60) as queue:
        cluster.start()
        wait_for_latest_version(queue)
        [last] = [job["id"] for job in queue.list(queue="group", state="cancelled")["jobs"]]
        newer, older = [job["id"] for job in queue.list(queue="group", state="dead")["jobs"]]
        queue.retry(older)
        queue.retry(newer)
        eventually(lambda: queue.get(last)["state"] == "waiting")
        assert queue.get(last)["waits_for"] == 2
