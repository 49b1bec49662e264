"""Tests of nodes that apply the entries of a declared initial state, or receive a snapshot of it."""

from contextlib import closing

import pytest

from glassraft.simulation.scenario import Scenario

LEADER_AND_FOLLOWER_LOGS = {
    "short": ("log=2*3 commit=3",) * 2,
    "long": ("log=1*100,2*200 commit=300",) * 2,
    "followers behind": ("log=1*4,2*5 commit=8", "log=1*4,2*4 commit=3"),
    "compacted": ("base=900@1 log=2*3 commit=903",) * 2,
    "jobs compacted": ("base=900@2 commit=900",) * 2,
    "only the leader compacted": ("base=6@1 log=2*3 commit=9", "log=1*4 commit=4"),
    "only followers compacted": ("log=1*6,2*3 commit=9", "base=6@1 log=2*3 commit=9"),
    "configuration last": ("log=2*4 commit=4 configured=4",) * 2,
}


def begin(logs, jobs):
    leader_log, follower_log = LEADER_AND_FOLLOWER_LOGS[logs]
    scenario = Scenario()
    scenario.run("cluster 3")
    scenario.run(f"given n1 leader term=2 vote=n1 {leader_log}")
    for name in ("n2", "n3"):
        scenario.run(f"given {name} follower term=2 vote=n1 leader=n1 {follower_log}")
    if jobs:
        scenario.run(f"holds {jobs}")
    scenario.run("begin")
    return closing(scenario)


def add_node(scenario):
    """Add n4, and return the reports of violated invariants."""
    for line in ("heartbeat n1", "machine", "add n1 n4", "run 1"):
        scenario.run(line)
    return [line for line in scenario.lines if "BROKEN" in line]


@pytest.mark.parametrize("jobs", ["", "pi", "pi running=nap"])
@pytest.mark.parametrize("logs", LEADER_AND_FOLLOWER_LOGS)
def test_added_node_gets_the_same_queue(logs, jobs):
    with begin(logs, jobs) as scenario:
        assert add_node(scenario) == []
        leader, added = scenario.nodes(["n1", "n4"])
        assert 4 in leader.server.configuration.voters
        assert added.machine.state_digest == leader.machine.state_digest
        assert sum(added.machine.job_counts_by_state().values()) == len(jobs.split())


def test_divergence_within_the_initial_entries_is_reported():
    with begin("short", "pi") as scenario:
        scenario.world.queue_checks.digests[2] += "different"
        assert "after entry 2, the state digest of n4 differs" in add_node(scenario)[0]


def test_jobs_are_created_although_a_configuration_leaves_them_no_entry(monkeypatch):
    monkeypatch.setitem(LEADER_AND_FOLLOWER_LOGS, "full", ("log=2*2 commit=2 configured=2",) * 2)
    with begin("full", "pi running=nap") as scenario:
        scenario.run("run 1")
        assert not any("BROKEN" in line for line in scenario.lines)
        for node in scenario.nodes(["n1", "n2", "n3"]):
            assert sum(node.machine.job_counts_by_state().values()) == 2
