"""What may happen next to a whole cluster in the smallest steps: one message arrives, or one timer runs out.

Whatever was ever sent may arrive at any time, in any order, as often as it likes, or never: so messages are a set
that only grows. A process may also end before its disk has what came of a step. That is all that a network and
crashes can do, at the price of many more states than by moves. A heartbeat carries all that a follower lacks: those
without entries, which go out while others are unanswered, are left to the search by moves. Next: share.py.
"""

from collections.abc import Iterator
from typing import NamedTuple

from glassraft.raft.messages import Message
from glassraft.simulation.exhaustive.cluster import Cluster, Next
from glassraft.simulation.exhaustive.history import Past, State
from glassraft.simulation.exhaustive.message_set import numbers_in, together
from glassraft.simulation.exhaustive.transitions import CRASH, CUT_SHORT, PROPOSE, TIMER, apart


class Small(NamedTuple):
    """One server takes in one thing."""

    node: int
    does: str
    message: Message | None = None
    ends: bool = False
    """Its process ends before its disk has what came of it, and begins again."""


def after(cluster: Cluster, state: State) -> Iterator[Next[Small]]:
    """All steps that are possible in this state, and what each leads to."""
    past, bounds = cluster.pasts[state[-2]], cluster.bounds
    happens = [(cluster.said[number].receiver, number) for number in numbers_in(state[-1])]
    for id in cluster.members:
        server = cluster.servers[state[id - 1]]
        if server.role == "leader" or server.term < bounds.terms:
            happens.append((id, TIMER))
        if server.role == "leader" and past.proposals < bounds.entries:
            happens.append((id, PROPOSE - past.proposals))
    for id, event in happens:
        then = past._replace(proposals=past.proposals + 1) if event <= PROPOSE else past
        yield _step(cluster, state, then, id, event)
        if past.crashes < bounds.crashes and bounds.midway:
            yield _step(cluster, state, then._replace(crashes=past.crashes + 1), id, event + CUT_SHORT)
    if past.crashes < bounds.crashes:
        for id in cluster.members:
            yield _step(cluster, state, past._replace(crashes=past.crashes + 1), id, CRASH)


def _step(cluster: Cluster, state: State, past: Past, id: int, event: int) -> Next[Small]:
    place = id - 1
    server, then, broken = cluster.hear(state[place], cluster.pasts.of(past), (event,))
    mail = state[-1] | together(cluster.steps.take(state[place], event).sent)
    servers = (*state[:place], server, *state[place + 1 : -2])
    return cluster.resolve(_told(cluster, id, event), servers, then, mail, broken, (place,))


def _told(cluster: Cluster, id: int, event: int) -> Small:
    event, ends = apart(event)
    if event >= 0:
        return Small(id, "hears", cluster.said[event], ends)
    return Small(id, {TIMER: "timer", CRASH: "crash"}.get(event, "propose"), None, ends)
