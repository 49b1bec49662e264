"""Conversion between Raft messages and XML-RPC calls and replies (see docs/wire.md).

A call has the parameters of Figure 2, in the paper's order and spelling, followed by one struct of additional
fields. A reply is one struct. Incoming messages are validated here, so `Server` receives only valid values.

Besides the fields in docs/wire.md, some contexts and replies have:

- `applied`, `digest`: the sender's applied index and its digest there, to detect divergence.
- `machine`, `shortage`: in AppendEntries replies, as in `GetCluster`.
- `needsSnapshot`: with `machine`, true if the sender has lost its queue although its log is complete.
- `cannotCall`: in AppendEntries replies, true if the sender cannot connect to the leader. If a majority reports this,
  the leader transfers leadership.
- `lostBy`, `lostTerm`, `lostIndex`: in heartbeats, a node and an acknowledged entry that it has lost. Term 0 means
  unknown.
- `idleIndex`, `idleMs`: in heartbeats and RequestVote replies, a committed entry, and for how long a leader then had a
  majority and nothing to commit. The next leader's no-op ages job leases by that time.
"""

import json
from collections.abc import Callable, Collection, Mapping, Sequence
from typing import Any, NamedTuple

from glassraft.errors import BadArgument
from glassraft.raft.configuration import encode_configuration, parse_addresses, parse_configuration
from glassraft.raft.messages import (
    AppendEntries,
    AppendEntriesReply,
    Entry,
    EntryKind,
    InstallSnapshot,
    InstallSnapshotReply,
    LogPosition,
    RequestVote,
    RequestVoteReply,
    SnapshotMeta,
    TimeoutNow,
    TimeoutNowReply,
)
from glassraft.util.json_encoder import is_printable_ascii, make_encoder

INT64_MAX = 2**63 - 1

Request = RequestVote | AppendEntries | InstallSnapshot | TimeoutNow
Reply = RequestVoteReply | AppendEntriesReply | InstallSnapshotReply | TimeoutNowReply


class RaftMessageHeader(NamedTuple):
    """The metadata that accompanies every Raft message, in addition to the paper's parameters.

    `id` (such as "n1-19ab3f0c2d1-1234") identifies the message in the events of both nodes. `clock` is the
    sender's Lamport clock, `wall_ms` its Unix time in milliseconds, and `cluster` the cluster ID.

    A heartbeat also carries the sender's `applied` index and the `digest` of its queue at that index, to detect
    diverging replicas. Some replies carry the state machine version that the sender supports (0 if omitted), the
    reason why it is low on disk space, whether it cannot connect to the leader, and whether it needs a snapshot.
    A heartbeat to a voter that has lost an acknowledged entry names that entry. `idle` is a log index and the
    milliseconds for which a leader was idle after that entry.
    """

    id: str
    clock: int
    wall_ms: int
    sender: int
    cluster: str
    applied: int = 0
    digest: str = ""
    machine_version: int = 0
    low_disk_reason: str = ""
    cannot_reach_leader: bool = False
    needs_snapshot: bool = False
    lost_entry: LogPosition | None = None
    idle: tuple[int, int] | None = None

    def to_struct(self) -> dict[str, Any]:
        """Return the metadata as an XML-RPC struct, without the optional fields that are unset."""
        struct = {
            "id": self.id,
            "clock": self.clock,
            "wallMs": self.wall_ms,
            "sender": self.sender,
            "cluster": self.cluster,
        }
        if self.digest:
            struct["applied"] = self.applied
            struct["digest"] = self.digest
        if self.machine_version:
            struct["machine"] = self.machine_version
            struct["shortage"] = self.low_disk_reason
        if self.cannot_reach_leader:
            struct["cannotCall"] = True
        if self.needs_snapshot:
            struct["needsSnapshot"] = True
        if self.lost_entry is not None:
            struct["lostTerm"], struct["lostIndex"] = self.lost_entry
        if self.idle is not None:
            struct["idleIndex"], struct["idleMs"] = self.idle
        return struct

    @classmethod
    def from_struct(cls, struct: Mapping[str, Any]) -> "RaftMessageHeader":
        """Parse the metadata from an XML-RPC struct. Raises `BadArgument` with the name of an invalid field."""
        return cls(
            id=_get_string(struct, "id"),
            clock=_get_nonnegative_int(struct, "clock"),
            wall_ms=_get_nonnegative_int(struct, "wallMs"),
            sender=_get_nonnegative_int(struct, "sender"),
            cluster=_get_string(struct, "cluster"),
            applied=_get_nonnegative_int(struct, "applied") if "applied" in struct else 0,
            digest=_get_string(struct, "digest") if "digest" in struct else "",
            machine_version=_get_nonnegative_int(struct, "machine") if "machine" in struct else 0,
            low_disk_reason=_get_string(struct, "shortage") if "shortage" in struct else "",
            cannot_reach_leader=struct.get("cannotCall") is True,
            needs_snapshot="needsSnapshot" in struct and _get_bool(struct, "needsSnapshot"),
            lost_entry=(
                LogPosition(_get_nonnegative_int(struct, "lostTerm"), _get_nonnegative_int(struct, "lostIndex"))
                if "lostIndex" in struct
                else None
            ),
            idle=(
                (_get_nonnegative_int(struct, "idleIndex"), _get_nonnegative_int(struct, "idleMs"))
                if "idleIndex" in struct
                else None
            ),
        )


