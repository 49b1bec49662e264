"""Tests of leadership transfer (diss. §3.10) on real nodes, at shutdown and at an operator's request."""

import json
import sys

import pytest

from glassraft.client.client import JobQueue
from tests.cluster.in_process import run_without_nodes
from tests.conftest import MakeCluster
from tests.support.live_cluster import Cluster

SLOW_TIMINGS = {"heartbeat_ms": 100, "election_timeout_ms": [1500, 3000]}
"""A transfer is abandoned after one election timeout, so the timeout must be long enough for a loaded host."""


def election_reasons(cluster: Cluster, since_term: int) -> list[str]:
    """Return the logged reason for every candidacy in a term after `since_term`."""
    lines = [line for file in cluster.config.folders.logs.glob("*.jsonl") for line in file.open(encoding="utf-8")]
    events = [json.loads(line) for line in lines if '"candidate"' in line]
    candidacies = [each for each in events if each["event"] == "role" and each["role"] == "candidate"]
    return [each["why"] for each in candidacies if each["term"] > since_term]


@pytest.mark.lengthy
def test_lead_command_and_stopping_leader_transfer_leadership_without_failed_submission(
    make_cluster: MakeCluster,
) -> None:
    cluster = make_cluster(3, **SLOW_TIMINGS)
    follower = cluster.followers(cluster.leader().id)[0]
    assert run_without_nodes(cluster.config, "lead", str(follower)) == (0, [f"n{follower} is the leader."])
    status, [line] = run_without_nodes(cluster.config, "lead")
    assert status == 0
    assert line in [f"n{id} is the leader." for id in cluster.followers(follower)]
    status, [line] = run_without_nodes(cluster.config, "lead", "9")
    assert (status, "target is 9, which is not a voter" in line) == (2, True)

    old = cluster.leader()
    with JobQueue(cluster.config.path) as queue:
        queue.submit("t")
        cluster.supervisor.stop(old.id, 20.0)
        queue.submit("t")
        assert queue.stats()["states"]["ready"] == 2
    assert cluster.leader().term == old.term + 1
    assert election_reasons(cluster, old.term) == ["leader_wants_it"]
    assert [(end.name, end.returncode, end.reason) for end in cluster.exits] == [(f"n{old.id}", 0, "stopped")]


@pytest.mark.lengthy
@pytest.mark.skipif(sys.platform == "win32", reason="Windows cannot pause a process")
def test_paused_follower_does_not_prevent_leader_from_stopping(make_cluster: MakeCluster) -> None:
    cluster = make_cluster(3, **SLOW_TIMINGS)
    old = cluster.leader()
    paused, other = cluster.followers(old.id)
    cluster.supervisor.pause(paused)
    cluster.supervisor.stop(old.id, 20.0)
    cluster.supervisor.resume(paused)
    assert cluster.exits[0].returncode == 0
    assert cluster.leader(other_than=old.id).id in (paused, other)


@pytest.mark.lengthy
def test_stopping_whole_cluster_causes_no_election_timeout(make_cluster: MakeCluster) -> None:
    cluster = make_cluster(3, **SLOW_TIMINGS)
    term = cluster.leader().term
    cluster.supervisor.stop_all(20.0)
    assert [end.returncode for end in cluster.exits] == [0] * 3
    assert "election_timeout_elapsed" not in election_reasons(cluster, term)
