"""Generation of simulator scripts in which a given log entry is lost, or is committed, without violating Raft.

The scripts use the commands of simulation/scenario. They start from the given cluster state, assume that all
messages are held until they are released (`hold * -> *`), and leave that setting unchanged.
"""

from collections.abc import Collection, Sequence
from typing import Final, NamedTuple

from glassraft.events import MessageRecord
from glassraft.explain.cluster_state import ClusterState
from glassraft.explain.entry_loss import find_steps_to_commit_entry, find_steps_to_lose_entry
from glassraft.explain.node_id_formatting import format_node_list
from glassraft.explain.reachable_state_search import (
    DeliverMessageStep,
    LeaderAppendsToOwnLogStep,
    SimplifiedServer,
    StepsToElectionWin,
)

MAX_PROPOSED_ENTRIES: Final = 20
"""Maximum number of entries that a generated scenario proposes. Overwriting one entry removes all later ones."""


def build_loss_scenario(moment: ClusterState, index: int, term: int) -> tuple[str, ...]:
    """Return simulator commands that commit a different entry at `index`, or an empty tuple if none are found."""
    path, _ = find_steps_to_lose_entry(moment, index, term)
    return () if path is None else ScenarioBuilder(moment).build_script(path, index)


def build_commit_scenario(moment: ClusterState, index: int, term: int) -> tuple[str, ...]:
    """Return the simulator commands that commit an entry.

    The result is empty if no server that has the entry can be elected.
    """
    path = find_steps_to_commit_entry(moment, index, term)
    return () if path is None else ScenarioBuilder(moment).build_script(path, index)


class UndeliveredMessage(NamedTuple):
    src: int
    dst: int
    kind: str
    id: str


