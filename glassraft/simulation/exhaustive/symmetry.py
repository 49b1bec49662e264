"""Symmetry reduction: cluster states that differ only by a permutation of server IDs count as one state.

This is always sound, because no Raft rule depends on the value of a server's ID.
"""

from itertools import chain, groupby, permutations, product

from glassraft.raft.messages import Message
from glassraft.simulation.exhaustive.history import Past, State
from glassraft.simulation.exhaustive.interning import Numbers
from glassraft.simulation.exhaustive.message_set import numbers_in
from glassraft.simulation.exhaustive.server_state import Follower, Frozen

Order = tuple[int, ...]
"""A renaming of servers, as old positions in their new order: (2, 0, 1) maps n3 to n1, n1 to n2 and n2 to n3."""

Look = tuple[object, ...]
"""The parts of a server's state that do not depend on any server ID."""


class Names:
    """Maps each cluster state to a canonical representative by renaming its servers."""

    def __init__(
        self, servers: Numbers[Frozen], said: Numbers[Message], pasts: Numbers[Past], looks: Numbers[Look]
    ) -> None:
        self._servers = servers
        self._said = said
        self._pasts = pasts
        self._looks = looks
        self._look_of: dict[int, int] = {}
        """Signature ID of each server state. Only servers with equal signatures can be interchangeable."""
        self._orders: dict[tuple[int, ...], list[Order]] = {}
        self._renamed: list[dict[tuple[int, Order], int]] = [{}, {}, {}]
        """Caches of renamed servers, histories and message bits, each keyed by interned ID and permutation."""

    def usual(self, state: State) -> State:
        """Return the representative of all states that equal `state` up to a permutation of server IDs."""
        looks = tuple([self._look(server) for server in state[:-2]])
        orders = self._orders.get(looks)
        if orders is None:
            orders = self._orders[looks] = _orders(looks)
        if len(orders) == 1:
            return self._in_order(state, orders[0])
        return min([self._in_order(state, order) for order in orders])

    def _in_order(self, state: State, order: Order) -> State:
        servers, pasts, _ = self._renamed
        found = []
        for place in order:
            number = servers.get((state[place], order))
            if number is None:
                server = _server(self._servers[state[place]], _new_ids(order))
                number = servers[state[place], order] = self._servers.of(server)
            found.append(number)
        past = pasts.get((state[-2], order))
        if past is None:
            past = pasts[state[-2], order] = self._pasts.of(_past(self._pasts[state[-2]], _new_ids(order)))
        return (*found, past, self._mail(state[-1], order))

    def _mail(self, mail: int, order: Order) -> int:
        found, bits = 0, self._renamed[2]
        for number in numbers_in(mail):
            bit = bits.get((number, order))
            if bit is None:
                message = _message(self._said[number], _new_ids(order))
                bit = bits[number, order] = 1 << self._said.of(message)
            found |= bit
        return found

    def _look(self, number: int) -> int:
        look = self._look_of.get(number)
        if look is None:
            server = self._servers[number]
            votes = server.voted_for is None, server.voted_for == server.id, len(server.votes)
            followers = sorted(follower[1:] for follower in server.followers)
            kind = (
                server.role,
                server.term,
                server.log,
                server.commit_index,
                server.applied,
                *votes,
                *followers,
            )
            look = self._look_of[number] = self._looks.of(kind)
        return look


def _new_ids(order: Order) -> dict[int, int]:
    return {place + 1: name for name, place in enumerate(order, 1)}


def _server(server: Frozen, ids: dict[int, int]) -> Frozen:
    """Return a server state with every server ID in it replaced according to `ids`."""
    voted_for, saved = server.voted_for, server.saved
    return server._replace(
        id=ids[server.id],
        voted_for=voted_for and ids[voted_for],
        saved=saved._replace(voted_for=saved.voted_for and ids[saved.voted_for]),
        votes=tuple(sorted(ids[voter] for voter in server.votes)),
        followers=tuple(
            sorted(Follower(ids[of.id], of.next_index, of.match_index) for of in server.followers)
        ),
    )


def _past(past: Past, ids: dict[int, int]) -> Past:
    return past._replace(leaders=tuple((term, ids[leader]) for term, leader in past.leaders))


def _message(message: Message, ids: dict[int, int]) -> Message:
    return message._replace(sender=ids[message.sender], receiver=ids[message.receiver])


def _orders(looks: tuple[int, ...]) -> list[Order]:
    """Return every permutation that sorts the servers by signature, with ties broken in all possible ways."""
    places = sorted(range(len(looks)), key=looks.__getitem__)
    alike = [[*permutations(group)] for _, group in groupby(places, key=looks.__getitem__)]
    return [tuple(chain.from_iterable(chosen)) for chosen in product(*alike)]
