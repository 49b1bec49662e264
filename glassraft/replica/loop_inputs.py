"""The messages, requests and notifications that a node's Raft loop handles, and the results it returns to clients.

Any thread may enqueue an input with the driver. A client request carries a `Completion`, on which the calling
thread waits until the loop resolves it. The simulator passes other objects that have the same `resolve` method.
"""

from collections.abc import Callable
from dataclasses import dataclass, field
from threading import Lock
from typing import TYPE_CHECKING, Any, Literal, NamedTuple, Protocol

from glassraft.jobqueue.machine.dispatch.worker_task_matching import SupportedTasks
from glassraft.jobqueue.machine.state_machine import EntryApplyResult
from glassraft.raft.configuration import Address
from glassraft.raft.inputs import (
    LeaderGone,
    RequestInTransit,
    SnapshotDamaged,
    SnapshotFailed,
    SnapshotVerified,
    StateMachineSynced,
)
from glassraft.raft.messages import LogPosition, Message
from glassraft.replica.idle_periods import IdlePeriod
from glassraft.replica.peer_status import PeerStatus

if TYPE_CHECKING:
    from glassraft.replica.replica import Replica


class CommandApplied(NamedTuple):
    """The result of a command that was committed and applied: its log index and its outcome."""

    index: int  # type: ignore[assignment]  # shadows tuple.index
    outcome: EntryApplyResult


@dataclass(frozen=True, slots=True)
class RequestNotServed:
    """The result of a request that was rejected or whose outcome is unknown.

    These values of `reason` mean that the request had no effect:

        not_leader      this node is not the leader
        transferring    this leader is transferring leadership
        too_new         some nodes cannot apply this kind of command yet
        full            too many commands are waiting for a majority
        address_taken   a member already uses the address of the node to be added; see `detail`
        no_room         there is not enough space for more jobs; see `detail`
        clock_jumped    the command's durations cannot be counted from now yet; see `detail`
        not_appended    this leader runs a Raft from the lab whose `on_command` appends nothing
        held            an injected fault holds an earlier entry (slow_replication.py)

    These mean that a command may or may not be committed:

        deposed         this node lost leadership while the command was in flight
        no_quorum       no majority replied in time
        shutting_down   the node is stopping

    `raft.ready.RejectedClientRequest` lists the reasons for failed membership changes and leadership transfers.
    """

    reason: str
    detail: str = ""


@dataclass(frozen=True, slots=True)
class ReadConfirmed:
    """Confirmation that a linearizable read may be served, because the log is applied up to `index`."""

    index: int


@dataclass(frozen=True, slots=True)
class NoJobsReady:
    """The result for a worker whose request for jobs timed out before any job became available."""


@dataclass(frozen=True, slots=True)
class LeadershipTransferResult:
    """The result of a successful leadership transfer: the new leader and its term."""

    leader_id: int
    term: int


RequestResult = CommandApplied | RequestNotServed | ReadConfirmed | NoJobsReady | LeadershipTransferResult


class RequestResultCallback(Protocol):
    """A future-like object to which the node's Raft loop delivers the result of a request."""

    def deliver_result(self, result: RequestResult) -> None:
        """Deliver the request's result. The node's Raft loop calls this once, and it must not block."""


class Completion:
    """A minimal future on which one thread waits for the result of one request."""

    __slots__ = ("_lock", "result")

    def __init__(self) -> None:
        self.result: RequestResult | None = None
        self._lock = Lock()
        self._lock.acquire()

    def deliver_result(self, result: RequestResult) -> None:
        """Store the result and wake the waiting thread. Later calls are ignored."""
        if self.result is None:
            self.result = result
            self._lock.release()

    def wait(self, timeout_s: float) -> RequestResult | None:
        """Wait for the result and return it, or return None after `timeout_s` seconds."""
        self._lock.acquire(timeout=timeout_s)
        return self.result


class _NullCompletion:
    """A future that discards its result, for requests that the node makes itself."""

    def deliver_result(self, result: object) -> None: ...


NULL_REQUEST_FUTURE = _NullCompletion()


