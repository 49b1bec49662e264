"""The interfaces through which a node's Raft loop reaches storage, the network, clocks and waiting clients.

A real node uses the implementations in `glassraft.storage` and in this package. The simulator has its own.
"""

from collections.abc import Sequence
from threading import Event
from typing import Protocol

from glassraft.jobqueue.machine.state_machine import EntryApplyResult, StateMachine
from glassraft.raft.inputs import Persisted
from glassraft.raft.messages import Entry, LogPosition, Message, SnapshotMeta
from glassraft.raft.ready import HardState, SnapshotChunk, SnapshotInstallation
from glassraft.replica.loop_inputs import MessageArrived, MessageMetadata


class RaftStableStorage(Protocol):
    """Stable storage for the term, the vote and the log: a `RaftStore` or a simulated disk."""

    def save_hard_state_and_log(
        self, hard_state: HardState | None, truncate_from: int | None, entries: Sequence[Entry]
    ) -> None:
        """Write the hard state, truncate the log and append the entries. All are durable on return."""

    def make_write_completed_event(self, last_log: LogPosition) -> Persisted:
        """Return the event to pass to the Raft server to report that a write has become durable."""

    def install_snapshot(
        self,
        hard_state: HardState | None,
        truncate_from: int | None,
        entries: Sequence[Entry],
        installation: SnapshotInstallation,
        queue_file: str,
        configuration: str,
    ) -> None:
        """Replace the log with a snapshot and save the term, vote and new entries, in one atomic and durable write."""

    def compact(self, base: LogPosition) -> None:
        """Delete the log entries up to `base`. Their effects must already be durable in the queue's database."""


class JobQueueStorage(Protocol):
    """The job queue to which committed entries are applied: a `QueueStore` or a simulated one."""

    machine: StateMachine

    def apply_entries(self, entries: Sequence[Entry]) -> list[EntryApplyResult]:
        """Apply log entries in order and return one outcome each. Readers see the changes after `commit`."""

    def commit_transaction(self) -> None:
        """Commit the SQLite transaction, so that readers see the applied entries. The Raft log gives durability."""

    def switch_to_snapshot_file(self, file: str) -> None:
        """Replace the queue's database, and its state machine object `machine`, with an installed snapshot."""


class SnapshotStorage(Protocol):
    """The interface for creating and receiving snapshots and for syncing the queue's database, real or simulated.

    Only `write` and `install_file` block. The other methods start background work, whose result, if there is one,
    reaches the Raft loop as an input.
    """

    last_error: str
    """The error message, with advice, from the last attempt to create a snapshot, or "" if that succeeded."""

    def start_database_sync(self, index: int) -> None:
        """Start syncing the queue's database, applied up to `index`, to disk. The result is `StateMachineSynced`."""

    def create(self) -> None:
        """Start creating a snapshot of the committed queue. The result is `SnapshotTaken` or `SnapshotFailed`."""

    def delete_outgoing_snapshot(self) -> None:
        """Start deleting the snapshot that this node created for its followers."""

    def write_chunk(self, chunk: SnapshotChunk) -> None:
        """Store a chunk of an incoming snapshot."""

    def verify_incoming_file(self, snapshot: SnapshotMeta) -> None:
        """Start verifying a fully received snapshot. The result is `SnapshotVerified` or `SnapshotDamaged`."""

    def install_file(self, snapshot: SnapshotMeta) -> tuple[str, str]:
        """Durably rename a verified snapshot to be the queue's database. Return its name and cluster membership."""

    def remove_pre_snapshot_databases(self) -> None:
        """Start deleting the old queue databases that an installed snapshot has replaced."""


class Network(Protocol):
    """The transport for Raft messages: a `PeerNetwork` or a simulated network."""

    def remember_request_for_reply(self, arrived: MessageArrived) -> None:
        """Remember an incoming request before the Raft server handles it.

        `send` needs it to route the reply back to the caller.
        """

    def send(self, message: Message, metadata: MessageMetadata) -> None:
        """Send a message without blocking. A failed delivery is reported as a `MessageLost` input."""


class Clock(Protocol):
    """The monotonic clock and the wall clock of a real or simulated host."""

    def monotonic(self) -> float:
        """Return the seconds since an arbitrary origin. The value never decreases."""

    def wall_ms(self) -> int:
        """Return the milliseconds since the Unix epoch, according to this host's clock."""


class JobNotifier(Protocol):
    """The interface for waking clients that wait for jobs to finish, implemented by `JobWaiters`."""

    def waiters_for_finished_jobs(self, outcomes: Sequence[EntryApplyResult]) -> Sequence[Event]:
        """Return the thread events of clients whose jobs finished in `outcomes`. Set them after the SQLite commit."""

    def wake_all(self) -> None:
        """Wake every waiting client, because installing a snapshot does not report which jobs finished."""
