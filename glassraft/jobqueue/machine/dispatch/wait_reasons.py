"""Explanations of why a job is waiting: the conditions that a Take checks, in order, evaluated for one job.

The conditions use the state machine's own dispatch code, so an explanation cannot disagree with a Take. All
queries are bounded. Call this module only between commands, on the thread that applies them.
"""

from collections.abc import Callable, Iterator, Sequence
from dataclasses import dataclass
from typing import Any, Final, NamedTuple

from glassraft.explanation import Answer, Condition, answer
from glassraft.jobqueue import ids
from glassraft.jobqueue.attempt_count import FAILED, this_try
from glassraft.jobqueue.fields import LATELY_MS
from glassraft.jobqueue.machine.dispatch import partition_selection, partitions, queues
from glassraft.jobqueue.machine.dispatch.limits import Bucket, free_places, starts_left
from glassraft.jobqueue.machine.dispatch.matching import Matching
from glassraft.jobqueue.machine.dispatch.partition_cache import WITHOUT
from glassraft.jobqueue.machine.store import Job, Store
from glassraft.jobqueue.machine.workflows import batches
from glassraft.jobqueue.machine.workflows.dependencies import PENDING, PENDING_TO_RUN
from glassraft.jobqueue.states import CANCELLED, DEAD, FINISHED, READY, RUNNING, WAITING
from glassraft.util.console import cut, duration, in_line

MOST_BEFORE: Final = 100
"""Maximum number of jobs that are counted ahead of a waiting job. A higher count would not help the reader."""
LOOKED_AT: Final = 200
"""Maximum number of rows scanned for jobs ahead, starting at the Takes' cursor. This takes about a millisecond."""
MOST_IN_TURN: Final = 5
"""Maximum number of jobs counted ahead in a partitioned queue, in which each costs as much as claiming a job."""
ERROR_SHOWN: Final = 200

FIRST_PENDING: Final = (
    "SELECT after FROM dependencies INDEXED BY dependencies_of_jobs"
    f" WHERE job = ? AND status IN ({PENDING}, {PENDING_TO_RUN}) ORDER BY after LIMIT 1"
)
TIMES: Final = "SELECT submitted_ms, taken_ms, finished_ms, error FROM jobs WHERE id = ?"
LAST_EVENT: Final = "SELECT event, error FROM history WHERE job = ? AND n = ?"
BULK: Final = "SELECT 1 FROM bulk WHERE id = ?"


class Takers(NamedTuple):
    """The workers of one queue, as far as the leader has recently heard from them."""

    names: Sequence[str] = ()
    """Names of the workers that request jobs, most recently heard first."""
    heard_ms: int = 0
    """Milliseconds since the leader last heard from an active worker."""
    tasks: frozenset[str] | None = frozenset()
    """All tasks that the active workers support, or None if one has not reported its tasks and accepts any."""
    quiet: Sequence[str] = ()
    """Names of the workers that were instructed to claim no more jobs."""
    silent: Sequence[str] = ()
    """Names of the workers that requested jobs but have been silent for a long time."""
    first_from: Sequence[str] = ()
    """Queues that an active worker listed before this one in its last request."""
    are_all: bool = True
    """False while a new leader may not yet have heard from every worker."""

    def may_know(self, task: str) -> bool:
        return self.tasks is None or task in self.tasks


class Seen(NamedTuple):
    """The leader's information about time, the log and workers that is not in the queue's tables."""

    now_ms: int
    """The current cluster time, used only for wording. A Take uses the time of the last command."""
    last_index: int
    """Index of the last log entry, whether or not it has been applied."""
    takers_of: Callable[[str], Takers]
    is_awaited: Callable[[str, str], bool]
    """A function that returns whether a Take request is waiting for a job of the given queue and task."""


class _Step(NamedTuple):
    """A condition for starting a job, and the conclusion to report if it is the first that does not hold."""

    condition: Condition
    conclusion: str = ""


@dataclass(frozen=True, slots=True)
class _Asked:
    """The job to explain, and the state against which its conditions are evaluated."""

    store: Store
    matching: Matching
    job: Job
    seen: Seen
    takers: Takers

    def until(self, at_ms: int) -> str:
        return duration(max(0, at_ms - self.seen.now_ms))

    def since(self, ms: int) -> str:
        return duration(max(0, self.seen.now_ms - ms))


