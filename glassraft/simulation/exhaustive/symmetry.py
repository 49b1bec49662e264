"""Symmetry reduction: cluster states that differ only by a permutation of server IDs count as one state.

This assumes that no rule depends on the value of a server's ID.
"""

from itertools import chain, groupby, permutations, product

from glassraft.raft.messages import Message
from glassraft.simulation.exhaustive.interning import InternTable
from glassraft.simulation.exhaustive.messages_in_flight import iter_message_ids
from glassraft.simulation.exhaustive.safety_checks import ClusterState, LeaderAndCommitHistory
from glassraft.simulation.exhaustive.server_state import FollowerProgress, FrozenServer

ServerPermutation = tuple[int, ...]
"""A renaming of servers, as old positions in their new order: (2, 0, 1) maps n3 to n1, n1 to n2 and n2 to n3."""

ServerStateWithoutIds = tuple[object, ...]
"""The parts of a server's state that do not depend on any server ID."""


class SymmetryReducer:
    """Maps each cluster state to a canonical representative by renaming its servers."""

    def __init__(
        self,
        servers: InternTable[FrozenServer],
        messages: InternTable[Message],
        histories: InternTable[LeaderAndCommitHistory],
        signatures: InternTable[ServerStateWithoutIds],
    ) -> None:
        self._servers = servers
        self._messages = messages
        self._histories = histories
        self._signatures = signatures
        self._signature_cache: dict[int, int] = {}
        """For each server state, the ID of its contents without node IDs. Only equal ones are interchangeable."""
        self._permutation_cache: dict[tuple[int, ...], list[ServerPermutation]] = {}
        self._rename_caches: list[dict[tuple[int, ServerPermutation], int]] = [{}, {}, {}]
        """Cached results of permuting the node IDs in server states, run histories and sets of messages."""

    def canonicalise(self, state: ClusterState) -> ClusterState:
        """Return the one state that stands for all states that differ from `state` only in their server IDs."""
        signatures = tuple([self._server_sort_key(server) for server in state[:-2]])
        candidates = self._permutation_cache.get(signatures)
        if candidates is None:
            candidates = self._permutation_cache[signatures] = _permutations_that_sort_servers(signatures)
        if len(candidates) == 1:
            return self._permute_state(state, candidates[0])
        return min([self._permute_state(state, permutation) for permutation in candidates])

    def _permute_state(self, state: ClusterState, permutation: ServerPermutation) -> ClusterState:
        servers, histories, _ = self._rename_caches
        renamed = []
        for position in permutation:
            number = servers.get((state[position], permutation))
            if number is None:
                server = _permute_ids_in_server(self._servers[state[position]], _permutation_to_id_map(permutation))
                number = servers[state[position], permutation] = self._servers.intern(server)
            renamed.append(number)
        history = histories.get((state[-2], permutation))
        if history is None:
            history = histories[state[-2], permutation] = self._histories.intern(
                _permute_ids_in_history(self._histories[state[-2]], _permutation_to_id_map(permutation))
            )
        return (*renamed, history, self._permute_messages(state[-1], permutation))

    def _permute_messages(self, in_flight: int, permutation: ServerPermutation) -> int:
        renamed, bits = 0, self._rename_caches[2]
        for number in iter_message_ids(in_flight):
            bit = bits.get((number, permutation))
            if bit is None:
                message = _permute_ids_in_message(self._messages[number], _permutation_to_id_map(permutation))
                bit = bits[number, permutation] = 1 << self._messages.intern(message)
            renamed |= bit
        return renamed

    def _server_sort_key(self, number: int) -> int:
        signature_id = self._signature_cache.get(number)
        if signature_id is None:
            server = self._servers[number]
            votes = server.voted_for is None, server.voted_for == server.id, len(server.votes)
            followers = sorted(follower[1:] for follower in server.followers)
            signature = (server.role, server.term, server.log, server.commit_index, server.applied, *votes, *followers)
            signature_id = self._signature_cache[number] = self._signatures.intern(signature)
        return signature_id


def _permutation_to_id_map(permutation: ServerPermutation) -> dict[int, int]:
    return {position + 1: name for name, position in enumerate(permutation, 1)}


def _permute_ids_in_server(server: FrozenServer, ids: dict[int, int]) -> FrozenServer:
    """Return a server state with every server ID in it replaced according to `ids`."""
    voted_for, saved = server.voted_for, server.persisted
    return server._replace(
        id=ids[server.id],
        voted_for=voted_for and ids[voted_for],
        persisted=saved._replace(voted_for=saved.voted_for and ids[saved.voted_for]),
        votes=tuple(sorted(ids[voter] for voter in server.votes)),
        followers=tuple(
            sorted(
                FollowerProgress(ids[follower.id], follower.next_index, follower.match_index)
                for follower in server.followers
            )
        ),
    )


def _permute_ids_in_history(history: LeaderAndCommitHistory, ids: dict[int, int]) -> LeaderAndCommitHistory:
    return history._replace(leaders=tuple((term, ids[leader]) for term, leader in history.leaders))


def _permute_ids_in_message(message: Message, ids: dict[int, int]) -> Message:
    return message._replace(sender=ids[message.sender], receiver=ids[message.receiver])


def _permutations_that_sort_servers(signatures: tuple[int, ...]) -> list[ServerPermutation]:
    """Return every permutation that sorts the servers by their ID-independent state, with ties in all orders."""
    positions = sorted(range(len(signatures)), key=signatures.__getitem__)
    tie_orders = [[*permutations(group)] for _, group in groupby(positions, key=signatures.__getitem__)]
    return [tuple(chain.from_iterable(chosen)) for chosen in product(*tie_orders)]