# Calls


def encode_request(message: Request, context: RaftMessageHeader) -> tuple[str, tuple[Any, ...]]:
    """Return the RPC name and parameters of a Raft request."""
    struct = context.to_struct()
    if isinstance(message, RequestVote):
        last = message.last_log
        if message.pre_vote:
            struct["preVote"] = True
            struct["round"] = message.round
        if message.transfer:
            struct["transfer"] = True
        return "RequestVote", (message.term, message.sender, last.index, last.term, struct)
    if isinstance(message, InstallSnapshot):
        return "InstallSnapshot", _encode_install_snapshot_params(message, struct)
    if isinstance(message, TimeoutNow):
        return "TimeoutNow", (message.term, message.sender, struct)
    struct["round"] = message.round
    if context.lost_entry is not None:
        struct["lostBy"] = message.receiver
    prev = message.prev_log
    entries = encode_entries(message.entries)
    params = (message.term, message.sender, prev.index, prev.term, entries, message.leader_commit, struct)
    return "AppendEntries", params


def _encode_install_snapshot_params(message: InstallSnapshot, struct: dict[str, Any]) -> tuple[Any, ...]:
    snapshot = message.snapshot
    struct["round"] = message.round
    struct["snapshot"] = snapshot.id
    struct["size"] = snapshot.size
    struct["sha256"] = snapshot.sha256
    struct["configuration"] = encode_configuration(snapshot.configuration, {}, 0)
    struct["configurationIndex"] = snapshot.configuration_index
    last = snapshot.last
    return (message.term, message.sender, last.index, last.term, message.offset, message.data, message.done, struct)


def decode_request(method: str, params: Sequence[Any], receiver: int) -> tuple[Request, RaftMessageHeader]:
    """Decode a Raft request and its metadata from an RPC call. Raises `BadArgument` if it is invalid."""
    decode = _REQUEST_DECODERS.get(method)
    if decode is None:
        raise BadArgument(f"{method!r} is not a Raft RPC; expected one of {', '.join(_REQUEST_DECODERS)}")
    return decode(params, receiver)


def _decode_request_vote(params: Sequence[Any], receiver: int) -> tuple[RequestVote, RaftMessageHeader]:
    if len(params) != 5 or type(params[4]) is not dict:
        raise BadArgument("RequestVote takes term, candidateId, lastLogIndex, lastLogTerm and a struct")
    fields = dict(zip(("term", "candidateId", "lastLogIndex", "lastLogTerm"), params, strict=False))
    last_log = LogPosition(_get_nonnegative_int(fields, "lastLogTerm"), _get_nonnegative_int(fields, "lastLogIndex"))
    context = RaftMessageHeader.from_struct(params[4])
    message = RequestVote(
        sender=_get_sender_id(fields, "candidateId", context),
        receiver=receiver,
        term=_get_nonnegative_int(fields, "term"),
        last_log=last_log,
        pre_vote=_get_optional_bool(params[4], "preVote"),
        transfer=_get_optional_bool(params[4], "transfer"),
        round=_get_nonnegative_int(params[4], "round") if "round" in params[4] else 0,
    )
    return message, context


