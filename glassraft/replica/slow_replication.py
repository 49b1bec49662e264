"""An injected fault for teaching: the leader sends a submission's entry to one follower at a time.

A person can then kill the leader at any number of copies. The other followers are paused as if they were low on disk
space, so heartbeats and reads continue, and no rule of Raft changes. Later entries wait behind the slow one. The
fault therefore starts only on a quiet cluster, and ends as soon as an entry is appended that should not wait.

No renewal can commit before the slow entry, so lease time stops until then. A Tick with `slept_ms` records that.

A paused window holds the fault, which stops its schedule. The window must keep renewing the hold, and
can let one more follower have its copy.
"""

import json
from typing import TYPE_CHECKING, Final

from glassraft.events.network_fault_types import MAX_HOLD_S, SlowReplicationEnding
from glassraft.jobqueue.commands.commands import parse_operation_name, parse_timestamp_ms
from glassraft.raft.log import Log
from glassraft.replica.loop_inputs import CommandRequest
from glassraft.replica.low_disk_handling import low_disk_nodes, update_paused_followers

if TYPE_CHECKING:
    from glassraft.replica.replica import Replica

MAJORITY_AFTER_S: Final = 4.2
"""Seconds until the entry is sent to the follower that completes a majority. The earlier copies share them equally."""

OVERDUE_AFTER_S: Final = 4.7
"""Seconds after which an uncommitted entry is sent to all followers, so that it meets `COMMIT_OR_READ_TIMEOUT_S`."""

EXTRA_COPY_INTERVAL_S: Final = 2.0
"""Seconds between the copies that a majority does not need."""

HOLD_LAPSES_AFTER_S: Final = 8.0
"""Seconds without a renewal after which a hold ends the fault. On an overloaded host, one frame can take several."""

EXTRA_SILENCE_DURING_HOLD_S: Final = 2.5
"""Further seconds for which a silent follower counts as available during a hold, so that a stall does not end it."""

QUIET_PERIOD_MS: Final = 1_000
MAX_ENTRIES_IN_QUIET_PERIOD: Final = 20

OPERATIONS_THAT_CAN_WAIT: Final = frozenset(("Tick", "Extend", "Complete"))
"""The commands that running jobs cause. A claim cannot wait, because its worker is ready to run a job."""


