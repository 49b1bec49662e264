"""A simulated operator that adds and removes servers and transfers leadership, without waiting for results."""

from collections.abc import Callable
from functools import partial
from typing import TYPE_CHECKING, Literal

from glassraft.replica.inputs import (
    Applied,
    ChangeArrived,
    Input,
    NotServed,
    Result,
    TransferArrived,
    TransferCompleted,
)

if TYPE_CHECKING:
    from glassraft.simulation.world.node import Node
    from glassraft.simulation.world.world import World

Change = Literal["add", "remove"]

IN_DOUBT = frozenset({"deposed", "no_quorum", "shutting_down"})
"""The `NotServed` reasons after which a command may still take effect."""


class Operator:
    """A simulated operator that sends membership changes and leadership transfers to the newest leader."""

    def __init__(self, world: "World") -> None:
        self._world = world

    def change(self, change: Change, server: int) -> None:
        """Ask the leader to add or remove a server, and count the result for coverage. Do nothing without a leader."""
        leader = self._leader()
        if leader is not None:
            self.ask(change, server, Ticket(partial(self._changed, leader, change, server)))

    def ask(self, change: Change, server: int, completion: "Ticket") -> None:
        """Ask the leader, if there is one, to add or remove a server. `completion` receives the result, if any."""
        leader = self._leader()
        if leader is not None:
            address = self._world.addresses[server] if change == "add" else None
            self._ask(leader, f"{change} n{server}", ChangeArrived(change, server, completion, address))

    def transfer(self, target: int) -> None:
        """Ask the leader, if there is one, to transfer leadership to `target`, or to any server if `target` is 0."""
        leader = self._leader()
        if leader is not None:
            item = TransferArrived(Ticket(self._transferred), target or None)
            self._ask(leader, f"hand over to {f'n{target}' if target else 'any'}", item)

    def _leader(self) -> "Node | None":
        return max(self._world.leaders, key=lambda node: node.server.current_term, default=None)

    def _ask(self, leader: "Node", what: str, item: Input) -> None:
        self._world.tell(f"the operator asks n{leader.id} to {what}")
        self._world.after(self._world.client_delay_s(), partial(leader.arrive, item))

    def _changed(self, leader: "Node", change: str, server: int, result: Result) -> None:
        saw = self._world.coverage.saw
        if isinstance(result, Applied):
            saw("servers_added" if change == "add" else "servers_removed")
            if server == leader.id:
                saw("leaders_removed")
            if self._world.network.cut_links:
                saw("changes_during_a_partition")
        elif isinstance(result, NotServed):
            saw("changes_in_doubt" if result.why in IN_DOUBT else "changes_refused")

    def _transferred(self, result: Result) -> None:
        is_done = isinstance(result, TransferCompleted)
        self._world.coverage.saw("leads_handed_over" if is_done else "transfers_failed")


class Ticket:
    """A completion that passes its result to a callback, from within the node's Ready loop."""

    def __init__(self, tell: Callable[[Result], None]) -> None:
        self._tell = tell

    def resolve(self, result: Result) -> None:
        self._tell(result)
