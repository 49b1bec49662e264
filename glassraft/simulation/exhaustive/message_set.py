"""The set of messages in flight, stored as an integer with one bit per interned message.

The messages may arrive in any order, or never. Messages that cannot affect their receiver are pruned, which
merges equivalent states. Pruning is sound only for correct servers, so it is disabled for mutants.
"""

from collections.abc import Iterable, Iterator

from glassraft.raft.messages import AppendEntriesReply, Message, RequestVoteReply
from glassraft.simulation.exhaustive.interning import Numbers
from glassraft.simulation.exhaustive.server_state import Frozen


def numbers_in(mail: int) -> Iterator[int]:
    """Yield the IDs of the messages in a bit set, in increasing order."""
    while mail:
        lowest = mail & -mail
        mail ^= lowest
        yield lowest.bit_length() - 1


def together(messages: Iterable[int]) -> int:
    """Return the bit set that contains the given message IDs."""
    mail = 0
    for number in messages:
        mail |= 1 << number
    return mail


class Mail:
    """Removes messages that can never again affect their receivers from the set of messages in flight."""

    def __init__(self, servers: Numbers[Frozen], said: Numbers[Message], *, rules_are_kept: bool) -> None:
        self._servers = servers
        self._said = said
        self._rules_are_kept = rules_are_kept
        self._over: dict[int, tuple[int, int]] = {}
        """For each server state: how many message IDs have been examined, and the bit set of the obsolete ones."""

    def left(self, mail: int, servers: Iterable[int]) -> int:
        """Return the bit set `in_flight` without the messages that are obsolete for their receivers."""
        if mail and self._rules_are_kept:
            for server in servers:
                known_to, over = self._over.get(server, (0, 0))
                length = mail.bit_length()
                if known_to < length:
                    receiver = self._servers[server]
                    over |= together(
                        number for number in range(known_to, length) if _is_over(self._said[number], receiver)
                    )
                    self._over[server] = length, over
                mail &= ~over
        return mail


def _is_over(message: Message, receiver: Frozen) -> bool:
    """Return True for a reply that can never again affect `receiver`.

    A reply counts only in the term of its request, and only while the requester keeps its role (§5.2, §5.3).
    """
    if message.receiver != receiver.id or message.term > receiver.term:
        return False
    if isinstance(message, RequestVoteReply):
        return message.term < receiver.term or receiver.role != "candidate" or not message.vote_granted
    if isinstance(message, AppendEntriesReply):
        return message.term < receiver.term or receiver.role != "leader"
    return False
