"""The paper's calls, as a node answers its peers: read, brought to the driver, and answered from the turn.

Next: peers.py, the other end; rpc/raft_codec.py, what such a call looks like.
"""

from collections.abc import Sequence
from concurrent.futures import Future
from typing import Any

from glassraft.raft.messages import Message
from glassraft.replica.inputs import MessageArrived, MessageLost, MessageMetadata
from glassraft.replica.peers import origin_of
from glassraft.rpc.call_context import CALLER
from glassraft.rpc.faults import Fault
from glassraft.rpc.raft_codec import Context, Reply, from_call, to_reply
from glassraft.service.backend import Backend


class PeerCalls:
    """One node's."""

    def __init__(self, backend: Backend) -> None:
        self._backend = backend

    def request_vote(
        self,
        term: int,
        candidateId: int,
        lastLogIndex: int,
        lastLogTerm: int,
        context: dict[str, Any],
    ) -> Future[dict[str, Any]]:
        """A candidate asks for this node's vote (§5.2)."""
        return self._from_peer("RequestVote", (term, candidateId, lastLogIndex, lastLogTerm, context))

    def append_entries(
        self,
        term: int,
        leaderId: int,
        prevLogIndex: int,
        prevLogTerm: int,
        entries: str,
        leaderCommit: int,
        context: dict[str, Any],
    ) -> Future[dict[str, Any]]:
        """A leader replicates entries, or says that it lives (§5.3). `entries` is JSON, docs/wire.md."""
        params = (term, leaderId, prevLogIndex, prevLogTerm, entries, leaderCommit, context)
        return self._from_peer("AppendEntries", params)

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
    ) -> Future[dict[str, Any]]:
        """A leader sends a chunk of a snapshot to a node whose next entry is gone from its log (§7)."""
        params = (term, leaderId, lastIncludedIndex, lastIncludedTerm, offset, data, done, context)
        return self._from_peer("InstallSnapshot", params)

    def timeout_now(self, term: int, leaderId: int, context: dict[str, Any]) -> Future[dict[str, Any]]:
        """The leader wants this node to stand for election at once, in its place (diss. §3.10)."""
        return self._from_peer("TimeoutNow", (term, leaderId, context))

    def _from_peer(self, method: str, params: Sequence[Any]) -> Future[dict[str, Any]]:
        message, context = from_call(method, params, self._backend.id)
        if context.cluster != self._backend.cluster_id:
            raise Fault.named(
                "wrong_cluster", f"n{self._backend.id} belongs to another cluster than n{context.sender}"
            )
        links = self._backend.links
        back = links.back
        if message.sender in back and back[message.sender].is_cut:
            raise self._cut_off(message.sender)
        if message.sender == self._backend.id:
            raise Fault.named("bad_argument", f"n{message.sender} is no peer of n{self._backend.id}")
        answer: Future[dict[str, Any]] = Future()

        def respond(reply: Message, origin: MessageMetadata) -> None:
            assert isinstance(reply, Reply)
            there = links.there
            if reply.receiver in there and there[reply.receiver].is_cut:
                self._backend.enqueue(MessageLost(reply, origin.id, "cut off"))
                answer.set_exception(self._cut_off(reply.receiver))
            else:
                answer.set_result(to_reply(reply, self._context(origin)))

        CALLER.get().send_when_done(answer)
        self._backend.enqueue(MessageArrived(message, origin_of(context), respond))
        return answer

    def _cut_off(self, peer: int) -> Fault:
        return Fault.named("cut_off", f"n{self._backend.id} is cut off from n{peer}")

    def _context(self, origin: MessageMetadata) -> Context:
        own = self._backend.id, self._backend.cluster_id
        context = Context(origin.id, origin.clock, origin.wall_ms, *own, origin.applied, origin.digest)
        said = origin.standing
        if said is None:
            return context
        return context._replace(machine=said.version, shortage=said.shortage, cannot_call=said.cannot_call)
