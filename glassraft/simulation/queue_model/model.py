"""The top layer of the reference model, which applies log entries and dispatches commands.

Each entry first advances time. Its command then runs, unless the session has already stored a response. The model
predicts only the parts of a response that describe the queue's state, and only the code of a rejection.
"""

import json
from collections.abc import Callable, Mapping, Sequence
from dataclasses import asdict, dataclass, field, replace
from functools import partial
from typing import Any, Final

from glassraft.jobqueue import ids
from glassraft.jobqueue.commands import cluster_settings, commands
from glassraft.jobqueue.machine import schedules
from glassraft.jobqueue.machine.jobs import bulk
from glassraft.jobqueue.machine.machine import Outcome
from glassraft.jobqueue.machine.versions import VERSION
from glassraft.jobqueue.states import READY, RUNNING, STATES
from glassraft.simulation.queue_model.job import Job
from glassraft.simulation.queue_model.sessions import Sessions
from glassraft.simulation.queue_model.submit import Answer, Batch, Item
from glassraft.simulation.queue_model.timers import Bulk, Sweeping

Arguments = Mapping[str, Any]


@dataclass
class Schedule:
    """A periodic job schedule in the reference model."""

    version: int
    due_ms: int
    options: Arguments
    last: int | None = None
    history: list[tuple[int, int | None, str]] = field(default_factory=list)
    """The schedule's recent firings, each as (cluster time, due time, event)."""

    def is_due(self, firing: Arguments) -> bool:
        """Return True if a FireSchedule command matches the schedule's current version and due time."""
        return (self.version, self.due_ms) == (firing["version"], firing["due_ms"])

    @property
    def times(self) -> list[Any]:
        """The options that determine the schedule's due times: interval, cron expression and time zone."""
        return [self.options.get(part) for part in ("every_ms", "cron", "zone")]