class SlowReplication:
    """The state of the fault on a leader, for the entry that it has just appended."""

    def __init__(self, replica: "Replica", now: float) -> None:
        server = replica.server
        self._replica = replica
        self.term = server.current_term
        self._started_at = now
        """The start of the schedule, which each hold postpones by its duration."""
        self._held_at: float | None = None
        self.hold_lapses_at = now
        self._requested_follower = 0
        self._reported_step: tuple[int, bool] | None = None
        self.index = server.log.last_index
        self.held_followers = set(server.voters) - {server.id}
        self.next_deadline = now
        self._checked_index = self.index
        self._own_indexes: set[int] = set()
        self._leases_stopped_at: float | None = now
        """The start of the stopped lease time that is still to be reported, or None once lease time runs again."""

    @property
    def stops_lease_time(self) -> bool:
        return self._leases_stopped_at is not None

    def report_stopped_lease_time(self, now: float) -> None:
        """Make the leader's next Tick exclude the time since the last report from the age of leases."""
        if self._leases_stopped_at is None:
            return
        if self._replica.queue.machine.has_running_jobs:
            self._replica.idle_periods.stalled_ms += int((now - self._leases_stopped_at) * 1000)
        self._leases_stopped_at = now

    def _restart_lease_time(self, now: float) -> None:
        self.report_stopped_lease_time(now)
        self._leases_stopped_at = None

    def admit_submission(self, index: int) -> None:
        """Let the entry of another slow submission travel with the first, without ending or extending the fault."""
        self._own_indexes.add(index)

    @property
    def is_held(self) -> bool:
        return self._held_at is not None

    @property
    def blocks_commits(self) -> bool:
        return self.is_held and not self._is_committed

    def hold(self, now: float, follower: int) -> None:
        """Stop the schedule, or keep it stopped. If `follower` is next, it gets its copy nevertheless."""
        self._requested_follower = follower or self._requested_follower
        if self._held_at is None:
            self._held_at = now
        self.hold_lapses_at = now + HOLD_LAPSES_AFTER_S

    def release_hold(self, now: float) -> None:
        """Continue the schedule from where it was stopped."""
        self._started_at += now - self._schedule_time(now)
        self._held_at = None

    def must_defer(self, operation: str) -> bool:
        """Return whether a worker must send its command again later. Its retries would otherwise fill the log."""
        return self.blocks_commits and operation in OPERATIONS_THAT_CAN_WAIT

    def advance(self, now: float) -> None:
        """End the fault if it would do harm, or else release the followers whose turn has come."""
        server = self._replica.server
        if self._is_committed:
            self._restart_lease_time(now)
        if server.role != "leader" or server.current_term != self.term:
            self.end("deposed", now)
        elif ending := self._check_new_entries() or self._check_hold(now):
            self.end(ending, now)
        elif not self._is_committed and not self.is_held and now >= self._started_at + OVERDUE_AFTER_S:
            self.end("overdue", now)
        else:
            self._release_due_followers(now)

    def end(self, ending: SlowReplicationEnding, now: float) -> None:
        """Resume replication to all followers, except those that are low on disk space."""
        replica = self._replica
        self._restart_lease_time(now)
        replica.slow_replication = None
        if replica.server.role == "leader":
            update_paused_followers(replica, now)
        _record_event(replica, "slow_replication", ending, index=self.index, over=True)

    @property
    def _is_committed(self) -> bool:
        return self._replica.server.commit_index >= self.index

    def _schedule_time(self, now: float) -> float:
        return now if self._held_at is None else self._held_at

    def _check_hold(self, now: float) -> SlowReplicationEnding | None:
        """Return why a hold cannot continue, if it cannot. Every heartbeat causes this check."""
        replica = self._replica
        if self._held_at is None:
            return None
        if now >= self.hold_lapses_at:
            return "hold_lapsed"
        if now >= self._held_at + MAX_HOLD_S:
            return "hold_limit"
        if self._is_committed:
            return None  # Later entries reach the same majority without delay.
        timer_ms = replica.queue.machine.next_timer_except_leases_ms()
        if timer_ms is not None and timer_ms <= replica.now_ms():
            return "timer"
        return None

    def _check_new_entries(self) -> SlowReplicationEnding | None:
        log = self._replica.server.log
        new_indexes = range(self._checked_index + 1, log.last_index + 1)
        self._checked_index = log.last_index
        for index in new_indexes:
            operation = parse_operation_name(_read_command(log, index))
            if index in self._own_indexes or (operation == "Take" and self._is_committed):
                continue
            if operation not in OPERATIONS_THAT_CAN_WAIT:
                return "other_request"
        return None

    def _release_due_followers(self, now: float) -> None:
        """Release followers in order of ID. If one that was released becomes unavailable, the next takes its place.

        A hold releases only the follower that the window requests, because an unavailable follower's copy still counts
        towards a majority. The schedule then stops at that copy, and `MAX_HOLD_S` starts again.
        """
        extra_silence_s = EXTRA_SILENCE_DURING_HOLD_S if self.is_held else 0.0
        available = _find_available_followers(self._replica, now, extra_silence_s)
        waiting = sorted(available & self.held_followers)
        copies = 1 + len(available - self.held_followers)
        for follower in waiting:
            copies += 1
            due_at = self._started_at + self._delay_of_copy_s(copies)
            if self.is_held and follower == self._requested_follower:
                self._started_at = now - self._delay_of_copy_s(copies)
                self._held_at = now
            elif self.is_held or now < due_at:
                return self._wait_for_turn(follower, due_at, now)
            self.held_followers.remove(follower)
        self.end("finished" if waiting else "unreachable", now)

    def _delay_of_copy_s(self, copies: int) -> float:
        majority = len(self._replica.server.voters) // 2 + 1
        if copies < majority:
            return MAJORITY_AFTER_S * (copies - 1) / (majority - 1)
        return MAJORITY_AFTER_S + (copies - majority) * EXTRA_COPY_INTERVAL_S

    def _wait_for_turn(self, follower: int, due_at: float, now: float) -> None:
        update_paused_followers(self._replica, now)
        if self.is_held:
            self.next_deadline = self.hold_lapses_at
        elif self._is_committed:
            self.next_deadline = due_at
        else:
            self.next_deadline = min(due_at, self._started_at + OVERDUE_AFTER_S)
        if self._reported_step != (follower, self.is_held):
            self._reported_step = follower, self.is_held
            self._record_step(follower, wait_s=round(max(0.0, due_at - self._schedule_time(now)), 3))

    def _record_step(self, follower: int, wait_s: float) -> None:
        fields = {"index": self.index, "over": False, "next": follower, "wait_s": wait_s, "held": self.is_held}
        _record_event(self._replica, "slow_replication", "", **fields)


