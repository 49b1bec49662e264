"""The schema of the event log: every event type, with the names, types and meanings of its fields.

Tests validate real runs against this schema, and docs/events.md is generated from it. Declare a new event type
here before you write it to the log.
"""

from collections.abc import Callable, Mapping
from dataclasses import dataclass


@dataclass(frozen=True, slots=True)
class Field:
    """The schema of one event field: its type (a key of `FIELD_VALIDATORS_BY_TYPE_NAME`), its description and
    whether it is optional."""

    type: str
    help: str
    optional: bool = False


@dataclass(frozen=True, slots=True)
class EventType:
    """The schema of one event type. `fields` lists its own fields in written order, omitting the common ones."""

    name: str
    fields: Mapping[str, Field]
    help: str


@dataclass(frozen=True, slots=True)
class FieldValueType:
    """A data type that event fields can have: its description, and a predicate that checks a parsed JSON value."""

    help: str
    accepts: Callable[[object], bool]


def _is_int(value: object) -> bool:
    return isinstance(value, int) and not isinstance(value, bool)


def _is_number(value: object) -> bool:
    return isinstance(value, int | float) and not isinstance(value, bool)


def _is_string(value: object) -> bool:
    return isinstance(value, str)


def _make_list_validator(accepts: Callable[[object], bool]) -> Callable[[object], bool]:
    return lambda value: isinstance(value, list) and all(accepts(item) for item in value)


def _make_tuple_validator(*columns: Callable[[object], bool]) -> Callable[[object], bool]:
    def accepts(value: object) -> bool:
        return (
            isinstance(value, list)
            and len(value) == len(columns)
            and all(column(item) for column, item in zip(columns, value, strict=True))
        )

    return accepts


def _make_node_id_map_validator(accepts: Callable[[object], bool]) -> Callable[[object], bool]:
    return lambda value: (
        isinstance(value, dict)
        and all(isinstance(key, str) and key.isdecimal() and accepts(item) for key, item in value.items())
    )


STUDENT_REASON = "student"
"""The `why` of the events that a student's Raft causes. The lab sees what that code did, but not why."""

RAFT_ROLES = ("follower", "candidate", "leader")
_is_log_position = _make_tuple_validator(_is_int, _is_int)

FIELD_VALIDATORS_BY_TYPE_NAME: Mapping[str, FieldValueType] = {
    "int": FieldValueType("an integer", _is_int),
    "float": FieldValueType("a number", _is_number),
    "str": FieldValueType("a string", _is_string),
    "bool": FieldValueType("true or false", lambda value: isinstance(value, bool)),
    "role": FieldValueType('"follower", "candidate" or "leader"', lambda value: value in RAFT_ROLES),
    "id?": FieldValueType("a node ID, or null", lambda value: value is None or _is_int(value)),
    "ids": FieldValueType("a list of node IDs", _make_list_validator(_is_int)),
    "indexes": FieldValueType("a list of log indexes", _make_list_validator(_is_int)),
    "names": FieldValueType('{"id": "host:port"}', _make_node_id_map_validator(_is_string)),
    "position": FieldValueType("[term, index] of an entry", _is_log_position),
    "runs": FieldValueType(
        "the log, grouped by term: [[first index, last index, term], ...]",
        _make_list_validator(_make_tuple_validator(_is_int, _is_int, _is_int)),
    ),
    "peers": FieldValueType('{"id": [nextIndex, matchIndex]}', _make_node_id_map_validator(_is_log_position)),
    "configurations": FieldValueType(
        "[[index of the configuration entry, voters, learners], ...]",
        _make_list_validator(
            _make_tuple_validator(_is_int, _make_list_validator(_is_int), _make_list_validator(_is_int))
        ),
    ),
    "repair": FieldValueType(
        '{"stage": text, "cause": text, "detail": text} with an optional "copy", or {} if there is none',
        lambda value: isinstance(value, dict) and set(value) - {"copy"} in (set(), {"stage", "cause", "detail"}),
    ),
    "settings": FieldValueType(
        '{"name": a number, true or false}',
        lambda value: (
            isinstance(value, dict) and all(isinstance(each, bool) or _is_number(each) for each in value.values())
        ),
    ),
    "ways": FieldValueType(
        "[[from, to, delay in ms, percent lost], ...]",
        _make_list_validator(_make_tuple_validator(_is_int, _is_int, _is_int, _is_int)),
    ),
    "entries": FieldValueType(
        "[[index, term, kind, operation], ...]",
        _make_list_validator(_make_tuple_validator(_is_int, _is_int, _is_string, _is_string)),
    ),
    "causes": FieldValueType(
        "[[index, number of job state changes, cause, name], ...]",
        _make_list_validator(_make_tuple_validator(_is_int, _is_int, _is_string, _is_string)),
    ),
    "attempts": FieldValueType(
        "[[position in `jobs`, attempt number], ...]", _make_list_validator(_make_tuple_validator(_is_int, _is_int))
    ),
    "moves": FieldValueType(
        "[[job ID, old state, new state], ...]",
        _make_list_validator(
            _make_tuple_validator(lambda job: _is_int(job) or _is_string(job), _is_string, _is_string)
        ),
    ),
}

