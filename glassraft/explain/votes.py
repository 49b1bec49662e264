"""Explanations of why a node denied a vote or rejected entries, and why a candidate is missing a vote."""

from collections.abc import Callable, Mapping
from typing import Final, NamedTuple

from glassraft.events import Flight
from glassraft.events.replay import Voter
from glassraft.explain.cluster_state import ClusterState
from glassraft.explain.node_names import Answer, Condition, answer

# Denied votes and rejected entries


class Rule(NamedTuple):
    """A check that a node applies to a request: its wording for users, and its section of the paper."""

    words: str
    section: str
    values: Callable[[Flight | None, Flight], str]
    """A function that formats the compared values, given the request (None if unknown) and the reply."""


def _terms(request: Flight | None, reply: Flight) -> str:
    return (
        f"{request.term}, n{reply.src} is in {reply.term}" if request else f"n{reply.src} is in {reply.term}"
    )


def _logs(request: Flight | None, reply: Flight) -> str:
    own = f"n{reply.src} has {_place(reply.voter.last)}" if reply.voter else ""
    return f"{_place(request.fields['last'])}, {own}" if request and own else own


def _whose_is_newer(request: Flight | None, reply: Flight) -> str:
    """Describe why the voter's log is more up to date: a later last term, or else a greater length (§5.4.1)."""
    if request is None or reply.voter is None:
        return f"n{reply.src}'s log is more up to date"
    term = request.fields["last"][0]
    if reply.voter.last[0] > term:
        return f"n{reply.src}'s log ends in a later term"
    return f"Both logs end in term {term}, and n{reply.src}'s is longer"


def _vote(request: Flight | None, reply: Flight) -> str:
    voted = reply.voter.voted_for if reply.voter else None
    return f"n{voted} has it" if voted else ""


def _leader(request: Flight | None, reply: Flight) -> str:
    leader = reply.voter.leader_id if reply.voter else None
    return f"n{leader}" if leader else ""


def _previous(request: Flight | None, reply: Flight) -> str:
    term, index = reply.fields.get("conflict", (0, 0))
    there = f"n{reply.src} has term {term} from {index} on" if term else f"its log ends at {index - 1}"
    return f"{_place(request.fields['prev'])}, {there}" if request else there


def _unknown(request: Flight | None, reply: Flight) -> str:
    return ""


STALE: Final = Rule("the term is not over", "§5.1", _terms)
UP_TO_DATE: Final = Rule("the candidate's log is as up to date", "§5.4.1", _logs)
BEFORE_ANY: Final[Mapping[str, Rule]] = {
    "term_is_stale": STALE,
    "knows_its_cluster": Rule("it knows who belongs to the cluster", "diss. §4.2.1", _unknown),
    "leader_is_alive": Rule("it has not just heard a leader", "diss. §4.2.3", _leader),
}
VOTE: Final[Mapping[str, Rule]] = {
    **BEFORE_ANY,
    "may_grant_vote": Rule("its vote is free in this term", "§5.2", _vote),
    "candidate_log_is_up_to_date": UP_TO_DATE,
}
PRE_VOTE: Final[Mapping[str, Rule]] = {
    **BEFORE_ANY,
    "may_grant_pre_vote": Rule("the term is still to come", "diss. §9.6", _terms),
    "candidate_log_is_up_to_date": UP_TO_DATE,
}
ENTRIES: Final[Mapping[str, Rule]] = {
    "term_is_stale": STALE,
    "log_holds_previous_entry": Rule("it has the entry before them", "§5.3", _previous),
}
"""The checks on AppendEntries, in order. As in the tables above, each key is a rule name from the `why` event field."""


def why_refused(moment: ClusterState, message: str) -> Answer:
    """Explain why a request was rejected. `message` is the ID of either the request or its reply."""
    flight = moment.messages[message]
    reply = flight if flight.kind.endswith("Reply") else answer_to(moment, flight)
    if reply is None:
        what = f"n{flight.dst} has not answered n{flight.src}."
        return Answer(
            f"What did n{flight.dst} answer?", (Condition("it got the request", _has_come(flight)),), what
        )
    return _why(flight if flight is not reply else _request_of(moment, reply), reply)