def why_waiting(store: Store, matching: Matching, number: int, seen: Seen) -> Answer | None:
    """Explain why a job is waiting, or report that it is running or finished. Return None if it does not exist."""
    text = ids.to_text(number)
    job = store.job(number)
    if job is None:
        entry = store.entry_of(number)
        return _not_applied(store, text, entry) if store.index < entry <= seen.last_index else None
    asked = _Asked(store, matching, job, seen, seen.takers_of(job.queue))
    submitted_ms, taken_ms, finished_ms, error = store.read(TIMES, (number,)).fetchone()
    submitted = Condition("it is submitted", True, f"{asked.since(submitted_ms)} ago")
    if job.state == RUNNING:
        return _runs(asked, text, submitted, taken_ms)
    if job.state in FINISHED:
        return _has_finished(asked, text, submitted, finished_ms, error)
    steps = [
        _Step(submitted),
        *_of_itself(asked),
        *_of_its_queue(asked),
        *_of_its_partition(asked),
        *_of_its_turn(asked),
        *_of_workers(asked),
    ]
    unmet = [step for step in steps if step.condition.holds is False]
    unknown = [step for step in steps if step.condition.holds is None]
    conclusion = next(
        (step.conclusion for step in unmet + unknown), "Nothing holds it up: it is taken just now."
    )
    return answer(f"Why does job {text} wait?", [step.condition for step in steps], conclusion)


def find_missing(store: Store, number: int, last_index: int) -> str:
    """Return a message for an ID that matches no job, such as the ID of a batch or of a deleted job."""
    text = ids.to_text(number)
    batch = batches.by_id(store, number)
    if batch is not None:
        return f"{text} is no job, but the batch {batch.name!r}"
    if store.read(BULK, (number,)).fetchone() is not None:
        return f"{text} is no job, but an operation on many"
    if not 1 <= store.entry_of(number) <= last_index:
        return (
            f"there is no job {text}: this cluster has not given such an id, so it may be another cluster's"
        )
    return f"there is no job {text}: it was removed, or never was"


def _not_applied(store: Store, text: str, entry: int) -> Answer:
    applied = Condition("it is submitted", False, f"entry {entry}, applied are {store.index}")
    return Answer(
        f"Why does job {text} wait?",
        (applied,),
        "Its entry is in the leader's log, and not applied yet: a majority must have it first.",
    )


# Running and finished jobs


def _runs(asked: _Asked, text: str, submitted: Condition, taken_ms: int) -> Answer:
    job, store = asked.job, asked.store
    which = this_try(job.failures, job.attempts_allowed or job.max_attempts)
    taken = Condition("a worker has it", True, f"{job.worker}, {which}")
    left_ms = (job.lease_until_ms or 0) + store.lease_gap_ms - asked.seen.now_ms
    holds = Condition(
        "its lease lasts", left_ms > 0, f"{duration(left_ms)} more" if left_ms > 0 else "it is over"
    )
    told = f"No: {job.worker} has had it for {asked.since(taken_ms)}."
    if job.cancel_requested_ms is not None:
        told += f" It was told to stop {asked.since(job.cancel_requested_ms)} ago."
    if not holds.holds:
        told += " The worker is silent, so the job is taken from it just now."
    return Answer(f"Does job {text} wait?", (submitted, taken, holds), told)


def _has_finished(
    asked: _Asked, text: str, submitted: Condition, finished_ms: int, error: str | None
) -> Answer:
    job = asked.job
    ago = f"{asked.since(finished_ms)} ago"
    ended = {DEAD: "died", CANCELLED: "was cancelled"}.get(job.state, job.state)
    why = f": {_in_short(error)}" if error and job.state in (DEAD, CANCELLED) else ""
    by = f" {job.worker} had it last." if job.worker else " No worker ever had it."
    finished = Condition("it has finished", True, f"{job.state}, {ago}")
    return Answer(f"Does job {text} wait?", (submitted, finished), f"No: it {ended} {ago}{why}.{by}")


def _in_short(error: str) -> str:
    return cut(in_line(error.partition("\n")[0]), ERROR_SHOWN).rstrip(".")


# The conditions that a Take checks


def _of_itself(asked: _Asked) -> Iterator[_Step]:
    """Yield the conditions on the job itself: its dependencies, start time and deadline."""
    job, store = asked.job, asked.store
    if job.state == WAITING:
        values = f"{job.waits_for:,} to go"
        yield _Step(Condition("all that it comes after is done", False, values), _comes_after(asked))
    is_due = job.state == READY or (job.state == WAITING and job.at_ms <= asked.seen.now_ms)
    left = "" if is_due else f"in {asked.until(job.at_ms)}"
    yield _Step(Condition("its time has come", is_due, left), "" if is_due else _why_later(asked, left))
    if job.deadline_ms is not None:
        is_late = store.rules.deadline_has_passed(job.deadline_ms, store.now_ms)
        yield _Step(
            Condition("its deadline has not", not is_late, f"in {asked.until(job.deadline_ms)}"),
            "Its deadline has passed: it does not run any more, and is ended just now.",
        )