COMMON_EVENT_FIELDS: Mapping[str, Field] = {
    "ts": Field("float", "the node's wall clock, in seconds since the epoch"),
    "mono": Field("float", "the monotonic clock, in seconds; comparable only within one process"),
    "clock": Field("int", "the Lamport clock; sorting by (clock, node, seq) gives a causal order"),
    "node": Field("int", "the ID of the node that wrote the event"),
    "seq": Field("int", "the node's event counter; increases by one and continues across restarts"),
    "event": Field("str", "the event type"),
    "term": Field("int", "the node's currentTerm after the event"),
    "why": Field(
        "str",
        "the name of the Raft rule that caused the event, or the reason for a lost message; "
        '"student" if the node runs a Raft from the lab',
        optional=True,
    ),
    "omitted": Field("int", "the gap in `seq` before this line, if `log_heartbeats` is off", optional=True),
}

FIELDS_BY_MESSAGE_KIND: Mapping[str, Mapping[str, Field]] = {
    "RequestVote": {
        "last": Field("position", "[lastLogTerm, lastLogIndex]"),
        "pre_vote": Field(
            "bool", "true for a PreVote, which only asks whether the vote would be granted", optional=True
        ),
        "transfer": Field("bool", "true if the election is part of a leadership transfer", optional=True),
    },
    "RequestVoteReply": {
        "granted": Field("bool", "whether the vote was granted"),
        "pre_vote": Field("bool", "true for a reply to a PreVote, which is not binding", optional=True),
    },
    "AppendEntries": {
        "prev": Field("position", "[prevLogTerm, prevLogIndex]"),
        "count": Field("int", "the number of entries; 0 for a heartbeat"),
        "first": Field("int", "the index of the first entry"),
        "commit": Field("int", "leaderCommit, the leader's commitIndex"),
        "round": Field("int", "a counter that matches the reply to this request"),
    },
    "AppendEntriesReply": {
        "success": Field("bool", "whether the follower accepted the request"),
        "round": Field("int", "the `round` of the request"),
        "match": Field("int", "on success, the last index at which the logs are known to match", optional=True),
        "conflict": Field(
            "position",
            "on rejection, the conflicting term (0 if the log is too short) and the index to retry from (§5.3)",
            optional=True,
        ),
    },
    "InstallSnapshot": {
        "last": Field("position", "[lastIncludedTerm, lastIncludedIndex]"),
        "snapshot": Field("str", "the snapshot's ID"),
        "size": Field("int", "the snapshot's size in bytes"),
        "offset": Field("int", "the byte offset of this chunk"),
        "count": Field("int", "the size of this chunk in bytes"),
        "done": Field("bool", "whether this is the last chunk"),
        "round": Field("int", "a counter that matches the reply to this request"),
    },
    "InstallSnapshotReply": {
        "offset": Field("int", "the byte offset that the follower expects next"),
        "installed": Field("bool", "whether the follower has everything that the snapshot covers"),
        "round": Field("int", "the `round` of the request"),
    },
    "TimeoutNow": {},
    "TimeoutNowReply": {},
}
"""The additional fields of `send` and `receive` events, by message kind."""

_MESSAGE_TERM_FIELD = {"msg_term": Field("int", "the message's term", optional=True)}


