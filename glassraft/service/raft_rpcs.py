"""The server side of the Raft RPCs: RequestVote, AppendEntries, InstallSnapshot and TimeoutNow.

Each method decodes its parameters into a message and returns a `DeferredResponse`, which enqueues the message for
the Raft loop. The loop replies once the necessary state is on disk. replica/peer_connections.py is the client side.

`on_request_vote` in glassraft/raft/election.py decides the vote, and
`on_append_entries` in glassraft/raft/replication.py decides the append.
"""

from collections.abc import Sequence
from functools import partial
from typing import Any

from glassraft.errors import BadArgument
from glassraft.raft.messages import Message
from glassraft.replica.loop_inputs import MessageArrived, MessageLost, MessageMetadata
from glassraft.replica.peer_connections import to_message_metadata
from glassraft.rpc.method_argument_checking import DeferredResponse, with_argument_hint
from glassraft.rpc.raft_codec import RaftMessageHeader, Reply, decode_request, describe_missing_context, reply_to_struct
from glassraft.rpc.response_future import ResponseFuture
from glassraft.rpc.xmlrpc_faults import Fault
from glassraft.service.replica_access import ReplicatedQueueBackend


class RaftRpcHandlers:
    """The handlers for the Raft RPCs. They take the parameters of the paper, followed by a `context` struct."""

    def __init__(self, backend: ReplicatedQueueBackend) -> None:
        self._backend = backend

    @with_argument_hint(describe_missing_context("RequestVote"))
    def request_vote(
        self, term: int, candidateId: int, lastLogIndex: int, lastLogTerm: int, context: dict[str, Any]
    ) -> DeferredResponse[dict[str, Any]]:
        """Request this node's vote for a candidate (§5.2).

        The reply adds `term`, `voteGranted` (boolean) and `why`, the name of the deciding rule.

        If `preVote` is true in `context`, the sender only asks whether it would get the vote in that future term, and
        no term or vote changes (diss. §9.6). `context` then includes `round`, the number of the pre-vote, and the reply
        echoes both fields.

        If `transfer` is true, the election is part of a leadership transfer (diss. §3.10), so voters disregard recent
        contact with the leader. Both flags default to false.
        """
        return self._handle_rpc("RequestVote", (term, candidateId, lastLogIndex, lastLogTerm, context))

    @with_argument_hint(describe_missing_context("AppendEntries"))
    def append_entries(
        self,
        term: int,
        leaderId: int,
        prevLogIndex: int,
        prevLogTerm: int,
        entries: str,
        leaderCommit: int,
        context: dict[str, Any],
    ) -> DeferredResponse[dict[str, Any]]:
        """Replicate a leader's log entries, or send a heartbeat if there are none (§5.3).

        `entries` is a string that begins with the JSON `[[index, term, kind, length], ...]`, where `kind` is `"noop"`,
        `"command"` or `"configuration"`. The commands follow that JSON verbatim, which avoids escaping them again, and
        `length` counts a command's characters. Indexes follow `prevLogIndex` without a gap, and terms never decrease.

        The JSON may instead contain each command in place of its length. A leader uses that form if a command has
        characters other than printable ASCII.

        A configuration's command is a JSON object with sorted keys and IDs:
        `{"addresses":{"1":["127.0.0.1",7401]},"learners":[],"t":1700000000000,"voters":[1]}`.

        `context` adds `round`, which counts the leader's messages to this peer. The reply echoes it, so a late reply
        cannot be mistaken for a newer one. The reply also adds `term`, `success` (boolean), `why`, and `matchIndex` on
        success. A rejection adds `conflictTerm` and `conflictIndex`, from which the leader chooses nextIndex (end of
        §5.3).
        """
        params = (term, leaderId, prevLogIndex, prevLogTerm, entries, leaderCommit, context)
        return self._handle_rpc("AppendEntries", params)

    @with_argument_hint(describe_missing_context("InstallSnapshot"))
    def install_snapshot(
        self,
        term: int,
        leaderId: int,
        lastIncludedIndex: int,
        lastIncludedTerm: int,
        offset: int,
        data: bytes,
        done: bool,
        context: dict[str, Any],
    ) -> DeferredResponse[dict[str, Any]]:
        """Send one chunk of a snapshot to a follower whose next entry has been compacted (§7).

        `data` holds the bytes from `offset`, and `done` marks the last chunk. The snapshot is an SQLite file with the
        queue as of `lastIncludedIndex`, without the leader's vote or log. One chunk per follower is in flight at a
        time, on the bulk connection. During the transfer, the follower's AppendEntries carry no entries.

        `context` adds `round` and identifies the snapshot by `snapshot` (its ID), `size` (bytes), `sha256` (hex),
        `configurationIndex` and `configuration`. The last is JSON as in AppendEntries, without addresses. A chunk that
        differs in any of these starts a new snapshot.

        The reply adds `term`, `round`, `why`, `installed` (boolean: the follower has everything that the snapshot
        covers) and `offset`, the position from which the follower wants data. A transfer can therefore resume after a
        partition, or restart if the follower lost its part. If `offset` equals `size` and `installed` is false, the
        follower is verifying the snapshot, and the leader asks again with each heartbeat.
        """
        params = (term, leaderId, lastIncludedIndex, lastIncludedTerm, offset, data, done, context)
        return self._handle_rpc("InstallSnapshot", params)

    @with_argument_hint(describe_missing_context("TimeoutNow"))
    def timeout_now(self, term: int, leaderId: int, context: dict[str, Any]) -> DeferredResponse[dict[str, Any]]:
        """Make this node start an election immediately, for a leadership transfer (diss. §3.10).

        The reply adds `term`, in which the node is now a candidate.
        """
        return self._handle_rpc("TimeoutNow", (term, leaderId, context))

    def _handle_rpc(self, method: str, params: Sequence[Any]) -> DeferredResponse[dict[str, Any]]:
        try:
            message, context = decode_request(method, params, self._backend.id)
        except BadArgument:
            if missing := describe_missing_context(method, present=params[-1]):
                raise BadArgument(f"{method}: {missing}") from None
            raise
        if context.cluster != self._backend.cluster_id:
            raise Fault.named(
                "wrong_cluster", f"n{self._backend.id} and n{context.sender} belong to different clusters"
            )
        links = self._backend.links
        inbound = links.inbound
        if message.sender in inbound and inbound[message.sender].is_cut:
            raise self._make_peer_disconnected_error(message.sender)
        if message.sender == self._backend.id:
            raise Fault.named("bad_argument", f"n{message.sender} is not a peer of n{self._backend.id}")
        future: ResponseFuture[dict[str, Any]] = ResponseFuture()

        def respond(reply: Message, metadata: MessageMetadata) -> None:
            assert isinstance(reply, Reply)
            outbound = links.outbound
            if reply.receiver in outbound and outbound[reply.receiver].is_cut:
                self._backend.enqueue_loop_input(MessageLost(reply, metadata.id, "cut off"))
                future.set_exception(self._make_peer_disconnected_error(reply.receiver))
            else:
                future.set_result(reply_to_struct(reply, self._build_reply_metadata(metadata)))

        arrived = MessageArrived(message, to_message_metadata(context), respond)
        return DeferredResponse(future, start=partial(self._backend.enqueue_loop_input, arrived))

    def _make_peer_disconnected_error(self, peer: int) -> Fault:
        return Fault.named("cut_off", f"the link between n{self._backend.id} and n{peer} is cut")

    def _build_reply_metadata(self, metadata: MessageMetadata) -> RaftMessageHeader:
        own = self._backend.id, self._backend.cluster_id
        context = RaftMessageHeader(
            metadata.id, metadata.clock, metadata.wall_ms, *own, metadata.applied, metadata.digest, idle=metadata.idle
        )
        status = metadata.status
        if status is None:
            return context
        return context._replace(
            machine_version=status.machine_version,
            low_disk_reason=status.low_disk_reason,
            cannot_reach_leader=status.cannot_reach_leader,
            needs_snapshot=status.needs_snapshot,
        )
