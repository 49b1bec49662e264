"""A job's attempts: taking it under a lease, keeping the lease, and every way in which an attempt ends.

A token is the log index of the Take that granted it. It is valid until the machine has applied
the attempt's end, whatever the clock says: the row's state decides. An item of Extend,
Complete, Fail or Release is answered on its own, and asking again gives the first answer, found
in the job's history. Answers: {"jobs": [{"job", "ok": true, ...} or {"job", "ok": false, "why",
"message", "state"}, ...]}, `why` being a fault's name.

What a job's death submits: its `on_dead`, a task that is called with the job's id before its own arguments.

It comes to be in one step with the death. Where it cannot (its queue is full, its key is to be refused), the
job is dead all the same, and its error says why nothing was submitted. Its id is taken from behind: those
in front are the command's own.
"""

import json
from collections.abc import Sequence
from typing import Any, Final

from glassraft.jobqueue import ids
from glassraft.jobqueue.machine.dispatch import partitions, queues
from glassraft.jobqueue.machine.jobs import unique_keys
from glassraft.jobqueue.machine.jobs.backoff import (
    DEFAULT_BASE_MS,
    DEFAULT_CAP_MS,
    DEFAULT_FACTOR,
    backoff_ms,
    listed_delay_ms,
)
from glassraft.jobqueue.machine.jobs.submit import Item, submit_items
from glassraft.jobqueue.machine.rejections import refused_item
from glassraft.jobqueue.machine.retention import id_ranges
from glassraft.jobqueue.machine.retention.pruning import prune_time
from glassraft.jobqueue.machine.store import Job, Rejection, Store
from glassraft.jobqueue.machine.versions import V3
from glassraft.jobqueue.states import CANCELLED, DEAD, FINISHED, READY, RUNNING, SCHEDULED, SUCCEEDED

TIMEOUT_GRACE_MS: Final = 10_000
"""A worker ends a job at its timeout; the machine does when the worker has not, this much later."""
DEADLINE_PASSED: Final = "its deadline passed before it could start"
DEADLINE_PASSED_AGAIN: Final = "its deadline passed before it could run again"
CANCELLED_BY_HAND: Final = "cancelled by hand"
MAX_TAKEN_BYTES: Final = 8 * 1024 * 1024
"""Of arguments in a Take's answer: 1,000 jobs of the largest would be half a gigabyte."""
MAX_NEVER_STARTED: Final = 20
MAX_RELEASES: Final = 1_000

ENDED: Final = "SELECT after FROM history WHERE job = ? AND token = ? AND event = ? ORDER BY n LIMIT 1"

# Taking and keeping


def take(store: Store, arguments: dict[str, Any]) -> dict[str, Any]:
    """Leases up to `count` ready jobs, queue by queue in the order given, each by priority and then id.

    No more than the settings of a queue and its partitions allow; none of a paused one.
    Where a queue is fair, its partitions take turns.
    Where the leader has chosen jobs that the worker knows, those of them that may start.
    No more than MAX_TAKEN_BYTES of arguments, but always one job where there is one. Answers
    {"jobs": [[id, token], ...]}.
    """
    wanted: int = arguments["count"]
    token = store.index
    jobs: list[Job] = []
    if store.partitions.changes:
        partitions.settle(store)
    if "chosen" in arguments and store.since(V3):
        jobs = queues.named_jobs(store, arguments["queues"], arguments["chosen"])
    else:
        for queue in arguments["queues"]:
            jobs += queues.next_jobs(store, queue, wanted - len(jobs), len(jobs))
    jobs = _that_fit(jobs)
    worker: str = arguments["worker"]
    rows = []
    for job, n in zip(jobs, store.move(jobs, "taken", RUNNING, token=token, worker=worker), strict=True):
        cap_ms = None if job.timeout_ms is None else store.lease_now_ms + job.timeout_ms + TIMEOUT_GRACE_MS
        until_ms = _lease_until(store, job, arguments["lease_ms"], cap_ms)
        store.expect(until_ms + store.lease_gap_ms)
        rows.append((token, worker, job.attempt + 1, store.now_ms, until_ms, cap_ms, n, job.id))
    store.write("job taken", rows)
    queues.started(store, jobs)
    return {"jobs": [[ids.to_text(job.id), token] for job in jobs]}


