"""Explanations of why a node denied a vote or rejected entries, and why a candidate is missing a vote."""

from collections.abc import Callable, Mapping
from typing import Final, NamedTuple

from glassraft.events import MessageRecord
from glassraft.events.messages import AppendEntries, AppendEntriesReply, InstallSnapshot, RequestVote, RequestVoteReply
from glassraft.events.replay import VoterState
from glassraft.explain.cluster_state import ClusterState
from glassraft.explain.node_id_formatting import Answer, Condition, build_answer
from glassraft.explain.observations import for_student_code, observe_message, observe_node

# Denied votes and rejected entries


class RaftReceiverRuleWording(NamedTuple):
    """A condition that a node checks before accepting a Raft RPC: its wording for users, and its paper section."""

    description: str
    section: str
    format_compared_values: Callable[[MessageRecord | None, MessageRecord], str]
    """A function that formats the values that the node compared, from the request (None if unknown) and the reply."""


def _format_compared_terms(request: MessageRecord | None, reply: MessageRecord) -> str:
    own = f"n{reply.src} is in term {reply.term}"
    return f"term {request.term}; {own}" if request else own


def _format_compared_last_log_entries(request: MessageRecord | None, reply: MessageRecord) -> str:
    own = f"n{reply.src} has {_format_log_position(reply.voter.last)}" if reply.voter else ""
    return f"{_format_log_position(request.contents_as(RequestVote).last)}; {own}" if request and own else own


def _describe_log_comparison(request: MessageRecord | None, reply: MessageRecord) -> str:
    """Describe why the voter's log is more up to date: a later last term, or else a greater length (§5.4.1)."""
    if request is None or reply.voter is None:
        return f"n{reply.src}'s log is more up to date"
    term = request.contents_as(RequestVote).last.term
    if reply.voter.last[0] > term:
        return f"n{reply.src}'s log ends in a later term"
    return f"Both logs end in term {term}, and n{reply.src}'s is longer"


def _format_voted_for(request: MessageRecord | None, reply: MessageRecord) -> str:
    voted = reply.voter.voted_for if reply.voter else None
    return f"votedFor n{voted}" if voted else ""


def _format_known_leader(request: MessageRecord | None, reply: MessageRecord) -> str:
    leader = reply.voter.leader_id if reply.voter else None
    return f"its leader is n{leader}" if leader else ""


def _format_log_conflict(request: MessageRecord | None, reply: MessageRecord) -> str:
    term, index = reply.contents_as(AppendEntriesReply).conflict or (0, 0)
    conflict = f"has term {term} from {index}" if term else f"log ends at {index - 1}"
    return f"needs {_format_log_position(request.contents_as(AppendEntries).prev)}; {conflict}" if request else conflict


def _format_as_empty_string(request: MessageRecord | None, reply: MessageRecord) -> str:
    return ""


STALE_TERM_RULE_WORDING: Final = RaftReceiverRuleWording(
    "the request's term is not stale", "§5.1", _format_compared_terms
)
LOG_UP_TO_DATE_RULE_WORDING: Final = RaftReceiverRuleWording(
    "the candidate's log is up to date", "§5.4.1", _format_compared_last_log_entries
)
COMMON_VOTE_WORDING_BY_RULE: Final[Mapping[str, RaftReceiverRuleWording]] = {
    "term_is_stale": STALE_TERM_RULE_WORDING,
    "knows_its_cluster": RaftReceiverRuleWording(
        "the voter knows the membership", "diss. §4.2.1", _format_as_empty_string
    ),
    "log_reaches_joining": RaftReceiverRuleWording(
        "the voter has caught up since it joined", "diss. §4.2.1", _format_as_empty_string
    ),
    "leader_is_alive": RaftReceiverRuleWording("the voter has no active leader", "diss. §4.2.3", _format_known_leader),
}
VOTE_WORDING_BY_RULE: Final[Mapping[str, RaftReceiverRuleWording]] = {
    **COMMON_VOTE_WORDING_BY_RULE,
    "may_grant_vote": RaftReceiverRuleWording("the voter has not voted for another node", "§5.2", _format_voted_for),
    "candidate_log_is_up_to_date": LOG_UP_TO_DATE_RULE_WORDING,
}
PRE_VOTE_WORDING_BY_RULE: Final[Mapping[str, RaftReceiverRuleWording]] = {
    **COMMON_VOTE_WORDING_BY_RULE,
    "may_grant_pre_vote": RaftReceiverRuleWording("the proposed term is higher", "diss. §9.6", _format_compared_terms),
    "candidate_log_is_up_to_date": LOG_UP_TO_DATE_RULE_WORDING,
}
APPEND_ENTRIES_WORDING_BY_RULE: Final[Mapping[str, RaftReceiverRuleWording]] = {
    "term_is_stale": STALE_TERM_RULE_WORDING,
    "log_holds_previous_entry": RaftReceiverRuleWording(
        "the log matches at prevLogIndex", "§5.3", _format_log_conflict
    ),
}
"""The conditions for accepting AppendEntries, in order, by the rule name that a rejection event reports."""


