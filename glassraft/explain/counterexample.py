"""Generation of scenario scripts that lose or commit a given log entry without breaking any rule of Raft.

The scripts use the commands of simulation/scenario. They start from the given cluster state, assume that all
messages are held until they are released (`hold * -> *`), and leave that setting unchanged.
"""

from collections.abc import Collection, Sequence
from typing import Final, NamedTuple

from glassraft.events import Flight
from glassraft.explain.cluster_state import ClusterState
from glassraft.explain.entry_loss import way_to_keep, way_to_lose
from glassraft.explain.node_names import listed
from glassraft.explain.reachability import Arrival, Server, Way, Writing

MOST_PROPOSED: Final = 20
"""Maximum number of entries that a script proposes. Overwriting an earlier entry also removes the target entry."""


def how_to_lose(moment: ClusterState, index: int, term: int) -> tuple[str, ...]:
    """Return scenario lines that commit a different entry at `index`, or an empty tuple if none are found."""
    way, _ = way_to_lose(moment, index, term)
    return () if way is None else Script(moment).play(way, index)


def how_to_keep(moment: ClusterState, index: int, term: int) -> tuple[str, ...]:
    """Return scenario lines that commit the entry, or an empty tuple if no server that has it can be elected."""
    way = way_to_keep(moment, index, term)
    return () if way is None else Script(moment).play(way, index)


class Waiting(NamedTuple):
    src: int
    dst: int
    kind: str
    id: str


class Script:
    """A builder of scenario lines that tracks their effects: the current leaders, and the held messages in order."""

    def __init__(self, moment: ClusterState) -> None:
        self._lines: list[str] = []
        self._moment = moment
        up = {*moment.running, *moment.paused}
        self._leading = {node.id for node in moment.nodes.values() if node.role == "leader" and node.id in up}
        self._waiting = [Waiting(each.src, each.dst, each.kind, each.id) for each in moment.under_way]

    def play(self, way: Way, index: int) -> tuple[str, ...]:
        """Return lines that follow `path`, elect its winner, commit an entry at `index` and replicate it to all
        nodes.
        """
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
        # A rejoining node has deposed the leader with its higher term, but cannot win itself.
        if newest > term:
            self._leading.clear()
            self._elect(leader.enters(newest), [other.enters(term) for other in others])
        return tuple(self._lines)

    def _wake(self, ids: Collection[int]) -> None:
        """Add lines that heal all links and restart or resume the given nodes."""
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
        """Add lines that deliver a message and, for a RequestVote, its reply."""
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
        """Add a command for one held message, with its position if several have the same sender, receiver and kind."""
        alike = [each for each in self._waiting if each[:3] == message[:3]]
        place = f" {alike.index(message) + 1}" if len(alike) > 1 else ""
        self._lines.append(f"{word} n{message.src} -> n{message.dst} {message.kind}{place}")

    def _elect(self, candidate: Server, voters: Sequence[Server]) -> int:
        """Add election timeouts until `candidate` reaches a term in which all `voters` can vote for it. Return
        that term.
        """
        id, term = candidate.id, candidate.term
        if id in self._leading:
            if all(voter.term <= term for voter in voters):
                return term  # The voters already accept this leader's term.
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
        """Add lines that make voters forget their leader, so that they can vote (diss. §4.2.3).

        Return False if the cluster's settings make this unnecessary, or if `ids` is empty.
        """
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
        """Add lines that crash and restart the nodes, which makes them followers with no known leader."""
        if ids:
            self._lines += [_line("crash", ids), _line("restart", ids)]
            self._leading -= set(ids)


def _line(word: str, ids: Collection[int]) -> str:
    return " ".join([word, *(f"n{id}" for id in sorted(ids))])
