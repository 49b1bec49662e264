"""The state machine that the log drives: the same commands give the same queue on every node.

`apply` reads the command, the tables and the constants of the machine's version, and nothing
else: no clock, option, environment, `hash()` or time zone. A command first moves time on by a
bounded step (due.py, sessions.py, pruning.py), then its session is asked whether it was answered before, then
its operation is run (submitting.py, running.py, by_hand.py); book.py writes and keeps the digest.
"""

import json
import sqlite3
from collections.abc import Callable, Iterable, Mapping, Sequence
from dataclasses import dataclass
from functools import partial
from typing import Any, Final

from glassraft.errors import GlassraftError
from glassraft.explanation import Answer
from glassraft.jobqueue.commands import commands
from glassraft.jobqueue.commands.cluster_settings import ClusterSettings
from glassraft.jobqueue.machine import cluster_settings, schedules, sessions, timers
from glassraft.jobqueue.machine.dispatch import partitions, wait_reasons
from glassraft.jobqueue.machine.dispatch.matching import Matching
from glassraft.jobqueue.machine.dispatch.queues import drop_queue, may_start, set_queue
from glassraft.jobqueue.machine.jobs import admin, attempts, bulk, submit
from glassraft.jobqueue.machine.jobs.counts import MINUTE_MS
from glassraft.jobqueue.machine.retention import pruning
from glassraft.jobqueue.machine.schedules import Schedule
from glassraft.jobqueue.machine.store import Rejection, ScheduleEvent, Store
from glassraft.jobqueue.machine.versions import VERSION
from glassraft.jobqueue.machine.workflows import batches

LEASE_TICK_MS: Final = 1_000
"""While jobs are leased, so long may pass without a command: less than a change of leader takes anyway."""


class UnknownCommand(GlassraftError):
    """The log, or the queue's file, needs a newer program than this. The node must stop, not skip anything."""


class WrongOrder(GlassraftError):
    """An entry was to be applied that is not the next one: a bug, which must stop the node."""


@dataclass(frozen=True, slots=True)
class Outcome:
    """What came of an entry: an answer or a refusal for who proposed it, and the jobs that moved.

    The answers' shapes are in the docstrings of the operations. A transition is (job's number,
    from, to), in the order they happened; "" is where a job is before it is submitted.
    What became of schedules is told as book.ScheduleEvent says. `rows_read` is how many rows of jobs and
    partitions a Take looked at: a small number for each job that it granted, however many wait or are blocked.
    """

    answer: dict[str, Any] | None
    refusal: Rejection | None
    transitions: list[tuple[int, str, str]]
    schedule_events: Sequence[ScheduleEvent] = ()
    events: Sequence[tuple[str, dict[str, Any]]] = ()
    """What became of batches and bulk operations: an event's name and its fields."""
    rows_read: int = 0
    done_at: int = 0
    """The index of the entry that did what is answered: an earlier one, where the command was repeated."""
    removed: Sequence[tuple[str, Sequence[int]]] = ()
    """Jobs that are there no more, after the transitions: in lots, each of one state and with rising numbers."""


def _ids_needed(op: str, arguments: Mapping[str, Any]) -> int:
    """How many ids of its entry a command may need: for what it submits, and for what its items' deaths do."""
    if op == "Submit":
        return len(arguments["jobs"])
    if op == "Complete":
        return sum([len(item[3]) for item in arguments["items"] if len(item) > 3])
    return len(arguments["items"]) if op in ("Fail", "Release") else 1


def _tick(_store: Store, _arguments: dict[str, Any]) -> dict[str, Any]:
    """Time has advanced already. Answers {}."""
    return {}


_Operation = Callable[[Store, dict[str, Any]], "dict[str, Any] | Rejection"]

# One that is added here also goes into CAPABILITIES.since, or nodes of the version before would stop at it.
OPERATIONS: Final[Mapping[str, _Operation]] = {
    "Submit": submit.submit,
    "Take": attempts.take,
    "Extend": attempts.extend,
    "Complete": attempts.complete,
    "Fail": attempts.fail,
    "Release": attempts.release,
    "Cancel": bulk.cancel,
    "Retry": bulk.retry,
    "Purge": bulk.purge,
    "Update": admin.update,
    "OpenBatch": batches.open_batch,
    "CloseBatch": batches.close_batch,
    "SetQueue": set_queue,
    "DropQueue": drop_queue,
    "SetCluster": cluster_settings.set_cluster,
    "SetMachineVersion": cluster_settings.set_machine_version,
    "SetSchedule": schedules.set_schedule,
    "DropSchedule": schedules.drop_schedule,
    "RunSchedule": schedules.run_schedule,
    "FireSchedule": schedules.fire_schedule,
    "Tick": _tick,
}