@for_student_code(observe_message)
def why_rejected(moment: ClusterState, message: str) -> Answer:
    """Explain why a request was rejected. `message` is the ID of either the request or its reply."""
    record = moment.messages[message]
    reply = record if record.kind.endswith("Reply") else find_reply(moment, record)
    if reply is None:
        conclusion = f"n{record.dst} has not replied to n{record.src}."
        return Answer(
            f"What did n{record.dst} reply?",
            (Condition("it has received the request", _was_message_received(record)),),
            conclusion,
        )
    request = record if record is not reply else _find_request_for_reply(moment, reply)
    is_pipelined = request is not None and _follows_missing_batch(moment, request, reply)
    return _explain_vote_or_append_reply(moment, request, reply, is_pipelined=is_pipelined)


def _follows_missing_batch(moment: ClusterState, request: MessageRecord, reply: MessageRecord) -> bool:
    """Return True if a rejected request was pipelined behind a batch that the follower had not accepted."""
    if reply.why != "log_holds_previous_entry":
        return False
    replies = [
        find_reply(moment, earlier)
        for earlier in moment.messages.values()
        if (earlier.kind, earlier.src, earlier.dst, earlier.term)
        == ("AppendEntries", request.src, request.dst, request.term)
        if earlier.sent_ts < request.sent_ts and earlier.contents.count
        if earlier.contents_as(AppendEntries).first + earlier.contents.count - 1
        == request.contents_as(AppendEntries).prev.log_index
    ]
    return bool(replies) and not any(
        each and each.contents_as(AppendEntriesReply).success and each.sent_ts <= reply.sent_ts for each in replies
    )


@for_student_code(observe_node)
def why_voted(
    moment: ClusterState, voter: int, candidate: int, rule: str, *, granted: bool, pre_vote: bool = False
) -> Answer:
    """Explain why `voter` has just granted or denied its vote. `rule` names the rule that decided."""
    node = moment.node(voter)
    last_message = node.heard.get(candidate)
    fields = {"granted": granted, "pre_vote": pre_vote}
    voter_state = VoterState((node.last_term, node.last_index), node.voted_for, node.leader_id)
    reply = MessageRecord(
        "", "RequestVoteReply", voter, candidate, node.term, moment.now, fields=fields, why=rule, voter=voter_state
    )
    return _explain_vote_or_append_reply(
        moment, last_message if last_message is not None and last_message.kind == "RequestVote" else None, reply
    )


def _find_checked_rules(
    cluster: ClusterState, request: MessageRecord | None, reply: MessageRecord
) -> Mapping[str, RaftReceiverRuleWording]:
    """Return the rules that the receiver is known to apply to this request, in order."""
    if reply.kind != "RequestVoteReply":
        return APPEND_ENTRIES_WORDING_BY_RULE
    if reply.contents.pre_vote:
        return PRE_VOTE_WORDING_BY_RULE
    # An active leader matters only with check-quorum, and never in a leadership transfer (diss. §4.2.3).
    may_be_transfer = request is None or request.contents_as(RequestVote).transfer
    is_sticky = cluster.node(reply.src).settings.get("check_quorum") and not may_be_transfer
    if is_sticky or reply.why == "leader_is_alive":
        return VOTE_WORDING_BY_RULE
    return {name: rule for name, rule in VOTE_WORDING_BY_RULE.items() if name != "leader_is_alive"}


