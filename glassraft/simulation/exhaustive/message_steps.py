"""Successor states by single events: one message is delivered, or one timer fires.

A message that has been sent may arrive at any time, any number of times, so delivery does not remove it from the
set. A server may also crash before it persists the effects of a step. This covers all network and crash faults,
but yields far more states than macro_steps.py. Here a heartbeat always carries the entries that a follower lacks;
only the search by moves covers the empty heartbeats sent while entries are unacknowledged.
"""

from collections.abc import Iterator
from typing import NamedTuple

from glassraft.raft.messages import Message
from glassraft.simulation.exhaustive.cluster import Cluster, Next
from glassraft.simulation.exhaustive.history import Past, State
from glassraft.simulation.exhaustive.message_set import numbers_in, together
from glassraft.simulation.exhaustive.transitions import CRASH, CUT_SHORT, PROPOSE, TIMER, apart


class Small(NamedTuple):
    """An action in which one server processes a single event."""

    node: int
    does: str
    message: Message | None = None
    ends: bool = False
    """Whether the server crashes and restarts before it has persisted the effects of the event."""


def after(cluster: Cluster, state: State) -> Iterator[Next[Small]]:
    """Yield every single-event step that is possible in a state, with the state that it leads to."""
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