def why_voted(
    moment: ClusterState, voter: int, candidate: int, rule: str, *, granted: bool, pre_vote: bool = False
) -> Answer:
    """Explain why `voter` has just granted or denied its vote. `rule` names the rule that decided."""
    node = moment.node(voter)
    heard = node.heard.get(candidate)
    fields = {"granted": granted, "pre_vote": pre_vote}
    stands = Voter((node.last_term, node.last_index), node.voted_for, node.leader_id)
    reply = Flight(
        "", "RequestVoteReply", voter, candidate, node.term, moment.now, fields=fields, why=rule, voter=stands
    )
    return _why(heard if heard is not None and heard.kind == "RequestVote" else None, reply)


def _why(request: Flight | None, reply: Flight) -> Answer:
    """Explain which checks a request passed and, if it was rejected, which one it failed."""
    is_vote = reply.kind == "RequestVoteReply"
    rules = (PRE_VOTE if reply.fields.get("pre_vote") else VOTE) if is_vote else ENTRIES
    what = "its vote" if is_vote else "entries"
    if reply.fields.get("granted", reply.fields.get("success", True)):
        met = tuple(
            Condition(rule.words, True, _logs(request, reply) if rule is UP_TO_DATE else "", rule.section)
            for rule in rules.values()
        )
        question = f"Why did n{reply.src} not refuse n{reply.dst} {what}?"
        if is_vote:
            does = "would" if reply.fields.get("pre_vote") else "did"
            question = f"Why {does} n{reply.src} vote for n{reply.dst}?"
        return Answer(question, met, "Nothing stood against it.")
    question = f"Why did n{reply.src} refuse n{reply.dst} {what}?"
    if reply.why not in rules:
        return Answer(question, (), "The events do not tell: its sender's are missing.")
    asked = list(rules).index(reply.why)
    rows = [Condition(rule.words, True, section=rule.section) for rule in list(rules.values())[:asked]]
    rule = rules[reply.why]
    rows.append(Condition(rule.words, False, rule.values(request, reply), rule.section))
    return answer(question, rows, _so(request, reply))


def _so(request: Flight | None, reply: Flight) -> str:
    """Return a sentence that describes the consequence of a rejection."""
    voter, asker = f"n{reply.src}", f"n{reply.dst}"
    match reply.why:
        case "term_is_stale":
            return f"{asker} is behind: it learns of term {reply.term}, and follows in it."
        case "log_holds_previous_entry":
            return f"{asker} goes further back in its log, until both agree."
        case "candidate_log_is_up_to_date":
            return f"{_whose_is_newer(request, reply)}: it may have committed entries that {asker} lacks."
        case "may_grant_vote":
            return f"{voter} votes once in a term, so that a term has one leader."
        case "leader_is_alive":
            return f"{voter} wants no other leader while it hears one."
        case "may_grant_pre_vote":
            return f"{asker} has to try a later term."
        case _:
            return f"{voter} votes for nobody until it knows whose member it is."


# Missing votes


def why_no_vote(moment: ClusterState, message: str) -> Answer:
    """Explain why the RequestVote with this message ID did or did not gain a vote, even after the election."""
    request = moment.messages[message]
    candidate, voter, reply = request.src, request.dst, answer_to(moment, request)
    stands = Condition(f"n{candidate} stands for election", True, f"term {request.term}", "§5.2")
    if request.fields.get("pre_vote"):
        stands = Condition(f"n{candidate} asks in a pre-vote", True, f"for term {request.term}", "diss. §9.6")
    asked = Condition(f"its request has reached n{voter}", _has_come(request), section="§5.2")
    said = None if reply is None else bool(reply.fields["granted"])
    granted = Condition(f"n{voter} said yes", said, section="§5.2")
    came = Condition("the answer has come back", None if reply is None else _has_come(reply), section="§5.2")
    if said and came.holds:
        return Answer(f"Has n{candidate} the vote of n{voter}?", (stands, asked, granted, came), "Yes.")
    rows = [stands, asked, granted, came]
    if reply is not None and not said:
        rows = [stands, asked, *why_refused(moment, reply.id).conditions]
    return answer(
        f"Why has n{candidate} no vote of n{voter}?", rows, f"n{voter}: {_fate(moment, voter, request)}."
    )


