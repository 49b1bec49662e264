"""A leader's record of the commands that it has appended, so that a client's retry is not replicated again.

Sessions already keep a retry from being applied twice (diss. §6.3), so this module does not affect safety. On a slow
link, however, a client retries before its entry commits. If each retry were appended behind the earlier ones, none
would ever commit in time. A retry therefore waits for the original entry, or gets that entry's result.
"""

import hashlib
from typing import Final, NamedTuple

from glassraft.jobqueue.machine.state_machine import EntryApplyResult
from glassraft.replica.loop_inputs import CommandApplied, CommandRequest

OPERATIONS_IDENTIFIED_BY_TOKEN: Final = frozenset({"Complete", "Fail"})
"""Commands that have no session, but can be large. Their fencing tokens make an equal command a retry."""

LARGE_COMMAND_BYTES: Final = 32 * 1024
MAX_KEPT_RESULTS: Final = 32
"""The number of large commands whose results are kept, for retries that arrive just after the entry was applied."""


class CommandIdentity(NamedTuple):
    """Everything that must be equal for a request to be a retry of an entry, including the leader's term."""

    term: int
    session: str
    number: int
    op: str
    arguments_size: int
    arguments_digest: bytes


def identify_command(request: CommandRequest, term: int) -> CommandIdentity | None:
    """Return the identity of a command, or None if an equal request could be a new command."""
    if not request.session and request.op not in OPERATIONS_IDENTIFIED_BY_TOKEN:
        return None
    arguments = request.arguments.encode()
    digest = hashlib.sha256(arguments).digest()
    return CommandIdentity(term, request.session, request.number, request.op, len(arguments), digest)


class AppendedCommands:
    """The log index of each command that is not applied yet, and the results of the latest large commands."""

    def __init__(self) -> None:
        self.unapplied_indexes: dict[CommandIdentity, int] = {}
        self.results: dict[CommandIdentity, CommandApplied] = {}
        self._identities_by_index: dict[int, CommandIdentity] = {}

    def record_appended(self, identity: CommandIdentity, index: int) -> None:
        self.unapplied_indexes[identity] = index
        self._identities_by_index[index] = identity

    def record_applied(self, index: int, outcome: EntryApplyResult) -> None:
        identity = self._identities_by_index.pop(index, None)
        if identity is None:
            return
        del self.unapplied_indexes[identity]
        if identity.arguments_size > LARGE_COMMAND_BYTES and _is_final(identity, outcome):
            response_only = EntryApplyResult(outcome.response, None, [], executed_index=outcome.executed_index)
            self.results[identity] = CommandApplied(index, response_only)
            if len(self.results) > MAX_KEPT_RESULTS:
                del self.results[next(iter(self.results))]


def _is_final(identity: CommandIdentity, outcome: EntryApplyResult) -> bool:
    """Return True if a retry would get the same response. A command that was rejected may succeed later."""
    if outcome.response is None:
        return False
    return bool(identity.session) or all(job["ok"] for job in outcome.response["jobs"])