_SNAPSHOT_EVENT_FIELDS = {
    "index": Field("int", "the index of the last entry that the snapshot covers"),
    "base_term": Field("int", "that entry's term"),
    "id": Field("str", "the snapshot's ID"),
    "size": Field("int", "the snapshot's size in bytes"),
}


def _index_event_types_by_name(*types: EventType) -> Mapping[str, EventType]:
    return {each.name: each for each in types}


EVENT_TYPES: Mapping[str, EventType] = _index_event_types_by_name(
    EventType(
        "start",
        {
            "pid": Field("int", "the process ID"),
            "version": Field("str", "Glassraft's version"),
            "host": Field("str", "the host that the node listens on"),
            "port": Field("int", "the port that the node listens on"),
            "cluster": Field("str", "the cluster's name"),
            "members": Field("ids", "the voters"),
            "names": Field("names", "the voters' addresses"),
            "reason": Field("str", "why the node started"),
            "last_run": Field(
                "str",
                'how the previous run ended, if known: "clean", "failed", "abrupt" (it logged no `stop`) or "repair" '
                "(the same process continues)",
                optional=True,
            ),
        },
        "The node's process started, or resumed serving after a repair.",
    ),
    EventType(
        "state",
        {
            "role": Field("role", "the node's role"),
            "voted_for": Field("id?", "votedFor: the candidate that the node voted for in this term"),
            "leader_id": Field("id?", "the leader that the node knows of"),
            "commit_index": Field("int", "commitIndex: the highest index known to be committed"),
            "last_applied": Field("int", "lastApplied: the highest index applied to the state machine"),
            "last_log_index": Field("int", "the index of the last entry"),
            "last_log_term": Field("int", "the term of the last entry"),
            "first_log_index": Field("int", "the index of the first entry that has not been compacted"),
            "base_term": Field("int", "the term of the last compacted entry, or 0", optional=True),
            "log": Field("runs", "the terms of all entries in the log"),
            "peers": Field("peers", "on a leader, each peer's replication progress; otherwise empty"),
            "members": Field("ids", "the voters"),
            "learners": Field("ids", "the learners, which receive entries but do not vote", optional=True),
            "configurations": Field(
                "configurations",
                "the configurations in the log and the one before them; the last is in effect",
                optional=True,
            ),
            "votes": Field("ids", "on a candidate, the nodes that have voted for it", optional=True),
            "settings": Field("settings", "the node's Raft settings (glassraft/raft/settings.py)", optional=True),
            "pid": Field("int", "the process ID"),
            "cut": Field("ids", "the peers cut off by fault injection, as in `links`", optional=True),
            "ways": Field("ways", "the injected delay and loss, as in `links`", optional=True),
            "slow_index": Field("int", "the entry of the `slow_replication` in progress", optional=True),
            "cluster_id": Field("str", "the cluster's ID, which distinguishes runs in one directory", optional=True),
            "repair": Field("repair", "the repair in progress, as in the `State` RPC", optional=True),
        },
        "The node's full state. It is written at the start of every file, after each `start` and periodically, "
        "so that replay can begin there.",
    ),
    EventType(
        "links",
        {
            "cut": Field("ids", "the peers from which the node is now cut off in both directions"),
            "ways": Field(
                "ways", "the faults on the node's links, per direction; a cut link has 100 % loss", optional=True
            ),
        },
        "Fault injection cut, delayed, degraded or healed links, in one or both directions. A fault applies if "
        "either end of the link has it.",
    ),
    EventType(
        "submission",
        {
            "request": Field("str", "the request's ID, which a retry repeats"),
            "index": Field("int", "the index of its entry"),
        },
        "The leader appended the entry of a `SubmitSlowly` request, whether or not it delays that entry.",
    ),
    EventType(
        "slow_replication",
        {
            "index": Field("int", "the index of the delayed entry"),
            "over": Field("bool", "true if the fault has ended; `why` gives the reason"),
            "next": Field("int", "the follower that gets the entry next", optional=True),
            "wait_s": Field("float", "the seconds until then", optional=True),
            "held": Field("bool", "true if those seconds do not pass, because a window is paused", optional=True),
        },
        "Fault injection makes the leader send an entry to one follower at a time. Each step has an event.",
    ),
    EventType(
        "remark",
        {"text": Field("str", "the comment")},
        "A comment from a scenario's script. It occurs only in recordings of scenarios.",
    ),
    EventType(
        "fault",
        {
            "kind": Field("str", '"kill", "pause", "resume" or "damage"'),
            "text": Field("str", "what is damaged, or the reason for an exit that was not requested", optional=True),
            "process": Field("int", "in launcher.jsonl, the process ID", optional=True),
            "indexes": Field("indexes", "the damaged log entries", optional=True),
        },
        "The simulator or the launcher acted on the node, which cannot log that itself. "
        "It occurs only in recordings of scenarios and in launcher.jsonl.",
    ),
    EventType(
        "lab_call",
        {"method": Field("str", '"persist" or "reset_election_timer"')},
        "A student's handler called this method. It occurs only in the runs that the lab's grader records.",
    ),
    EventType(
        "lab_verdict",
        {
            "check": Field("str", 'the ID of the check that failed, or "" in a playground'),
            "rule": Field("str", "the broken rule"),
            "section": Field("str", "where the rule is stated, such as `§5.4.2`"),
            "explanation": Field("str", "what the student's code did"),
            "file": Field("str", "the name of the student's file"),
            "line": Field("int", "the line that is responsible, if it is known", optional=True),
            "line_text": Field("str", "the text of that line", optional=True),
        },
        "The lab found that a student's Raft broke a rule on this node. It is the last event of the run.",
    ),
    EventType(
        "stop",
        {
            "reason": Field("str", "what requested the shutdown, or the error"),
            "failed": Field("bool", "whether an error ended the node; absent before version 0.5.0", optional=True),
        },
        "The node's process is about to exit.",
    ),
    EventType(
        "role",
        {
            "role": Field("role", "the new role"),
            "was": Field("role", "the previous role"),
            "leader_id": Field("id?", "the leader that the node knows of"),
        },
        "The node changed its role (§5.1).",
    ),
    EventType(
        "term",
        {"was": Field("int", "the previous term")},
        "The node increased currentTerm to `term` and cleared votedFor (§5.1).",
    ),
    EventType(
        "vote",
        {
            "candidate": Field("int", "the node that requested the vote"),
            "granted": Field("bool", "whether the vote was granted"),
        },
        "The node granted or denied a vote. A candidate also logs its vote for itself (§5.2, §5.4.1).",
    ),
    EventType(
        "votes",
        {
            "granted": Field("ids", "the nodes that granted their vote"),
            "refused": Field("ids", "the nodes that denied it"),
            "needed": Field("int", "the size of a majority"),
        },
        "A candidate's current vote count (§5.2).",
    ),
    EventType(
        "pre_vote",
        {
            "candidate": Field("int", "the node that requested the vote"),
            "granted": Field("bool", "whether the vote would be granted"),
            "for_term": Field("int", "the term of the proposed election"),
        },
        "The node responded to a PreVote (diss. §9.6). Its currentTerm and votedFor do not change.",
    ),
    EventType(
        "pre_votes",
        {
            "for_term": Field("int", "the term of the proposed election"),
            "granted": Field("ids", "the nodes that granted the PreVote"),
            "refused": Field("ids", "the nodes that denied it"),
            "needed": Field("int", "the size of a majority"),
        },
        "The PreVote count of a node whose election timeout elapsed. The node keeps its role and "
        "term, and becomes a candidate once a majority has granted the PreVote (diss. §9.6).",
    ),
    EventType(
        "leader",
        {"leader_id": Field("id?", "the leader")},
        "The node recognised the leader of its term, or lost contact with it (null).",
    ),
    EventType(
        "timer",
        {"kind": Field("str", '"election"'), "duration": Field("float", "the timeout in seconds")},
        "The node reset its election timer.",
    ),
    EventType(
        "append",
        {"entries": Field("entries", 'the new entries; kind is "noop", "command" or "configuration"')},
        "The node appended entries to its log (§5.3).",
    ),
    EventType(
        "truncate",
        {"from": Field("int", "the first deleted index"), "last": Field("int", "the last deleted index")},
        "The node deleted entries that conflict with the leader's log (§5.3).",
    ),
    EventType(
        "commit",
        {
            "index": Field("int", "the new commitIndex"),
            "was": Field("int", "the previous commitIndex"),
            "holders": Field("ids", "on a leader, the nodes that store the entry", optional=True),
        },
        "The node advanced commitIndex (§5.3, §5.4.2).",
    ),
    EventType(
        "apply",
        {
            "first": Field("int", "the first applied index"),
            "last": Field("int", "the last applied index"),
            "jobs": Field(
                "moves", 'the resulting job state changes; "" is the state before submission and after deletion'
            ),
            "causes": Field(
                "causes",
                "the entry and cause of each run of `jobs`; the name is a submission's task, a claim's worker, or "
                '"timeout" or "crash" for such a failure',
                optional=True,
            ),
            "attempts": Field("attempts", "the attempt of each job that had failed before", optional=True),
        },
        "The node applied committed entries to its state machine, the job queue.",
    ),
    EventType(
        "schedule",
        {
            "schedule": Field("str", "the schedule's name"),
            "what": Field("str", '"set", "dropped", "fired", "skipped" or "refused"'),
            "due_ms": Field(
                "int", "when the run was due or, for `set`, is next due; absent for a manual run", optional=True
            ),
            "job": Field("str", "the job that was submitted", optional=True),
            "reason": Field("str", "why the run was skipped or rejected", optional=True),
        },
        "An applied entry changed or ran a periodic job (schedule).",
    ),
    EventType(
        "trouble",
        {
            "about": Field("str", "the subject, such as `clock of n2`, `room on n1` or `time zone Mars/Base`"),
            "text": Field("str", "the problem and its remedy"),
            "over": Field("bool", "true if the problem has ended, false if it has begun"),
        },
        "A health warning: the node keeps running, but an operator should act.",
    ),
    EventType(
        "damage",
        {
            "file": Field("str", '"raft" (the log, term and vote) or "queue" (the state machine)'),
            "text": Field("str", "what is damaged, and how it was detected"),
        },
        "The node found damage in one of its own files.",
    ),
    EventType(
        "repair",
        {
            "stage": Field("str", '"waiting", "removed", "rejoining", "snapshot", "replay", "compact" or "done"'),
            "text": Field("str", "what the node is doing or waiting for"),
        },
        "The repair of a damaged node reached a new stage.",
    ),
    EventType(
        "batch",
        {
            "batch": Field("str", "the batch's name"),
            "what": Field("str", '"opened", "closed", "finished" or "pruned"'),
            "jobs": Field("int", "the number of jobs in a finished batch", optional=True),
            "bad": Field("int", "the number of those jobs that are dead or cancelled", optional=True),
        },
        "An applied entry changed the state of a batch of jobs.",
    ),
    EventType(
        "bulk",
        {
            "bulk": Field("str", "the operation's ID"),
            "op": Field("str", '"Cancel", "Retry" or "Purge"'),
            "what": Field("str", '"began" or "done"'),
            "changed": Field("int", "the number of jobs cancelled, retried or purged"),
            "refused": Field("int", "the number of jobs that could not be changed"),
        },
        "An applied entry started or finished a bulk operation.",
    ),
    EventType(
        "compact",
        {
            "first": Field("int", "the index of the first entry that has not been compacted"),
            "was": Field("int", "the previous value of `first`"),
            "base_term": Field("int", "the term of the last compacted entry"),
        },
        "Log compaction: the node discarded entries whose effects are stored in the queue's file (§7).",
    ),
    EventType("snapshot", _SNAPSHOT_EVENT_FIELDS, "The node took a snapshot of its queue to send to a follower (§7)."),
    EventType(
        "doubt",
        _SNAPSHOT_EVENT_FIELDS,
        "A follower requested a fully sent snapshot again. It may be damaged, so the leader will take a new one (§7).",
    ),
    EventType(
        "install",
        {**_SNAPSHOT_EVENT_FIELDS, "keeps_log": Field("bool", "whether the entries after the snapshot were kept")},
        "The node installed the leader's snapshot, which replaces its queue and its log up to `index` (§7).",
    ),
    EventType(
        "progress",
        {
            "peer": Field("int", "the follower"),
            "next": Field("int", "its nextIndex"),
            "match": Field("int", "its matchIndex"),
        },
        "The leader updated nextIndex or matchIndex for a follower.",
    ),
    EventType(
        "catch_up",
        {
            "peer": Field("int", "the learner"),
            "round": Field("int", "the number of the round, starting at 1"),
            "took": Field(
                "float", "the seconds that the learner needed to store the entries that existed when the round began"
            ),
            "enough": Field("bool", "whether that was fast enough for promotion to voter"),
        },
        "On a leader: a learner completed a round of catching up (diss. §4.2.1).",
    ),
    EventType(
        "send",
        {
            "to": Field("int", "the receiver"),
            "kind": Field("str", "the message type"),
            "id": Field("str", "the message's ID, which its `receive` or `lost` event repeats"),
            **_MESSAGE_TERM_FIELD,
        },
        "The node sent a message. The event also has the [message's fields](#message-fields).",
    ),
    EventType(
        "receive",
        {
            "from": Field("int", "the sender"),
            "kind": Field("str", "the message type"),
            "id": Field("str", "the ID from the `send` event"),
            "sent": Field("int", "the sender's Lamport clock"),
            "sent_ts": Field("float", "the sender's wall clock, in seconds"),
            **_MESSAGE_TERM_FIELD,
        },
        "The node received a message. The event repeats the message's fields, in case the sender was killed "
        "before it logged the `send`.",
    ),
    EventType(
        "lost",
        {
            "to": Field("int", "the intended receiver"),
            "kind": Field("str", "the message type"),
            "id": Field("str", "the ID from the `send` event"),
            "unnoticed": Field(
                "bool", "in a scenario: the message was a reply, or its sender is not running", optional=True
            ),
        },
        "The sender gave up on a message. `why` gives the reason.",
    ),
    EventType(
        "answer",
        {
            "method": Field("str", "the method called"),
            "ms": Field("float", "the time from request to response, in milliseconds"),
            "outcome": Field("str", '"ok" or the fault\'s name'),
            "index": Field("int", "the index of the request's log entry", optional=True),
            "jobs": Field("int", "the number of jobs that the request concerned", optional=True),
        },
        "The node responded to a client's request.",
    ),
    EventType(
        "transfer",
        {
            "target": Field("int", "the intended new leader"),
            "state": Field("str", '"begun", "done" (another node is the leader) or "given up"'),
        },
        "A leadership transfer started or ended. The leader accepts no commands during a transfer (diss. §3.10).",
    ),
    EventType(
        "membership",
        {
            "members": Field("ids", "the voters"),
            "learners": Field("ids", "the learners, which receive entries but do not vote"),
            "index": Field("int", "the index of the configuration entry"),
        },
        "The node's configuration changed, because a configuration entry was appended or deleted (diss. §4.1).",
    ),
)


