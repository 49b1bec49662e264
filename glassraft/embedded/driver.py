"""The embedded queue's replacement for Raft: it applies commands directly and handles timers.

The calling thread applies its command and commits it to disk before responding. A background thread does a
leader's periodic work: it applies Tick commands, fires schedules and times out long polls.
"""

import threading
import time
from collections.abc import Sequence
from contextlib import suppress
from typing import Final

from glassraft.embedded.clock import Clock
from glassraft.errors import StorageError
from glassraft.jobqueue.commands import commands
from glassraft.jobqueue.machine import cluster_settings
from glassraft.jobqueue.states import RUNNING
from glassraft.raft.messages import Entry, EntryKind
from glassraft.replica.disk_space import DiskSpace, Room
from glassraft.replica.handlers import ADDING
from glassraft.replica.inputs import (
    Applied,
    CommandArrived,
    Confirmed,
    Input,
    NotServed,
    ReadArrived,
    Resolvable,
    TakeArrived,
)
from glassraft.replica.job_waiters import FinishedJobs
from glassraft.replica.long_polls import NEVER, LongPolls
from glassraft.replica.proposals import entry_of
from glassraft.replica.schedules import Firings
from glassraft.storage.queue_store import QueueStore

LONGEST_PAUSE_S: Final = 60.0
"""Maximum number of seconds that the timer thread sleeps, in case the system clock is changed."""
FROZEN_MS: Final = 250
"""Timer delay in milliseconds above which the whole process, including job lease renewal, is considered stalled."""