def _comes_after(asked: _Asked) -> str:
    found = asked.store.read(FIRST_PENDING, (asked.job.id,)).fetchone()
    if found is None:
        return "The last job that it comes after is done: it goes on just now."
    earlier = asked.store.job(found[0])
    batch = batches.by_id(asked.store, found[0])
    what = f"job {ids.to_text(found[0])}"
    if earlier is not None:
        what += f", which is {earlier.state}"
    elif batch is not None:
        unfinished = batch.waiting + batch.scheduled + batch.ready + batch.running
        state = "open" if batch.closed_ms is None else f"closed, with {unfinished:,} jobs to go"
        what = f"batch {batch.name!r}, which is {state}"
    more = asked.job.waits_for - 1
    return f"It comes after {what}{f', and {more:,} more' if more > 0 else ''}."


def _why_later(asked: _Asked, left: str) -> str:
    job = asked.job
    event, error = asked.store.read(LAST_EVENT, (job.id, job.history_n)).fetchone()
    why = f" ({_in_short(error)})" if error else ""
    if event in FAILED:
        allowed = job.attempts_allowed or job.max_attempts
        return f"Try {job.failures} of {allowed} failed{why}; the next may start {left}."
    if event == "released" and job.unknown_since_ms is not None:
        return f"A worker gave it back that does not know task {job.task!r}; it may be taken again {left}."
    if event == "released":
        return f"Its worker gave it back{why}; it may be taken again {left}."
    return f"It may start {left}, and no sooner."


def _of_its_queue(asked: _Asked) -> Iterator[_Step]:
    """Yield the conditions on the job's queue, one per limit, mirroring `QueueSettings.count_startable`."""
    store, queue = asked.store, asked.job.queue
    if store.cluster.paused:
        yield _Step(
            Condition("the cluster is not paused", False),
            "The whole cluster is paused: nothing is taken until somebody resumes it.",
        )
    settings = store.settings.get(queue)
    yield _Step(
        Condition("its queue is not paused", settings is None or not settings.paused, queue),
        f"Queue {queue!r} is paused: nothing of it is taken until somebody resumes it.",
    )
    if settings is None:
        return
    name = f"Queue {queue!r}"
    yield from _of_places(
        "its queue has a free place", name, settings.max_running, store.counts.of(queue, RUNNING)
    )
    yield from _of_rate(asked, "its queue's rate allows a start", name, settings.bucket)
    if store.partitions.is_stalled(queue):
        yield _Step(
            Condition("its queue remembers few enough partitions", False),
            f"So many partitions of queue {queue!r} have used up their rate that nothing starts until one has not.",
        )


def _of_its_partition(asked: _Asked) -> Iterator[_Step]:
    """Yield the conditions on the job's partition, mirroring `partitions.count_free_capacity`."""
    store, job = asked.store, asked.job
    row = partitions.find(store, job.queue, job.partition or WITHOUT)
    if job.queue not in store.partitions.told_apart or row is None:
        return
    limits = store.partitions.limits_of(job.queue, row.partition)
    name = f"Partition {row.partition!r}" if row.partition else "The jobs without a partition"
    yield from _of_places("its partition has a free place", name, limits.max_running, row.running)
    bucket = partitions.bucket_of(store, row, limits)
    yield from _of_rate(asked, "its partition's rate allows a start", name, bucket)


def _of_places(words: str, name: str, max_running: int | None, running: int) -> Iterator[_Step]:
    if max_running is not None:
        yield _Step(
            Condition(words, free_places(max_running, running) > 0, f"{running:,} of {max_running:,} run"),
            f"{name} may run {max_running:,} at a time, and {running:,} run: one must end first.",
        )


def _of_rate(asked: _Asked, words: str, name: str, bucket: Bucket | None) -> Iterator[_Step]:
    if bucket is not None:
        now_ms = asked.store.now_ms
        comes_ms = bucket.comes_ms(now_ms) or now_ms
        rate = f"{bucket.starts:,} in {duration(bucket.per_ms)}"
        yield _Step(
            Condition(words, starts_left(bucket, now_ms) > 0, rate),
            f"{name} may start {rate}: the next starts in {asked.until(comes_ms)}.",
        )


