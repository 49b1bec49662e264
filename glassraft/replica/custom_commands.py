"""The description, for the logs, of the commands that a user has added to the state machine.

docs/tutorials/extending.md shows how to add one. Built-in commands are never described in this way, because they
contain the arguments and results of jobs.
"""

import json
from typing import Any, Final

from glassraft.jobqueue.commands.commands import parse_operation_name
from glassraft.jobqueue.machine.state_machine import EntryApplyResult
from glassraft.raft.messages import Entry

BUILT_IN_OPERATIONS: Final = frozenset(
    (
        *("Submit", "Take", "Extend", "Complete", "Fail", "Release", "Cancel", "Retry", "Purge", "Update"),
        *("OpenBatch", "CloseBatch", "SetQueue", "DropQueue", "SetCluster", "SetMachineVersion", "Tick"),
        *("SetSchedule", "DropSchedule", "RunSchedule", "FireSchedule", "Declare", "DropDeclaration"),
    )
)
"""The operations whose arguments and results stay out of the logs."""

MAX_LOGGED_CHARS: Final = 200


def describe_custom_command(entry: Entry, outcome: EntryApplyResult) -> dict[str, Any] | None:
    """Return the fields of the `command` event for an applied entry, or None unless it is a custom command."""
    op = parse_operation_name(entry.command)
    if op in BUILT_IN_OPERATIONS or not op or entry.kind != "command":
        return None
    rejection = outcome.rejection
    result = _shorten(f"{rejection.code_name}: {rejection.message}") if rejection else format_value(outcome.response)
    return {
        "index": entry.index,
        "op": op,
        "arguments": format_value(json.loads(entry.command)["a"]),
        "outcome": result,
        "rejected": rejection is not None,
    }


def format_value(value: object) -> str:
    """Return the shortened `repr` of a command's arguments or response."""
    try:
        return _shorten(repr(value))
    except ValueError:  # Python limits the digits of an integer. A log line must not stop the node.
        return "(too large to show)"


def _shorten(text: str) -> str:
    return text if len(text) <= MAX_LOGGED_CHARS else text[: MAX_LOGGED_CHARS - 3] + "..."
