"""The tasks' declarations, which give a job that is submitted by name the options that act before a claim.

The leader chooses among the declarations that workers report (service/declaration_choice.py), and proposes the changes.
The options are filled in when a command is applied. If the leader did that, a retry could differ from its original.
declared_options.py handles the options that matter only after a claim, and queue_moves.py the jobs that came too early.
"""

import shlex
from collections.abc import Mapping, Sequence
from typing import Any

from glassraft.jobqueue.canonical_json import canonical
from glassraft.jobqueue.commands.declarations import Declaration, Declarations, decode_declarations
from glassraft.jobqueue.commands.job_options import (
    COMPLETE,
    DEFAULT_QUEUE,
    OPTIONS_EXCLUDED_BY_DEBOUNCE,
    WITHOUT,
    is_debounced,
    is_option_open,
)
from glassraft.jobqueue.machine.rejections import reject_command
from glassraft.jobqueue.machine.schema import MAY_MOVE, SETTLED_PARTITION, TIMER_KIND_FIND_MOVES
from glassraft.jobqueue.machine.store import Rejection, Store

# Commands


def declare(store: Store, arguments: dict[str, Any]) -> dict[str, Any]:
    """Replace the declarations of the listed tasks, and return {}."""
    for task, declared in arguments["tasks"]:
        _replace(store, task, decode_declarations(declared))
    return {}


def drop_declaration(store: Store, arguments: dict[str, Any]) -> dict[str, Any] | Rejection:
    """Remove a task's declaration for one queue, or all its declarations. Return {}."""
    task, queue = arguments["task"], arguments.get("queue")
    declared = store.declarations.get(task, ())
    kept = tuple(each for each in declared if queue not in (None, each.queue))
    if kept == declared:
        message = f"task {task!r} has no declaration" + ("" if queue is None else f" for the queue {queue!r}")
        return Rejection("not_found", message, {"task": task})
    _replace(store, task, kept if any(each.options for each in kept) else ())
    return {}


def _replace(store: Store, task: str, declared: Declarations) -> None:
    if declared == store.declarations.get(task, ()):
        return
    had_other_queue = has_other_queue(store, task)
    if declared:
        store.declarations[task] = declared
        store.write_rows("declarations", [(task, canonical(declared))])
    else:
        del store.declarations[task]
        store.write_rows("declarations gone", [(task,)])
    store.events.append(("declaration", {"task": task, "queues": [each.queue for each in declared]}))
    if has_other_queue(store, task) and not had_other_queue and store.counts.count_unfinished(DEFAULT_QUEUE):
        store.add_immediate_timers(TIMER_KIND_FIND_MOVES, [0])


def has_other_queue(store: Store, task: str) -> bool:
    """Return whether a task has declarations, and none of them is for the default queue."""
    declared = store.declarations.get(task)
    return declared is not None and all(each.queue != DEFAULT_QUEUE for each in declared)


def has_declared_partition(store: Store, item: Mapping[str, Any]) -> bool:
    """Return whether a submitted job has the partition that its task declares."""
    selected = _select(store.declarations.get(item["task"], ()), item)
    return selected is not None and selected.options.get("partition") == item.get("partition")


# New jobs


def fill_in_all(store: Store, items: Sequence[dict[str, Any]]) -> list[dict[str, Any]] | Rejection:
    """Return submitted jobs with their tasks' declared options, or reject them all if a name is ambiguous."""
    filled = []
    ambiguous = []
    for position, item in enumerate(items):
        job = fill_in(store.declarations, item)
        if job is None:
            ambiguous.append((position, describe_ambiguity(store.declarations, item["task"])))
        else:
            filled.append(job)
    return reject_command("bad_argument", items, ambiguous, {}) or filled


def fill_in(
    declarations: Mapping[str, Declarations], item: dict[str, Any], *, may_debounce: bool = True
) -> dict[str, Any] | None:
    """Return a submitted job with the declared options that it leaves open and that fit it, or None if ambiguous."""
    declared = declarations.get(item["task"])
    if declared is None:
        return item
    selected = _select(declared, item)
    if COMPLETE in item:
        # The workers of all the modules may serve the default queue, so any of their functions could run there.
        return None if selected is None and item.get("queue", DEFAULT_QUEUE) == DEFAULT_QUEUE else item
    if selected is None:
        return None
    job = {"queue": selected.queue, **selected.options, **item}
    for name in (*item.get(WITHOUT, ()), *_list_unfit_options(job, may_debounce=may_debounce)):
        if name not in item:
            job.pop(name, None)
    return job


def _select(declared: Declarations, item: Mapping[str, Any]) -> Declaration | None:
    """Return a task's only declaration, or else the one for the queue that a job names."""
    if len(declared) == 1:
        return declared[0]
    if is_option_open(item, "queue"):
        return None
    return next((each for each in declared if each.queue == item.get("queue", DEFAULT_QUEUE)), None)


def _list_unfit_options(job: Mapping[str, Any], *, may_debounce: bool) -> list[str]:
    """Return the options that validation would reject in this job, if it had them."""
    unfit = ["start_within_ms"] if "deadline_ms" in job else []
    forbids_debounce = not may_debounce or any(map(job.get, OPTIONS_EXCLUDED_BY_DEBOUNCE))
    if "key" not in job or (is_debounced(job) and forbids_debounce):
        return [*unfit, "on_conflict", "max_wait_ms"]
    return unfit if is_debounced(job) and "on_conflict" not in job.get(WITHOUT, ()) else [*unfit, "max_wait_ms"]


def find_marks(item: Mapping[str, Any]) -> int:
    """Return the bits of `jobs.open_options` that determine how a later declaration affects a new job."""
    marks = MAY_MOVE if is_option_open(item, "queue") else 0
    return marks | SETTLED_PARTITION if "key" in item and not is_option_open(item, "partition") else marks


def find_ambiguity(declarations: Mapping[str, Declarations], item: dict[str, Any]) -> str:
    """Return why a job's name is ambiguous, or "" if it is not."""
    return "" if fill_in(declarations, item) else describe_ambiguity(declarations, item["task"])


def describe_ambiguity(declarations: Mapping[str, Declarations], task: str) -> str:
    queues = [each.queue for each in declarations[task]]
    commands = (f"`{shlex.join(['glassraft', 'declarations', 'drop', task, '--queue', queue])}`" for queue in queues)
    return (
        f"different modules declare the task {task!r} for the queues {' and '.join(map(repr, queues))}: give the job "
        f"one of those queues, or remove the obsolete declaration with {' or '.join(commands)}"
    )