def _decode_append_entries(params: Sequence[Any], receiver: int) -> tuple[AppendEntries, RaftMessageHeader]:
    if len(params) != 7 or type(params[6]) is not dict:
        raise BadArgument(
            "AppendEntries takes term, leaderId, prevLogIndex, prevLogTerm, entries, leaderCommit, a struct"
        )
    names = ("term", "leaderId", "prevLogIndex", "prevLogTerm", "entries", "leaderCommit")
    fields = dict(zip(names, params, strict=False))
    prev_log = LogPosition(_get_nonnegative_int(fields, "prevLogTerm"), _get_nonnegative_int(fields, "prevLogIndex"))
    term = _get_nonnegative_int(fields, "term")
    context = RaftMessageHeader.from_struct(params[6])
    if context.lost_entry is not None and params[6].get("lostBy") != receiver:
        context = context._replace(lost_entry=None)  # the sender has this node's address for another node
    message = AppendEntries(
        sender=_get_sender_id(fields, "leaderId", context),
        receiver=receiver,
        term=term,
        prev_log=prev_log,
        entries=parse_entries(_get_string(fields, "entries"), prev_log, term),
        leader_commit=_get_nonnegative_int(fields, "leaderCommit"),
        round=_get_nonnegative_int(params[6], "round"),
    )
    return message, context


def _decode_install_snapshot(params: Sequence[Any], receiver: int) -> tuple[InstallSnapshot, RaftMessageHeader]:
    if len(params) != 8 or type(params[5]) is not bytes or type(params[7]) is not dict:
        raise BadArgument(
            "InstallSnapshot takes term, leaderId, lastIncludedIndex, lastIncludedTerm, offset, data, done, a struct"
        )
    names = ("term", "leaderId", "lastIncludedIndex", "lastIncludedTerm", "offset", "data", "done")
    fields = dict(zip(names, params, strict=False))
    context = RaftMessageHeader.from_struct(params[7])
    snapshot = _decode_snapshot_meta(fields, params[7])
    offset, data, done = _get_nonnegative_int(fields, "offset"), params[5], _get_bool(fields, "done")
    end = offset + len(data)
    if end > snapshot.size or done != (end == snapshot.size):
        raise BadArgument(
            f"the chunk from {offset} to {end} (done: {done}) does not match a snapshot of {snapshot.size} bytes"
        )
    message = InstallSnapshot(
        sender=_get_sender_id(fields, "leaderId", context),
        receiver=receiver,
        term=_get_nonnegative_int(fields, "term"),
        snapshot=snapshot,
        offset=offset,
        data=data,
        done=done,
        round=_get_nonnegative_int(params[7], "round"),
    )
    return message, context


def _decode_snapshot_meta(fields: Mapping[str, Any], struct: Mapping[str, Any]) -> SnapshotMeta:
    try:
        configuration = parse_configuration(_get_string(struct, "configuration"))
    except ValueError as error:
        raise BadArgument(f"configuration: {error}") from None
    return SnapshotMeta(
        last=LogPosition(
            _get_nonnegative_int(fields, "lastIncludedTerm"), _get_nonnegative_int(fields, "lastIncludedIndex")
        ),
        id=_get_string(struct, "snapshot"),
        size=_get_nonnegative_int(struct, "size"),
        sha256=_get_string(struct, "sha256"),
        configuration=configuration,
        configuration_index=_get_nonnegative_int(struct, "configurationIndex"),
    )


def _decode_timeout_now(params: Sequence[Any], receiver: int) -> tuple[TimeoutNow, RaftMessageHeader]:
    if len(params) != 3 or type(params[2]) is not dict:
        raise BadArgument("TimeoutNow takes term, leaderId and a struct")
    fields = dict(zip(("term", "leaderId"), params, strict=False))
    context = RaftMessageHeader.from_struct(params[2])
    return TimeoutNow(
        _get_sender_id(fields, "leaderId", context), receiver, _get_nonnegative_int(fields, "term")
    ), context


_REQUEST_DECODERS: Mapping[str, Callable[[Sequence[Any], int], tuple[Request, RaftMessageHeader]]] = {
    "RequestVote": _decode_request_vote,
    "AppendEntries": _decode_append_entries,
    "InstallSnapshot": _decode_install_snapshot,
    "TimeoutNow": _decode_timeout_now,
}


_HEADER_FIELDS = {
    "id": "any string",
    "clock": "int",
    "wallMs": "int",
    "sender": "the caller's node ID",
    "cluster": "the string that Ping returns as cluster",
}
_SNAPSHOT_FIELDS = {
    "snapshot": "string",
    "size": "int",
    "sha256": "string",
    "configuration": "string",
    "configurationIndex": "int",
}
_REQUIRED_CONTEXT_FIELDS: Mapping[str, Mapping[str, str]] = {
    "RequestVote": _HEADER_FIELDS,
    "AppendEntries": {**_HEADER_FIELDS, "round": "int"},
    "InstallSnapshot": {**_HEADER_FIELDS, "round": "int", **_SNAPSHOT_FIELDS},
    "TimeoutNow": _HEADER_FIELDS,
}
"""For each Raft RPC, the fields that its context must have, and their values in words."""


