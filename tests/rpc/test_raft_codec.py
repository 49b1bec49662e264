"""Tests of the Raft message codec: round trips, the paper's parameter order, and validation on receipt."""

from typing import Any

import pytest
from hypothesis import given
from hypothesis import strategies as st

from glassraft.errors import BadArgument
from glassraft.raft.configuration import Configuration
from glassraft.raft.messages import (
    AppendEntries,
    AppendEntriesReply,
    Entry,
    InstallSnapshot,
    InstallSnapshotReply,
    LogPosition,
    RequestVote,
    RequestVoteReply,
    SnapshotMeta,
    TimeoutNow,
    TimeoutNowReply,
)
from glassraft.rpc.codec import decode_call, decode_reply, encode_call, encode_reply
from glassraft.rpc.raft_codec import (
    RaftMessageHeader,
    Reply,
    Request,
    decode_request,
    encode_request,
    reply_from_struct,
    reply_to_struct,
)

naturals = st.integers(0, 2**62)
texts = st.text("abc_ é€", max_size=20)


@st.composite
def contexts(draw: st.DrawFn, sender: int = 3) -> RaftMessageHeader:
    digest = draw(st.sampled_from(["", "ab" * 32]))
    return RaftMessageHeader(
        id=draw(texts),
        clock=draw(naturals),
        wall_ms=draw(naturals),
        sender=sender,
        cluster=draw(texts),
        applied=draw(naturals) if digest else 0,
        digest=digest,
    )


@st.composite
def appends(draw: st.DrawFn) -> AppendEntries:
    prev = LogPosition(draw(naturals), draw(naturals))
    terms = sorted(draw(st.lists(st.integers(prev.term, prev.term + 5), max_size=5)))
    commands = st.text(st.characters(exclude_categories=()))
    entries = [
        Entry(prev.index + 1 + i, term, draw(st.sampled_from(["noop", "command"])), draw(commands))
        for i, term in enumerate(terms)
    ]
    return AppendEntries(3, 1, prev.term + 5, prev, tuple(entries), draw(naturals), draw(naturals))


@st.composite
def installs(draw: st.DrawFn) -> InstallSnapshot:
    data = draw(st.binary(max_size=300))
    offset, remaining = draw(st.integers(0, 2**40)), draw(st.integers(0, 2**40))
    voters = draw(st.sets(st.integers(1, 9), min_size=1))
    learners = draw(st.sets(st.integers(1, 9))) - voters
    snapshot = SnapshotMeta(
        LogPosition(draw(naturals), draw(naturals)),
        draw(texts),
        offset + len(data) + remaining,
        draw(texts),
        Configuration(tuple(sorted(voters)), tuple(sorted(learners))),
        draw(naturals),
    )
    return InstallSnapshot(3, 1, draw(naturals), snapshot, offset, data, not remaining, draw(naturals))


install_replies = st.builds(
    InstallSnapshotReply, st.just(3), st.just(1), naturals, naturals, naturals, st.booleans(), texts
)
positions = st.builds(LogPosition, naturals, naturals)
votes = st.builds(RequestVote, st.just(3), st.just(1), naturals, positions, st.just(False), st.booleans(), st.just(0))
pre_votes = st.builds(RequestVote, st.just(3), st.just(1), naturals, positions, st.just(True), st.just(False), naturals)
vote_replies = st.builds(
    RequestVoteReply, st.just(3), st.just(1), naturals, st.booleans(), texts, st.just(False), st.just(0)
)
pre_vote_replies = st.builds(
    RequestVoteReply, st.just(3), st.just(1), naturals, st.booleans(), texts, pre_vote=st.just(True), round=naturals
)
timeout_now_requests = st.builds(TimeoutNow, st.just(3), st.just(1), naturals)
timeout_now_replies = st.builds(TimeoutNowReply, st.just(3), st.just(1), naturals)
append_rejections = st.builds(
    AppendEntriesReply, st.just(3), st.just(1), naturals, st.just(False), naturals, naturals, naturals, naturals, texts
)
append_successes = st.builds(
    AppendEntriesReply,
    st.just(3),
    st.just(1),
    naturals,
    st.just(True),
    naturals,
    naturals,
    st.just(0),
    st.just(0),
    texts,
)


@pytest.mark.thorough
@given(votes | pre_votes | appends() | installs() | timeout_now_requests, contexts())
def test_request_round_trips(message: Request, context: RaftMessageHeader) -> None:
    method, params = decode_call(encode_call(*encode_request(message, context)))
    assert method == type(message).__name__
    assert decode_request(method, params, receiver=1) == (message, context)


