"""Tests that "Try from here" imports only the messages of a running cluster that can still arrive."""

import pytest

from glassraft.events.network_fault_types import LinkFault
from glassraft.gui.event_sources.base import NodeConnectionStatus
from glassraft.gui.model.cluster_model import ClusterModel
from glassraft.gui.narration.explanation_popup_text import build_cluster_state
from glassraft.playground.cluster_state_import import cluster_state_to_script
from tests.gui.event_streams import EventScript, make_batch


@pytest.fixture
def script() -> EventScript:
    script = EventScript(members=[1, 2, 3])
    script.start(1, 2, 3)
    script.elect(1, 2, 3)
    script.elapsed_s = 5.0
    return script


@pytest.fixture
def model(script: EventScript) -> ClusterModel:
    model = ClusterModel(script.members)
    model.advance_to_wall_time(script.start_time - 1)
    deliver(model, script, 1.0, 1, 2, 3)
    return model


def deliver(model: ClusterModel, script: EventScript, at_s: float, *nodes: int) -> None:
    """Give the model the new events of `nodes`, and advance it to `at_s` seconds after the start."""
    now = script.start_time + at_s
    model.enqueue_event_source_items(
        make_batch(id, [event for event in script.events if event["node"] == id], now, False) for id in nodes
    )
    script.events = [event for event in script.events if event["node"] not in nodes]
    model.advance_to_wall_time(now, budget_s=10)


def imported_messages(model: ClusterModel) -> list[str]:
    script = cluster_state_to_script(build_cluster_state(model))
    return [line.partition(" term=")[0] for line in script if line.startswith("sent ")]


def test_message_is_not_imported_if_its_receipt_was_too_late_to_animate(
    script: EventScript, model: ClusterModel
) -> None:
    script.replicate(1, 2)
    deliver(model, script, 5.3, 1)
    assert imported_messages(model) == ["sent n1 -> n2 AppendEntries"]
    deliver(model, script, 7.0, 2)
    assert imported_messages(model) == []


def test_message_is_not_imported_if_its_receipt_was_polled_before_its_send(
    script: EventScript, model: ClusterModel
) -> None:
    script.replicate(1, 2)
    deliver(model, script, 5.3, 2)
    deliver(model, script, 5.4, 1)
    assert imported_messages(model) == []


def test_message_without_recorded_outcome_expires(script: EventScript, model: ClusterModel) -> None:
    """The sender was killed before it sent the message, or the receiver's events have a gap."""
    script.replicate(1, 2, received=False)
    deliver(model, script, 5.3, 1)
    deliver(model, script, 12.0)
    assert imported_messages(model) == []


def test_message_to_paused_node_is_imported_however_old(script: EventScript, model: ClusterModel) -> None:
    script.replicate(1, 2, received=False)
    model.enqueue_event_source_items([NodeConnectionStatus(2, "silent", script.start_time + 5.6)])
    deliver(model, script, 5.3, 1)
    deliver(model, script, 60.0)
    assert imported_messages(model) == ["sent n1 -> n2 AppendEntries"]


def test_message_on_slow_link_is_imported_until_it_is_overdue(script: EventScript, model: ClusterModel) -> None:
    model.node(1).ways[1, 2] = LinkFault(delay_ms=9000, loss=0)
    script.replicate(1, 2, received=False)
    deliver(model, script, 5.3, 1)
    deliver(model, script, 13.0)
    assert imported_messages(model) == ["sent n1 -> n2 AppendEntries"]
    deliver(model, script, 21.0)
    assert imported_messages(model) == []