class MessageMetadata(NamedTuple):
    """The data that accompanies a Raft message: its ID and the sender's Lamport clock and wall clock.

    `digest` is the digest of the sender's state machine at log index `applied`; they are "" and 0 if absent.
    `status` is the report that a follower periodically attaches to its replies to the leader.
    `lost_entry`, on a heartbeat, is an entry that the receiver acknowledged earlier and has since denied having.
    `idle`, on a heartbeat or a reply to a vote request, is the latest idle period that the sender knows of.
    """

    id: str
    clock: int
    wall_ms: int
    applied: int = 0
    digest: str = ""
    status: PeerStatus | None = None
    lost_entry: LogPosition | None = None
    idle: IdlePeriod | None = None


class MessageArrived(NamedTuple):
    """A Raft message from a peer. For a request, the network passes the single reply to `respond`."""

    message: Message
    metadata: MessageMetadata
    respond: Callable[[Message, MessageMetadata], None] | None = None


class MessageLost(NamedTuple):
    """A notification that the network could not deliver a message, with the reason."""

    message: Message
    id: str
    reason: str


class CommandRequest(NamedTuple):
    """A validated client command, which the leader is to timestamp and propose.

    `session` and the sequence `number` identify retries. `low` is the lowest number that still awaits a response.
    A Submit with `slow_in_term` asks the leader of that term to replicate it slowly (slow_replication.py).
    With `starts_held`, that begins with a hold.
    """

    op: str
    arguments: str
    completion: RequestResultCallback
    session: str = ""
    number: int = 0
    low: int = 0
    slow_in_term: int = 0
    starts_held: bool = False


@dataclass(slots=True)
class JobClaimRequest:
    """A worker's request to claim up to `count` jobs, waiting until the monotonic time `deadline` at most."""

    command: CommandRequest
    queues: tuple[str, ...]
    count: int
    deadline: float
    is_alive: Callable[[], bool] = field(default=lambda: True)
    known_tasks: Callable[[], SupportedTasks | None] = field(default=lambda: None)
    """A function that returns the tasks that the worker can run, or None if it accepts any task."""
    report: CommandRequest | None = None
    """A command that completes the worker's previous jobs. It is proposed first so that both commit together."""
    is_worker_busy: bool = False
    """Whether the worker has reported that it is running other jobs."""

    def expire(self) -> None:
        """Stop waiting for jobs in the Raft loop's next iteration. Any thread may call this."""
        self.deadline = 0.0


class ReadRequest(NamedTuple):
    """A client's request to perform a linearizable read (diss. §6.4)."""

    completion: RequestResultCallback


@dataclass(frozen=True, slots=True)
class SnapshotTaken:
    """A notification that a snapshot was created, with its last log position, size in bytes and SHA-256."""

    last: LogPosition
    size: int
    sha256: str


@dataclass(frozen=True, slots=True)
class BackgroundWorkFailed:
    """A notification that work on the background thread raised an error, which stops the node."""

    error: BaseException


@dataclass(frozen=True, slots=True)
class MembershipChangeRequest:
    """An operator's request to add a node, which listens at `address`, or to remove one."""

    change: Literal["add", "remove"]
    server: int
    completion: RequestResultCallback
    address: Address | None = None


@dataclass(frozen=True, slots=True)
class LeadershipTransferRequest:
    """A request to transfer leadership to `target`, or to any suitable node if `target` is None."""

    completion: RequestResultCallback
    target: int | None


@dataclass(frozen=True, slots=True)
class HoldRequest:
    """A window's request to start, renew or release the hold on the slowly replicated entry at `index`."""

    term: int
    index: int
    is_held: bool
    follower: int = 0
    """The follower that gets its copy despite the hold, if it is next."""


@dataclass(frozen=True, slots=True)
class InspectReplicaRequest:
    """A request to call `callback` with the replica inside the node's Raft loop. It must be fast and read-only."""

    callback: Callable[["Replica"], Any]


@dataclass(frozen=True, slots=True)
class DeadlineReached:
    """A notification that one of the node's timeouts, such as the election timeout, may have expired."""


@dataclass(frozen=True, slots=True)
class ShutDown:
    """A request to stop the node and to fail every request that is still waiting."""


Input = (
    MessageArrived
    | MessageLost
    | RequestInTransit
    | CommandRequest
    | JobClaimRequest
    | ReadRequest
    | LeaderGone
    | StateMachineSynced
    | SnapshotTaken
    | SnapshotFailed
    | SnapshotVerified
    | SnapshotDamaged
    | BackgroundWorkFailed
    | MembershipChangeRequest
    | LeadershipTransferRequest
    | HoldRequest
    | InspectReplicaRequest
    | DeadlineReached
    | ShutDown
)