class QueueModel(Sweeping):
    """The complete reference model of the queue's state machine."""

    def __init__(self) -> None:
        super().__init__()
        self.sessions = Sessions(self.saw)
        self.schedules: dict[str, Schedule] = {}
        self.version = VERSION

    def apply(self, index: int, term: int, kind: str, text: str, told: Sequence[Job] = ()) -> Answer | None:
        """Apply the next log entry and return the expected response, or None if it is not a command.

        For a Take command, `actual_jobs` are the jobs that the real state machine claimed. They settle the
        choices that the model leaves open.
        """
        self.index, self.term = index, term
        self.behind, self.relinked = ids.POSITIONS, 0
        passed_ms = max(0, commands.stamp_of(text) - self.now_ms)
        if kind == "noop":  # job leases do not age between leaders
            self.gap_ms += passed_ms if self.now_ms else 0
        self.now_ms += passed_ms
        if kind != "command":
            return None
        command = json.loads(text)
        op, arguments = command["op"], command["a"]
        self.gap_ms += min(arguments.get("slept_ms", 0), passed_ms)
        self.advance()
        self.sessions.expire(self.now_ms)
        self.prune(len(arguments["jobs"]) if op == "Submit" else 0, is_tick=op == "Tick")
        answer = self.sessions.recall(command, self.now_ms)
        if answer is None:
            answer = self._taken(arguments, told) if op == "Take" else OPERATIONS[op](self, arguments)
            self.sessions.remember(command, answer)
        elif op == "Take" and not isinstance(answer, str):
            running = {job.name: job.token for job in self.jobs.values() if job.state == RUNNING}
            kept = [[text, token] for text, token in answer["jobs"] if running.get(text) == token]
            answer = {"jobs": kept} if kept else "stale_number"
        self.resolve()
        for queue in self.limits.queues:
            self._notice(queue)
        return answer

    def _notice(self, queue: str) -> None:
        """Update the coverage probes for the limits that hold back a queue's ready jobs."""
        ready = {job.partition for job in self.jobs.values() if (job.queue, job.state) == (queue, READY)}
        runs = self.running(queue)
        if ready and not self.limits.may_start(queue, runs.total(), self.now_ms):
            self.saw[self.limits.held_by(queue, runs.total())] += 1
        full = [name for name in ready if self.limits.is_full((queue, name), runs[name])]
        self.saw["held_by_a_partition"] += bool(full)

    def _taken(self, arguments: Arguments, told: Sequence[Job]) -> Answer:
        return {"jobs": [[job.name, job.token] for job in self.take(arguments, told)]}

    # Commands on jobs

    def extend_all(self, arguments: Arguments) -> Answer:
        lease_ms = arguments["lease_ms"]
        return {"jobs": [_item(self.extend(text, token, lease_ms)) for text, token, *_ in arguments["items"]]}

    def complete_all(self, arguments: Arguments) -> Answer:
        position = 0
        answers = []
        for text, token, _, *submit in arguments["items"]:
            items: Sequence[Item] = submit[0] if submit else ()
            is_valid = self.holds(self.jobs.get(ids.from_text(text)), token)
            answers.append(_item(self.complete(text, token, items, position)))
            position += len(items) if is_valid else 0
        return {"jobs": answers}

    def fail_all(self, arguments: Arguments) -> Answer:
        items = arguments["items"]
        return {"jobs": [_item(self.fail(text, token, retry)) for text, token, _, _, retry in items]}

    def release_all(self, arguments: Arguments) -> Answer:
        items = arguments["items"]
        return {"jobs": [_item(self.release(job, token, ms, *more[1:])) for job, token, ms, *more in items]}

    def update_all(self, arguments: Arguments) -> Answer:
        items = arguments["items"]
        return {"jobs": [self._each(item["job"], partial(self.update, item)) for item in items]}

    def _each(self, text: str, act: Callable[[Job], str]) -> dict[str, Any]:
        job = self.jobs.get(ids.from_text(text))
        return _item("not_found" if job is None else act(job))

    def do_by_hand(self, op: str, arguments: Arguments) -> Answer:
        """Apply a Cancel, Retry or Purge command to the listed jobs, or start a bulk operation for a filter."""
        if "filter" not in arguments:
            act = partial(self.by_hand, op, arguments)
            return {"jobs": [self._each(text, act) for text in arguments["jobs"]]}
        if len(self.bulk) >= bulk.MAX_BULK:
            return "full"
        self.saw["filters"] += 1
        number = ids.number(self.index, 0)
        self.bulk[number] = Bulk(op, arguments)
        self.cascades.add((self.now_ms, number))
        return {"bulk": ids.to_text(number)}

    # Batches, queues and the cluster

    def open_batch(self, arguments: Arguments) -> Answer:
        number = ids.number(self.index, 0)
        name = arguments.get("name") or ids.to_text(number)
        batch = self.named_batch(name) or self.batches.setdefault(number, Batch(number, name))
        return {"batch": ids.to_text(batch.number), "name": name} if batch.is_open else "batch_closed"

    def close_batch(self, arguments: Arguments) -> Answer:
        self.resolve()
        batch = self.named_batch(arguments["name"])
        if batch is None:
            return "not_found"
        batch.is_open = False
        self.resolve()
        states = self.states(batch.number)
        counts = {state: states.count(state) for state in STATES}
        return {"batch": ids.to_text(batch.number), "counts": counts}

    def set_queue(self, arguments: Arguments) -> Answer:
        queue, jobs = arguments["queue"], self.jobs.values()
        return self.limits.change(queue, arguments["set"], jobs, self.index, self.now_ms) or {}

    def drop_queue(self, arguments: Arguments) -> Answer:
        queue = arguments["queue"]
        if any(job.queue == queue for job in self.jobs.values()):
            return "not_empty"
        if queue not in self.limits.known:
            return "not_found"
        self.limits.drop(queue)
        return {}

    def set_cluster(self, arguments: Arguments) -> Answer:
        defaults, changes = asdict(cluster_settings.DEFAULTS), arguments["set"]
        now = {name: defaults[name] if value is None else value for name, value in changes.items()}
        self.cluster = replace(self.cluster, **now)
        return {"settings": asdict(self.cluster)}

    def set_machine_version(self, arguments: Arguments) -> Answer:
        """Apply a SetMachineVersion command. The version never decreases."""
        self.version = max(self.version, arguments["version"])
        return {"version": self.version}

    # Schedules

    def set_schedule(self, arguments: Arguments) -> Answer:
        """Apply a SetSchedule command. If the timing options are unchanged, so is the next due time."""
        name = arguments["name"]
        known = self.schedules.get(name)
        if known is None and len(self.schedules) >= schedules.MAX_SCHEDULES:
            return "full"
        new = Schedule(self.index, arguments["due_ms"], arguments)
        if known is not None:
            new.last, new.history = known.last, known.history
            new.due_ms = known.due_ms if known.times == new.times else new.due_ms
        self.schedules[name] = new
        return {"version": new.version, "due_ms": new.due_ms}

    def drop_schedule(self, arguments: Arguments) -> Answer:
        return "not_found" if self.schedules.pop(arguments["name"], None) is None else {}

    def run_schedule(self, arguments: Arguments) -> Answer:
        """Apply a RunSchedule command, which fires the schedule now without changing its next due time."""
        schedule = self.schedules.get(arguments["name"])
        return "not_found" if schedule is None else self._fire(schedule, None)

    def fire_schedule(self, arguments: Arguments) -> Answer:
        """Apply a FireSchedule command, unless the schedule has changed or fired since it was proposed."""
        schedule = self.schedules.get(arguments["name"])
        due_ms = arguments["due_ms"]
        if schedule is None or not schedule.is_due(arguments):
            self.saw["firings_too_late"] += 1
            return {"event": ""}
        schedule.due_ms = arguments["next_ms"]
        if arguments["for_ms"] is None:
            return self._note(schedule, due_ms, schedules.SKIPPED)
        if "refused" in arguments:
            return self._note(schedule, due_ms, schedules.REFUSED)
        return self._fire(schedule, arguments["for_ms"])

    def _fire(self, schedule: Schedule, due_ms: int | None) -> Answer:
        last = self.jobs.get(schedule.last or 0)
        if last is not None and not last.is_finished:
            if schedule.options["overlap"] == "skip":
                return self._note(schedule, due_ms, schedules.SKIPPED)
            if schedule.options["overlap"] == "cancel":
                self.saw["schedules_cancelled_the_last"] += 1
                self.cancel(last)
        answer = self.submit([schedule.options["job"]])
        if isinstance(answer, str):
            return self._note(schedule, due_ms, schedules.REFUSED)
        if answer["how"] == ["existing"]:
            return self._note(schedule, due_ms, schedules.SKIPPED)
        schedule.last = ids.from_text(answer["jobs"][0])
        return self._note(schedule, due_ms, schedules.FIRED)

    def _note(self, schedule: Schedule, due_ms: int | None, event: str) -> Answer:
        self.saw[f"schedules_{event}"] += 1
        schedule.history = [*schedule.history, (self.now_ms, due_ms, event)][-schedules.HISTORY_KEPT :]
        return {"event": event}


