"""Tests the import of a real cluster into the playground, with 2,000 entries and an election in progress."""

import contextlib
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import pytest

from glassraft.client.client import JobQueue
from glassraft.config import Config
from glassraft.events import Event, Fold, merge_by_time, read_all
from glassraft.explain import ClusterState, why_not_committed
from glassraft.playground.cluster_state_import import cluster_state_to_script
from glassraft.playground.playground import Playground
from glassraft.supervisor import Leader
from tests.support.live_cluster import Cluster, PortAllocator, write_config

ENTRIES = 2_000


def submit_jobs(config: Config, count: int) -> None:
    """Submit jobs with a separate client, so that each gets its own entry. A shared client would batch them."""
    with JobQueue(config.path) as queue:
        for number in range(count):
            queue.submit("nobody", [number])


@pytest.fixture
def recorded_failover(tmp_path: Path) -> Iterator[tuple[list[Event], Leader]]:
    """Run three nodes through a failover, and yield their events and the leader that was killed."""
    with contextlib.closing(PortAllocator()) as ports:
        cluster = Cluster(write_config(tmp_path, ports.take(3)))
        try:
            cluster.start()
            with ThreadPoolExecutor(16) as pool:
                list(pool.map(lambda _: submit_jobs(cluster.config, ENTRIES // 16), range(16)))
            leader = cluster.leader()
            cluster.supervisor.kill(leader.id)
            cluster.leader(after_term=leader.term)
            cluster.supervisor.stop_all()  # a killed node would not flush its last events
        finally:
            cluster.close()
        yield list(read_all(cluster.config.folders.logs, merge_by_time)), leader


def state_during_election(events: list[Event], killed: Leader) -> ClusterState:
    """Return the cluster state just before the first RequestVote of the successor's term is received."""
    leader_terms = (event["term"] for event in events if event["event"] == "role" and event["role"] == "leader")
    elected = next(term for term in leader_terms if term > killed.term)
    fold = Fold()
    for event in events:
        is_vote_request = event["event"] == "receive" and event["kind"] == "RequestVote" and not event.get("pre_vote")
        if is_vote_request and event["msg_term"] == elected:
            break
        fold.apply(event)
    return ClusterState.of(fold, {1, 2, 3} - {killed.id})


@pytest.mark.lengthy
def test_imported_playground_matches_real_cluster_state(recorded_failover: tuple[list[Event], Leader]) -> None:
    events, killed = recorded_failover
    real = state_during_election(events, killed)
    assert max(node.last_index for node in real.nodes.values()) >= ENTRIES
    assert "candidate" in [node.role for node in real.nodes.values() if node.id != killed.id]
    playground = Playground(cluster_state_to_script(real))
    fold = Fold()
    for event in map(vars, playground.events):
        fold.apply(event)
    held = [each.id for each in playground.current.held_messages]
    imported = ClusterState.of(fold, real.running, held=held)
    for id, node in real.nodes.items():
        for name in ("term", "voted_for", "log", "commit_index", "first_log_index", "members", "votes_granted"):
            assert getattr(imported.node(id), name) == getattr(node, name), (id, name)
    last = max(node.last_index for node in real.nodes.values())
    for id, node in real.nodes.items():
        for index in range(last - 20, last + 1):
            query = index, node.term_at(index), id
            assert str(why_not_committed(imported, *query)) == str(why_not_committed(real, *query))
    playground.run_without_delivering_messages("flow")
    assert [event["node"] for event in map(vars, playground.current.events) if event.get("role") == "leader"], (
        "it goes on"
    )
    playground.close()
