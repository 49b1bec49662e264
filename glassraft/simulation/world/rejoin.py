"""Removal of a node that has lost its votes or its log, and its return as a learner (diss. §4.2.1).

Such a node must not resume as the same member. It takes no part in Raft until its removal is committed, and the
checks then use its old disk as the record of what it acknowledged. It then starts with empty files, is added
as a learner, and is promoted once it has caught up. An operator takes these steps for a wiped disk, and a node
takes them automatically for a damaged Raft file (disk_damage.py).
"""

from collections.abc import Mapping
from functools import partial
from typing import TYPE_CHECKING, Final, Literal

from glassraft.raft.messages import EMPTY_LOG_POSITION, LogPosition
from glassraft.replica.loop_inputs import CommandApplied, RequestNotServed, RequestResult
from glassraft.simulation.world.membership_admin import MembershipChange, RequestResultForwarder

if TYPE_CHECKING:
    from glassraft.simulation.world.node import Node
    from glassraft.simulation.world.world import World

RECOVERY_RETRY_INTERVAL_S: Final = 0.5
"""Seconds between attempts at a step of bringing a node back."""

WIPED_NODE_BOOTSTRAP_RANDOM_SEED: Final = "of its start as new"

RecoveryStageName = Literal["start it as new", "remove", "set aside", "add", "done"]


class Rejoin:
    """The steps that bring one node back into the cluster. Each is retried until it succeeds."""

    def __init__(self, world: "World", id: int, step: RecoveryStageName) -> None:
        self._world = world
        self.id = id
        self.step = step
        self.stopped = False
        self.removal_position = EMPTY_LOG_POSITION
        """A log position that was committed when the node had been removed."""

    @property
    def must_node_stay_down(self) -> bool:
        """Whether the node must take no part in Raft for now, even when all other faults have ended."""
        return self.step not in ("add", "done")

    @property
    def is_done(self) -> bool:
        return self.step == "done"

    def try_next_recovery_step(self) -> None:
        """Try the current step, and schedule another try."""
        if not self._world.finished and not self.is_done:
            self.try_step()
            self._world.call_later(RECOVERY_RETRY_INTERVAL_S, self.try_next_recovery_step)

    def try_step(self) -> None:
        """Try the current step once."""
        if self.step == "set aside":
            self.step = "add"
            self._world.rejoin_as_new_server(self.id)
        elif self.step in ("remove", "add"):
            self._request_change(self.step, RequestResultForwarder(partial(self._on_membership_result, self.step)))

    def _request_change(self, change: MembershipChange, completion: RequestResultForwarder) -> None:
        self._world.membership_admin.request_change_with_callback(change, self.id, completion)

    def _on_membership_result(self, change: MembershipChange, result: RequestResult) -> None:
        """Advance to the next step if the membership change of the current step succeeded."""
        reason = result.reason if isinstance(result, RequestNotServed) else ""
        is_in_effect = reason == ("not_member" if change == "remove" else "already_member")
        if self.step != change or not (isinstance(result, CommandApplied) or is_in_effect):
            return
        if change == "remove":
            checks = self._world.checks
            index = result.index if isinstance(result, CommandApplied) else checks.commit_index
            self.removal_position = LogPosition(checks.committed[index][0], index)
            self._on_removed()
        else:
            self._on_promoted()

    def _on_removed(self) -> None:
        self.step = "set aside"
        self.try_step()

    def _on_promoted(self) -> None:
        self.step = "done"


def make_bootstrap_reply(node: "Node", initial_members: tuple[int, ...]) -> tuple[tuple[str, ...], Mapping[str, str]]:
    """Return a node's reply to a bootstrapping peer: the initial members and their seeds, unless it restarted."""
    if node.incarnation > 1:
        return (), {}
    members = tuple(map(str, initial_members))
    return members, {member: f"of the first start of n{member}" for member in members}


class DiskWipeRecovery(Rejoin):
    """A simulated operator that brings a node with a wiped disk back into the cluster, step by step.

    It first tries to start the node as new. The production bootstrap rule decides whether the other nodes reject it.
    """

    def __init__(self, world: "World", id: int) -> None:
        super().__init__(world, id, "start it as new")

    def try_step(self) -> None:
        if self.step == "start it as new":
            self._attempt_bootstrap()
        else:
            super().try_step()

    def _attempt_bootstrap(self) -> None:
        """Ask the other initial members to accept the wiped node as new, and start it only if all of them agree."""
        world, rules = self._world, self._world.components.rules
        others = [world.nodes[id] for id in world.initial_members if id != self.id]
        reached = [
            other
            for other in others
            if other.replica is not None
            and not other.paused
            and not world.network.cut_links.keys() & {(self.id, other.id), (other.id, self.id)}
        ]
        replies = [make_bootstrap_reply(other, world.initial_members) for other in reached]
        if any(
            rules.newcomer_is_refused(members, met, str(self.id), WIPED_NODE_BOOTSTRAP_RANDOM_SEED)
            for members, met in replies
        ):
            world.coverage.record_hit("emptied_nodes_refused")
            world.add_transcript_line(f"n{self.id} is rejected as a new node")
            self.step = "remove"
        elif len(reached) == len(others):
            self.step = "done"
            world.replace_with_empty_node(self.id)

    def _on_promoted(self) -> None:
        super()._on_promoted()
        self._world.coverage.record_hit("emptied_nodes_back")
