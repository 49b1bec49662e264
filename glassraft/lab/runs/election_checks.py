"""Checks of the rules for terms, votes and timers (§5.1, §5.2, §5.4.1), made after every call of a handler."""

from collections import defaultdict

from glassraft.lab.interface import AppendEntries, RequestVote, RequestVoteReply
from glassraft.lab.runs.history import Call, last_position
from glassraft.lab.runs.rules import Rule, Violation, name_nodes
from glassraft.lab.snapshot_interface import InstallSnapshot, InstallSnapshotReply, Request


class ElectionChecks:
    """The votes and leaders of a run. Logs matter only if `restricts_elections` is true."""

    def __init__(self, majority: int, *, restricts_elections: bool) -> None:
        self._majority = majority
        self._restricts_elections = restricts_elections
        self._votes: dict[tuple[int, int], int] = {}
        """The candidate for which a node voted, by its ID and the term."""
        self._voters: defaultdict[tuple[int, int], set[int]] = defaultdict(set)
        """The votes that have reached a candidate, by its ID and the term."""
        self.leader_by_term: dict[int, int] = {}

    def check(self, call: Call) -> None:
        """Raise `Violation` if the call broke a rule."""
        if call.handler == "on_start":
            _check_start(call)
        elif call.handler == "on_election_timeout":
            _check_new_election(call)
            self._votes[call.node, call.after.term] = call.node
            self._voters[call.node, call.after.term].add(call.node)
        else:
            _check_term(call)
        message = call.message
        if isinstance(message, RequestVote):
            self._check_vote(call, message)
        elif isinstance(message, RequestVoteReply) and message.vote_granted:
            self._voters[call.node, message.term].add(call.args[0])
        elif isinstance(message, (AppendEntries, InstallSnapshot)) and message.term == call.after.term:
            _check_contact_with_leader(call)
        if call.result.timer_resets and call.result.reply is not None and call.before.role == "follower":
            _check_reason_for_timer_reset(call)
        if call.after.role != "follower":
            self._check_election_result(call)
        for _, request, _ in call.result.sent:
            self._check_request(call, request)

    def _check_vote(self, call: Call, request: RequestVote) -> None:
        node, candidate, term = call.node, request.candidate_id, request.term
        if term < call.after.term:
            return
        earlier = self._votes.get((node, term), candidate)
        theirs, own = (request.last_log_term, request.last_log_index), last_position(call.before.log)
        if not call.result.reply.vote_granted:
            # Before the safety stage, only requests from candidates with up-to-date logs are delivered.
            if earlier == candidate and (theirs >= own or not self._restricts_elections):
                raise _explain_refusal(call)
            return
        if earlier != candidate:
            text = f"n{node} voted for n{candidate} in term {term}, in which it had already voted for n{earlier}."
            raise Violation(Rule.VOTE_ONCE, text, "RequestVoteReply")
        if self._restricts_elections and theirs < own:
            text = f"n{node} voted for n{candidate}. {_compare_logs(call)}"
            raise Violation(Rule.ELECTION_RESTRICTION, text, "RequestVoteReply")
        if not call.result.timer_resets and (node, term) not in self._votes:
            text = f"n{node} voted for n{candidate}, but did not call reset_election_timer()."
            raise Violation(Rule.RESET_TIMER, text, "RequestVoteReply")
        self._votes[node, term] = candidate

    def _check_election_result(self, call: Call) -> None:
        node, term = call.node, call.after.term
        is_leader = call.after.role == "leader"
        if is_leader and call.before.role == "leader" and call.before.term == term:
            return
        voters = sorted(self._voters[node, term])
        if is_leader != (len(voters) >= self._majority):
            text = (
                f"n{node} {'became leader' if is_leader else 'is still a candidate'} in term {term} with votes from "
                f"{name_nodes(voters)}. A majority is {self._majority} different nodes, including the candidate."
            )
            raise Violation(Rule.MAJORITY_VOTES, text, "role")
        if is_leader and (other := self.leader_by_term.setdefault(term, node)) != node:
            raise Violation(Rule.ELECTION_SAFETY, f"n{other} and n{node} were both elected in term {term}.", "role")

    def _check_request(self, call: Call, request: Request) -> None:
        node, after = call.node, call.after
        if not isinstance(request, RequestVote):
            if self.leader_by_term.get(request.term) != node:
                kind = type(request).__name__
                text = f"n{node}, a {after.role} in term {after.term}, sent {kind} with term {request.term}."
                raise Violation(Rule.ONLY_LEADER_SENDS, text, kind)
        elif self._votes.get((node, request.term)) != node:
            text = f"n{node} sent RequestVote with term {request.term}, in which it has not started an election."
            raise Violation(Rule.START_ELECTION, text, "RequestVote")
        elif self._restricts_elections and (request.last_log_term, request.last_log_index) != last_position(after.log):
            text = (
                f"n{node} sent last_log_index {request.last_log_index} and last_log_term {request.last_log_term}, "
                f"but its last entry has index {len(after.log) - 1} and term {after.log[-1].term}."
            )
            raise Violation(Rule.DESCRIBE_LOG, text, "RequestVote")