def _explain_vote_or_append_reply(
    cluster: ClusterState, request: MessageRecord | None, reply: MessageRecord, *, is_pipelined: bool = False
) -> Answer:
    """Explain which checks a request passed and, if it was rejected, which one it failed."""
    is_vote = reply.kind == "RequestVoteReply"
    rules = _find_checked_rules(cluster, request, reply)
    vote = "pre-vote" if reply.contents.pre_vote else "vote"
    action = f"deny n{reply.dst} its {vote}" if is_vote else f"reject n{reply.dst}'s AppendEntries"
    contents = reply.contents
    is_denied_vote = isinstance(contents, RequestVoteReply) and not contents.granted
    if not is_denied_vote and not contents.is_rejection:
        met = tuple(
            Condition(
                rule.description,
                True,
                _format_compared_last_log_entries(request, reply) if rule is LOG_UP_TO_DATE_RULE_WORDING else "",
                rule.section,
            )
            for rule in rules.values()
        )
        question = f"Why did n{reply.src} accept n{reply.dst}'s AppendEntries?"
        if is_vote:
            verb = "would" if reply.contents.pre_vote else "did"
            question = f"Why {verb} n{reply.src} vote for n{reply.dst}?"
        return Answer(question, met, "The request passed every check.")
    question = f"Why did n{reply.src} {action}?"
    if reply.why not in rules:
        return Answer(question, (), f"Unknown. The events of n{reply.src} that give the reason are missing.")
    failed_index = list(rules).index(reply.why)
    rows = [Condition(rule.description, True, section=rule.section) for rule in list(rules.values())[:failed_index]]
    rule = rules[reply.why]
    rows.append(Condition(rule.description, False, rule.format_compared_values(request, reply), rule.section))
    return build_answer(question, rows, _describe_rejection_effect(request, reply, is_pipelined))


def _describe_rejection_effect(request: MessageRecord | None, reply: MessageRecord, is_pipelined: bool) -> str:
    """Return a sentence that explains what follows from a denied vote or a rejected AppendEntries."""
    voter, requester = f"n{reply.src}", f"n{reply.dst}"
    match reply.why:
        case "term_is_stale":
            return f"The request's term is stale. {requester} steps down if the reply's term {reply.term} is new to it."
        case "log_holds_previous_entry" if is_pipelined:
            return f"This batch was pipelined behind one that was late or lost. {requester} sends the entries again."
        case "log_holds_previous_entry":
            return f"The consistency check failed. {requester} lowers nextIndex and retries until the logs match."
        case "candidate_log_is_up_to_date":
            return (
                f"{_describe_log_comparison(request, reply)}, so it may hold committed entries that {requester} lacks."
            )
        case "may_grant_vote":
            return f"{voter} votes at most once per term, so that a term has at most one leader."
        case "leader_is_alive":
            return f"{voter} denies votes while it is in contact with a leader, which prevents needless elections."
        case "may_grant_pre_vote":
            return f"{requester} must try again with a higher term."
        case "log_reaches_joining":
            return f"{voter} does not vote until its log reaches the point at which it joined the cluster."
        case _:
            return f"{voter} does not vote until it has received the cluster's membership."


# Missing votes


@for_student_code(observe_message)
def why_no_vote(moment: ClusterState, message: str) -> Answer:
    """Explain why the RequestVote with this message ID did or did not gain a vote, even after the election."""
    request = moment.messages[message]
    candidate, voter, reply = request.src, request.dst, find_reply(moment, request)
    campaigns = Condition(f"n{candidate} sent RequestVote", True, f"term {request.term}", "§5.2")
    vote = "vote"
    if request.contents.pre_vote:
        vote = "pre-vote"
        campaigns = Condition(f"n{candidate} sent PreVote", True, f"for term {request.term}", "diss. §9.6")
    request_arrived = Condition(f"the request has reached n{voter}", _was_message_received(request), section="§5.2")
    is_granted = None if reply is None else reply.contents_as(RequestVoteReply).granted
    granted = Condition(f"n{voter} granted it", is_granted, section="§5.2")
    reply_arrived = Condition(
        f"the reply has reached n{candidate}", None if reply is None else _was_message_received(reply), section="§5.2"
    )
    if is_granted and reply_arrived.holds:
        return Answer(
            f"Did n{candidate} get n{voter}'s {vote}?", (campaigns, request_arrived, granted, reply_arrived), "Yes."
        )
    rows = [campaigns, request_arrived, granted, reply_arrived]
    if reply is not None and not is_granted:
        rows = [campaigns, request_arrived, *why_rejected(moment, reply.id).conditions]
    return build_answer(
        f"Why does n{candidate} not have n{voter}'s {vote}?",
        rows,
        f"n{voter}: {_describe_vote_request_outcome(moment, voter, request)}.",
    )


