"""The queue's commands, as a node takes them from clients and workers.

What a user wrote is checked here, before it is proposed; it is answered when it is applied.
Next: jobqueue/commands/, the checks; answers.py, how the answer comes back; queue_reads.py, what is asked without
changing anything.
"""

import random
import time
from collections.abc import Callable, Sequence
from concurrent.futures import Future
from contextlib import suppress
from functools import partial
from typing import Any

from glassraft.jobqueue.canonical import as_json
from glassraft.jobqueue.commands import cluster_settings, commands, schedule_options
from glassraft.jobqueue.commands.queue_options import in_drawn_order
from glassraft.jobqueue.fields import WIDEST, Limits, TooLarge
from glassraft.jobqueue.machine.versions import V3
from glassraft.replica.inputs import CommandArrived, NothingReady, NotServed, TakeArrived
from glassraft.replica.replica import PENDING_S
from glassraft.replica.schedules import time_zone
from glassraft.rpc.call_context import CALLER
from glassraft.service.backend import LONGEST_WAIT_S, QueueBackend, from_json
from glassraft.service.responses import (
    CommandFuture,
    MakeAnswer,
    TakeCompletion,
    as_told,
    came_of,
    each_submitted,
    the_one_item,
    the_one_submitted,
)
from glassraft.service.worker_registry import check_about


