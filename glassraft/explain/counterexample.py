"""A way to lose an entry, or to keep it, as the lines of a scenario that play it by the rules alone.

The words are those of simulation/scenario. They begin from the moment that was asked about, in a cluster in which
all messages wait until somebody lets them go (`hold * -> *`), and leave it so.
"""

from collections.abc import Collection, Sequence
from typing import Final, NamedTuple

from glassraft.events import Flight
from glassraft.explain.cluster_state import ClusterState
from glassraft.explain.entry_loss import way_to_keep, way_to_lose
from glassraft.explain.node_names import listed
from glassraft.explain.reachability import Arrival, Server, Way, Writing

MOST_PROPOSED: Final = 20
"""An entry leaves all logs with the first that takes its place, or that of one before it."""


def how_to_lose(moment: ClusterState, index: int, term: int) -> tuple[str, ...]:
    """Lines after which another entry is committed in the place of this one; none where that cannot be."""
    way, _ = way_to_lose(moment, index, term)
    return () if way is None else Script(moment).play(way, index)


def how_to_keep(moment: ClusterState, index: int, term: int) -> tuple[str, ...]:
    """Lines after which the entry is committed; none where nobody who has it can lead."""
    way = way_to_keep(moment, index, term)
    return () if way is None else Script(moment).play(way, index)


class Waiting(NamedTuple):
    """A message that is held."""

    src: int
    dst: int
    kind: str
    id: str


class Script:
    """Writes lines, and keeps track of what they change: who leads, and which messages wait, in their order."""

    def __init__(self, moment: ClusterState) -> None:
        self._lines: list[str] = []
        self._moment = moment
        up = {*moment.running, *moment.paused}
        self._leading = {node.id for node in moment.nodes.values() if node.role == "leader" and node.id in up}
        self._waiting = [Waiting(each.src, each.dst, each.kind, each.id) for each in moment.under_way]

    def play(self, way: Way, index: int) -> tuple[str, ...]:
        """The way's steps; then its choice leads, has an entry at `index` committed, and tells everybody."""
        winner, voters = way.choice
        group = {winner, *voters}
        self._wake(
            group | {step.flight.dst if isinstance(step, Arrival) else step.leader for step in way.steps}
        )
        self._take(way.steps)
        self._leading = {server.id for server in way.servers.values() if server.role == "leader"}
        self._lines.append(
            f"# n{winner} needs {listed(group - {winner})}, whose logs are no more up to date than its own."
        )
        if self._waiting or way.steps:
            self._lines.append("drop")
        apart = set(self._moment.running) - group
        if apart:
            self._lines.append(_line("cut", group))
        leader, others = way.servers[winner], [way.servers[id] for id in voters if id != winner]
        term = self._elect(leader, others)
        missing = max(1, min(MOST_PROPOSED, index - leader.log.last[1]))
        self._lines += [f"propose n{winner}" + " other" * missing, f"heartbeat n{winner}", "flow"]
        if apart:
            self._lines += ["# All others get its log.", "heal", f"heartbeat n{winner}", "flow"]
        newest = max((way.servers[id].term for id in apart), default=0)
        if newest > term:  # one of them has deposed it by its term, and none can win
            self._leading.clear()
            self._elect(leader.enters(newest), [other.enters(term) for other in others])
        return tuple(self._lines)

    def _wake(self, ids: Collection[int]) -> None:
        """Whoever takes part runs, and can be reached."""
        if any(node.ways for node in self._moment.nodes.values()):
            self._lines.append("heal")
        paused = set(ids) & set(self._moment.paused)
        down = set(ids) - set(self._moment.running) - paused
        if down:
            self._lines.append(_line("restart", down))
        self._lines += [f"resume n{id}" for id in sorted(paused)]

    def _take(self, steps: Sequence[Arrival | Writing]) -> None:
        for number, step in enumerate(steps):
            if isinstance(step, Writing):
                self._lines.append(f"propose n{step.leader} other")
            else:
                comes_again = any(isinstance(each, Arrival) and each == step for each in steps[number + 1 :])
                self._deliver(step.flight, comes_again)

    def _deliver(self, flight: Flight, comes_again: bool) -> None:
        """One message arrives. A vote that comes of it goes on to the candidate."""
        message = Waiting(flight.src, flight.dst, flight.kind, flight.id)
        if comes_again:
            self._name("duplicate", message)
            self._waiting.insert(self._waiting.index(message), message)
        if flight.kind == "RequestVote":
            self._make_free([flight.dst])
        self._release(message)
        if flight.kind == "RequestVote":
            reply = Waiting(flight.dst, flight.src, "RequestVoteReply", f"answers {flight.id}")
            self._waiting.append(reply)
            self._release(reply)
        self._leading.discard(flight.dst)

    def _release(self, message: Waiting) -> None:
        self._name("release", message)
        self._waiting.remove(message)

    def _name(self, word: str, message: Waiting) -> None:
        """A line about one message: by its place, where several alike wait."""
        alike = [each for each in self._waiting if each[:3] == message[:3]]
        place = f" {alike.index(message) + 1}" if len(alike) > 1 else ""
        self._lines.append(f"{word} n{message.src} -> n{message.dst} {message.kind}{place}")

    def _elect(self, candidate: Server, voters: Sequence[Server]) -> int:
        """Let its timer run out until it stands in a term in which all of them are free. The term in which it leads."""
        id, term = candidate.id, candidate.term
        if id in self._leading:
            if all(voter.term <= term for voter in voters):
                return term  # they follow it as it is
            self._restart([id])
        if self._make_free([voter.id for voter in voters]):
            self._lines.append("drop")
        asks_first = bool(self._moment.node(id).settings.get("pre_vote"))
        while True:
            self._lines += [f"timeout n{id}", "flow"]
            refusing = [
                voter
                for voter in voters
                if not voter.is_free(term + 1, id) or (asks_first and voter.term == term + 1)  # diss. §9.6
            ]
            if not refusing:
                return term + 1
            if not asks_first:
                term += 1
                voters = [
                    voter if voter in refusing else voter.enters(term)._replace(vote=id) for voter in voters
                ]
            term = max(term, *(voter.term for voter in refusing))

    def _make_free(self, ids: Collection[int]) -> bool:
        """Voters stand by a leader whom they hear, until they have waited for it in vain (diss. §4.2.3)."""
        settings = self._moment.node(min(ids, default=0)).settings
        if not ids or not (settings.get("pre_vote") or settings.get("check_quorum")):
            return False
        forgetful = set(ids) if not settings.get("pre_vote") else set(ids) & self._leading
        self._restart(forgetful)
        waiting = set(ids) - forgetful if not settings.get("lease_reads") else set(ids)
        if waiting and settings.get("pre_vote"):
            self._lines.append(_line("timeout", waiting))
        return True

    def _restart(self, ids: Collection[int]) -> None:
        """A process that begins anew follows nobody, and has heard nobody."""
        if ids:
            self._lines += [_line("crash", ids), _line("restart", ids)]
            self._leading -= set(ids)


def _line(word: str, ids: Collection[int]) -> str:
    return " ".join([word, *(f"n{id}" for id in sorted(ids))])