@given(
    vote_replies | pre_vote_replies | append_rejections | append_successes | install_replies | timeout_now_replies,
    contexts(),
)
def test_reply_round_trips(reply: Reply, context: RaftMessageHeader) -> None:
    kind = type(reply).__name__.removesuffix("Reply")
    struct = decode_reply(encode_reply(reply_to_struct(reply, context)))
    assert reply_from_struct(kind, struct, receiver=1) == (reply, context)


CONTEXT = RaftMessageHeader(id="n3-7", clock=12, wall_ms=1_700_000_000_000, sender=3, cluster="c1")
VOTE = RequestVote(3, 1, 5, LogPosition(4, 17))
APPEND = AppendEntries(3, 1, 5, LogPosition(4, 17), (Entry(18, 5, "command", '{"op":"Submit"}'),), 16, 9)


def test_vote_and_append_parameters_follow_paper_order() -> None:
    method, params = encode_request(VOTE, CONTEXT)
    assert (method, params[:4]) == ("RequestVote", (5, 3, 17, 4))
    method, params = encode_request(APPEND, CONTEXT)
    assert (method, params[:4], params[5]) == ("AppendEntries", (5, 3, 17, 4), 16)
    assert params[4] == '[[18,5,"command",15]]{"op":"Submit"}'
    assert params[6]["round"] == 9


SNAPSHOT = SnapshotMeta(LogPosition(4, 17), "n3-4-17", 8, "ab", Configuration((1, 2, 3)), 0)
INSTALL = InstallSnapshot(3, 1, 5, SNAPSHOT, 4, b"4567", True, 9)


def test_install_snapshot_parameters_follow_paper_order() -> None:
    method, params = encode_request(INSTALL, CONTEXT)
    assert (method, params[:7]) == ("InstallSnapshot", (5, 3, 17, 4, 4, b"4567", True))
    struct = params[7]
    assert (struct["snapshot"], struct["size"], struct["sha256"], struct["round"]) == ("n3-4-17", 8, "ab", 9)


@pytest.mark.parametrize(
    ("at", "value", "named"),
    [
        (0, -1, "term"),
        (1, 4, "leaderId is 4"),
        (2, "x", "lastIncludedIndex"),
        (4, 6, "does not match a snapshot of 8"),
        (5, "4567", "InstallSnapshot takes"),
        (5, b"45", "does not match a snapshot of 8"),
        (6, False, "does not match a snapshot of 8"),
        (6, 1, "done must be a boolean"),
        (7, {"configuration": "{}"}, "configuration"),
        (7, {"sha256": 3}, "sha256"),
        (7, {"size": "8"}, "size"),
    ],
)
def test_invalid_install_snapshot_is_rejected(at: int, value: Any, named: str) -> None:
    _, sent = encode_request(INSTALL, CONTEXT)
    params = [*sent]
    params[at] = {**sent[7], **value} if at == 7 else value
    with pytest.raises(BadArgument, match=named):
        decode_request("InstallSnapshot", params, receiver=1)


def vote_params(**changes: Any) -> list[Any]:
    _, params = encode_request(VOTE, CONTEXT)
    named = dict(zip(["term", "candidateId", "lastLogIndex", "lastLogTerm", "struct"], params, strict=True))
    return list({**named, **changes}.values())


def append_params(**changes: Any) -> list[Any]:
    _, params = encode_request(APPEND, CONTEXT)
    names = ["term", "leaderId", "prevLogIndex", "prevLogTerm", "entries", "leaderCommit", "struct"]
    return list({**dict(zip(names, params, strict=True)), **changes}.values())


@pytest.mark.parametrize(
    ("changes", "named"),
    [
        ({"term": -1}, "term"),
        ({"term": 2**63}, "term"),
        ({"term": True}, "term"),
        ({"term": "5"}, "term"),
        ({"candidateId": 4}, "candidateId is 4, but the struct's sender is 3"),
        ({"lastLogIndex": 1.5}, "lastLogIndex"),
        ({"lastLogTerm": None}, "lastLogTerm"),
        ({"struct": []}, "struct"),
        ({"struct": {}}, "id must be a string"),
        ({"struct": {**CONTEXT.to_struct(), "clock": "x"}}, "clock"),
        ({"struct": {**CONTEXT.to_struct(), "wallMs": -1}}, "wallMs"),
        ({"struct": {**CONTEXT.to_struct(), "cluster": 1}}, "cluster"),
        ({"struct": {**CONTEXT.to_struct(), "applied": "1"}}, "applied"),
    ],
)
def test_invalid_request_vote_is_rejected(changes: dict[str, Any], named: str) -> None:
    with pytest.raises(BadArgument, match=named):
        decode_request("RequestVote", vote_params(**changes), 1)


