"""Successor states by moves. A move fires one timer and chooses which requests and replies are delivered.

Moves are coarse, so counterexamples are short enough to explain. Replies arrive in order of increasing term, and
any messages that they trigger are lost: a new leader first reaches its followers with its next heartbeat. Any
message of a move may also be retained and delivered late or twice. message_steps.py is the fine-grained
alternative.
"""

from collections.abc import Iterator, Sequence
from functools import cache
from itertools import combinations
from typing import Literal, NamedTuple

from glassraft.raft.messages import Message
from glassraft.simulation.exhaustive.cluster import Cluster, Next
from glassraft.simulation.exhaustive.history import Past, State
from glassraft.simulation.exhaustive.message_set import numbers_in
from glassraft.simulation.exhaustive.transitions import CRASH, CUT_SHORT, EMPTY, PROPOSE, TIMER, Step

Does = Literal["timeout", "heartbeat", "empty heartbeat", "propose", "crash", "late"]


class Move(NamedTuple):
    """A macro step: `node` acts, its requests reach `recipients`, and the replies of `responders` come back."""

    node: int
    does: Does
    reaches: tuple[int, ...] = ()
    answers: tuple[int, ...] = ()
    message: Message | None = None
    """The message that a "late" move delivers, or that another move sends and retains for later delivery."""
    ends: int = 0
    """ID of the server that crashes and restarts before persisting the effects of the move, or 0 for none."""


def after(cluster: Cluster, state: State) -> Iterator[Next[Move]]:
    """Yield every move that is possible in a state, with the state that it leads to."""
    past, bounds = cluster.pasts[state[-2]], cluster.bounds
    for id in cluster.members:
        server = cluster.servers[state[id - 1]]
        leads = server.role == "leader"
        if leads and past.proposals < bounds.entries:
            then = past._replace(proposals=past.proposals + 1)
            yield _alone(cluster, state, Move(id, "propose"), PROPOSE - past.proposals, then)
        if leads:
            yield from _timer(cluster, state, past, TIMER, Move(id, "heartbeat"))
            yield from _timer(cluster, state, past, EMPTY, Move(id, "empty heartbeat"))
        elif server.term < bounds.terms:
            yield from _timer(cluster, state, past, TIMER, Move(id, "timeout"))
        if past.crashes < bounds.crashes:
            then = past._replace(crashes=past.crashes + 1)
            yield _alone(cluster, state, Move(id, "crash"), CRASH, then)
    for number in numbers_in(state[-1]):
        yield from _late(cluster, state, number)


def _alone(cluster: Cluster, state: State, move: Move, event: int, past: Past) -> Next[Move]:
    """Return the successor for a move that affects only one server: a proposal or a crash."""
    place = move.node - 1
    server, _, broken, _ = cluster.steps.take(state[place], event)
    servers = (*state[:place], server, *state[place + 1 : -2])
    return cluster.resolve(move, servers, cluster.pasts.of(past), state[-1], broken, (place,))


def _timer(cluster: Cluster, state: State, past: Past, event: int, move: Move) -> Iterator[Next[Move]]:
    """Yield the successors of a timer firing, for every choice of delivered requests, replies and crashes."""
    own = cluster.steps.take(state[move.node - 1], event)
    to = {cluster.said[message].receiver: message for message in own.sent}
    heard = {peer: cluster.steps.take(state[peer - 1], message) for peer, message in to.items()}
    done: set[tuple[State, int]] = set()
    for way in _ways(move, cluster.bounds.nodes):
        yield from _round(cluster, state, state[-2], own, heard, way, done)
    if past.crashes < cluster.bounds.crashes and cluster.bounds.midway:
        crashed = cluster.pasts.of(past._replace(crashes=past.crashes + 1))
        for way in _cut_short(move, cluster.bounds.nodes):
            yield from _round(cluster, state, crashed, own, heard, way, done)
        if not cluster.rules_are_kept:  # A correct server sends no reply before it has persisted.
            for peer, message in to.items():
                cut_short = {peer: cluster.steps.take(state[peer - 1], message + CUT_SHORT)}
                way = move._replace(reaches=(peer,), answers=(peer,), ends=peer)
                yield from _round(cluster, state, crashed, own, cut_short, way, done)


def _round(
    cluster: Cluster,
    state: State,
    past: int,
    own: Step,
    heard: dict[int, Step],
    move: Move,
    done: set[tuple[State, int]],
) -> Iterator[Next[Move]]:
    """Yield the successor for one delivery pattern unless it is in `seen`, then variants that retain a message."""
    servers, place = list(state[:-2]), move.node - 1
    broken, sent = own.broken, own.sent
    answers: list[int] = []
    for peer in move.reaches:
        if peer in heard:
            step = heard[peer]
            servers[peer - 1] = step.server
            broken = broken or step.broken
            sent += step.sent
            if peer in move.answers:
                answers += step.sent
    if len(answers) > 1:  # A newer term makes the server ignore later replies, which equals losing them.
        answers.sort(key=lambda answer: cluster.said[answer].term)
    if move.ends == move.node and answers:
        answers[-1] += CUT_SHORT
    servers[place], past, found = cluster.hear(own.server, past, answers)
    broken = broken or found
    changed = (place, *(peer - 1 for peer in move.reaches))
    came_to = tuple(servers), past
    if came_to not in done or broken:
        done.add(came_to)
        yield cluster.resolve(move, tuple(servers), past, state[-1], broken, changed)
    then = cluster.pasts[past]
    if then.late < cluster.bounds.late:
        past = cluster.pasts.of(then._replace(late=then.late + 1))
        for message in sent:
            keeps = move._replace(message=cluster.said[message])
            yield cluster.resolve(keeps, tuple(servers), past, state[-1] | 1 << message, broken, changed)


def _late(cluster: Cluster, state: State, number: int) -> Iterator[Next[Move]]:
    """Yield the successors of delivering a retained message, with its reply lost and with its reply delivered."""
    message, mail = cluster.said[number], state[-1] & ~(1 << number)
    servers = list(state[:-2])
    place, back = message.receiver - 1, message.sender - 1
    servers[place], replies, broken, _ = cluster.steps.take(servers[place], number)
    move = Move(message.receiver, "late", message=message)
    yield cluster.resolve(move, tuple(servers), state[-2], mail, broken, (place,))
    if replies:
        servers[back], past, found = cluster.hear(servers[back], state[-2], replies)
        move = move._replace(answers=(message.receiver,))
        yield cluster.resolve(move, tuple(servers), past, mail, broken or found, (place, back))


@cache
def _ways(move: Move, nodes: int) -> Sequence[Move]:
    """Return a variant of the move for each choice of recipients and responders, the most complete first."""
    peers = tuple(peer for peer in range(1, nodes + 1) if peer != move.node)
    return [
        move._replace(reaches=reaches, answers=answers)
        for reaches in _subsets(peers)
        for answers in _subsets(reaches)
    ]


@cache
def _cut_short(move: Move, nodes: int) -> Sequence[Move]:
    """Return the variants of a move in which the sender crashes before persisting the effect of the last reply."""
    return [way._replace(ends=way.node) for way in _ways(move, nodes) if way.answers]


def _subsets(of: tuple[int, ...]) -> Iterator[tuple[int, ...]]:
    for size in range(len(of), -1, -1):
        yield from combinations(of, size)