def _that_fit(jobs: list[Job]) -> list[Job]:
    size = 0
    for count, job in enumerate(jobs):
        size += job.size
        if size > MAX_TAKEN_BYTES and count:
            return jobs[:count]
    return jobs


def _lease_until(store: Store, job: Job, lease_ms: int, cap_ms: int | None) -> int:
    until_ms = store.lease_now_ms + (job.lease_ms or lease_ms)
    return until_ms if cap_ms is None else min(until_ms, cap_ms)


def extend(store: Store, arguments: dict[str, Any]) -> dict[str, Any]:
    """Moves leases on, and takes progress with it. A lease never gets shorter, nor goes beyond its cap.

    An item's answer holds lease_until_ms, cluster time, and cancel_requested, true, once it is.
    """
    answers = []
    rows = []
    numbers = [ids.from_text(item[0]) for item in arguments["items"]]
    jobs = store.jobs(numbers)
    for number, (text, token, fraction, note) in zip(numbers, arguments["items"], strict=True):
        job = jobs.get(number)
        if job is None or not _holds(store, job, token):
            answers.append(_refuse(text, job, token))
            continue
        until_ms = _lease_until(store, job, arguments["lease_ms"], job.lease_cap_ms)
        until_ms = max(until_ms, job.lease_until_ms or 0)
        rows.append((until_ms, fraction, note, job.id))
        answer = {"job": text, "ok": True, "lease_until_ms": until_ms + store.lease_gap_ms}
        if job.cancel_requested_ms is not None:
            answer["cancel_requested"] = True
        answers.append(answer)
    store.write("job extended", rows)
    store.expect_less()
    return {"jobs": answers}


def ask_to_stop(store: Store, job: Job) -> None:
    """A running job is to be cancelled: its worker learns of it with the next Extend.

    It may still succeed; any other end leaves it cancelled, and its lease ends with the grace.
    """
    if job.cancel_requested_ms is not None:
        return
    last_ms = store.lease_now_ms + store.cluster.cancel_grace_ms
    until_ms = _earlier(job.lease_until_ms, last_ms)
    cap_ms = _earlier(job.lease_cap_ms, last_ms)
    [n] = store.move([job], "cancel_requested", RUNNING)
    store.write("job told to stop", [(store.now_ms, until_ms, cap_ms, n, job.id)])
    if until_ms is not None:
        store.expect(until_ms + store.lease_gap_ms)


def _earlier(one_ms: int | None, other_ms: int | None) -> int | None:
    return min((ms for ms in (one_ms, other_ms) if ms is not None), default=None)


def end_unstarted(store: Store, job: Job, event: str, after: str, error: str | None) -> None:
    """A job that waits, or is scheduled or ready, will not run (again)."""
    [n] = store.move([job], event, after, error=error)
    prune_ms = _finish(store, job, after)
    error = _submit_on_dead(store, job, n, error) if after == DEAD else error
    store.write("job will not run", [(after, error, store.now_ms, prune_ms, n, job.id)])


# Deadlines: no attempt starts at that time or later


def too_late(store: Store, job: Job, delay_ms: int = 0) -> bool:
    """Whether the next attempt would start, in `delay_ms` at the earliest, when the deadline has passed."""
    return store.rules.deadline_has_passed(job.deadline_ms, store.now_ms + delay_ms)


def ended_by_deadline(job: Job) -> tuple[str, str | None]:
    """A job that never failed is cancelled; one that would have been tried again is dead, with its last error."""
    if job.failures:
        return DEAD, None
    return CANCELLED, DEADLINE_PASSED_AGAIN if job.releases else DEADLINE_PASSED


def deadline_passed(store: Store, job: Job) -> None:
    """A job that does not run will not start any more."""
    end_unstarted(store, job, "deadline_passed", *ended_by_deadline(job))


# Ends that the worker tells


