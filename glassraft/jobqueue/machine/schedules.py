"""Schedules, which submit a job periodically, and the commands that manage and fire them.

The state machine does no calendar arithmetic. The leader computes the due times and puts them in the commands.
FireSchedule takes effect only if the schedule still has the version and due time that the leader saw, so each due
time fires once across leader changes and edits. A version is the log index of the SetSchedule command, so a
schedule that is dropped and created again never reuses a version.
"""

import json
from typing import Any, Final, NamedTuple

from glassraft.jobqueue import ids
from glassraft.jobqueue.canonical import canonical
from glassraft.jobqueue.machine.jobs.attempts import ask_to_stop, end_unstarted
from glassraft.jobqueue.machine.jobs.submit import submit_items
from glassraft.jobqueue.machine.store import Rejection, Store
from glassraft.jobqueue.machine.versions import V3
from glassraft.jobqueue.states import CANCELLED, FINISHED, RUNNING

MAX_SCHEDULES: Final = 10_000
HISTORY_KEPT: Final = 50

SET: Final = "set"
DROPPED: Final = "dropped"
FIRED: Final = "fired"
SKIPPED: Final = "skipped"
REFUSED: Final = "refused"


class Schedule(NamedTuple):
    name: str
    version: int
    every_ms: int | None
    cron: str | None
    zone: str | None
    overlap: str
    catch_up: str
    job: str
    due_ms: int | None
    last_job: int | None
    history_n: int

    @property
    def times(self) -> tuple[int | None, str | None, str | None]:
        """The fields that determine the schedule's due times: its interval, cron expression and time zone."""
        return self.every_ms, self.cron, self.zone


_COLUMNS: Final = ", ".join(Schedule._fields)
ONE: Final = f"SELECT {_COLUMNS} FROM schedules WHERE name = ?"
DUE: Final = (
    f"SELECT {_COLUMNS} FROM schedules INDEXED BY schedules_due"
    " WHERE due_ms <= ? ORDER BY due_ms, name LIMIT ?"
)
COUNT: Final = "SELECT count(*) FROM schedules"


def set_schedule(store: Store, arguments: dict[str, Any]) -> dict[str, Any] | Rejection:
    """Apply SetSchedule, which creates or replaces a schedule. Return {"version", "due_ms"}.

    If the timing is unchanged, so is the next due time. Setting a schedule daily thus does not keep postponing it.
    """
    name: str = arguments["name"]
    known = find(store, name)
    if known is None and store.read(COUNT).fetchone()[0] >= MAX_SCHEDULES:
        message = f"there are {MAX_SCHEDULES:,} schedules, as many as may be: drop one first"
        return Rejection("full", message, {"schedules": MAX_SCHEDULES})
    get = arguments.get
    schedule = Schedule(
        name,
        store.index,
        get("every_ms"),
        get("cron"),
        get("zone"),
        arguments["overlap"],
        arguments["catch_up"],
        canonical(arguments["job"]),
        get("due_ms"),
        last_job=None if known is None else _still_last(store, known, arguments["job"]["task"]),
        history_n=0 if known is None else known.history_n,
    )
    if known is not None and known.times == schedule.times:
        schedule = schedule._replace(due_ms=known.due_ms)
    store.write("schedule gone", [(name,)])
    store.write("schedule", [tuple(schedule)])
    store.schedules_changed()
    store.schedule_events.append((name, schedule.due_ms, SET, "", ""))
    return {"version": schedule.version, "due_ms": schedule.due_ms}


def _still_last(store: Store, known: Schedule, task: str) -> int | None:
    """Return the ID of the job with which an edited schedule's next job must not overlap, or None.

    A job of a different task is ignored unless it is running. It may wait forever if the task was renamed.
    """
    last = None if known.last_job is None else store.job(known.last_job)
    is_over = last is not None and last.task != task and last.state != RUNNING and store.since(V3)
    return None if is_over else known.last_job


