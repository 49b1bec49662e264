"""Transitions of a single server: its next state, the messages it sends and any property it violates.

Millions of cluster states consist of few distinct server states, so each transition is computed once by a real
`Server` and then cached. An event is an integer: the ID of a message, or one of the negative codes below.
"""

from collections.abc import Collection
from random import Random
from typing import Final, NamedTuple

from glassraft.raft.inputs import Persisted, Propose, RaftInput, TimerTick
from glassraft.raft.messages import AppendEntries, AppendEntriesReply, Message, RequestVoteReply
from glassraft.raft.ready import HardState
from glassraft.raft.server import Server
from glassraft.simulation.exhaustive.interning import Numbers
from glassraft.simulation.exhaustive.server_state import Frozen, Kind, freeze, start, thaw
from glassraft.simulation.world.components import REAL

TIMER: Final = -1
"""Event code: the election timer of a follower or candidate fires, or the heartbeat timer of a leader."""
CRASH: Final = -2
"""Event code: the server crashes and restarts from its persistent state."""
EMPTY: Final = -3
"""Event code: the leader sends a heartbeat without entries, because earlier entries are still in flight."""
PROPOSE: Final = -4
"""Event code: a client proposes the first command. The code of each further command is one lower."""

CUT_SHORT: Final = 1 << 40
"""Offset added to an event code to make the server crash and restart before it persists the event's effects."""


def apart(event: int) -> tuple[int, bool]:
    """Split an event code into the base event and whether it includes `CRASH_BEFORE_PERSIST`."""
    is_cut_short = event >= CUT_SHORT // 2  # Base events can be negative.
    return event - CUT_SHORT * is_cut_short, is_cut_short


class Step(NamedTuple):
    """The result of applying one event to one server."""

    server: int
    """Interned ID of the server's state after the event."""
    sent: tuple[int, ...]
    """Interned IDs of the messages that the server sent."""
    broken: str = ""
    """Name of the property that the transition itself violates, or ""."""
    was: int | None = None
    """Interned ID of the server's state just before a crash that preceded persisting, otherwise None."""


class Steps:
    """Computes and caches the transitions of the servers in one modelled cluster."""

    def __init__(
        self, kind: Kind, servers: Numbers[Frozen], said: Numbers[Message], watched: Collection[str]
    ) -> None:
        self.servers = servers
        self.said = said
        self._kind = kind
        self._watched = watched
        self._known: dict[tuple[int, int], Step] = {}

    def take(self, server: int, event: int) -> Step:
        """Return the transition for an interned server state and an event code."""
        step = self._known.get((server, event))
        if step is None:
            step = self._known[server, event] = self._take(self.servers[server], event)
        return step

    def _take(self, before: Frozen, event: int) -> Step:
        sent: list[Message] = []
        was = None
        if event == CRASH:
            after = self._started_again(before)
        else:
            server = thaw(before, self._kind)
            event, is_cut_short = apart(event)
            if event == EMPTY:
                for progress in server.progress.values():
                    progress.round_in_flight = server.round
            happens = self._event(event)
            server.step(happens, server.next_deadline if isinstance(happens, TimerTick) else server.now)
            if is_cut_short:
                sent += server.ready().messages_now
                was = self.servers.of(freeze(server, before.saved)._replace(applied=before.applied))
                after = self._started_again(before)
            else:
                after = freeze(server, _do_what_comes_of_it(server, before.saved, sent))
        numbers = tuple(self.said.of(self._shown(message)) for message in sent)
        broken = _broken_by(before, after)
        return Step(self.servers.of(after), numbers, broken if broken in self._watched else "", was)

    def _event(self, event: int) -> RaftInput:
        if event >= 0:
            return self.said[event]
        return TimerTick() if event in (TIMER, EMPTY) else Propose(None, f"x{PROPOSE - event + 1}")

    def _shown(self, message: Message) -> Message:
        """Clear the fields that do not affect the model, so that equivalent messages compare equal."""
        match message:
            case AppendEntries():
                # A correct follower never commits beyond the last entry of the message (Figure 2).
                last = message.prev_log.index + len(message.entries)
                commit = (
                    min(message.leader_commit, last) if self._kind.parts is REAL else message.leader_commit
                )
                return message._replace(round=0, leader_commit=commit)
            case AppendEntriesReply():
                return message._replace(round=0, why="")
            case RequestVoteReply():
                return message._replace(why="")
        return message

    def _started_again(self, before: Frozen) -> Frozen:
        """Return a server's state after a crash and restart. The simulator's disk determines what survives."""
        disk = self._kind.parts.make_disk(lambda effect: None)
        disk.save(before.saved, None, before.log)
        disk.stop(Random(0), power=False)
        log = disk.open()
        applied = min(before.applied, log.last_index)
        server = start(before.id, self._kind, disk.hard_state, log, applied)
        return freeze(server, disk.hard_state)


def _do_what_comes_of_it(server: Server, saved: HardState, sent: list[Message]) -> HardState:
    """Run the Ready loop until the server is idle, appending to `sent`. Return the persisted term and vote."""
    leads_on = True
    while leads_on:
        ready = server.ready()
        sent += ready.messages_now
        if ready.must_persist:
            saved = ready.hard_state or saved
            server.step(Persisted(saved, server.log.last), server.now)
        sent += ready.messages_after
        leads_on = ready.may_trigger_more
    return saved


def _broken_by(before: Frozen, after: Frozen) -> str:
    """Return the name of the property that a change of one server's state violates, or ""."""
    if after.term < before.term:
        return "Terms"
    if after.term == before.term and before.voted_for not in (None, after.voted_for):
        return "Votes are durable" if after.voted_for is None else "One vote a term"
    if after.commit_index < before.commit_index:
        return "Commit never goes back"
    leads_on = before.role == after.role == "leader" and before.term == after.term
    if leads_on and after.log[: len(before.log)] != before.log:
        return "Leader Append-Only"
    return ""
