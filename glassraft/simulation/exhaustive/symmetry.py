"""Clusters that differ only in who is called what are one state: whatever befalls n1 can befall n2.

Always sound, since no rule of Raft prefers a server for its number. Next: search.py.
"""

from itertools import chain, groupby, permutations, product

from glassraft.raft.messages import Message
from glassraft.simulation.exhaustive.history import Past, State
from glassraft.simulation.exhaustive.interning import Numbers
from glassraft.simulation.exhaustive.message_set import numbers_in
from glassraft.simulation.exhaustive.server_state import Follower, Frozen

Order = tuple[int, ...]
"""By place, which server gets that place's name: (2, 0, 1) calls the third n1, the first n2 and the second n3."""

Look = tuple[object, ...]
"""What there is to see of a server without anybody's name."""


class Names:
    """Gives a cluster's servers the names by which all clusters like it are known."""

    def __init__(
        self, servers: Numbers[Frozen], said: Numbers[Message], pasts: Numbers[Past], looks: Numbers[Look]
    ) -> None:
        self._servers = servers
        self._said = said
        self._pasts = pasts
        self._looks = looks
        self._look_of: dict[int, int] = {}
        """By server: two that look alike may be alike but for names."""
        self._orders: dict[tuple[int, ...], list[Order]] = {}
        self._renamed: list[dict[tuple[int, Order], int]] = [{}, {}, {}]
        """Servers, pasts, and messages as their bits, by their numbers."""

    def usual(self, state: State) -> State:
        """The same state for all clusters that are alike but for their names."""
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
    """It, and whom it knows, by their new names."""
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
    """Those that sort the servers by their looks; any order among those that look alike."""
    places = sorted(range(len(looks)), key=looks.__getitem__)
    alike = [[*permutations(group)] for _, group in groupby(places, key=looks.__getitem__)]
    return [tuple(chain.from_iterable(chosen)) for chosen in product(*alike)]