def drop_schedule(store: Store, arguments: dict[str, Any]) -> dict[str, Any] | Rejection:
    """Apply DropSchedule and return {}. The schedule and its history are deleted, but its jobs remain."""
    schedule = find(store, arguments["name"])
    if schedule is None:
        return _not_found(arguments["name"])
    store.write("schedule gone", [(schedule.name,)])
    store.write("firings gone", [(schedule.name,)])
    store.schedules_changed()
    store.schedule_events.append((schedule.name, None, DROPPED, "", ""))
    return {}


def run_schedule(store: Store, arguments: dict[str, Any]) -> dict[str, Any] | Rejection:
    """Apply RunSchedule, which fires a schedule immediately without changing its next due time.

    Return {"event", "job", "reason"}. The event is "fired", "skipped" or "refused".
    """
    schedule = find(store, arguments["name"])
    if schedule is None:
        return _not_found(arguments["name"])
    return _fire(store, schedule, None, "")


def fire_schedule(store: Store, arguments: dict[str, Any]) -> dict[str, Any]:
    """Apply FireSchedule and respond like `run_schedule`, or with {"event": ""} if the command is outdated."""
    schedule = find(store, arguments["name"])
    due_ms: int = arguments["due_ms"]
    if schedule is None or not store.rules.firing_is_due(
        (schedule.version, schedule.due_ms), (arguments["version"], due_ms)
    ):
        return {"event": ""}
    store.write("schedule due", [(arguments["next_ms"], schedule.name)])
    store.schedules_changed()
    for_ms: int | None = arguments["for_ms"]
    if for_ms is None:
        why = (
            "the cluster was paused"
            if store.cluster.paused
            else "it was due too long ago, and catch_up is none"
        )
        return _note(store, schedule, due_ms, SKIPPED, None, why)
    if "refused" in arguments:
        return _note(store, schedule, due_ms, REFUSED, None, arguments["refused"])
    return _fire(
        store, schedule, for_ms, "" if for_ms == due_ms else "it stands for what was due before, too"
    )


def find(store: Store, name: str) -> Schedule | None:
    row = store.read(ONE, (name,)).fetchone()
    return None if row is None else Schedule._make(row)


def due(store: Store, now_ms: int, limit: int) -> list[Schedule]:
    """Return up to `limit` schedules that are due by `now_ms`, earliest first."""
    return [Schedule._make(row) for row in store.read(DUE, (now_ms, limit))]


def _fire(store: Store, schedule: Schedule, due_ms: int | None, reason: str) -> dict[str, Any]:
    last = None if schedule.last_job is None else store.job(schedule.last_job)
    if last is not None and last.state not in FINISHED:
        if schedule.overlap == "skip":
            text = f"job {ids.to_text(last.id)}, the last one, is {last.state}"
            return _note(store, schedule, due_ms, SKIPPED, None, text)
        if schedule.overlap == "cancel" and last.state == RUNNING:
            ask_to_stop(store, last)
        elif schedule.overlap == "cancel":
            end_unstarted(store, last, "cancelled", CANCELLED, f"schedule {schedule.name!r} fired again")
    answer = submit_items(store, [json.loads(schedule.job)])
    if isinstance(answer, Rejection):
        return _note(store, schedule, due_ms, REFUSED, None, answer.message)
    [job] = answer["jobs"]
    if answer.get("how") == ["existing"]:
        return _note(store, schedule, due_ms, SKIPPED, None, f"job {job} holds its key")
    return _note(store, schedule, due_ms, FIRED, ids.from_text(job), reason)


def _note(
    store: Store, schedule: Schedule, due_ms: int | None, event: str, job: int | None, reason: str
) -> dict[str, Any]:
    """Add the outcome of a firing to the schedule's history, which keeps 50 rows, and return the response."""
    n = schedule.history_n + 1
    store.write("firing", [(schedule.name, n, store.now_ms, due_ms, event, job, reason)])
    if n > HISTORY_KEPT:
        store.write("firings cut", [(schedule.name, n - HISTORY_KEPT)])
    store.write("schedule noted", [(n, schedule.last_job if job is None else job, schedule.name)])
    text = "" if job is None else ids.to_text(job)
    store.schedule_events.append((schedule.name, due_ms, event, text, reason))
    return {"event": event, "job": text, "reason": reason}


def _not_found(name: str) -> Rejection:
    return Rejection("not_found", f"there is no schedule {name!r}", {"schedule": name})
