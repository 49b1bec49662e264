"""The Submit button's client against real nodes."""

from concurrent.futures import ThreadPoolExecutor
from contextlib import closing

import pytest

from glassraft.client.client import JobQueue
from glassraft.events import Event, merge_by_time, read_all
from glassraft.gui.controllers.slow_submitter import SlowSubmitter
from tests.conftest import MakeCluster
from tests.support.live_cluster import Cluster, eventually

pytestmark = pytest.mark.thorough


def find_events(cluster: Cluster, name: str) -> list[Event]:
    return [event for event in read_all(cluster.config.folders.logs, merge_by_time) if event["event"] == name]


def list_job_ids(cluster: Cluster) -> list[str]:
    with JobQueue(cluster.config.path) as queue:
        return [job["id"] for job in queue.list()["jobs"]]


@pytest.mark.lengthy
def test_kill_at_one_copy_loses_the_entry_and_the_retry_creates_one_job(make_cluster: MakeCluster) -> None:
    cluster = make_cluster(3, allow_faults=True, election_timeout_ms=(2_000, 3_000))
    leader = cluster.leader().id
    cluster.wait_until_caught_up()
    log = cluster.config.log_file(leader).with_suffix(".log")
    with ThreadPoolExecutor() as pool, closing(SlowSubmitter([*cluster.config.addresses().values()])) as submitter:
        response = pool.submit(submitter.submit, {"task": "nap"})
        eventually(lambda: "to one follower at a time" in log.read_text("utf-8"))
        eventually(lambda: find_events(cluster, "slow_replication"))
        cluster.kill(leader)
        assert [response.result()] == list_job_ids(cluster)
    cluster.restart(leader)
    [deletion] = eventually(lambda: find_events(cluster, "truncate"))
    first, *retries = find_events(cluster, "submission")
    assert (deletion["node"], deletion["from"]) == (leader, first["index"])
    assert {retry["request"] for retry in retries} == {first["request"]}
    assert {event["node"] for event in find_events(cluster, "slow_replication")} == {leader}


@pytest.mark.lengthy
def test_held_submission_commits_with_the_requested_copy(make_cluster: MakeCluster) -> None:
    cluster = make_cluster(3, allow_faults=True, election_timeout_ms=(2_000, 3_000))
    cluster.leader()
    cluster.wait_until_caught_up()
    with ThreadPoolExecutor() as pool, closing(SlowSubmitter([*cluster.config.addresses().values()])) as submitter:
        response = pool.submit(submitter.submit, {"task": "nap"}, is_held=True)
        [step] = eventually(lambda: [each for each in find_events(cluster, "slow_replication") if each.get("held")])
        submitter.send_next_copy(step["term"], step["index"], step["next"])
        assert [response.result()] == list_job_ids(cluster)
    eventually(lambda: len([each for each in find_events(cluster, "slow_replication") if each.get("held")]) == 2)


def test_submission_is_ordinary_if_the_node_does_not_allow_faults(make_cluster: MakeCluster) -> None:
    cluster = make_cluster(1)
    cluster.leader()
    with closing(SlowSubmitter([*cluster.config.addresses().values()])) as submitter:
        assert [submitter.submit({"task": "nap"})] == list_job_ids(cluster)
    assert find_events(cluster, "submission") == []
