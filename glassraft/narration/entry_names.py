"""The names of log entries in the window and the logs, such as "claim". docs/glossary.md defines them."""

from typing import Final

JOB_COMMAND_NAMES: Final = {
    "Submit": "submit",
    "FireSchedule": "submit",
    "RunSchedule": "submit",
    "Take": "claim",
    "Complete": "done",
    "Fail": "fail",
    "Release": "release",
    "Cancel": "cancel",
    "Retry": "retry",
    "Purge": "purge",
    "Update": "update",
}

BOOKKEEPING_NAMES_AND_MEANINGS: Final = {
    "Noop": ("no-op", "starts a leader's term"),
    "Tick": ("clock", "advances the time"),
    "Extend": ("lease", "a job is still running"),
    "Configuration": ("members", "changes the membership"),
    "SetMachineVersion": ("upgrade", "enables new commands"),
    **dict.fromkeys(("SetQueue", "DropQueue", "SetCluster"), ("settings", "changes a setting")),
    **dict.fromkeys(("SetSchedule", "DropSchedule"), ("schedule", "changes a periodic job")),
    **dict.fromkeys(("Declare", "DropDeclaration"), ("task", "changes a task's options")),
    **dict.fromkeys(("OpenBatch", "CloseBatch"), ("batch", "opens or closes a batch")),
}


def name_operation(operation: str) -> str:
    """Return the name of an entry with this operation. An operation without a plain name keeps its own."""
    if operation in BOOKKEEPING_NAMES_AND_MEANINGS:
        name, _ = BOOKKEEPING_NAMES_AND_MEANINGS[operation]
        return name
    return JOB_COMMAND_NAMES.get(operation, operation)
