"""Tests for the replicated state machine version: a node either supports the current version or stops."""

import json

import pytest

from glassraft.jobqueue.commands import commands
from glassraft.jobqueue.machine import cluster_settings
from glassraft.jobqueue.machine.state_machine import (
    CAPABILITIES,
    OPERATIONS,
    Capabilities,
    StateMachine,
    UnknownCommand,
)
from glassraft.jobqueue.machine.versions import VERSION
from tests.support.queue_driver import QueueDriver

LATER = VERSION + 1
NEXT = Capabilities(LATER, {**OPERATIONS, "Greet": lambda store, arguments: {"hello": store.index}}, {"Greet": LATER})
"""The capabilities of a hypothetical later release, which adds one operation."""


def greeting(queue: QueueDriver) -> str:
    return commands.encode_command("Greet", "{}", queue.now_ms, version=LATER)


def raise_to(queue: QueueDriver, version: int) -> int:
    answer = queue.told("SetMachineVersion", cluster_settings.encode_version_arguments(version))
    return int(answer["version"])


def be_next(queue: QueueDriver) -> None:
    """Restart the node with the later release."""
    queue.machine = StateMachine(queue.connection, capabilities=NEXT)


def test_a_version_is_used_after_a_command_raised_the_machine_to_it(queue: QueueDriver) -> None:
    assert queue.machine.version == VERSION
    be_next(queue)
    assert queue.machine.version == VERSION
    assert raise_to(queue, LATER) == LATER
    be_next(queue)
    assert queue.machine.version == LATER
    outcome = queue.apply("command", greeting(queue))
    assert outcome.response == {"hello": 2}
    assert queue.told("Tick", "{}") == {}  # operations of earlier versions still work
    assert raise_to(queue, 1) == LATER  # the version never decreases


def test_a_command_of_a_version_that_was_not_raised_stops_the_node(queue: QueueDriver) -> None:
    be_next(queue)
    with pytest.raises(UnknownCommand, match="before a command raised the machine to it"):
        queue.apply("command", greeting(queue))


def test_a_version_that_the_program_does_not_know_stops_the_node(queue: QueueDriver) -> None:
    with pytest.raises(UnknownCommand, match=rf"'Greet' version {LATER}.*update this node's program"):
        queue.apply("command", greeting(queue))
    queue.connection.execute("ROLLBACK")
    queue.restart()
    with pytest.raises(UnknownCommand, match=rf"the queue is at version {LATER} .* update this node's program"):
        raise_to(queue, LATER)


def test_a_queue_of_a_newer_version_is_not_opened(queue: QueueDriver) -> None:
    be_next(queue)
    raise_to(queue, LATER)
    with pytest.raises(UnknownCommand, match="update this node's program"):
        queue.restart()


@pytest.mark.parametrize("version", [0, -1, "1", None, LATER + 1])
def test_no_other_version_is_applied(queue: QueueDriver, version: object) -> None:
    command = json.loads(commands.encode_command("Tick", "{}", queue.now_ms)) | {"v": version}
    be_next(queue)
    with pytest.raises(UnknownCommand):
        queue.apply("command", json.dumps(command))


RELEASED = [
    "Cancel",
    "CloseBatch",
    "Complete",
    "DropQueue",
    "DropSchedule",
    "Extend",
    "Fail",
    "FireSchedule",
    "OpenBatch",
    "Purge",
    "Release",
    "Retry",
    "RunSchedule",
    "SetCluster",
    "SetMachineVersion",
    "SetQueue",
    "SetSchedule",
    "Submit",
    "Take",
    "Tick",
    "Update",
]


def test_an_operation_that_the_first_release_lacks_says_which_version_it_needs() -> None:
    """Otherwise, nodes that do not support the operation would stop when they reach it."""
    assert {op for op in CAPABILITIES.operations if CAPABILITIES.required_version(op) == 1} == set(RELEASED)