def complete(store: Store, arguments: dict[str, Any]) -> dict[str, Any]:
    """The attempts succeeded. An item's answer holds the state the job went to.

    The jobs that an item submits come to be together with its completion, or neither does.
    """
    numbers = [ids.from_text(item[0]) for item in arguments["items"]]
    submits = any(len(item) > 3 for item in arguments["items"])
    if store.since(V3) and not submits and 1 < len(set(numbers)) == len(numbers):
        return {"jobs": _complete_together(store, arguments["items"], numbers)}
    answers = []
    position = 0
    for number, (text, token, result, *submit) in zip(numbers, arguments["items"], strict=True):
        job = store.job(number)
        if job is None or not _holds(store, job, token):
            answers.append(_again(store, "completed", text, job, token))
            continue
        if submit:
            gives_key = any("key" in item for item in submit[0]) and unique_keys.hand_on(store, job)
            # The job that is completed makes room only then; refused, it would be done again, and nothing ever drain.
            handed_on = submit_items(store, submit[0], position, is_bounded=False)
            position += len(submit[0])
            if isinstance(handed_on, Rejection):
                if gives_key:
                    unique_keys.take_back(store, job)
                message = f"not completed: {handed_on.message}"
                answers.append(refused_item(text, job, handed_on.code_name, message))
                continue
            job = store.job(job.id) or job  # one of those may come after it
        _succeed(store, [job], [result])
        answers.append({"job": text, "ok": True, "state": SUCCEEDED})
    return {"jobs": answers}


def _complete_together(
    store: Store, items: Sequence[Sequence[Any]], numbers: Sequence[int]
) -> list[dict[str, Any]]:
    """Completes jobs, each another, that submit nothing: their rows are read, and written, at once."""
    answers = []
    ended: list[Job] = []
    results = []
    jobs = store.jobs(numbers)
    for number, (text, token, result) in zip(numbers, items, strict=True):
        job = jobs.get(number)
        if job is None or not _holds(store, job, token):
            answers.append(_again(store, "completed", text, job, token))
            continue
        ended.append(job)
        results.append(result)
        answers.append({"job": text, "ok": True, "state": SUCCEEDED})
    _succeed(store, ended, results)
    return answers


def _succeed(store: Store, jobs: Sequence[Job], results: Sequence[str]) -> None:
    """These jobs, each another, are done, with a result each."""
    told = zip((job.id for job in jobs), results, strict=True)
    store.write("job result", [row for row in told if row[1] != "null" or not store.since(V3)])
    numbers = store.move(jobs, "completed", SUCCEEDED)
    prune_times = id_ranges.joined(jobs, [_finish(store, job, SUCCEEDED) for job in jobs])
    rows = [
        (SUCCEEDED, job.at_ms, job.failures, 0, 0, None, store.now_ms, prune_ms, n, job.id)
        for job, n, prune_ms in zip(jobs, numbers, prune_times, strict=True)
    ]
    store.write("job ended", rows)
    store.write("task unknown since", [(None, job.id) for job in jobs if job.unknown_since_ms is not None])
    store.expect_less()


def fail(store: Store, arguments: dict[str, Any]) -> dict[str, Any]:
    """The attempts failed. An item's answer holds the state the job went to: scheduled again, dead, or cancelled."""
    answers = []
    for text, token, error, traceback, retry in arguments["items"]:
        job = store.job(ids.from_text(text))
        if job is None or not _holds(store, job, token):
            answers.append(_again(store, "failed", text, job, token))
            continue
        state = fail_attempt(store, job, "failed", error, retry=retry, traceback=traceback)
        answers.append({"job": text, "ok": True, "state": state})
    return {"jobs": answers}


def release(store: Store, arguments: dict[str, Any]) -> dict[str, Any]:
    """Workers give jobs back: the attempts do not count. An item's answer holds the state the job went to.

    One that cancels itself is cancelled at once, for its own reason.
    """
    answers = []
    for text, token, delay_ms, reason, *flags in arguments["items"]:
        task_is_unknown, cancels = (*flags, False, False)[:2]
        job = store.job(ids.from_text(text))
        if job is None or not _holds(store, job, token):
            answers.append(_again(store, "released", text, job, token))
            continue
        state = _give_back(
            store, job, delay_ms, reason, task_is_unknown=task_is_unknown, cancels_itself=cancels
        )
        answers.append({"job": text, "ok": True, "state": state})
    return {"jobs": answers}


