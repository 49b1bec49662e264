"""A search for a run of real `Server` objects that loses an entry, as an independent check of `assess_entry_loss`.

Each server is frozen to a tuple and rebuilt from it, so no run has to be replayed. In one move, an election or
heartbeat timer fires and a subset of the other servers receives the messages. The replies are then dropped,
delivered once, or exchanged until no messages remain. In addition, each message that was initially in flight may be
delivered once, at any time.
"""

from collections import deque
from collections.abc import Iterable, Iterator, Mapping
from itertools import combinations
from random import Random
from typing import Any, Literal

from glassraft.raft.inputs import Persisted, Propose, RaftInput, TimerTick
from glassraft.raft.log import Log
from glassraft.raft.messages import AppendEntries, Entry, Message, RequestVote, RequestVoteReply
from glassraft.raft.ready import HardState
from glassraft.raft.server import Server
from glassraft.simulation.scenario.commands.cluster import BASIC_RAFT_SETTINGS
from glassraft.simulation.world.node import Node

Frozen = tuple[Any, ...]
"""ID, term, vote, log, commit index, role and a candidate's votes. A leader's follower progress is not kept."""

Talk = Literal["no answers", "answers", "until quiet", "no last answers"]


def frozen(server: Server) -> Frozen:
    """Return the server's state as a hashable tuple."""
    log = server.log
    entries = tuple(Entry(index, log.term_at(index), "command", "") for index in range(1, log.last_index + 1))
    votes = tuple(sorted(server.votes.items())) if server.role == "candidate" else ()
    return server.id, server.current_term, server.voted_for, entries, server.commit_index, server.role, votes


def frozen_node(node: Node) -> Frozen:
    """Return the frozen server of a simulated node. A crashed node has only its persistent state."""
    if node.replica is not None:
        return frozen(node.server)
    log, state = node.disk.open(), node.disk.hard_state
    entries = tuple(Entry(index, log.term_at(index), "command", "") for index in range(1, log.last_index + 1))
    return node.id, state.term, state.voted_for, entries, 0, "follower", ()