@pytest.mark.parametrize(
    "entries",
    [
        "",
        "{}",
        "null",
        "[" * 100_000,
        "[[18]]",
        "[{}]",
        '[["18",5,"noop",""]]',
        '[[18,5,"noop",""],[18,5,"noop",""]]',
        '[[18,5,"noop",""],[20,5,"noop",""]]',
        '[[19,5,"noop",""]]',
        '[[18,6,"noop",""]]',
        '[[18,3,"noop",""]]',
        '[[18,5,"noop",""],[19,4,"noop",""]]',
        '[[18,5,"joke",""]]',
        '[[18,5,["noop"],""]]',
        '[[18,5,"noop",null]]',
        '[[18,true,"noop",""]]',
        '[[18,5,"noop","",0]]',
        '[[18,5,"noop",""]]{}',
        '[[18,5,"command",3]]{}',
        '[[18,5,"command",1]]{}',
        '[[18,5,"command",-1]]{}',
        '[[18,5,"command",2],[19,5,"command",1]]{}',
    ],
)
def test_malformed_or_inconsistent_entries_are_rejected(entries: str) -> None:
    with pytest.raises(BadArgument, match="entries"):
        decode_request("AppendEntries", append_params(entries=entries), 1)


@pytest.mark.parametrize(
    ("changes", "named"),
    [
        ({"leaderId": 1}, "leaderId"),
        ({"entries": []}, "entries must be a string"),
        ({"leaderCommit": -1}, "leaderCommit"),
        ({"struct": CONTEXT.to_struct()}, "round"),
    ],
)
def test_invalid_append_entries_is_rejected(changes: dict[str, Any], named: str) -> None:
    with pytest.raises(BadArgument, match=named):
        decode_request("AppendEntries", append_params(**changes), 1)


def test_message_of_wrong_kind_is_rejected() -> None:
    with pytest.raises(BadArgument, match="takes term, candidateId"):
        decode_request("RequestVote", append_params(), 1)
    with pytest.raises(BadArgument, match="takes term, leaderId"):
        decode_request("AppendEntries", vote_params(), 1)
    with pytest.raises(BadArgument, match="takes term, leaderId and a struct"):
        decode_request("TimeoutNow", vote_params(), 1)
    with pytest.raises(BadArgument, match="'Submit' is not a Raft RPC"):
        decode_request("Submit", [], 1)
    with pytest.raises(BadArgument, match="'Submit' is not a Raft RPC"):
        reply_from_struct("Submit", {}, 1)
    with pytest.raises(BadArgument, match="must be a struct"):
        reply_from_struct("RequestVote", "yes", 1)
    with pytest.raises(BadArgument, match="success"):
        reply_from_struct("AppendEntries", reply_to_struct(RequestVoteReply(3, 1, 5, True), CONTEXT), 1)
    with pytest.raises(BadArgument, match="voteGranted"):
        reply_from_struct("RequestVote", reply_to_struct(AppendEntriesReply(3, 1, 5, True, 1), CONTEXT), 1)


def test_batch_of_10000_entries_round_trips() -> None:
    """The batch is a leader's largest. This is not a benchmark; it only guards against superlinear running time."""
    entries = tuple(Entry(i, 5, "command", '{"op":"Submit","a":"' + "x" * 200 + '"}') for i in range(18, 10_018))
    message = AppendEntries(3, 1, 5, LogPosition(4, 17), entries, 16, 9)
    method, params = decode_call(encode_call(*encode_request(message, CONTEXT)))
    assert decode_request(method, params, 1)[0] == message


def test_idle_period_is_carried_by_the_header() -> None:
    header = RaftMessageHeader("id", 1, 1, 3, "c", idle=(9, 2**40))
    method, params = encode_request(AppendEntries(3, 2, 4, LogPosition(4, 9), (), 9, 1), header)
    assert decode_request(*decode_call(encode_call(method, params)), 2)[1].idle == (9, 2**40)


@pytest.mark.parametrize(("receiver", "expected"), [(2, LogPosition(4, 9)), (1, None)])
def test_lost_entry_notice_reaches_only_its_addressee(receiver: int, expected: LogPosition | None) -> None:
    header = RaftMessageHeader("id", 1, 1, 3, "c", 5, "ab" * 32, lost_entry=LogPosition(4, 9))
    method, params = encode_request(AppendEntries(3, 2, 4, LogPosition(4, 9), (), 5, 1), header)
    assert decode_request(*decode_call(encode_call(method, params)), receiver)[1].lost_entry == expected


def test_need_for_snapshot_survives_round_trip() -> None:
    header = RaftMessageHeader("id", 1, 1, 3, "c", machine_version=3, needs_snapshot=True)
    struct = decode_reply(encode_reply(reply_to_struct(AppendEntriesReply(3, 2, 4, True, 1, 9), header)))
    assert reply_from_struct("AppendEntries", struct, 2)[1] == header