OPERATIONS: Final[Mapping[str, Callable[[QueueModel, Arguments], Answer]]] = {
    "Submit": lambda model, arguments: model.submit(arguments["jobs"]),
    "Extend": QueueModel.extend_all,
    "Complete": QueueModel.complete_all,
    "Fail": QueueModel.fail_all,
    "Release": QueueModel.release_all,
    "Cancel": lambda model, arguments: model.do_by_hand("Cancel", arguments),
    "Retry": lambda model, arguments: model.do_by_hand("Retry", arguments),
    "Purge": lambda model, arguments: model.do_by_hand("Purge", arguments),
    "Update": QueueModel.update_all,
    "OpenBatch": QueueModel.open_batch,
    "CloseBatch": QueueModel.close_batch,
    "SetQueue": QueueModel.set_queue,
    "DropQueue": QueueModel.drop_queue,
    "SetCluster": QueueModel.set_cluster,
    "SetMachineVersion": QueueModel.set_machine_version,
    "SetSchedule": QueueModel.set_schedule,
    "DropSchedule": QueueModel.drop_schedule,
    "RunSchedule": QueueModel.run_schedule,
    "FireSchedule": QueueModel.fire_schedule,
    "Tick": lambda model, arguments: {},
}
"""The handler of each command, except for Take, which also needs the state machine's actual choice."""


def _item(result: dict[str, Any] | str) -> dict[str, Any]:
    """Convert the result for one job into an item of a response."""
    if isinstance(result, str):
        is_done = not result or result in STATES
        return {"ok": is_done, "state" if is_done else "why": result}
    return {"ok": True, **result}


def says(answer: Any, expected: Any) -> bool:
    """Return True if a response contains all expected values, recursively. Extra fields are ignored."""
    if isinstance(answer, Mapping) and isinstance(expected, Mapping):
        return all(says(answer.get(name), value) for name, value in expected.items())
    if isinstance(answer, list) and isinstance(expected, list) and len(answer) == len(expected):
        return all(map(says, answer, expected))
    return bool(answer == expected)


def is_answered(outcome: Outcome, expected: Answer | None) -> bool:
    """Return True if the state machine's outcome matches the response or rejection that the model expects."""
    if isinstance(expected, str):
        return outcome.refusal is not None and outcome.refusal.code_name == expected
    return outcome.refusal is None and says(outcome.answer, expected)