class Search:
    """A breadth-first search over the states of the servers n1 to nN."""

    def __init__(self, size: int) -> None:
        self.ids = tuple(range(1, size + 1))
        self._known: dict[tuple[Frozen, RaftInput], tuple[Frozen, tuple[Message, ...]]] = {}

    def finds_a_loss(
        self, servers: Iterable[Frozen], late: Iterable[Message], entry: tuple[int, int], terms: int, cap: int
    ) -> tuple[bool | None, int]:
        """Return whether some run commits a different entry at the entry's index, and the number of states visited.

        The first value is None if the search reached `max_states`. A run ends once the entry is committed, because
        it can then never be lost (§5.4.3).
        """
        index, term = entry
        first = self._plain({each[0]: each for each in servers}, tuple(late))
        last_term = max(each[1] for each in first[0].values()) + terms
        seen = {self._key(*first)}
        waiting = deque([first])
        while waiting:
            for after in self._moves(*waiting.popleft(), last_term):
                committed = {each[3][index - 1].term for each in after[0].values() if each[4] >= index}
                if committed - {term}:
                    return True, len(seen)
                after = self._plain(*after)
                key = self._key(*after)
                if committed or key in seen:
                    continue
                if len(seen) >= cap:
                    return None, len(seen)
                seen.add(key)
                waiting.append(after)
        return False, len(seen)

    def _plain(
        self, servers: dict[int, Frozen], late: tuple[Message, ...]
    ) -> tuple[dict[int, Frozen], tuple[Message, ...]]:
        """Remove irrelevant state: commit indexes, messages from past terms, and candidacies that cannot succeed."""
        late = tuple(message for message in late if message.term >= servers[message.receiver][1])
        standing = {
            message.sender if isinstance(message, RequestVote) else message.receiver
            for message in late
            if not isinstance(message, AppendEntries)
        }
        return {
            id: (*each[:4], 0, "follower", ())
            if each[5] == "candidate" and id not in standing
            else (*each[:4], 0, *each[5:])
            for id, each in servers.items()
        }, late

    def _key(self, servers: Mapping[int, Frozen], late: tuple[Message, ...]) -> tuple[Any, ...]:
        return tuple(servers[id] for id in self.ids), late

    def _moves(
        self, servers: dict[int, Frozen], late: tuple[Message, ...], last_term: int
    ) -> Iterator[tuple[dict[int, Frozen], tuple[Message, ...]]]:
        for place, message in enumerate(late):
            after, _ = self._step(servers[message.receiver], message)
            yield {**servers, message.receiver: after}, late[:place] + late[place + 1 :]
        for id in self.ids:
            leads = servers[id][5] == "leader"
            if not leads and servers[id][1] >= last_term:
                continue
            others = [other for other in self.ids if other != id]
            talks: tuple[Talk, ...] = ("no answers", "answers", "until quiet")
            if leads:
                talks = ("no last answers", "until quiet")
            for count in range(1 if leads else 0, len(others) + 1):
                for group in combinations(others, count):
                    for talk in talks if group else talks[:1]:
                        yield self._talk(servers, id, group, talk), late

    def _talk(self, servers: dict[int, Frozen], id: int, group: tuple[int, ...], talk: Talk) -> dict[int, Frozen]:
        """Fire the timer and exchange messages with `group`. A leader with no entry of its term first appends one."""
        servers = dict(servers)
        leads = servers[id][5] == "leader"
        if leads and (not servers[id][3] or servers[id][3][-1].term != servers[id][1]):
            servers[id], _ = self._step(servers[id], Propose(None, ""))
        servers[id], sent = self._step(servers[id], TimerTick())
        before = servers[id]
        rounds = {"no answers": 1, "answers": 2}.get(talk, 50)
        for _ in range(rounds):
            replies: list[Message] = []
            for message in sent:
                if message.receiver in (id, *group):
                    servers[message.receiver], more = self._step(servers[message.receiver], message)
                    replies += more
            sent = tuple(replies)
            if not sent:
                break
        return {**servers, id: before} if talk == "no last answers" else servers

    def _step(self, server: Frozen, event: RaftInput) -> tuple[Frozen, tuple[Message, ...]]:
        known = self._known.get((server, event))
        if known is None:
            known = self._known[server, event] = self._stepped(server, event)
        return known

    def _stepped(self, state: Frozen, event: RaftInput) -> tuple[Frozen, tuple[Message, ...]]:
        server = self._thawed(state)
        if isinstance(event, TimerTick):
            server.election_deadline = server.heartbeat_due = 0.0
        else:
            server.election_deadline = server.heartbeat_due = float("inf")
        server.step(event, 0.0)
        sent: list[Message] = []
        while True:
            ready = server.ready()
            sent += ready.messages_now
            if ready.must_persist:
                server.step(Persisted(server.hard_state, server.log.last), 0.0)
            sent += ready.messages_after
            if not ready.may_trigger_more:
                return frozen(server), tuple(_plain(message) for message in sent)

    def _thawed(self, state: Frozen) -> Server:
        id, term, vote, entries, commit, role, votes = state
        starts = [
            (entry.term, entry.index)
            for place, entry in enumerate(entries)
            if place == 0 or entries[place - 1].term != entry.term
        ]
        server = Server(
            id,
            self.ids,
            random=Random(0),
            hard_state=HardState(term, vote),
            log=Log(terms=starts, tail=entries),
            applied=commit,
            settings=BASIC_RAFT_SETTINGS,
        )
        server.role, server.votes = role, dict(votes)
        if role == "leader":
            server.leader_id = id
            server.progress = {peer: server.new_progress() for peer in server.peers}
            for progress in server.progress.values():
                progress.must_send = False
        return server


def _plain(message: Message) -> Message:
    """Return the message without the fields that do not affect the search: rounds, commands and reasons."""
    plain = {"round": 0, "why": "", "entries": tuple(map(_empty, getattr(message, "entries", ())))}
    return message._replace(**{name: value for name, value in plain.items() if name in message._fields})


def _empty(entry: Entry) -> Entry:
    return Entry(entry.index, entry.term, "command", "")


def late(message: Message) -> list[Message]:
    """Return the in-flight message in a list, or an empty list unless it is about a real vote or carries entries."""
    binds = isinstance(message, RequestVote | RequestVoteReply) and not message.pre_vote
    return [_plain(message)] if binds or getattr(message, "entries", ()) else []