def _explain_refusal(call: Call) -> Violation:
    voted_for = call.after.voted_for
    text = f"n{call.node} refused n{call.sender}, although it has voted for no other node in term {call.after.term}"
    if voted_for not in (None, call.sender):
        text += f". voted_for is {voted_for}, but must be cleared when a new term begins."
    elif len(call.before.log) == 1 and call.message.last_log_index == 0:
        text += " and both logs are empty."
    else:
        return Violation(Rule.GRANT_UP_TO_DATE, f"{text}. {_compare_logs(call)}", "RequestVoteReply")
    return Violation(Rule.GRANT_VOTE, text, "RequestVoteReply")


def _compare_logs(call: Call) -> str:
    request, (term, index) = call.message, last_position(call.before.log)
    return (
        f"n{call.sender}'s last entry has index {request.last_log_index} and term {request.last_log_term}, and "
        f"n{call.node}'s has index {index} and term {term}. Compare the terms first, and the indexes only if the "
        "terms are equal."
    )


def _check_start(call: Call) -> None:
    for position, name in enumerate(("current_term", "voted_for", "role", "log")):
        if call.before[position] != call.after[position]:
            text = f"on_start changed self.{name} on n{call.node}. The lab has already set it when it calls on_start."
            raise Violation(Rule.RESTART, text, name)


def _check_new_election(call: Call) -> None:
    node, before, after = call.node, call.before, call.after
    if after.term != before.term + 1 or after.role == "follower" or after.voted_for != node:
        text = (
            f"n{node}'s election timer expired in term {before.term}. Afterwards it is a {after.role} in term "
            f"{after.term}, and voted_for is {after.voted_for}."
        )
        raise Violation(Rule.START_ELECTION, text)
    if after.role == "candidate" and not call.result.timer_resets:
        text = f"n{node} started an election without reset_election_timer(), so it cannot retry after a split vote."
        raise Violation(Rule.RESET_TIMER, text)


def _check_term(call: Call) -> None:
    node, before, after, message, reply = call.node, call.before, call.after, call.message, call.result.reply
    if message is not None and message.term > before.term:
        if after.term != message.term or after.role != "follower":
            text = (
                f"n{node} received term {message.term} in {type(message).__name__} while in term {before.term}. "
                f"Afterwards it is a {after.role} in term {after.term}."
            )
            raise Violation(Rule.NEWER_TERM, text, "current_term")
    elif after.term != before.term:
        text = f"n{node} changed current_term from {before.term} to {after.term} in {call.handler}."
        raise Violation(Rule.TERM_CHANGES, text, "current_term")
    if reply is None:
        return
    if message.term < before.term and not isinstance(reply, InstallSnapshotReply) and reply[1]:
        text = f"n{node} is in term {before.term}, but accepted {type(message).__name__} from term {message.term}."
        raise Violation(Rule.STALE_REQUEST, text, type(reply).__name__)
    if reply.term != after.term:
        text = f"n{node} is in term {after.term}, but replied with term {reply.term}."
        raise Violation(Rule.REPLY_TERM, text, type(reply).__name__)


def _check_reason_for_timer_reset(call: Call) -> None:
    request, reply = call.message, call.result.reply
    if request.term < call.before.term:
        cause = f"a request from the earlier term {request.term}"
    elif isinstance(reply, RequestVoteReply) and not reply.vote_granted:
        cause = "a vote that it refused"
    else:
        return
    text = (
        f"n{call.node} reset its election timer for {cause}. A node that cannot lead could then delay every election."
    )
    raise Violation(Rule.KEEP_TIMER, text, "reset_election_timer")


def _check_contact_with_leader(call: Call) -> None:
    kind = type(call.message).__name__
    heard = f"n{call.node} received {kind} from n{call.sender}, the leader of its term {call.after.term}"
    if call.after.role != "follower":
        raise Violation(Rule.CANDIDATE_STEPS_DOWN, f"{heard}, but is still a {call.after.role}.")
    if not call.result.timer_resets:
        text = f"{heard}, but did not call reset_election_timer(). It must do so even if it rejects the entries."
        raise Violation(Rule.RESET_TIMER, text, f"{kind}Reply")