def describe_missing_vote(cluster: ClusterState, candidate: int, voter: int, pre_vote: bool) -> str:
    """Return a short phrase that describes why the candidate does not have this voter's vote."""
    request = _find_last_vote_request(cluster, candidate, voter, pre_vote)
    if request is None and _has_message_recorded_before_time(cluster, cluster.node(candidate).timer_started):
        return "request not sent yet"
    return _describe_vote_request_outcome(cluster, voter, request)


def find_votes_in_flight(cluster: ClusterState, candidate: int) -> set[int]:
    """Return the voters whose votes for the candidate's current term are granted but have not arrived."""
    wanted = ("RequestVoteReply", candidate, cluster.node(candidate).term)
    return {
        reply.src
        for reply in cluster.under_way
        if (reply.kind, reply.dst, reply.term) == wanted
        if reply.contents_as(RequestVoteReply).granted and not reply.contents.pre_vote
    }


def is_vote_request_in_flight(cluster: ClusterState, candidate: int, voter: int) -> bool:
    return _find_last_vote_request(cluster, candidate, voter, pre_vote=False) in cluster.under_way


def _has_message_recorded_before_time(cluster: ClusterState, timestamp: float) -> bool:
    """Return whether the oldest message that is still recorded was sent before `timestamp`."""
    first = next(iter(cluster.messages.values()), None)
    return first is not None and first.sent_ts < timestamp


def _describe_vote_request_outcome(cluster: ClusterState, voter: int, request: MessageRecord | None) -> str:
    if request is None:
        return "unknown, because the recorded events start later"
    reply = find_reply(cluster, request)
    if reply is None:
        if voter not in cluster.running:
            return cluster.availability(voter)
        if _was_message_received(request):
            return "no reply yet"
        return "request in flight" if request in cluster.under_way else "request lost"
    if not reply.contents_as(RequestVoteReply).granted:
        return VOTE_DENIAL_REASONS.get(reply.why, "denied")
    if reply in cluster.under_way:
        return "reply in flight"
    return "reply arrived too late" if _was_message_received(reply) else "reply lost"


VOTE_DENIAL_REASONS: Final[Mapping[str, str]] = {
    "term_is_stale": "already in a higher term",
    "knows_its_cluster": "membership not known yet",
    "log_reaches_joining": "not caught up since it joined",
    "leader_is_alive": "still in contact with a leader",
    "may_grant_vote": "already voted in this term",
    "may_grant_pre_vote": "already in that term",
    "candidate_log_is_up_to_date": "log more up to date than the candidate's",
}


def find_reply(cluster: ClusterState, request: MessageRecord) -> MessageRecord | None:
    """Return the reply to `request`, or None if it is not among the recently recorded messages."""
    wanted = (request.dst, request.src, f"{request.kind}Reply")
    is_later = False
    for message in cluster.messages.values():
        if message is request:
            is_later = True
        elif is_later and (message.src, message.dst, message.kind) == wanted and _is_reply_to(request, message):
            return message
    return None


def _find_request_for_reply(cluster: ClusterState, reply: MessageRecord) -> MessageRecord | None:
    wanted = (reply.dst, reply.src, reply.kind.removesuffix("Reply"))
    for message in cluster.messages.values():
        if (message.src, message.dst, message.kind) == wanted and find_reply(cluster, message) is reply:
            return message
    return None


def _is_reply_to(request: MessageRecord, reply: MessageRecord) -> bool:
    """Return whether `reply` belongs to `request`, judging by their round numbers or, for votes, their timing."""
    if isinstance(request.contents, AppendEntries | InstallSnapshot):
        return reply.contents.round == request.contents.round
    is_pre_vote = request.contents.pre_vote
    received_ts = request.received_ts
    return reply.contents.pre_vote == is_pre_vote and received_ts is not None and reply.sent_ts >= received_ts


def _find_last_vote_request(cluster: ClusterState, candidate: int, voter: int, pre_vote: bool) -> MessageRecord | None:
    """Return the candidate's latest RequestVote to `voter` in its current term or later, or None."""
    term = cluster.node(candidate).term
    found = None
    for message in cluster.messages.values():
        is_request = (message.src, message.dst, message.kind) == (candidate, voter, "RequestVote")
        if is_request and message.term >= term and message.contents.pre_vote == pre_vote:
            found = message
    return found


def _was_message_received(message: MessageRecord) -> bool:
    return message.received_ts is not None


def _format_log_position(position: tuple[int, int]) -> str:
    """Format a (term, index) position as "7 (term 2)", or as "no entry" for index 0."""
    term, index = position
    return f"{index} (term {term})" if index else "no entry"