def _give_back(
    store: Store, job: Job, delay_ms: int, reason: str, *, task_is_unknown: bool, cancels_itself: bool
) -> str:
    unknown_since_ms = job.unknown_since_ms or store.now_ms if task_is_unknown else None
    releases = job.releases + 1
    after = SCHEDULED if delay_ms else READY
    error = reason or None
    if cancels_itself or store.rules.is_to_stop(job.cancel_requested_ms, "released"):
        after = CANCELLED
    elif too_late(store, job, delay_ms):
        after, error = ended_by_deadline(job)
    elif releases >= MAX_RELEASES and not task_is_unknown:
        after = DEAD
        error = f"released too often: {releases} times in a row" + (f" ({reason})" if reason else "")
    elif (
        unknown_since_ms is not None and store.now_ms - unknown_since_ms >= store.cluster.unknown_task_for_ms
    ):
        after, error = DEAD, f"no worker knows task {job.task}"
    counters: dict[str, Any] = {"failures": job.failures, "releases": releases}
    _end(
        store,
        job,
        "released",
        after,
        delay_ms=delay_ms,
        error=error,
        cancels_itself=cancels_itself,
        **counters,
    )
    if unknown_since_ms is not None and after in (READY, SCHEDULED):
        store.write("task unknown since", [(unknown_since_ms, job.id)])
    return after


# Ends that time brings


def lease_ran_out(store: Store, job: Job) -> None:
    """The lease of a running job is over.

    A job that was never extended was never started: that attempt does not count, or a worker
    that takes more than it can begin would use up the attempts of jobs that it never ran.
    """
    worker = f"(worker {job.worker})"
    if store.rules.is_to_stop(job.cancel_requested_ms, "lease_expired"):
        error = f"lease expired {worker}"
        _end(store, job, "cancelled", CANCELLED, failures=job.failures, error=error)
    elif not job.started:
        in_a_row = job.never_started + 1
        after, error = READY, None
        if too_late(store, job):
            after, error = ended_by_deadline(job)
        elif in_a_row >= MAX_NEVER_STARTED:
            after, error = DEAD, f"never started: {in_a_row} leases in a row ran out first {worker}"
        counters: dict[str, Any] = {
            "failures": job.failures,
            "never_started": in_a_row,
            "releases": job.releases,
        }
        _end(store, job, "never_started", after, error=error, **counters)
    elif job.timeout_ms is not None and job.lease_until_ms == job.lease_cap_ms:
        seconds = f"{job.timeout_ms / 1000:g}"
        fail_attempt(store, job, "timed_out", f"timed out: it ran longer than {seconds} s {worker}")
    else:
        fail_attempt(store, job, "lease_expired", f"lease expired {worker}")


def fail_attempt(
    store: Store, job: Job, event: str, error: str, *, retry: bool = True, traceback: str = ""
) -> str:
    """An attempt that counts has failed. Returns the state: scheduled after the backoff, dead, or cancelled."""
    failures = job.failures + 1
    after, delay_ms = DEAD, 0
    if store.rules.is_to_stop(job.cancel_requested_ms, event):
        after = CANCELLED
    elif retry and failures < (job.attempts_allowed or job.max_attempts):
        delay_ms = _delay_ms(job, failures)
        if not too_late(store, job, delay_ms):
            after = SCHEDULED if delay_ms else READY
    n = _end(store, job, event, after, failures=failures, delay_ms=delay_ms, error=error)
    if traceback:
        store.add_traceback(job.id, n, traceback)
    return after