def describe_missing_context(method: str, present: Collection[str] = ()) -> str:
    """Name all required fields of a Raft call's context that are not `present`. Return "" if it is complete."""
    required = _REQUIRED_CONTEXT_FIELDS[method]
    missing = ", ".join(f"{name} ({value})" for name, value in required.items() if name not in present)
    return f"context needs {missing}; see docs/wire.md" if missing else ""


def _get_sender_id(fields: Mapping[str, Any], name: str, context: RaftMessageHeader) -> int:
    sender = _get_nonnegative_int(fields, name)
    if not sender:
        raise BadArgument(f"{name} must be a node ID of at least 1")
    if sender != context.sender:
        raise BadArgument(f"{name} is {sender}, but the struct's sender is {context.sender}")
    return sender


# Entries

_encode_json = make_encoder()
_decode_leading_json_value = json.JSONDecoder().raw_decode
_ENTRY_KINDS = ("noop", "command", "configuration")
_last_encoded_entries: tuple[Entry | None, Entry | None, int, str] = (None, None, 0, "")
"""A cache of the most recently encoded entries, because a leader sends the same entries to every peer."""


def encode_entries(entries: Sequence[Entry]) -> str:
    """Encode entries as JSON, [[index, term, kind, command], ...], at a seventh of the cost of XML-RPC structs.

    If the commands are printable ASCII, the JSON holds only their lengths and they follow it, which avoids escaping
    them again.
    """
    if not entries:
        return "[]"
    global _last_encoded_entries
    first, last, count, text = _last_encoded_entries
    if entries[0] is not first or entries[-1] is not last or count != len(entries):
        commands = [entry.command for entry in entries]
        if all(map(is_printable_ascii, commands)):  # other characters may be invalid in XML
            rows = [(entry.index, entry.term, entry.kind, len(entry.command)) for entry in entries]
            text = "".join((_encode_json(rows), *commands))
        else:
            text = _encode_json([(entry.index, entry.term, entry.kind, entry.command) for entry in entries])
        _last_encoded_entries = (entries[0], entries[-1], len(entries), text)
    return text


def parse_entries(text: str, prev_log: LogPosition, term: int) -> tuple[Entry, ...]:
    """Decode log entries. Raises `BadArgument` unless they follow `prev_log` and their terms never decrease."""
    if text == "[]":
        return ()
    try:
        rows, end = _decode_leading_json_value(text)
    except (ValueError, RecursionError) as error:
        raise BadArgument(f"entries is not valid JSON: {error}") from None
    if type(rows) is not list:
        raise BadArgument("entries must be a JSON list of [index, term, kind, command]")
    entries = []
    index, min_term = prev_log.index, prev_log.term
    for row in rows:
        index += 1
        if type(row) is list and len(row) == 4 and type(row[3]) is int and row[3] >= 0:
            row[3] = text[end : (end := end + row[3])]
        entry = _parse_entry(row)
        if entry.index != index or not min_term <= entry.term <= term:
            raise BadArgument(
                f"entries contains index {entry.index} with term {entry.term}; expected index {index} with a term "
                f"from {min_term} to {term}"
            )
        min_term = entry.term
        entries.append(entry)
    if end != len(text):
        raise BadArgument(f"entries has {len(text):,} characters, but its length fields add up to {end:,}")
    return tuple(entries)


def _parse_entry(row: Any) -> Entry:
    if type(row) is not list or len(row) != 4:
        raise BadArgument(f"entries contains {str(row)[:60]!r}, which is not [index, term, kind, command]")
    index, term, kind, command = row
    if type(index) is not int or type(term) is not int or type(command) is not str or index > INT64_MAX:
        raise BadArgument(f"entries contains {str(row)[:60]!r}, which has a field of the wrong type")
    if kind not in _ENTRY_KINDS:
        raise BadArgument(
            f"entries contains the unknown kind {str(kind)[:40]!r}; valid kinds are {', '.join(_ENTRY_KINDS)}"
        )
    if kind == "configuration":
        _validate_membership_entry(command)
    entry_kind: EntryKind = kind
    return Entry(index, term, entry_kind, command)


def _validate_membership_entry(command: str) -> None:
    try:
        parse_configuration(command)
        parse_addresses(command)
    except (ValueError, RecursionError) as error:
        raise BadArgument(f"entries contains {error}") from None


# Replies


