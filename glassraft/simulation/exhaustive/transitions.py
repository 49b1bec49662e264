"""What one server makes of one event: what it is afterwards, what it says, and which promise it breaks by that.

Few servers differ, though clusters of them do in millions of ways. So each step is taken by a real server once, and
looked up from then on. Next: history.py.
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
"""A follower's or candidate's election timer runs out, or a leader's heartbeat is due."""
CRASH: Final = -2
"""The process ends, and begins again with what its disk has."""
EMPTY: Final = -3
"""A heartbeat is due before the last one's entries are answered or given up: it carries none."""
PROPOSE: Final = -4
"""A client's first command; the second is one less, and so on. What is above these is the number of a message."""

CUT_SHORT: Final = 1 << 40
"""Added to an event: the process ends before its disk has what came of it, and begins again."""


def apart(event: int) -> tuple[int, bool]:
    """The event alone, and whether it is cut short."""
    is_cut_short = event >= CUT_SHORT // 2  # some events are below 0
    return event - CUT_SHORT * is_cut_short, is_cut_short


class Step(NamedTuple):
    """What came of an event."""

    server: int
    """The number of what the server is now."""
    sent: tuple[int, ...]
    """The numbers of its messages."""
    broken: str = ""
    """The property that its own step breaks, or ""."""
    was: int | None = None
    """The number of what it was before its process ended, if it did so before it had saved."""


class Steps:
    """All steps of the servers of one cluster."""

    def __init__(
        self, kind: Kind, servers: Numbers[Frozen], said: Numbers[Message], watched: Collection[str]
    ) -> None:
        """`watched`: the properties that count as broken."""
        self.servers = servers
        self.said = said
        self._kind = kind
        self._watched = watched
        self._known: dict[tuple[int, int], Step] = {}

    def take(self, server: int, event: int) -> Step:
        """What the server of this number makes of the event."""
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
        """What there is to see of it: messages that differ in nothing else are alike."""
        match message:
            case AppendEntries():
                # A follower commits no further than what it was sent, for as long as it keeps that rule (Figure 2).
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
        """The disk decides what is left of it, as in the simulator."""
        disk = self._kind.parts.make_disk(lambda effect: None)
        disk.save(before.saved, None, before.log)
        disk.stop(Random(0), power=False)
        log = disk.open()
        applied = min(before.applied, log.last_index)
        server = start(before.id, self._kind, disk.hard_state, log, applied)
        return freeze(server, disk.hard_state)


def _do_what_comes_of_it(server: Server, saved: HardState, sent: list[Message]) -> HardState:
    """As a node's turn does it: send, save, send, apply. What the disk has then of term and vote."""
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
    """The property that does not hold of a server before and after a step, as the simulator's checks name it."""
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