def validate_event(event: Mapping[str, object]) -> list[str]:
    """Return one message for each violation of the schema in a parsed event, or an empty list if it is valid.

    An unknown event type counts as a violation, which suits tests. Readers of the log ignore such events instead.
    """
    errors = _validate_fields("", COMMON_EVENT_FIELDS, event)
    name = event.get("event")
    if not isinstance(name, str) or name not in EVENT_TYPES:
        return [*errors, f"unknown event {name!r}"]
    fields = dict(EVENT_TYPES[name].fields)
    if name in ("send", "receive"):
        fields.update(FIELDS_BY_MESSAGE_KIND.get(str(event.get("kind")), {}))
    errors += _validate_fields(f"{name}: ", fields, event)
    unknown = [field for field in event if field not in COMMON_EVENT_FIELDS and field not in fields]
    return errors + [f"{name}: unknown field {field!r}" for field in unknown]


def _validate_fields(prefix: str, fields: Mapping[str, Field], event: Mapping[str, object]) -> list[str]:
    errors = []
    for name, field in fields.items():
        if name not in event:
            if not field.optional:
                errors.append(f"{prefix}{name} is missing")
        elif not FIELD_VALIDATORS_BY_TYPE_NAME[field.type].accepts(event[name]):
            errors.append(f"{prefix}{name} is {event[name]!r}, not {FIELD_VALIDATORS_BY_TYPE_NAME[field.type].help}")
    return errors