class ScenarioBuilder:
    """Writes a script of simulator commands, and tracks the leaders and undelivered messages that result."""

    def __init__(self, cluster: ClusterState) -> None:
        self._lines: list[str] = []
        self._cluster = cluster
        up = {*cluster.running, *cluster.paused}
        self._leaders = {node.id for node in cluster.nodes.values() if node.role == "leader" and node.id in up}
        self._undelivered_messages = [
            UndeliveredMessage(each.src, each.dst, each.kind, each.id) for each in cluster.under_way
        ]

    def build_script(self, path: StepsToElectionWin, index: int) -> tuple[str, ...]:
        """Return commands that follow `path`, elect its winner, and commit and fully replicate an entry at `index`."""
        winner, voters = path.election
        group = {winner, *voters}
        self._heal_network_and_revive_nodes(
            group | {step.message.dst if isinstance(step, DeliverMessageStep) else step.leader for step in path.steps}
        )
        self._add_search_steps_to_script(path.steps)
        self._leaders = {server.id for server in path.servers.values() if server.role == "leader"}
        if supporters := group - {winner}:
            logs = "log is" if len(supporters) == 1 else "logs are"
            self._lines.append(
                f"# n{winner} needs {format_node_list(supporters)}, whose {logs} no more up to date than its own."
            )
        if self._undelivered_messages or path.steps:
            self._lines.append("drop")
        excluded = set(self._cluster.running) - group
        if excluded:
            self._lines.append(_format_simulator_command("cut", group))
        leader, others = path.servers[winner], [path.servers[id] for id in voters if id != winner]
        term = self._elect_candidate(leader, others)
        missing = max(1, min(MAX_PROPOSED_ENTRIES, index - leader.log.last_term_and_index[1]))
        self._lines += [f"propose n{winner}" + " other" * missing, f"heartbeat n{winner}", "flow"]
        if excluded:
            self._lines += [
                "# The leader replicates its log to the remaining nodes.",
                "heal",
                f"heartbeat n{winner}",
                "flow",
            ]
        newest = max((path.servers[id].term for id in excluded), default=0)
        # A rejoining node has deposed the leader with its higher term, but cannot win itself.
        if newest > term:
            self._leaders.clear()
            self._elect_candidate(leader.observe_term(newest), [other.observe_term(term) for other in others])
        return tuple(self._lines)

    def _heal_network_and_revive_nodes(self, ids: Collection[int]) -> None:
        """Add simulator commands that remove all network faults and restart or resume the given nodes."""
        if any(node.ways for node in self._cluster.nodes.values()):
            self._lines.append("heal")
        paused = set(ids) & set(self._cluster.paused)
        down = set(ids) - set(self._cluster.running) - paused
        if down:
            self._lines.append(_format_simulator_command("restart", down))
        self._lines += [f"resume n{id}" for id in sorted(paused)]

    def _add_search_steps_to_script(self, steps: Sequence[DeliverMessageStep | LeaderAppendsToOwnLogStep]) -> None:
        for number, step in enumerate(steps):
            if isinstance(step, LeaderAppendsToOwnLogStep):
                self._lines.append(f"propose n{step.leader} other")
            else:
                is_delivered_again = any(
                    isinstance(each, DeliverMessageStep) and each == step for each in steps[number + 1 :]
                )
                self._deliver_message_and_reply(step.message, is_delivered_again)

    def _deliver_message_and_reply(self, record: MessageRecord, is_delivered_again: bool) -> None:
        message = UndeliveredMessage(record.src, record.dst, record.kind, record.id)
        if is_delivered_again:
            self._add_message_action_to_script("duplicate", message)
            self._undelivered_messages.insert(self._undelivered_messages.index(message), message)
        if record.kind == "RequestVote":
            self._make_nodes_forget_leader([record.dst])
        self._add_message_delivery_to_script(message)
        if record.kind == "RequestVote":
            reply = UndeliveredMessage(record.dst, record.src, "RequestVoteReply", f"answers {record.id}")
            self._undelivered_messages.append(reply)
            self._add_message_delivery_to_script(reply)
        self._leaders.discard(record.dst)

    def _add_message_delivery_to_script(self, message: UndeliveredMessage) -> None:
        self._add_message_action_to_script("release", message)
        self._undelivered_messages.remove(message)

    def _add_message_action_to_script(self, command: str, message: UndeliveredMessage) -> None:
        """Add a simulator command for one undelivered message, numbered if others share its endpoints and kind."""
        similar = [each for each in self._undelivered_messages if each[:3] == message[:3]]
        position = f" {similar.index(message) + 1}" if len(similar) > 1 else ""
        self._lines.append(f"{command} n{message.src} -> n{message.dst} {message.kind}{position}")

    def _elect_candidate(self, candidate: SimplifiedServer, voters: Sequence[SimplifiedServer]) -> int:
        """Add election timeouts until all `voters` can vote for `candidate`, and return the term that it wins."""
        id, term = candidate.id, candidate.term
        if id in self._leaders:
            if all(voter.term <= term for voter in voters):
                return term  # The voters already accept this leader's term.
            self._restart_nodes([id])
        if self._make_nodes_forget_leader([voter.id for voter in voters]):
            self._lines.append("drop")
        uses_pre_vote = bool(self._cluster.node(id).settings.get("pre_vote"))
        while True:
            self._lines += [f"timeout n{id}", "flow"]
            denying = [
                voter
                for voter in voters
                if not voter.can_vote_for(term + 1, id) or (uses_pre_vote and voter.term == term + 1)  # diss. §9.6
            ]
            if not denying:
                return term + 1
            if not uses_pre_vote:
                term += 1
                voters = [voter if voter in denying else voter.observe_term(term)._replace(vote=id) for voter in voters]
            term = max(term, *(voter.term for voter in denying))

    def _make_nodes_forget_leader(self, ids: Collection[int]) -> bool:
        """Add simulator commands that make nodes forget their leader, so that they can vote (diss. §4.2.3).

        Return False if the cluster's settings make this unnecessary, or if `ids` is empty.
        """
        settings = self._cluster.node(min(ids, default=0)).settings
        if not ids or not (settings.get("pre_vote") or settings.get("check_quorum")):
            return False
        to_restart = set(ids) if not settings.get("pre_vote") else set(ids) & self._leaders
        self._restart_nodes(to_restart)
        to_time_out = set(ids) - to_restart if not settings.get("lease_reads") else set(ids)
        if to_time_out and settings.get("pre_vote"):
            self._lines.append(_format_simulator_command("timeout", to_time_out))
        return True

    def _restart_nodes(self, ids: Collection[int]) -> None:
        """Add simulator commands that crash and restart the nodes.

        Afterwards the nodes are followers that know no leader.
        """
        if ids:
            self._lines += [_format_simulator_command("crash", ids), _format_simulator_command("restart", ids)]
            self._leaders -= set(ids)


def _format_simulator_command(command: str, ids: Collection[int]) -> str:
    return " ".join([command, *(f"n{id}" for id in sorted(ids))])