@dataclass(frozen=True, slots=True)
class Capabilities:
    """What a program can apply: its operations, and the highest version of the machine that it knows.

    A later version keeps all operations of the earlier ones. What an operation does may differ between
    versions; then it asks the book for the version that a command has raised the machine to.
    """

    version: int
    operations: Mapping[str, _Operation]
    since: Mapping[str, int]
    """Of the operations that the first version did not have, the version that brought them."""

    def needs(self, op: str) -> int:
        """The version that the operation needs."""
        return self.since.get(op, 1)


CAPABILITIES: Final = Capabilities(VERSION, OPERATIONS, since={})


class StateMachine:
    """The queue of one node, in the tables behind `connection`.

    The caller owns the transactions: any number of `apply`, then `flush`, then commit. All that
    is kept in memory is read from the tables here, so a restart is just a new Machine. After an
    error, or a transaction that was rolled back, make a new one or `read_again`.
    """

    def __init__(
        self,
        connection: sqlite3.Connection,
        store: type[Store] = Store,
        capabilities: Capabilities = CAPABILITIES,
    ) -> None:
        """Raises UnknownCommand where the tables are those of a newer version than this program knows."""
        self.capabilities = capabilities
        self._open_book = partial(store, connection)
        self.read_again()

    def read_again(self) -> None:
        """Forgets all that is kept in memory, and reads it from the tables."""
        self._store = self._open_book()
        self._check_version()
        self.matching = Matching(self._store)
        """For leaders: which jobs are for a worker that does not know all tasks."""
        self._tick_known_at = -1
        self._tick_ms: int | None = None

    @property
    def version(self) -> int:
        """The version that a command has raised the machine to: what leaders may use."""
        return self._store.machine_version

    @property
    def cluster(self) -> ClusterSettings:
        """What the cluster allows."""
        return self._store.cluster

    @property
    def applied_index(self) -> int:
        """The index of the last entry applied; 0 in the beginning."""
        return self._store.index

    @property
    def applied_term(self) -> int:
        """The term of the last entry applied."""
        return self._store.term

    @property
    def digest(self) -> str:
        """The chain of SHA-256 over all that was written, in hex; "" in the beginning."""
        return self._store.digest

    @property
    def now_ms(self) -> int:
        """Cluster time: the last stamp, UTC in ms. It never goes back."""
        return self._store.now_ms

    @property
    def lease_now_ms(self) -> int:
        """Lease time: cluster time less the gaps at changes of leader."""
        return self._store.lease_now_ms

    def apply(self, index: int, term: int, kind: str, command: str) -> Outcome:
        """Applies the next entry. Raises UnknownCommand, WrongOrder: then the node must stop."""
        [outcome] = self.apply_all([(index, term, kind, command)])
        return outcome

    def apply_all(self, entries: Iterable[tuple[int, int, str, str]]) -> list[Outcome]:
        """Applies the next entries, (index, term, kind, command) each, as `apply` does one after another.

        Their rows may wait for others, which is cheaper and lets an answer go out before they are
        written: the tables hold them after `drain`, or `flush`.
        """
        outcomes = [self._apply(*entry) for entry in entries]
        self._store.drain_if_many()
        return outcomes

    def drain(self) -> None:
        """Brings the rows that wait into the tables, for whoever reads them beside the machine."""
        self._store.drain()

    def _apply(self, index: int, term: int, kind: str, command: str) -> Outcome:
        store = self._store
        if index != store.index + 1:
            raise WrongOrder(f"entry {index} cannot be applied: the last one applied is {store.index}")
        store.begin(index, term)
        if kind == "noop":
            self._open_term(commands.stamp_of(command))
            answer: dict[str, Any] | Rejection | None = None
        elif kind == "configuration":
            # Who belongs to the cluster is Raft's; a snapshot of the queue carries it along.
            store.now_ms = max(store.now_ms, commands.stamp_of(command))
            store.keep_configuration(command)
            answer = None
        elif kind == "command":
            answer = self._run(self._read(index, command), command)
            batches.settle(store)
            self._check_version()
        else:
            raise UnknownCommand(f"entry {index} is of the unknown kind {kind!r}: update this node's program")
        if store.partitions.changes:
            partitions.settle(store)
        store.seal()
        self.matching.applied(store.transitions)
        refusal = answer if isinstance(answer, Rejection) else None
        answer = None if isinstance(answer, Rejection) else answer
        happened = (store.transitions, store.schedule_events, store.events)
        return Outcome(answer, refusal, *happened, store.rows_read, store.done_at, store.removed)

    def flush(self) -> None:
        """Writes what is kept in memory to the tables: once a transaction, before it is committed."""
        self._store.flush()

    # What the leader asks

    def ready_count(self, queues: Sequence[str]) -> int:
        """How many jobs of these queues could be taken now."""
        return sum(may_start(self._store, queue) for queue in queues)

    def is_free(self, queue: str) -> bool:
        """Whether nothing keeps the queue's ready jobs from being taken."""
        return not self._store.cluster.paused and queue not in self._store.settings

    def counts(self) -> dict[str, int]:
        """Each state with its number of jobs."""
        return self._store.counts.by_state()

    def why_waiting(self, job: int, seen: wait_reasons.Seen) -> Answer | None:
        """Why a job is not taken, or that it does not wait; None where there is none, as find_missing explains."""
        return wait_reasons.why_waiting(self._store, self.matching, job, seen)

    def find_missing(self, job: int, last_index: int) -> str:
        """Why there is no job of this id, where the log ends at `last_index`."""
        return wait_reasons.find_missing(self._store, job, last_index)

    def was_answered(self, session: str, number: int) -> bool:
        """Whether a command of this session would be answered, or refused, without being run."""
        return sessions.is_settled(self._store, session, number)

    def next_firing_ms(self) -> int | None:
        """The cluster time at which a schedule is due; None where none will be."""
        return self._store.first_schedule_ms()

    def due_schedules(self, now_ms: int, limit: int) -> list[Schedule]:
        """The schedules that are due by `now_ms`, the earliest first."""
        return schedules.due(self._store, now_ms, limit)

    def next_due_ms(self) -> int | None:
        """The cluster time at which something comes due; None where nothing will."""
        return self._store.first_due_ms()

    def next_tick_ms(self) -> int | None:
        """The cluster time at which a Tick is wanted, if nothing else comes by; None where none is.

        When something comes due; and while jobs are leased, soon after the last command in any case:
        lease time leaves out what passed between the last stamp and a new leader's first, so without
        stamps a lease would not run out under leaders that change all the time. And when finished jobs have
        been kept for long enough. A leader asks several times a turn, so it is worked out once an entry.
        """
        if self._tick_known_at != self._store.index:
            self._tick_known_at, self._tick_ms = self._store.index, self._find_next_tick_ms()
        return self._tick_ms

    def _find_next_tick_ms(self) -> int | None:
        soon_ms = self.now_ms + LEASE_TICK_MS if self._store.counts.running else None
        times = (self.next_due_ms(), soon_ms, pruning.wanted_ms(self._store))
        return min((ms for ms in times if ms is not None), default=None)

    def wants_tick(self, now_ms: int) -> bool:
        """Whether a Tick is wanted by `now_ms`."""
        next_ms = self.next_tick_ms()
        return next_ms is not None and next_ms <= now_ms

    # Applying

    def _open_term(self, stamp_ms: int) -> None:
        """A term's empty entry moves time on, but not lease time: without a leader no lease grows old."""
        store = self._store
        if stamp_ms > store.now_ms:
            if store.now_ms:
                store.add_lease_gap(stamp_ms - store.now_ms)
            store.now_ms = stamp_ms

    def _run(self, command: dict[str, Any], text: str) -> dict[str, Any] | Rejection:
        store = self._store
        op, session = command["op"], command["s"]
        if op == "Tick" and command["a"]:
            store.add_lease_gap(min(command["a"]["slept_ms"], max(0, command["t"] - store.now_ms)))
        store.now_ms = max(store.now_ms, command["t"])
        store.counts.minute = store.now_ms // MINUTE_MS
        ids_needed = _ids_needed(op, command["a"])
        timers.advance(store, ids_needed)
        sessions.expire(store)
        pruning.prune(store, ids_needed if op == "Submit" else 0, is_tick=op == "Tick")
        if not session:
            return self.capabilities.operations[op](store, command["a"])
        mark = sessions.mark_of(op, text)
        known = sessions.recall(store, op, session, command["n"], command["low"], mark)
        if known is not None:
            return known
        answer = self.capabilities.operations[op](store, command["a"])
        sessions.remember(store, op, session, command["n"], answer, mark)
        return answer

    def _read(self, index: int, text: str) -> dict[str, Any]:
        try:
            command: dict[str, Any] = json.loads(text)
            op, version = command["op"], command["v"]
        except (ValueError, KeyError, TypeError) as error:
            raise UnknownCommand(f"entry {index} holds no command: {text[:60]!r} ({error!r})") from None
        known = self.capabilities
        if op not in known.operations or version not in range(1, known.version + 1):
            raise UnknownCommand(
                f"entry {index} holds {op!r} version {version}, and this program applies"
                f" {', '.join(known.operations)} up to version {known.version}: update this node's program; it"
                " must not go on without this command"
            )
        if version > self.version:
            raise UnknownCommand(
                f"entry {index} holds {op!r} version {version}, before a command raised the machine to it from"
                f" {self.version}: this is a bug"
            )
        return command

    def _check_version(self) -> None:
        if self.version > self.capabilities.version:
            raise UnknownCommand(
                f"the queue is at version {self.version} of the machine, and this program knows up to"
                f" {self.capabilities.version}: update this node's program"
            )
