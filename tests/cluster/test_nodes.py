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
def test_jobs_survive_killing_the_leader_then_a_majority_then_all_nodes(make_cluster: MakeCluster) -> None:
    cluster = make_cluster(3)
    submitter = Submitter(cluster)
    jobs = {submitter.submit()}
    old = cluster.leader().id
    before = cluster.state(old)
    cluster.kill(old)
    jobs |= {submitter.submit() for _ in range(3)}

    leader = cluster.leader().id
    [follower] = cluster.followers(leader)
    cluster.kill(follower)
    number = submitter.number + 1  # The next submission repeats this one.
    with cluster.connection(leader) as connection, pytest.raises(Fault) as caught:
        connection.call("Submit", submitter.session, number, number, JOB, timeout_s=10)
    assert caught.value.name in ("no_quorum", "outcome_unknown", "not_leader")

    cluster.restart(old)
    jobs.add(submitter.submit())
    states = cluster.wait_until_caught_up()
    assert states[old]["term"] >= before["term"]
    assert states[old]["last_log_index"] >= before["last_log_index"] + 4
    assert len({state["digest"] for state in states.values()}) == 1

    jobs.add(submitter.submit())
    for node_id in (old, leader):
        cluster.kill(node_id)
    cluster.start()
    cluster.leader()
    jobs.add(submitter.submit())
    assert job_ids(cluster) == jobs


@pytest.mark.lengthy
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
