"""A simulated operator that adds and removes servers and transfers leadership, without waiting for results."""

from collections.abc import Callable
from functools import partial
from typing import TYPE_CHECKING, Literal

from glassraft.replica.loop_inputs import (
    CommandApplied,
    Input,
    LeadershipTransferRequest,
    LeadershipTransferResult,
    MembershipChangeRequest,
    ReadConfirmed,
    ReadRequest,
    RequestNotServed,
    RequestResult,
)
from glassraft.simulation.transcript_format import OUTCOME_UNKNOWN_REASONS

if TYPE_CHECKING:
    from glassraft.simulation.world.node import Node
    from glassraft.simulation.world.world import World

MembershipChange = Literal["add", "remove"]


class MembershipAdmin:
    """A simulated operator that sends membership changes and leadership transfers to the newest leader."""

    def __init__(self, world: "World") -> None:
        self._world = world

    def change_membership(self, change: MembershipChange, server: int) -> None:
        """Ask the leader, if there is one, to add or remove a server, and count the outcome in the coverage report."""
        leader = self._world.newest_leader
        if leader is not None:
            self.request_change_with_callback(
                change, server, RequestResultForwarder(partial(self._on_change_done, leader, change, server))
            )

    def request_change_with_callback(
        self, change: MembershipChange, server: int, completion: "RequestResultForwarder"
    ) -> None:
        """Ask the leader, if there is one, to add or remove a server. `completion` receives the result, if any."""
        leader = self._world.newest_leader
        if leader is not None:
            address = self._world.addresses[server] if change == "add" else None
            self._send_request(
                leader, f"{change} n{server}", MembershipChangeRequest(change, server, completion, address)
            )

    def request_own_change(self, change: MembershipChange, server: int, completion: "RequestResultForwarder") -> bool:
        """Let a server ask for its own removal or addition. Return False if it can reach no leader.

        As in service/repair_rpcs.py, the leader first confirms with a read that it has not been deposed.
        """
        world = self._world
        reachable = [
            leader
            for leader in world.leaders
            if not leader.paused and not world.network.cut_links.keys() & {(server, leader.id), (leader.id, server)}
        ]
        if not reachable:
            return False
        leader = world.client_random.choice(reachable)
        world.add_transcript_line(f"n{server} asks n{leader.id} to {change} it")
        item = MembershipChangeRequest(change, server, completion, world.addresses[server] if change == "add" else None)

        def on_read_done(result: RequestResult) -> None:
            if isinstance(result, ReadConfirmed):
                world.call_later(0.0, partial(leader.deliver_input, item))

        read = ReadRequest(RequestResultForwarder(on_read_done))
        world.call_later(world.random_client_latency_s(), partial(leader.deliver_input, read))
        return True

    def transfer_leadership(self, target: int) -> None:
        """Ask the leader, if there is one, to transfer leadership to `target`, or to any server if `target` is 0."""
        leader = self._world.newest_leader
        if leader is not None:
            item = LeadershipTransferRequest(RequestResultForwarder(self._on_leadership_transfer_done), target or None)
            self._send_request(leader, f"transfer leadership to {f'n{target}' if target else 'any node'}", item)

    def _send_request(self, leader: "Node", description: str, item: Input) -> None:
        self._world.add_transcript_line(f"the operator asks n{leader.id} to {description}")
        self._world.call_later(self._world.random_client_latency_s(), partial(leader.deliver_input, item))

    def _on_change_done(self, leader: "Node", change: str, server: int, result: RequestResult) -> None:
        record_hit = self._world.coverage.record_hit
        if isinstance(result, CommandApplied):
            record_hit("servers_added" if change == "add" else "servers_removed")
            if server == leader.id:
                record_hit("leaders_removed")
            if self._world.network.cut_links:
                record_hit("changes_during_a_partition")
        elif isinstance(result, RequestNotServed):
            record_hit("changes_in_doubt" if result.reason in OUTCOME_UNKNOWN_REASONS else "changes_refused")

    def _on_leadership_transfer_done(self, result: RequestResult) -> None:
        is_done = isinstance(result, LeadershipTransferResult)
        self._world.coverage.record_hit("leads_handed_over" if is_done else "transfers_failed")


class RequestResultForwarder:
    """A response handle that passes a node's response to a callback, from within the node's Raft loop."""

    def __init__(self, callback: Callable[[RequestResult], None]) -> None:
        self._callback = callback

    def deliver_result(self, result: RequestResult) -> None:
        self._callback(result)
