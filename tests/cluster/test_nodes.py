"""Tests that real node processes lose no acknowledged job when they are killed, paused and restarted."""

import sys

import pytest

from glassraft.rpc.xmlrpc_faults import Fault
from tests.cluster.submitter import JOB, Submitter, job_ids
from tests.conftest import MakeCluster
from tests.support.live_cluster import eventually


def test_new_leader_has_all_jobs_after_leader_is_killed(make_cluster: MakeCluster) -> None:
    cluster = make_cluster(3)
    old = cluster.leader()
    submitter = Submitter(cluster)
    jobs = {submitter.submit() for _ in range(5)}
    cluster.kill(old.id)
    new = cluster.leader(other_than=old.id, after_term=old.term)
    assert new.id != old.id
    jobs.add(submitter.submit())
    assert job_ids(cluster) == jobs


@pytest.mark.thorough
def test_killed_node_catches_up_after_restart(make_cluster: MakeCluster) -> None:
    cluster = make_cluster(3)
    leader = cluster.leader()
    submitter = Submitter(cluster)
    submitter.submit()
    before = cluster.state(leader.id)
    cluster.kill(leader.id)
    jobs = [submitter.submit() for _ in range(3)]
    cluster.restart(leader.id)
    states = cluster.wait_until_caught_up()
    after = states[leader.id]
    assert after["term"] >= before["term"]
    assert after["last_log_index"] >= before["last_log_index"] + len(jobs)
    assert len({state["digest"] for state in states.values()}) == 1


@pytest.mark.thorough
def test_jobs_survive_killing_all_nodes(make_cluster: MakeCluster) -> None:
    cluster = make_cluster(3)
    submitter = Submitter(cluster)
    jobs = {submitter.submit() for _ in range(5)}
    for node_id in (1, 2, 3):
        cluster.kill(node_id)
    cluster.start()
    cluster.leader()
    jobs.add(submitter.submit())
    assert job_ids(cluster) == jobs


@pytest.mark.thorough
def test_submit_fails_without_quorum_and_succeeds_once_restored(make_cluster: MakeCluster) -> None:
    cluster = make_cluster(3)
    leader = cluster.leader()
    followers = cluster.followers(leader.id)
    for node_id in followers:
        cluster.kill(node_id)
    submitter = Submitter(cluster)
    with cluster.connection(leader.id) as connection, pytest.raises(Fault) as caught:
        connection.call("Submit", submitter.session, 1, 1, JOB, timeout_s=10)
    assert caught.value.name in ("no_quorum", "outcome_unknown", "not_leader")
    cluster.restart(followers[0])
    assert submitter.submit()


@pytest.mark.thorough
@pytest.mark.skipif(sys.platform == "win32", reason="Windows cannot pause a process")
def test_paused_leader_is_replaced_and_steps_down_on_resume(make_cluster: MakeCluster) -> None:
    cluster = make_cluster(3)
    old = cluster.leader()
    cluster.supervisor.pause(old.id)
    new = cluster.leader(other_than=old.id, after_term=old.term)
    cluster.supervisor.resume(old.id)
    eventually(lambda: cluster.state(old.id)["role"] == "follower")
    assert cluster.leader().term >= new.term
    cluster.wait_until_caught_up()


@pytest.mark.thorough
def test_stopped_node_exits_with_0(make_cluster: MakeCluster) -> None:
    cluster = make_cluster(3)
    cluster.leader()
    cluster.supervisor.stop(1)
    assert [(end.name, end.returncode, end.reason) for end in cluster.exits] == [("n1", 0, "stopped")]