def _delay_ms(job: Job, failures: int) -> int:
    """How long the job waits after so many attempts that failed."""
    if job.backoff_delays is not None:
        return listed_delay_ms(json.loads(job.backoff_delays), failures)
    return backoff_ms(
        job.id,
        job.attempt,
        failures,
        DEFAULT_BASE_MS if job.backoff_base_ms is None else job.backoff_base_ms,
        DEFAULT_FACTOR if job.backoff_factor is None else job.backoff_factor,
        DEFAULT_CAP_MS if job.backoff_cap_ms is None else job.backoff_cap_ms,
    )


def _end(
    store: Store,
    job: Job,
    event: str,
    after: str,
    *,
    failures: int,
    delay_ms: int = 0,
    never_started: int = 0,
    releases: int = 0,
    error: str | None = None,
    cancels_itself: bool = False,
) -> int:
    [n] = store.move([job], event, after, error=error)
    at_ms = store.now_ms + delay_ms if after in (READY, SCHEDULED) else job.at_ms
    finished_ms = prune_ms = None
    if after in FINISHED:
        finished_ms, prune_ms = store.now_ms, _finish(store, job, after)
    if after == DEAD:
        error = _submit_on_dead(store, job, n, error)
    if after == CANCELLED and not cancels_itself and job.cancel_requested_ms is not None:
        error = CANCELLED_BY_HAND  # what the attempt itself came to is in the history
    counters = (failures, never_started, releases)
    store.write("job ended", [(after, at_ms, *counters, error, finished_ms, prune_ms, n, job.id)])
    if job.unknown_since_ms is not None:
        store.write("task unknown since", [(None, job.id)])
    if after == SCHEDULED:
        store.schedule([(at_ms, job.id)])
    store.expect_less()
    return n


def _finish(store: Store, job: Job, after: str) -> int:
    """What a job's end means for what is kept beside its row; returns when it may be pruned."""
    prune_ms = prune_time(store, job, after)
    store.expect_pruning(prune_ms)
    store.forget_times(job)
    unique_keys.job_finished(store, job)
    if job.linked:
        store.cascade(job.id)
    return prune_ms


def _submit_on_dead(store: Store, job: Job, n: int, error: str | None) -> str | None:
    """Its death, row `n` of its history, submits what it was to; returns the error, with why that could not be."""
    reason = submit_on_dead(store, job)
    if not reason:
        return error
    noted = f"{error or 'dead'}; {reason}"
    store.write("history noted", [(noted, job.id, n)])
    return noted if error else None


# Tokens


def _holds(store: Store, job: Job, token: int) -> bool:
    return store.rules.token_is_valid(job.state, job.token, token)


def _again(store: Store, event: str, text: str, job: Job | None, token: int) -> dict[str, Any]:
    """The first answer, where this token already ended its attempt in this way; else a refusal."""
    if job is not None:
        if (event, job.state, job.token) == ("completed", SUCCEEDED, token):
            return {"job": text, "ok": True, "state": SUCCEEDED}
        ended = store.read(ENDED, (job.id, token, event)).fetchone()
        if ended is not None:
            return {"job": text, "ok": True, "state": ended[0]}
    return _refuse(text, job, token)


def _refuse(text: str, job: Job | None, token: int) -> dict[str, Any]:
    if job is None:
        why, message = "not_found", f"there is no job {text}"
    elif token <= job.token:
        why, message = "stale_token", f"token {token} of job {text} is no longer valid: it is {job.state}"
        if job.state == RUNNING:
            message += f" under token {job.token} (worker {job.worker})"
    else:
        why, message = "wrong_state", f"job {text} is {job.state}; it never had the token {token}"
    return refused_item(text, job, why, message)


def submit_on_dead(store: Store, job: Job) -> str:
    """Submits what the job's death asks for, if anything. Returns why it could not; "" where it could."""
    if job.on_dead is None:
        return ""
    item: Item = json.loads(job.on_dead)
    own = item.get("args", "[]")[1:]
    item["args"] = f'["{ids.to_text(job.id)}"' + ("]" if own == "]" else f",{own}")
    answer = submit_items(store, [item], store.position_from_behind())
    return f"{item['task']} was not submitted: {answer.message}" if isinstance(answer, Rejection) else ""
