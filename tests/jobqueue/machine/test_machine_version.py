"""Tests for the replicated state machine version: a node either supports the current version or stops."""

import json

import pytest

from glassraft.jobqueue.commands import commands
from glassraft.jobqueue.machine import cluster_settings
from glassraft.jobqueue.machine.state_machine import (
    COMMAND_HANDLERS,
    SUPPORTED_COMMANDS,
    StateMachine,
    UnknownCommand,
    VersionedCommandHandlers,
)
from glassraft.jobqueue.machine.state_machine_versions import LATEST_STATE_MACHINE_VERSION
from tests.support.queue_driver import QueueDriver

NEXT_VERSION = LATEST_STATE_MACHINE_VERSION + 1
NEXT_CAPABILITIES = VersionedCommandHandlers(
    NEXT_VERSION,
    {**COMMAND_HANDLERS, "Greet": lambda store, arguments: {"hello": store.index}},
    {"Greet": NEXT_VERSION},
)
"""The capabilities of a hypothetical later release, which adds one operation."""


def encode_greet(queue: QueueDriver) -> str:
    return commands.encode_command("Greet", "{}", queue.now_ms, version=NEXT_VERSION)


def set_machine_version(queue: QueueDriver, version: int) -> int:
    response = queue.execute("SetMachineVersion", cluster_settings.encode_version_upgrade(version))
    return int(response["version"])


def restart_with_next_release(queue: QueueDriver) -> None:
    """Restart the node with the later release."""
    queue.machine = StateMachine(queue.connection, capabilities=NEXT_CAPABILITIES)


def test_new_version_takes_effect_after_set_machine_version(queue: QueueDriver) -> None:
    assert queue.machine.active_machine_version == LATEST_STATE_MACHINE_VERSION
    restart_with_next_release(queue)
    assert queue.machine.active_machine_version == LATEST_STATE_MACHINE_VERSION
    assert set_machine_version(queue, NEXT_VERSION) == NEXT_VERSION
    restart_with_next_release(queue)
    assert queue.machine.active_machine_version == NEXT_VERSION
    outcome = queue.apply("command", encode_greet(queue))
    assert outcome.response == {"hello": 2}
    assert queue.execute("Tick", "{}") == {}  # operations of earlier versions still work
    assert set_machine_version(queue, 1) == NEXT_VERSION  # the version never decreases


def test_new_operation_before_set_machine_version_raises_unknown_command(queue: QueueDriver) -> None:
    restart_with_next_release(queue)
    with pytest.raises(UnknownCommand, match="the state machine has not been upgraded"):
        queue.apply("command", encode_greet(queue))


def test_unsupported_version_raises_unknown_command(queue: QueueDriver) -> None:
    with pytest.raises(UnknownCommand, match=rf"'Greet' version {NEXT_VERSION}.*upgrade Glassraft on this node"):
        queue.apply("command", encode_greet(queue))
    queue.connection.execute("ROLLBACK")
    queue.restart()
    with pytest.raises(
        UnknownCommand,
        match=rf"the cluster uses state machine version {NEXT_VERSION}, .* upgrade Glassraft on this node",
    ):
        set_machine_version(queue, NEXT_VERSION)


def test_opening_queue_of_newer_version_raises_unknown_command(queue: QueueDriver) -> None:
    restart_with_next_release(queue)
    set_machine_version(queue, NEXT_VERSION)
    with pytest.raises(UnknownCommand, match="upgrade Glassraft on this node"):
        queue.restart()


@pytest.mark.parametrize("version", [0, -1, "1", None, NEXT_VERSION + 1])
def test_invalid_command_version_raises_unknown_command(queue: QueueDriver, version: object) -> None:
    command = json.loads(commands.encode_command("Tick", "{}", queue.now_ms)) | {"v": version}
    restart_with_next_release(queue)
    with pytest.raises(UnknownCommand):
        queue.apply("command", json.dumps(command))


FIRST_RELEASE_OPERATIONS = [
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


def test_operation_of_a_version_beyond_the_latest_is_rejected() -> None:
    with pytest.raises(ValueError, match="raise LATEST_STATE_MACHINE_VERSION"):
        VersionedCommandHandlers(LATEST_STATE_MACHINE_VERSION, NEXT_CAPABILITIES.operations, NEXT_CAPABILITIES.since)


def test_operations_added_after_first_release_declare_required_version() -> None:
    """Otherwise, nodes that do not support the operation would stop when they reach it."""
    assert {op for op in SUPPORTED_COMMANDS.operations if SUPPORTED_COMMANDS.required_version(op) == 1} == set(
        FIRST_RELEASE_OPERATIONS
    )