def what_became_of_the_vote(moment: ClusterState, candidate: int, voter: int, pre_vote: bool) -> str:
    """Return a short phrase that describes why the candidate does not have this voter's vote."""
    request = _last_request(moment, candidate, voter, pre_vote)
    if request is None and _knows_since(moment, moment.node(candidate).timer_started):
        return "not asked yet"
    return _fate(moment, voter, request)


def _knows_since(moment: ClusterState, then: float) -> bool:
    """Return whether the retained messages go back to before `timestamp`."""
    first = next(iter(moment.messages.values()), None)
    return first is not None and first.sent_ts < then


def _fate(moment: ClusterState, voter: int, request: Flight | None) -> str:
    if request is None:
        return "not known, since the events do not go back so far"
    reply = answer_to(moment, request)
    if reply is None:
        if voter not in moment.running:
            return "paused, or cannot be reached" if voter in moment.paused else "not running"
        if _has_come(request):
            return "no answer yet"
        return "the request is under way" if request in moment.under_way else "the request was lost"
    if not reply.fields["granted"]:
        return REASONS.get(reply.why, "refused")
    if reply in moment.under_way:
        return "the vote is under way"
    return "the vote came too late" if _has_come(reply) else "the vote was lost"


REASONS: Final[Mapping[str, str]] = {
    "term_is_stale": "in a later term",
    "knows_its_cluster": "not told yet who belongs to the cluster",
    "leader_is_alive": "hearing a leader",
    "may_grant_vote": "voted for another in this term",
    "may_grant_pre_vote": "in that term already",
    "candidate_log_is_up_to_date": "its log is more up to date",
}


def answer_to(moment: ClusterState, request: Flight) -> Flight | None:
    """Return the reply to `request`, or None if it is not among the retained messages."""
    wanted = (request.dst, request.src, f"{request.kind}Reply")
    is_later = False
    for flight in moment.messages.values():
        if flight is request:
            is_later = True
        elif is_later and (flight.src, flight.dst, flight.kind) == wanted and _belong(request, flight):
            return flight
    return None


def _request_of(moment: ClusterState, reply: Flight) -> Flight | None:
    wanted = (reply.dst, reply.src, reply.kind.removesuffix("Reply"))
    for flight in moment.messages.values():
        if (flight.src, flight.dst, flight.kind) == wanted and answer_to(moment, flight) is reply:
            return flight
    return None


def _belong(request: Flight, reply: Flight) -> bool:
    """Return whether `reply` can be the reply to `request`: by round number, or by timing for votes."""
    if "round" in request.fields:
        return bool(reply.fields.get("round") == request.fields["round"])
    is_pre_vote = bool(request.fields.get("pre_vote"))
    came = request.received_ts
    return bool(reply.fields.get("pre_vote")) == is_pre_vote and came is not None and reply.sent_ts >= came


def _last_request(moment: ClusterState, candidate: int, voter: int, pre_vote: bool) -> Flight | None:
    """Return the candidate's latest RequestVote to `voter` in its current term or later, or None."""
    term = moment.node(candidate).term
    found = None
    for flight in moment.messages.values():
        is_request = (flight.src, flight.dst, flight.kind) == (candidate, voter, "RequestVote")
        if is_request and flight.term >= term and bool(flight.fields.get("pre_vote")) == pre_vote:
            found = flight
    return found


def _has_come(flight: Flight) -> bool:
    return flight.received_ts is not None


def _place(position: "tuple[int, int] | list[int]") -> str:
    """Format a (term, index) position as "7 of term 2", or as "none" for index 0."""
    term, index = position
    return f"{index} of term {term}" if index else "none"
