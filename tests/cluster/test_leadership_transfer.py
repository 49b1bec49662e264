"""Tests of leadership transfer (diss. §3.10) on real nodes, at shutdown and at an operator's request."""

import json
import signal
import sys

import pytest

from glassraft.client.client import JobQueue
from tests.cluster.conftest import MakeConfig, MakeProgram
from tests.conftest import MakeCluster
from tests.support.live_cluster import Cluster

CALM = {"heartbeat_ms": 100, "election_timeout_ms": [1500, 3000]}
"""A transfer is abandoned after one election timeout, so the timeout must be long enough for a loaded host."""


def why_candidates_stood(cluster: Cluster, since_term: int) -> list[str]:
    """Return the logged reason for every candidacy in a term after `since_term`."""
    lines = [line for file in cluster.config.folders.logs.glob("*.jsonl") for line in file.open(encoding="utf-8")]
    events = [json.loads(line) for line in lines if '"candidate"' in line]
    stood = [each for each in events if each["event"] == "role" and each["role"] == "candidate"]
    return [each["why"] for each in stood if each["term"] > since_term]


@pytest.mark.thorough
def test_a_leader_that_is_stopped_hands_over_and_no_submission_fails(make_cluster: MakeCluster) -> None:
    cluster = make_cluster(3, **CALM)
    old = cluster.leader()
    with JobQueue(cluster.config.path) as queue:
        queue.submit("t")
        cluster.supervisor.stop(old.id, 20.0)
        queue.submit("t")
        assert queue.stats()["states"]["ready"] == 2
    assert cluster.leader().term == old.term + 1
    assert why_candidates_stood(cluster, old.term) == ["leader_wants_it"]
    assert cluster.ends[0].returncode == 0


@pytest.mark.thorough
@pytest.mark.skipif(sys.platform == "win32", reason="Windows cannot pause a process")
def test_a_paused_follower_keeps_no_leader_from_stopping(make_cluster: MakeCluster) -> None:
    cluster = make_cluster(3, **CALM)
    old = cluster.leader()
    paused, other = cluster.followers(old.id)
    cluster.supervisor.pause(paused)
    cluster.supervisor.stop(old.id, 20.0)
    cluster.supervisor.resume(paused)
    assert cluster.ends[0].returncode == 0
    assert cluster.leader(other_than=old.id).id in (paused, other)


@pytest.mark.thorough
def test_a_cluster_that_stops_as_a_whole_waits_for_no_new_leader(make_cluster: MakeCluster) -> None:
    cluster = make_cluster(5, **CALM)
    term = cluster.leader().term
    cluster.supervisor.stop_all(20.0)
    assert [end.returncode for end in cluster.ends] == [0] * 5
    assert "election_timeout_elapsed" not in why_candidates_stood(cluster, term)


@pytest.mark.thorough
def test_an_operator_hands_the_lead_over_by_hand(make_config: MakeConfig, run_cluster: MakeProgram) -> None:
    config = make_config(3, **CALM)
    program = run_cluster(config, "--no-worker")
    leader = program.leader()
    follower = leader % 3 + 1
    asked = run_cluster(config, "lead", str(follower))
    asked.line(f"n{follower} leads.")
    anybody = run_cluster(config, "lead")
    assert anybody.line(r"n\d leads\.") != f"n{follower} leads."
    nobody = run_cluster(config, "lead", "9")
    nobody.line("target is 9, which is no voter")
    assert (asked.end(), anybody.end(), nobody.end()) == (0, 0, 2)
    program.signal(signal.SIGINT)
    assert program.end() == 0