class QueueCommands:
    """One node's."""

    def __init__(self, backend: QueueBackend) -> None:
        self._backend = backend

    def _propose_command(
        self, op: str, arguments: str, make: MakeAnswer, session: str = "", number: int = 0, low: int = 0
    ) -> Future[dict[str, Any]]:
        """Bring a command, whose caller is answered with what `make` makes of it when it is applied."""
        session = commands.check_session(session, number, low)
        completion = CommandFuture(self._backend, make)
        CALLER.get().send_when_done(completion)
        self._backend.enqueue(CommandArrived(op, arguments, completion, session, number, low))
        return completion

    def _checked(self, check: Callable[..., str], *params: Any, **options: Any) -> str:
        """A command's arguments, as a check has them that must know how large payloads may be.

        Only the leader knows that: elsewhere what is wrong in any case is refused, and the rest as not_leader at
        once. Left to the turn, a node that is elected meanwhile would take what nobody measured.
        """
        if not self._backend.leads_soon():
            with suppress(TooLarge):
                check(*params, **options, limits=WIDEST)
            raise self._backend.unserved(NotServed("not_leader"))
        most = self._backend.queue.machine.cluster.payload_bytes
        return check(*params, **options, limits=Limits(max_payload_bytes=most))

    # Jobs from their submission to their end

    def submit(
        self, session: str, number: int, low: int, job: str, by_job: str = "", by_token: int = 0
    ) -> Future[dict[str, Any]]:
        """Put one job, a JSON object, into its queue. Durable on a majority when this answers."""
        by = (by_job, by_token) if by_job else None
        arguments = self._checked(commands.check_submit, [from_json(job, "job")], by=by)
        return self._propose_command("Submit", arguments, the_one_submitted, session, number, low)

    def submit_many(
        self, session: str, number: int, low: int, jobs: str, by_job: str = "", by_token: int = 0
    ) -> Future[dict[str, Any]]:
        """Put up to 1,000 jobs, a JSON list of objects, into their queues: all, or none with a fault."""
        by = (by_job, by_token) if by_job else None
        arguments = self._checked(commands.check_submit, from_json(jobs, "jobs"), by=by)
        return self._propose_command("Submit", arguments, each_submitted, session, number, low)

    def take(
        self,
        session: str,
        number: int,
        low: int,
        worker: str,
        queues: str,
        count: int,
        lease_ms: int,
        wait_ms: int,
        about: str = "{}",
    ) -> dict[str, Any]:
        """Lease up to `count` ready jobs, waiting up to `wait_ms` for the first.

        `queues`: a JSON list, served in that order, or an object of names and weights. `about` is what the worker
        tells of itself, a JSON object. One that is to be quiet gets no jobs, and `quiet`.
        """
        wanted = from_json(queues, "queues")
        names = in_drawn_order(wanted, random.random) if isinstance(wanted, dict) else wanted
        arguments = commands.check_take(worker, names, count, lease_ms)
        session = commands.check_session(session, number, low)
        self._heard(worker, about, names)
        completion = TakeCompletion(self._backend.queue)
        caller, workers = CALLER.get(), self._backend.workers
        wait_s = min(max(wait_ms, 0) / 1000, LONGEST_WAIT_S)
        self._backend.enqueue(
            TakeArrived(
                CommandArrived("Take", arguments, completion, session, number, low),
                tuple(dict.fromkeys(names)),
                count,
                time.monotonic() + wait_s,
                lambda: caller.is_there() and not workers.is_quiet(worker),
                partial(workers.knows, worker),
            )
        )
        result = completion.wait(wait_s + 2 * PENDING_S)
        if isinstance(result, NothingReady):
            return {"jobs": "[]", "quiet": True} if workers.is_quiet(worker) else {"jobs": "[]"}
        came_of(self._backend, result)
        return {"jobs": as_json(completion.jobs)}

    def extend(self, worker: str, lease_ms: int, items: str, about: str = "{}") -> Future[dict[str, Any]]:
        """Keep leases alive: a JSON list of [id, token, fraction?, note?]. An answer for each. `about`: as Take's."""
        arguments = commands.check_extend(worker, from_json(items, "items"), lease_ms)
        self._heard(worker, about)
        return self._propose_command("Extend", arguments, as_told)

    def _heard(self, worker: str, about: str, queues: Sequence[str] | None = None) -> None:
        told = check_about(from_json(about, "about"))
        term = self._backend.leads_in()
        if term is not None:
            self._backend.workers.heard(term, worker, time.monotonic(), told, queues)

    def complete(self, job: str, token: int, result: str, submit: str = "[]") -> Future[dict[str, Any]]:
        """The attempt under this token succeeded with this result, any JSON; `submit`: jobs that come of it."""
        item = [job, token, from_json(result, "result"), from_json(submit, "submit")]
        arguments = self._checked(commands.check_complete, [item])
        return self._propose_command("Complete", arguments, the_one_item)

    def complete_many(self, items: str) -> Future[dict[str, Any]]:
        """Many attempts succeeded: a JSON list of [id, token, result]. An answer for each."""
        arguments = self._checked(commands.check_complete, from_json(items, "items"))
        return self._propose_command("Complete", arguments, as_told)

    def fail(self, job: str, token: int, error: str, traceback: str, retry: bool) -> Future[dict[str, Any]]:
        """The attempt under this token failed: the job is tried again after a while, or dead."""
        arguments = commands.check_fail([[job, token, error, traceback, retry]])
        return self._propose_command("Fail", arguments, the_one_item)

    def fail_many(self, items: str) -> Future[dict[str, Any]]:
        """Many attempts failed: a JSON list of [id, token, error, traceback, retry]. An answer for each."""
        return self._propose_command("Fail", commands.check_fail(from_json(items, "items")), as_told)

    def release(
        self,
        job: str,
        token: int,
        delay_ms: int,
        reason: str = "",
        task_is_unknown: bool = False,
        cancels_itself: bool = False,
    ) -> Future[dict[str, Any]]:
        """Give the job back, to be run in `delay_ms` at the earliest; the attempt does not count."""
        arguments = commands.check_release([[job, token, delay_ms, reason, task_is_unknown, cancels_itself]])
        return self._propose_command("Release", arguments, the_one_item)

    def release_many(self, items: str) -> Future[dict[str, Any]]:
        """Give many jobs back: a JSON list of [id, token, delay_ms, reason?, task_is_unknown?, cancels_itself?]."""
        return self._propose_command("Release", commands.check_release(from_json(items, "items")), as_told)

    # Jobs by hand

    def cancel(self, session: str, number: int, low: int, jobs: str) -> Future[dict[str, Any]]:
        """Cancel the jobs (a JSON list of ids, or a filter): at once, or, where they run, by telling them to stop."""
        arguments = commands.check_cancel(self._wanted(jobs))
        return self._propose_command("Cancel", arguments, as_told, session, number, low)

    def retry(
        self, session: str, number: int, low: int, jobs: str, attempts: int = 0, dependents: bool = True
    ) -> Future[dict[str, Any]]:
        """Run dead or cancelled jobs again, with so many attempts; 0: as many as they were submitted with."""
        arguments = commands.check_retry(self._wanted(jobs), attempts or None, dependents)
        return self._propose_command("Retry", arguments, as_told, session, number, low)

    def purge(self, session: str, number: int, low: int, jobs: str) -> Future[dict[str, Any]]:
        """Remove finished jobs, with their results and histories."""
        arguments = commands.check_purge(self._wanted(jobs))
        return self._propose_command("Purge", arguments, as_told, session, number, low)

    def _wanted(self, jobs: str) -> Any:
        """Ids of jobs, or a filter, not checked yet."""
        wanted = from_json(jobs, "jobs")
        if isinstance(wanted, dict) and "batch" in wanted:
            self._need_third()
        return wanted

    def update(self, session: str, number: int, low: int, changes: str) -> Future[dict[str, Any]]:
        """Change jobs that do not run yet: a JSON list of {"job", and any of args, kwargs, priority, ...}."""
        arguments = self._checked(commands.check_update, from_json(changes, "changes"))
        return self._propose_command("Update", arguments, as_told, session, number, low)

    # Queues, schedules, batches, and the cluster

    def set_queue(
        self, session: str, number: int, low: int, queue: str, settings: str
    ) -> Future[dict[str, Any]]:
        """Pause or limit a queue or its partitions: `settings` is a JSON object of what is to be different."""
        arguments = commands.check_set_queue(queue, from_json(settings, "settings"))
        return self._propose_command(
            "SetQueue", arguments, lambda _, answer: {"settings": as_json(answer)}, session, number, low
        )

    def drop_queue(self, session: str, number: int, low: int, queue: str) -> Future[dict[str, Any]]:
        """Remove a queue that has no jobs, with its settings and counts."""
        arguments = commands.check_drop_queue(queue)
        return self._propose_command("DropQueue", arguments, as_told, session, number, low)

    def set_schedule(
        self, session: str, number: int, low: int, name: str, schedule: str
    ) -> Future[dict[str, Any]]:
        """Make or change a schedule: a JSON object of its times, overlap, catch_up, and the job to submit."""
        asked = from_json(schedule, "schedule")
        arguments = self._checked(schedule_options.check_set_schedule, name, asked)
        if asked.get("zone") is not None:
            time_zone(asked["zone"])  # refused here where this node's system does not know it
        return self._propose_command(
            "SetSchedule", arguments, lambda _, answer: {"schedule": as_json(answer)}, session, number, low
        )

    def drop_schedule(self, session: str, number: int, low: int, name: str) -> Future[dict[str, Any]]:
        """Remove a schedule and its history; the jobs that it submitted stay."""
        arguments = schedule_options.check_named(name)
        return self._propose_command("DropSchedule", arguments, as_told, session, number, low)

    def run_schedule(self, session: str, number: int, low: int, name: str) -> Future[dict[str, Any]]:
        """Fire a schedule now, whenever it is due."""
        arguments = schedule_options.check_named(name)
        return self._propose_command("RunSchedule", arguments, as_told, session, number, low)

    def open_batch(self, session: str, number: int, low: int, name: str) -> Future[dict[str, Any]]:
        """Open a batch, or find the open one of this name; "" for one that is named by its id."""
        arguments = commands.check_open_batch(name)
        return self._propose_command("OpenBatch", arguments, as_told, session, number, low)

    def close_batch(self, session: str, number: int, low: int, name: str) -> Future[dict[str, Any]]:
        """Close a batch: no further job comes into it."""
        arguments = commands.check_close_batch(name)
        return self._propose_command("CloseBatch", arguments, as_told, session, number, low)

    def set_cluster(self, session: str, number: int, low: int, settings: str) -> Future[dict[str, Any]]:
        """Change what the cluster allows: `settings` is a JSON object; null brings a default back."""
        wanted = from_json(settings, "settings")
        arguments = cluster_settings.check_set_cluster(wanted)
        if "paused" in wanted:
            self._need_third()
        return self._propose_command("SetCluster", arguments, as_told, session, number, low)

    def _need_third(self) -> None:
        """Refuses what nodes of ef30842 do not know, while there may be some."""
        if self._backend.queue.machine.version < V3:
            raise self._backend.unserved(NotServed("too_new"))
