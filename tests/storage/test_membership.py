"""Tests of stored configurations: they are saved and truncated with their log entries, and survive a restart."""

import pytest

from glassraft.raft.configuration import Configuration, encode_configuration
from glassraft.raft.messages import Entry
from glassraft.storage.node_identity import (
    Identity,
    MissingOrMismatchedFile,
    read_identity_from_file,
    read_latest_members,
)
from tests.storage.conftest import NodeDirectory
from tests.storage.samples import IDENTITY, identity_with, save_entries, submit_entry

THREE_VOTERS = Configuration((1, 2, 3))
WITH_LEARNER = Configuration((1, 2, 3), (4,))
ADDRESSES = {1: ("127.0.0.1", 7401), 2: ("127.0.0.1", 7402), 3: ("127.0.0.1", 7403)}
ADDRESSES_WITH_N4 = {**ADDRESSES, 4: ("10.0.0.4", 7404)}
SINGLE_NODE_IDENTITY = identity_with(members={1: "127.0.0.1:7401"})


def add_learner_entry(index: int, term: int = 1) -> Entry:
    """Return a configuration entry that adds n4 as a learner."""
    return Entry(index, term, "configuration", encode_configuration(WITH_LEARNER, ADDRESSES_WITH_N4, 17))


def test_new_cluster_has_initial_configuration(new_node: NodeDirectory) -> None:
    store = new_node.open_raft()
    assert store.load_configurations() == [(0, THREE_VOTERS)]
    assert store.load_addresses() == ADDRESSES


def test_configuration_survives_restart(new_node: NodeDirectory) -> None:
    store = new_node.open_raft()
    save_entries(store, [submit_entry(1), add_learner_entry(2), submit_entry(3)])
    store.close()
    reopened = new_node.open_raft()
    assert reopened.load_configurations() == [(0, THREE_VOTERS), (2, WITH_LEARNER)]
    assert reopened.load_addresses() == ADDRESSES_WITH_N4
    reopened.close()
    assert read_latest_members(new_node.raft) == (2, ADDRESSES_WITH_N4)


def test_truncating_configuration_entry_removes_configuration(new_node: NodeDirectory) -> None:
    store = new_node.open_raft()
    save_entries(store, [submit_entry(1), add_learner_entry(2)])
    save_entries(store, [submit_entry(2, term=2)], truncate_from=2)
    assert store.load_configurations() == [(0, THREE_VOTERS)]


def test_configured_members_are_ignored_after_membership_change(new_node: NodeDirectory) -> None:
    store = new_node.open_raft()
    save_entries(store, [add_learner_entry(1)])
    store.close()
    new_node.open_raft(SINGLE_NODE_IDENTITY).close()
    assert read_identity_from_file(new_node.raft) == identity_with(members={})


def test_configured_members_must_match_before_first_membership_change(new_node: NodeDirectory) -> None:
    with pytest.raises(MissingOrMismatchedFile, match=r"Editing the member list .* add and remove"):
        new_node.open_raft(SINGLE_NODE_IDENTITY)


def test_joining_server_starts_with_empty_configuration(new_node: NodeDirectory) -> None:
    identity = Identity(IDENTITY.cluster_id, IDENTITY.cluster, 1, {})
    new_node.raft.unlink()
    new_node.queue.unlink()
    new_node.create(identity)
    store = new_node.open_raft()
    assert store.load_configurations() == [(0, Configuration(()))]
    assert store.load_addresses() == {}


def test_queue_file_stores_last_applied_configuration(new_node: NodeDirectory) -> None:
    files = new_node.open()
    query = "SELECT configuration FROM applied"
    assert files.queue.connection.execute(query).fetchone()[0] == IDENTITY.encode_initial_configuration()
    files.queue.apply_entries([submit_entry(1), add_learner_entry(2)])
    assert files.queue.connection.execute(query).fetchone()[0] == add_learner_entry(2).command
    assert files.queue.machine.now_ms >= 17