def _of_its_turn(asked: _Asked) -> Iterator[_Step]:
    """Yield the condition that no job of a supported task is ahead of this job."""
    job, takers = asked.job, asked.takers
    if job.state != READY or not takers.names:
        return
    before, is_cut = _before(asked)
    words = "no other is taken before it"
    if not before:
        unknown = f"not among {LOOKED_AT:,} before it, which nobody knows"
        yield _Step(
            Condition(words, None if is_cut else True, unknown if is_cut else ""),
            "More jobs come before it than were looked at, and no worker knows the tasks of the first.",
        )
        return
    most = MOST_IN_TURN if job.queue in asked.store.partitions.told_apart else MOST_BEFORE
    count = f"{len(before)} or more" if len(before) >= most else f"{len(before)}"
    jobs = "1 job comes" if len(before) == 1 else f"{count} jobs come"
    said = f"{jobs} before it: {ids.to_text(before[0])} is next."
    if not takers.may_know(job.task):
        said += f" And no worker of queue {job.queue!r} knows task {job.task!r}."
    yield _Step(Condition(words, False, count), said)


def _before(asked: _Asked) -> tuple[Sequence[int], bool]:
    """Return up to `MAX_JOBS_AHEAD` IDs of jobs that would be claimed first, and whether the scan was truncated."""
    job, store, takers = asked.job, asked.store, asked.takers
    if job.queue in store.partitions.told_apart:
        patience = partition_selection.ScanBudget(
            lambda other: other.id == job.id or takers.may_know(other.task), only_looks=True
        )
        line = partition_selection.next_jobs(store, job.queue, MOST_IN_TURN + 1, 0, patience)
        found = [other.id for other in line]
        if job.id in found:
            return found[: found.index(job.id)], False
        if len(found) > MOST_IN_TURN:
            return found[:MOST_IN_TURN], False
        # The job's partition has too little capacity for the jobs that are ahead of it there.
        return [other.id for other in line if other.partition == job.partition], patience.left <= 0
    found = []
    rows = asked.matching.in_order(job.queue, takers.tasks)
    for looked_at, (other, priority, task, _, deadline_ms, _) in enumerate(rows):
        if (-priority, other) >= (-job.priority, job.id) or len(found) == MOST_BEFORE:
            break
        if looked_at == LOOKED_AT:
            return found, True
        if takers.may_know(task) and not store.rules.deadline_has_passed(deadline_ms, store.now_ms):
            found.append(other)
    return found, False


def _of_workers(asked: _Asked) -> Iterator[_Step]:
    """Yield the conditions that a worker polls the job's queue, supports its task and is idle."""
    job, takers = asked.job, asked.takers
    queue = f"queue {job.queue!r}"
    asks = Condition(
        "a worker asks for its queue", True if takers.names else False if takers.are_all else None
    )
    if not takers.names:
        yield _Step(asks, _why_nobody_asks(takers, queue))
        return
    others = f" and {len(takers.names) - 1} more" if len(takers.names) > 1 else ""
    heard = f"heard {duration(takers.heard_ms)} ago"
    yield _Step(Condition(asks.words, True, f"{takers.names[0]}{others}, {heard}"))
    if takers.tasks is not None:
        yield _Step(
            Condition("one of them knows its task", job.task in takers.tasks, job.task),
            f"No worker of {queue} knows task {job.task!r}: start one that does, or anew if its file has changed.",
        )
    is_free = asked.seen.is_awaited(job.queue, job.task)
    running = "" if is_free else f"{asked.store.counts.of(job.queue, RUNNING):,} of its queue run"
    yield _Step(Condition("one of them is free", is_free, running), _why_none_is_free(asked, queue, heard))


def _why_none_is_free(asked: _Asked, queue: str, heard: str) -> str:
    told = f"It is next: the first worker of {queue} that has a free place takes it."
    for other in asked.takers.first_from:
        if ready := queues.may_start(asked.store, other):
            return f"{told} But one of them looks at queue {other!r} first, which has {ready:,} ready."
    if asked.takers.heard_ms > LATELY_MS:
        return f"{told} The last was {heard}: see whether they still run."
    return told


def _why_nobody_asks(takers: Takers, queue: str) -> str:
    if not takers.are_all:
        return f"The leader is new, and has heard of no worker of {queue} yet: ask again in a few seconds."
    if takers.quiet:
        return f"All workers of {queue} are to take no more: {_some(takers.quiet)}."
    if takers.silent:
        return f"No worker asks for jobs of {queue} any more: {_some(takers.silent)} did."
    return f"No worker asks for jobs of {queue}: start one."


def _some(names: Sequence[Any]) -> str:
    return ", ".join(names[:3]) + (f" and {len(names) - 3} more" if len(names) > 3 else "")