def on_slow_submission_appended(replica: "Replica", request: CommandRequest, now: float) -> None:
    """Record the request whose entry the leader has just appended, and start the fault if that is harmless."""
    index = replica.server.log.last_index
    # Only a part of the session ID is logged, because the whole ID would let a reader use the session.
    _record_event(replica, "submission", request=f"{request.session[:8]}-{request.number}", index=index)
    if replica.slow_replication is not None:
        replica.slow_replication.admit_submission(index)
    elif _may_start(replica, request, now):
        replica.slow_replication = SlowReplication(replica, now)
        replica.slow_replication.advance(now)


def _may_start(replica: "Replica", request: CommandRequest, now: float) -> bool:
    server = replica.server
    machine = replica.queue.machine
    if request.slow_in_term != server.current_term or machine.has_session_response(request.session, request.number):
        return False  # This is a retry.
    followers = _find_available_followers(replica, now)
    if not followers or not server.rules.is_majority([server.id, *followers], server.voters):
        return False
    if any(server.progress[follower].transfer for follower in followers):
        return False  # A pause would discard the snapshot that is being sent.
    task = json.loads(request.arguments)["jobs"][0]["task"]
    return _is_log_quiet(replica) and not machine.is_other_task_running(task)


def _is_log_quiet(replica: "Replica") -> bool:
    """Return True if few entries closely precede the new one, none is a submission, and uncommitted ones can wait."""
    log = replica.server.log
    quiet_since_ms = replica.now_ms() - QUIET_PERIOD_MS
    for count, index in enumerate(reversed(range(log.first_index, log.last_index)), start=1):
        command = _read_command(log, index)
        operation = parse_operation_name(command)
        is_committed = index <= replica.server.commit_index
        if is_committed and parse_timestamp_ms(command) < quiet_since_ms:
            break
        if operation == "Submit" or count > MAX_ENTRIES_IN_QUIET_PERIOD:
            return False
        if not is_committed and operation not in OPERATIONS_THAT_CAN_WAIT:
            return False
    return True


def _find_available_followers(replica: "Replica", now: float, extra_silence_s: float = 0.0) -> set[int]:
    """Return the voters that have replied recently, and that can store an entry."""
    server = replica.server
    cutoff = now - server.settings.election_shortest_s - extra_silence_s
    responsive = {id for id, each in server.progress.items() if each.last_reply_at > cutoff and each.lost_entry is None}
    return responsive.intersection(server.voters).difference(low_disk_nodes(replica, now))


def _read_command(log: Log, index: int) -> str:
    [entry] = log.slice(index, max_entries=1, max_bytes=1)
    return entry.command


def _record_event(replica: "Replica", event: str, why: str = "", **fields: object) -> None:
    """Write an event after the Raft server's own events so far, which caused it."""
    replica.recorder.record_trace_events(replica.server.take_trace_events())
    replica.recorder.writer.write(event, replica.server.current_term, why, **fields)
