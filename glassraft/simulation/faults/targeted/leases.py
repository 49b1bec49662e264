"""Coups against leases: another leader is made while the old one may still believe in its lease.

Each cuts a leader off at the worst moment and asks it for reads until it knows (diss. §6.4.1).
"""

from typing import Final

from glassraft.simulation.faults.targeted.base import FaultScript, TargetedFault
from glassraft.simulation.faults.targeted.reads import read_on

DOWN_S: Final = 0.001
"""A process that is started again at once."""

CUT_S: Final = 1.5
"""How long the old leader stays cut off."""


def forgetful_voters(fault: TargetedFault) -> FaultScript:
    """One follower hears nothing for so long that it wants to lead; then all other voters start anew.

    It can win only if it has every entry, so clients cannot be heard meanwhile.
    """
    world, leader = fault.world, fault.leader
    rival, *voters = fault.others
    world.clients_cut_until = world.time.now + 4 * fault.shortest_s
    fault.cut([(leader.id, rival.id), (rival.id, leader.id)])
    yield fault.shortest_s
    until = world.time.now + 2 * fault.shortest_s
    heartbeat_s = world.settings.raft.heartbeat_s
    while (
        rival.server.election_deadline - rival.clock.monotonic() > heartbeat_s / 4 and world.time.now < until
    ):
        yield heartbeat_s / 8
    fault.only(fault.others)
    for node in voters:
        fault.crash(node, DOWN_S)
    read_on(world, leader)
    yield CUT_S


def hand_over_unheard(fault: TargetedFault) -> FaultScript:
    """The leader tells another to stand, and then hears nothing of what came of it."""
    world, leader = fault.world, fault.leader
    world.operator.transfer(0)
    yield world.client_delay_s() + 0.004
    fault.cut((other, leader.id) for other in world.members if other != leader.id)
    read_on(world, leader)
    yield CUT_S


def late_answers(fault: TargetedFault) -> FaultScript:
    """What followers answer takes long, and soon they hear no more of the leader."""
    world, leader = fault.world, fault.leader
    world.network.lagging[leader.id] = world.time.now + 2 * fault.shortest_s
    yield fault.shortest_s / 2
    fault.cut((leader.id, other) for other in world.members if other != leader.id)
    yield fault.shortest_s
    read_on(world, leader)
    yield CUT_S