def reply_to_struct(reply: Reply, context: RaftMessageHeader) -> dict[str, Any]:
    """Encode a Raft reply and its metadata as an XML-RPC struct."""
    struct = context.to_struct()
    struct["term"] = reply.term
    if isinstance(reply, TimeoutNowReply):
        return struct
    struct["why"] = reply.why
    if isinstance(reply, RequestVoteReply):
        struct["voteGranted"] = reply.vote_granted
        if reply.pre_vote:
            struct["preVote"] = True
            struct["round"] = reply.round
        return struct
    if isinstance(reply, InstallSnapshotReply):
        struct["round"] = reply.round
        struct["offset"] = reply.offset
        struct["installed"] = reply.installed
        return struct
    struct["success"] = reply.success
    struct["round"] = reply.round
    struct["matchIndex"] = reply.match_index
    if not reply.success:
        struct["conflictTerm"] = reply.conflict_term
        struct["conflictIndex"] = reply.conflict_index
    return struct


def reply_from_struct(request_kind: str, struct: Any, receiver: int) -> tuple[Reply, RaftMessageHeader]:
    """Decode the reply to the Raft RPC named `request_kind`. Raises `BadArgument` if it is invalid."""
    decode = _REPLY_DECODERS.get(request_kind)
    if decode is None:
        raise BadArgument(f"{request_kind!r} is not a Raft RPC; expected one of {', '.join(_REPLY_DECODERS)}")
    if type(struct) is not dict:
        raise BadArgument(f"the reply to {request_kind} must be a struct, not {str(struct)[:60]!r}")
    context = RaftMessageHeader.from_struct(struct)
    return decode(struct, context.sender, receiver), context


def _decode_vote_reply(struct: Mapping[str, Any], sender: int, receiver: int) -> RequestVoteReply:
    return RequestVoteReply(
        sender=sender,
        receiver=receiver,
        term=_get_nonnegative_int(struct, "term"),
        vote_granted=_get_bool(struct, "voteGranted"),
        why=_get_string(struct, "why"),
        pre_vote=_get_optional_bool(struct, "preVote"),
        round=_get_nonnegative_int(struct, "round") if "round" in struct else 0,
    )


def _decode_append_reply(struct: Mapping[str, Any], sender: int, receiver: int) -> AppendEntriesReply:
    success = _get_bool(struct, "success")
    return AppendEntriesReply(
        sender=sender,
        receiver=receiver,
        term=_get_nonnegative_int(struct, "term"),
        success=success,
        round=_get_nonnegative_int(struct, "round"),
        match_index=_get_nonnegative_int(struct, "matchIndex"),
        conflict_term=0 if success else _get_nonnegative_int(struct, "conflictTerm"),
        conflict_index=0 if success else _get_nonnegative_int(struct, "conflictIndex"),
        why=_get_string(struct, "why"),
    )


def _decode_install_snapshot_reply(struct: Mapping[str, Any], sender: int, receiver: int) -> InstallSnapshotReply:
    return InstallSnapshotReply(
        sender=sender,
        receiver=receiver,
        term=_get_nonnegative_int(struct, "term"),
        round=_get_nonnegative_int(struct, "round"),
        offset=_get_nonnegative_int(struct, "offset"),
        installed=_get_bool(struct, "installed"),
        why=_get_string(struct, "why"),
    )


def _decode_timeout_now_reply(struct: Mapping[str, Any], sender: int, receiver: int) -> TimeoutNowReply:
    return TimeoutNowReply(sender, receiver, _get_nonnegative_int(struct, "term"))


_REPLY_DECODERS: Mapping[str, Callable[[Mapping[str, Any], int, int], Reply]] = {
    "RequestVote": _decode_vote_reply,
    "AppendEntries": _decode_append_reply,
    "InstallSnapshot": _decode_install_snapshot_reply,
    "TimeoutNow": _decode_timeout_now_reply,
}


# Fields


def _get_nonnegative_int(fields: Mapping[str, Any], name: str) -> int:
    value = fields.get(name)
    if type(value) is not int or not 0 <= value <= INT64_MAX:
        raise BadArgument(f"{name} must be an int from 0 to 2^63-1, not {str(value)[:60]!r}")
    return value


def _get_string(fields: Mapping[str, Any], name: str) -> str:
    value = fields.get(name)
    if type(value) is not str:
        raise BadArgument(f"{name} must be a string, not {str(value)[:60]!r}")
    return value


def _get_optional_bool(fields: Mapping[str, Any], name: str) -> bool:
    """Return the value of a boolean field, or False if it is absent."""
    return _get_bool(fields, name) if name in fields else False


def _get_bool(fields: Mapping[str, Any], name: str) -> bool:
    value = fields.get(name)
    if type(value) is not bool:
        raise BadArgument(f"{name} must be a boolean, not {str(value)[:60]!r}")
    return value
