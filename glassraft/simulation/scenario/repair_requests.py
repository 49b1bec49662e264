"""The requests with which a damaged node in a scenario asks the leader to remove it, and later to add it again."""

from functools import partial
from typing import TYPE_CHECKING

from glassraft.replica.loop_inputs import MembershipChangeRequest, ReadConfirmed, ReadRequest, RequestResult
from glassraft.simulation.world.membership_admin import MembershipAdmin, MembershipChange, RequestResultForwarder

if TYPE_CHECKING:
    from glassraft.simulation.scenario.world import ScenarioWorld
    from glassraft.simulation.world.node import Node


class ScriptedMembershipAdmin(MembershipAdmin):
    """Delivers a damaged node's requests in zero time, and reports each new reason for which the node waits."""

    _world: "ScenarioWorld"

    def __init__(self, world: "ScenarioWorld") -> None:
        super().__init__(world)
        self._last_reports: dict[Node, str] = {}

    def request_own_change(self, change: MembershipChange, server: int, completion: RequestResultForwarder) -> bool:
        world = self._world
        leaders = self._reachable_leaders(server)
        if not leaders:
            self._report(server, change, "cannot reach a leader", "no leader can be reached")
            return False
        leader = max(leaders, key=lambda node: node.server.current_term)
        self._report(server, change, f"asks n{leader.id} to {change} it", f"n{leader.id} has not committed the removal")
        item = MembershipChangeRequest(change, server, completion, world.addresses[server] if change == "add" else None)

        def on_read_done(result: RequestResult) -> None:
            if isinstance(result, ReadConfirmed):  # A deposed leader would answer from an old configuration.
                world.network.call_soon(partial(leader.deliver_input, item))

        world.network.call_soon(partial(leader.deliver_input, ReadRequest(RequestResultForwarder(on_read_done))))
        return True

    def _reachable_leaders(self, id: int) -> list["Node"]:
        cut = self._world.network.cut_links.keys()
        return [node for node in self._world.leaders if not node.paused and not cut & {(id, node.id), (node.id, id)}]

    def _report(self, id: int, change: MembershipChange, action: str, reason: str) -> None:
        node = self._world.nodes[id]
        if self._last_reports.get(node) == action:
            return
        self._last_reports[node] = action
        self._world.observer.write(f"n{id} {action}", id)
        if change == "remove":
            node.record_event("repair", stage="waiting", text=reason)
