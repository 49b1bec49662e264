"""The messages that may still arrive, as one number: a set in which each has its bit.

Whatever is in it may come in any order, or never. What can mean nothing any more to its receiver is taken out, since
states that differ in nothing else are alike. That is sound only while the rules behind it are kept, so a search with
a broken rule leaves all in. Next: moves.py.
"""

from collections.abc import Iterable, Iterator

from glassraft.raft.messages import AppendEntriesReply, Message, RequestVoteReply
from glassraft.simulation.exhaustive.interning import Numbers
from glassraft.simulation.exhaustive.server_state import Frozen


def numbers_in(mail: int) -> Iterator[int]:
    """The numbers of the messages in it."""
    while mail:
        lowest = mail & -mail
        mail ^= lowest
        yield lowest.bit_length() - 1


def together(messages: Iterable[int]) -> int:
    """These messages."""
    mail = 0
    for number in messages:
        mail |= 1 << number
    return mail


class Mail:
    """Knows which messages can still mean something to which servers."""

    def __init__(self, servers: Numbers[Frozen], said: Numbers[Message], *, rules_are_kept: bool) -> None:
        self._servers = servers
        self._said = said
        self._rules_are_kept = rules_are_kept
        self._over: dict[int, tuple[int, int]] = {}
        """By server: up to which message it is known, and the messages that mean nothing to it."""

    def left(self, mail: int, servers: Iterable[int]) -> int:
        """What may still matter of it."""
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
    """Answers count for the term in which they were asked for, while who asked is what it was then (§5.2, §5.3)."""
    if message.receiver != receiver.id or message.term > receiver.term:
        return False
    if isinstance(message, RequestVoteReply):
        return message.term < receiver.term or receiver.role != "candidate" or not message.vote_granted
    if isinstance(message, AppendEntriesReply):
        return message.term < receiver.term or receiver.role != "leader"
    return False
