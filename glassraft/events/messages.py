"""The typed contents of each kind of Raft message, as `send` and `receive` events record them."""

from typing import Annotated, Final

from glassraft.events.declaration import Record
from glassraft.events.field_types import LogPosition


class Message(Record):
    """A message of any kind, even an unknown one. It has neutral values for the fields that several kinds share."""

    pre_vote = False
    count = 0
    round = 0

    @property
    def is_rejection(self) -> bool:
        """Whether the message is a reply that rejects an AppendEntries request."""
        return isinstance(self, AppendEntriesReply) and not self.success


class RequestVote(Message):
    last: Annotated[LogPosition, "[lastLogTerm, lastLogIndex]"]
    pre_vote: Annotated[bool, "true for a PreVote, which only asks whether the vote would be granted"] = False
    transfer: Annotated[bool, "true if the election is part of a leadership transfer"] = False


class RequestVoteReply(Message):
    granted: Annotated[bool, "whether the vote was granted"]
    pre_vote: Annotated[bool, "true for a reply to a PreVote, which is not binding"] = False


class AppendEntries(Message):
    prev: Annotated[LogPosition, "[prevLogTerm, prevLogIndex]"]
    count: Annotated[int, "the number of entries; 0 for a heartbeat"]
    first: Annotated[int, "the index of the first entry"]
    commit: Annotated[int, "leaderCommit, the leader's commitIndex"]
    round: Annotated[int, "a counter that matches the reply to this request"]


class AppendEntriesReply(Message):
    success: Annotated[bool, "whether the follower accepted the request"]
    round: Annotated[int, "the `round` of the request"]
    match: Annotated[int, "on success, the last index at which the logs are known to match"] = 0
    conflict: Annotated[
        LogPosition | None,
        "on rejection, the conflicting term (0 if the log is too short) and the index to retry from (§5.3)",
    ] = None


class InstallSnapshot(Message):
    last: Annotated[LogPosition, "[lastIncludedTerm, lastIncludedIndex]"]
    snapshot: Annotated[str, "the snapshot's ID"]
    size: Annotated[int, "the snapshot's size in bytes"]
    offset: Annotated[int, "the byte offset of this chunk"]
    count: Annotated[int, "the size of this chunk in bytes"]
    done: Annotated[bool, "whether this is the last chunk"]
    round: Annotated[int, "a counter that matches the reply to this request"]


class InstallSnapshotReply(Message):
    offset: Annotated[int, "the byte offset that the follower expects next"]
    installed: Annotated[bool, "whether the follower has everything that the snapshot covers"]
    round: Annotated[int, "the `round` of the request"]


class TimeoutNow(Message):
    """A message without further fields."""


class TimeoutNowReply(Message):
    """A message without further fields."""


MESSAGE_TYPES: Final = {each.__name__: each for each in Message.__subclasses__()}
