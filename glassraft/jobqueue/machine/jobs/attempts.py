"""The attempts of a job: claiming it under a lease, extending the lease, and every way an attempt can end.

A fencing token is the log index of the Take that granted the lease. It is valid until the end of the attempt has
been applied, regardless of the clock. Extend, Complete, Fail and Release respond to each item separately, with
{"jobs": [{"job", "ok": true, ...} or {"job", "ok": false, "why", "message", "state"}, ...]}, in which "why" is a
fault name. Repeating an item returns the original response, which is derived from the job's history.

When a job dies, its `on_dead` task is submitted in the same step, with the dead job's ID as the first argument.
If that submission is rejected (a full queue or a key conflict), the job still dies, and its error gives the
reason. The new job gets the entry's last free ID, because the command itself uses the first ones.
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
"""Milliseconds after a job's timeout at which the state machine ends the attempt if the worker has not."""
DEADLINE_PASSED: Final = "its deadline passed before it could start"
DEADLINE_PASSED_AGAIN: Final = "its deadline passed before it could run again"
CANCELLED_BY_HAND: Final = "cancelled by hand"
MAX_TAKEN_BYTES: Final = 8 * 1024 * 1024
"""Maximum total size of the job arguments in a Take response. 1,000 of the largest jobs would be 500 MB."""
MAX_NEVER_STARTED: Final = 20
MAX_RELEASES: Final = 1_000

ENDED: Final = "SELECT after FROM history WHERE job = ? AND token = ? AND event = ? ORDER BY n LIMIT 1"

# Claiming jobs and extending leases


def take(store: Store, arguments: dict[str, Any]) -> dict[str, Any]:
    """Apply Take, which leases up to `count` ready jobs to a worker. Return {"jobs": [[id, token], ...]}.

    Queues are served in the given order, each by priority and then ID, or round-robin by partition if it is fair.
    Pauses and limits apply. If the leader has chosen jobs that the worker supports, the Take gets those that may
    start. The arguments total at most `MAX_TAKE_BYTES`, but the first job is always included.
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
    """Apply Extend, which renews job leases and stores progress. A lease never shrinks or exceeds its cap.

    Each item's response has "lease_until_ms" in cluster time, and "cancel_requested" if the job should stop.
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
    """Request the cancellation of a running job. Its worker is notified in the response to its next Extend.

    The job may still succeed, but any other outcome cancels it. Its lease ends with the grace period at the latest.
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
    """Move a waiting, scheduled or ready job to the finished state `after` without running it."""
    [n] = store.move([job], event, after, error=error)
    prune_ms = _finish(store, job, after)
    error = _submit_on_dead(store, job, n, error) if after == DEAD else error
    store.write("job will not run", [(after, error, store.now_ms, prune_ms, n, job.id)])


# Deadlines: no attempt starts at or after a job's deadline


def too_late(store: Store, job: Job, delay_ms: int = 0) -> bool:
    """Return whether the job's deadline will have passed if its next attempt starts in `delay_ms`."""
    return store.rules.deadline_has_passed(job.deadline_ms, store.now_ms + delay_ms)


def ended_by_deadline(job: Job) -> tuple[str, str | None]:
    """Return the state and error of a job that missed its deadline: dead if it has failed before, else cancelled.

    For a dead job the error is None, so that it keeps its last error.
    """
    if job.failures:
        return DEAD, None
    return CANCELLED, DEADLINE_PASSED_AGAIN if job.releases else DEADLINE_PASSED


def deadline_passed(store: Store, job: Job) -> None:
    """Finish a job that is not running because its deadline has passed."""
    end_unstarted(store, job, "deadline_passed", *ended_by_deadline(job))


# Outcomes that workers report


def complete(store: Store, arguments: dict[str, Any]) -> dict[str, Any]:
    """Apply Complete, which marks attempts as succeeded. Each item's response has the job's new state.

    An item may submit follow-up jobs. The submission and the completion are atomic.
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
            # Ignore the queue's size limit, since the completed job frees its slot only afterwards. A rejected
            # job would run again, and a full queue would never drain.
            handed_on = submit_items(store, submit[0], position, is_bounded=False)
            position += len(submit[0])
            if isinstance(handed_on, Rejection):
                if gives_key:
                    unique_keys.take_back(store, job)
                message = f"not completed: {handed_on.message}"
                answers.append(refused_item(text, job, handed_on.code_name, message))
                continue
            job = store.job(job.id) or job  # a follow-up job may depend on it
        _succeed(store, [job], [result])
        answers.append({"job": text, "ok": True, "state": SUCCEEDED})
    return {"jobs": answers}


def _complete_together(
    store: Store, items: Sequence[Sequence[Any]], numbers: Sequence[int]
) -> list[dict[str, Any]]:
    """Complete distinct jobs that submit no follow-up jobs, reading and writing their rows together."""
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
    """Apply Fail, which marks attempts as failed. Each item's response has the job's new state."""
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
    """Apply Release, which returns jobs to their queues without counting the attempts.

    Each item's response has the job's new state. A job that cancels itself is cancelled with its own reason.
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


# Outcomes that timers cause


def lease_ran_out(store: Store, job: Job) -> None:
    """End the attempt of a running job whose lease has expired.

    A job whose lease was never extended never started, so the attempt does not count. Otherwise, a worker that
    claims more jobs than it can start would use up the attempts of jobs that it never ran.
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
    """Record a failed attempt and return the job's new state: scheduled or ready for a retry, dead, or cancelled."""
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
        error = CANCELLED_BY_HAND  # the history keeps the attempt's own error
    counters = (failures, never_started, releases)
    store.write("job ended", [(after, at_ms, *counters, error, finished_ms, prune_ms, n, job.id)])
    if job.unknown_since_ms is not None:
        store.write("task unknown since", [(None, job.id)])
    if after == SCHEDULED:
        store.schedule([(at_ms, job.id)])
    store.expect_less()
    return n


def _finish(store: Store, job: Job, after: str) -> int:
    """Update the timers, unique key and dependents of a job that has finished, and return its prune time."""
    prune_ms = prune_time(store, job, after)
    store.expect_pruning(prune_ms)
    store.forget_times(job)
    unique_keys.job_finished(store, job)
    if job.linked:
        store.cascade(job.id)
    return prune_ms


def _submit_on_dead(store: Store, job: Job, n: int, error: str | None) -> str | None:
    """Submit a dead job's `on_dead` task. If that fails, append the reason to history row `n` and to the error.

    Return the error to store with the job.
    """
    reason = submit_on_dead(store, job)
    if not reason:
        return error
    noted = f"{error or 'dead'}; {reason}"
    store.write("history noted", [(noted, job.id, n)])
    return noted if error else None


# Fencing tokens


def _holds(store: Store, job: Job, token: int) -> bool:
    return store.rules.token_is_valid(job.state, job.token, token)


def _again(store: Store, event: str, text: str, job: Job | None, token: int) -> dict[str, Any]:
    """Return the original response if this token's attempt already ended with `event`, or else a rejection."""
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
    """Submit a dead job's `on_dead` task, if it has one. Return the reason if that fails, or else ""."""
    if job.on_dead is None:
        return ""
    item: Item = json.loads(job.on_dead)
    own = item.get("args", "[]")[1:]
    item["args"] = f'["{ids.to_text(job.id)}"' + ("]" if own == "]" else f",{own}")
    answer = submit_items(store, [item], store.position_from_behind())
    return f"{item['task']} was not submitted: {answer.message}" if isinstance(answer, Rejection) else ""
