"""The words for a log entry: a plain name for its command, and the job that it concerns.

docs/glossary.md defines the names.
"""

from collections.abc import Mapping
from typing import Final, NamedTuple

from glassraft.gui.scene.render_context import RenderContext

_JOB_COMMAND_NAMES: Final = {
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

_BOOKKEEPING_NAMES_AND_MEANINGS: Final = {
    "Noop": ("no-op", "starts a leader's term"),
    "Tick": ("clock", "advances the time"),
    "Extend": ("lease", "a job is still running"),
    "Configuration": ("members", "changes the membership"),
    "SetMachineVersion": ("upgrade", "enables new commands"),
    **dict.fromkeys(("SetQueue", "DropQueue", "SetCluster"), ("settings", "changes a setting")),
    **dict.fromkeys(("SetSchedule", "DropSchedule"), ("schedule", "changes a periodic job")),
    **dict.fromkeys(("OpenBatch", "CloseBatch"), ("batch", "opens or closes a batch")),
}


class EntryLabel(NamedTuple):
    """The description of a log entry, such as "claim" and "job 7"."""

    action: str
    subject: str = ""
    detail: str = ""
    """The job's ID or the meaning of a bookkeeping entry, for the hover text."""
    task: str = ""
    is_bookkeeping: bool = False


def label_entry(context: RenderContext, index: int, term: int, scripted: Mapping[tuple[int, int], str]) -> EntryLabel:
    """Describe an entry as far as it is known. `scripted` has the job names from a playground's script."""
    if job := scripted.get((index, term)):
        return EntryLabel("submit", f"job {job}")
    model = context.model
    holders = [node for node in model.fold.nodes.values() if index in node.recent and node.term_at(index) == term]
    if not holders:
        return EntryLabel("earlier", "entry", "the window did not see it being appended", is_bookkeeping=True)
    kind, operation = holders[0].recent[index]
    operation = "Noop" if kind == "noop" else operation or "command"
    if operation in _BOOKKEEPING_NAMES_AND_MEANINGS:
        name, meaning = _BOOKKEEPING_NAMES_AND_MEANINGS[operation]
        return EntryLabel(name, detail=meaning, is_bookkeeping=True)
    action = _JOB_COMMAND_NAMES.get(operation, operation)  # The lab's commands are arbitrary strings.
    jobs = model.metrics.entry_jobs.get((index, term))
    if jobs is None:
        is_pending = operation == "Submit" and all(node.last_applied < index for node in holders)
        return EntryLabel(action, f"job {index}" if is_pending and not is_scripted(context) else "")
    if jobs.job_count == 0:
        return EntryLabel(action, "no job", is_bookkeeping=True)
    if jobs.job_count > 1:
        return EntryLabel(action, f"{jobs.job_count:,} jobs", f"the first is job {jobs.name}")
    recent = model.metrics.jobs.get(jobs.id)
    return EntryLabel(
        action, f"job {jobs.name}", "" if jobs.id == jobs.name else jobs.id, recent.task if recent else ""
    )


def is_scripted(context: RenderContext) -> bool:
    """Return whether the window shows a simulation that follows a script, which names its jobs itself."""
    is_recorded_simulation = any(node.is_simulated for node in context.model.fold.nodes.values())
    return context.playground_step is not None or (is_recorded_simulation and not context.features.is_live)