class EmbeddedDriver:
    """A thread-safe driver that applies commands to one open queue file."""

    def __init__(self, queue: QueueStore, finished: FinishedJobs, clock: Clock) -> None:
        """Start the driver. The time during which the file was closed does not count towards job leases."""
        self._queue = queue
        self._finished = finished
        self._clock = clock
        self.takes = LongPolls(queue.machine, self._stamp_ms)
        """The waiting Take requests. Access them only from within `handle`, which holds the lock."""
        self._firings = Firings()
        self._room = Room(lambda: DiskSpace(queue.used_bytes(), 1, 1))
        self._lock = threading.RLock()
        # Used only to wait and notify; see `Session._changed`.
        self._changed = threading.Condition(self._lock)
        self._is_closed = False
        self._broken: StorageError | None = None
        self._is_applying = False
        self._term = queue.machine.applied_term + 1
        self._apply("noop", commands.opening(self._stamp_ms()))
        newest = queue.machine.capabilities.version
        if newest > queue.machine.version:  # Safe, because no other node has to support this version.
            text = cluster_settings.machine_version(newest)
            self._apply("command", commands.envelope("SetMachineVersion", text, self._stamp_ms()))
        self._thread = threading.Thread(target=self._keep_time, name="embedded queue", daemon=True)
        self._thread.start()
        clock.watch(self.time_passed)

    def bring(self, item: Input) -> None:
        """Process a command, a Take request or a read. After a `StorageError`, the queue must be reopened."""
        with self._lock:
            if self._broken is not None:
                raise self._broken
            self._recover()
            if isinstance(item, CommandArrived):
                if self._is_closed:
                    return item.completion.resolve(NotServed("shutting_down"))
                self._run(item)
            elif isinstance(item, TakeArrived):
                if self._is_closed:
                    return item.command.completion.resolve(NotServed("shutting_down"))
                self.takes.add(item, self._queue.machine.applied_index)
            elif isinstance(item, ReadArrived):
                return item.completion.resolve(Confirmed(self._queue.machine.applied_index))
            try:
                self._do_what_is_due()
            except StorageError:
                if isinstance(item, TakeArrived):
                    raise
                # The command has been applied and resolved, so the next call reports the error.
            self._changed.notify_all()
        return None

    def time_passed(self) -> None:
        """Process everything that has become due after a manual clock change."""
        with self._lock:
            if not self._is_closed and self._broken is None:
                self._do_what_is_due()
                self._changed.notify_all()

    def close(self) -> None:
        """Reject all waiting requests and stop the timer thread. Later commands are rejected."""
        with self._lock:
            self._is_closed = True
            self.takes.refuse_all("shutting_down")
            self._changed.notify_all()
        self._thread.join()
        self._finished.close()

    # Methods that require the lock

    def _now_ms(self) -> int:
        """Return the next command's timestamp, first excluding any process stall from job lease time.

        A task can hold the GIL for seconds in C code while its attempt is healthy. Such a stall can begin between
        any two lines here, so the command must use exactly the timestamp that was checked.
        """
        machine, now_ms = self._queue.machine, self._stamp_ms()
        if now_ms - machine.now_ms <= FROZEN_MS or self._is_closed or not self._clock.runs:
            return now_ms
        tick_ms = machine.next_tick_ms() if machine.counts().get(RUNNING) else None
        if tick_ms is not None and now_ms - tick_ms > FROZEN_MS:
            slept = commands.tick(now_ms - machine.now_ms)
            self._apply("command", commands.envelope("Tick", slept, now_ms))
        return now_ms

    def _run(self, item: CommandArrived) -> None:
        shortage = self._shortage(item)
        if shortage:
            return item.completion.resolve(NotServed("no_room", shortage))
        self._apply("command", entry_of(item, self._now_ms(), self._queue.machine), item.completion)
        return None

    def _run_all(self, woken: Sequence[CommandArrived]) -> None:
        """Apply the commands of woken Take requests. After a storage error, reject those that remain."""
        for place, command in enumerate(woken):
            try:
                self._run(command)
            except StorageError:
                for left in woken[place:]:
                    left.completion.resolve(NotServed("shutting_down"))
                raise

    def _shortage(self, item: CommandArrived) -> str:
        """Return why the command is rejected if it would add data to a file over `max_bytes`, or "" otherwise."""
        machine = self._queue.machine
        if item.op not in ADDING:
            return ""
        shortage = self._room.excess(time.monotonic(), machine.cluster.max_bytes)
        return "" if shortage and machine.was_answered(item.session, item.number) else shortage

    def _apply(self, kind: EntryKind, command: str, completion: Resolvable | None = None) -> None:
        """Apply a command and commit it to disk, and only then resolve its completion and wake waiters."""
        index = self._queue.machine.applied_index + 1
        self._is_applying = True
        try:
            outcomes = self._queue.apply([Entry(index, self._term, kind, command)])
            self._queue.commit()
        except StorageError as error:
            self._broken = error
            self.takes.refuse_all("shutting_down")
            self._finished.look_again()
            raise
        if completion is not None:
            completion.resolve(Applied(index, outcomes[0]))
        for waiting in self._finished.waiting_for(outcomes):
            waiting.set()
        self._is_applying = False

    def _recover(self) -> None:
        """Roll back a command that was left half applied because Ctrl-C interrupted the calling thread."""
        if self._is_applying and not self._is_closed:
            self._queue.go_back()
            self._finished.look_again()
            self._is_applying = False

    def _do_what_is_due(self) -> None:
        self._recover()
        machine = self._queue.machine
        while True:
            woken = self.takes.wake(time.monotonic())
            self._run_all(woken)
            now = time.monotonic()
            shortage = self._room.excess(now, machine.cluster.max_bytes)
            firings = self._firings.due(machine, now, self._stamp_ms(), shortage)
            for arguments in firings:
                self._apply("command", commands.envelope("FireSchedule", arguments, self._now_ms()))
            now_ms = self._now_ms()
            is_due = machine.wants_tick(now_ms)
            if is_due:
                self._apply("command", commands.envelope("Tick", commands.tick(), now_ms))
            if not woken and not firings and not is_due:
                return

    def _stamp_ms(self) -> int:
        return max(self._clock.now_ms(), self._queue.machine.now_ms)

    # Timer thread

    def _keep_time(self) -> None:
        with self._lock, suppress(StorageError):  # The next call reports the storage error.
            while not self._is_closed and self._broken is None:
                self._do_what_is_due()
                self._changed.wait(max(0.0, self._until_next_s()))

    def _until_next_s(self) -> float:
        takes_s = self.takes.next_deadline
        until_s = takes_s - time.monotonic() if takes_s != NEVER else LONGEST_PAUSE_S
        until_s = min(until_s, LONGEST_PAUSE_S)
        if not self._clock.runs:
            return until_s
        machine = self._queue.machine
        tick_ms, firing_ms = machine.next_tick_ms(), self._firings.next_at_ms(machine)
        if tick_ms is not None:
            until_s = min(until_s, self._until_s(tick_ms))
        if firing_ms is not None:
            until_s = min(until_s, self._firings.wait_s(time.monotonic(), self._until_s(firing_ms)))
        return until_s

    def _until_s(self, at_ms: int) -> float:
        return max(at_ms - self._clock.now_ms(), 1) / 1_000
