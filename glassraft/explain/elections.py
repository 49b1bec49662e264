"""Explanations of why a node is not the leader, and of which nodes could win an election (§5.2, §5.4.1)."""

from dataclasses import dataclass

from glassraft.events import NodeFold
from glassraft.explain.cluster_state import ClusterState, is_majority, needed
from glassraft.explain.node_names import Answer, Condition, answer, listed, names, share
from glassraft.explain.reachability import Future, Server
from glassraft.explain.votes import what_became_of_the_vote


@dataclass(frozen=True, slots=True)
class Chance:
    """Whether a node could win an election that started now, judging only by the logs."""

    node: int
    now: tuple[int, ...]
    """The reachable voters that would elect the node, including itself. Empty if they are not a majority."""
    later: tuple[int, ...]
    """The voters that would elect the node once all nodes are up and connected. Empty if they are not a majority."""
    term: int
    """The first term after the node's own in which a majority of voters both would and could vote for it."""


def who_could_win(moment: ClusterState) -> tuple[Chance, ...]:
    """Return the election chances of every node that may become a candidate, ordered by node ID."""
    future = Future(moment)
    return tuple(
        _chance(moment, future, server) for server in future.servers.values() if future.may_campaign(server)
    )


def _chance(moment: ClusterState, future: Future, server: Server) -> Chance:
    voters = future.voters(server)
    willing = future.willing(future.servers, server)
    reached = [id for id in willing if id == server.id or moment.reaches(server.id, id)]
    can_now = server.id in moment.running and len(reached) >= needed(voters)
    can_later = len(willing) >= needed(voters)
    term = server.term + 1
    while can_later and sum(future.servers[id].is_free(term, server.id) for id in willing) < needed(voters):
        term += 1
    return Chance(server.id, tuple(reached) if can_now else (), tuple(willing) if can_later else (), term)


def why_not_leading(moment: ClusterState, id: int) -> Answer:
    """Explain why the node is not the leader or, if it is, how it was elected."""
    node = moment.node(id)
    if node.role == "leader" and id in moment.running:
        return _leads(moment, node)
    question = f"Why does n{id} not lead?"
    runs = Condition("it runs", id in moment.running, "" if id in moment.running else _standing(moment, id))
    if not runs.holds:
        return answer(question, [runs], f"n{id} {_standing(moment, id)}.")
    future = Future(moment)
    voters = future.voters(future.servers[id]) if id in future.servers else ()
    may_stand = id in future.servers and future.may_campaign(future.servers[id])
    votes = Condition("it is a voter", may_stand, names(voters), "diss. §4.2.1")
    if not may_stand:
        what = "learns" if id in node.learners else "is no member"
        return answer(question, [runs, votes], f"n{id} {what}: only voters stand for election.")
    asks = bool(node.pre_votes_granted or node.pre_votes_refused)
    stands = node.role == "candidate"
    late = Condition("its election timer ran out", stands or asks, _timer(moment, node), "§5.2")
    if not late.holds:
        return answer(question, [runs, votes, late], _why_it_waits(moment, node))
    has, words, section = node.votes_granted, "a majority has voted for it", "§5.2"
    if asks:
        has, words, section = node.pre_votes_granted, "a majority would vote for it", "diss. §9.6"
    granted = Condition(words, is_majority(has, voters), share(has, voters), section)
    said = _what_the_others_said(moment, node, voters, pre_vote=asks)
    return answer(question, [runs, votes, late, granted], said)


def why_standing(moment: ClusterState, id: int, rule: str) -> Answer:
    """Explain why the node has just started an election. `rule` names the rule that triggered it."""
    node = moment.node(id)
    waited = f"{node.timer_duration:.2f} s" if node.timer_duration else ""
    conditions = [Condition("its timer ran out before it heard a leader", True, waited, "§5.2")]
    if rule == "majority_would_vote":
        conditions.append(Condition("in a pre-vote a majority was for it", True, section="diss. §9.6"))
    if rule == "leader_wants_it":
        conditions = [Condition("its leader hands the lead over to it", True, section="diss. §3.10")]
    said = f"So it begins term {node.term}, votes for itself, and asks the others for their votes (§5.2)."
    return Answer(f"Why does n{id} stand for election?", tuple(conditions), said)


def _leads(moment: ClusterState, node: NodeFold) -> Answer:
    elected = Condition(f"elected in term {node.term}", True, names(who_elected(moment, node.id)), "§5.2")
    others = [other for other in _who_stood(moment, node.term) if other != node.id]
    fewer = [
        Condition(
            f"n{id} stood in that term, too", True, share(_voted_for(moment, id, node.term), node.members)
        )
        for id in others
    ]
    newer = max((other.term for other in moment.nodes.values()), default=0)
    newest = Condition("nobody is in a newer term", newer <= node.term, f"{newer}", "§5.1")
    ending = "Yes." if newest.holds else f"Yes, until it hears of term {newer}."
    if others:
        ending += f" Each votes once in a term, for who asks first: n{node.id} had a majority before {listed(others)}."
    return Answer(f"Does n{node.id} lead?", (elected, *fewer, newest), ending)


def _who_stood(moment: ClusterState, term: int) -> list[int]:
    """Return the nodes that voted for themselves in `term` and are still in that term."""
    return [id for id, node in sorted(moment.nodes.items()) if (node.term, node.voted_for) == (term, id)]


def _voted_for(moment: ClusterState, candidate: int, term: int) -> list[int]:
    return [id for id, node in moment.nodes.items() if (node.term, node.voted_for) == (term, candidate)]


def who_elected(moment: ClusterState, leader: int) -> tuple[int, ...]:
    """Return the voters that the leader counted or, if its election was not seen, those that record a vote for it."""
    node = moment.node(leader)
    return tuple(sorted(node.elected_by or _voted_for(moment, leader, node.term)))


def _standing(moment: ClusterState, id: int) -> str:
    return "stands still, or cannot be reached" if id in moment.paused else "does not run"


def _timer(moment: ClusterState, node: NodeFold) -> str:
    if node.role == "candidate":
        return f"stands in term {node.term}"
    left = node.timer_started + node.timer_duration - moment.now
    return f"{left:.1f} s are left" if 0 < left <= node.timer_duration else ""


def _why_it_waits(moment: ClusterState, node: NodeFold) -> str:
    leader = node.leader_id
    if leader is None:
        return f"n{node.id} hears no leader, and stands for election when its timer runs out."
    if moment.reaches(node.id, leader) and moment.node(leader).role == "leader":
        silent_s = moment.now - node.timer_started
        hears = f"last heard {silent_s:.1f} s ago" if silent_s > node.timer_duration / 2 > 0 else "hears"
        said = f"n{node.id} follows n{leader}, which it {hears}."
        if node.voted_for == node.id:
            said += f" It stood in term {node.term}, too, but {listed(who_elected(moment, leader))} elected n{leader}."
        return said
    return f"n{node.id} takes n{leader} for the leader until its timer runs out."


def _what_the_others_said(
    moment: ClusterState, node: NodeFold, voters: tuple[int, ...], *, pre_vote: bool
) -> str:
    """Describe why the node has too few votes, grouping the missing voters by reason."""
    has = node.pre_votes_granted if pre_vote else node.votes_granted
    reasons: dict[str, list[int]] = {}
    for voter in voters:
        if voter != node.id and voter not in has:
            reasons.setdefault(what_became_of_the_vote(moment, node.id, voter, pre_vote), []).append(voter)
    said = "; ".join(f"{listed(ids)}: {reason}" for reason, ids in reasons.items())
    if not said:
        return f"n{node.id} has the votes of all."
    missing = needed(voters) - len(set(has) & set(voters))
    over = "" if pre_vote else _why_it_is_over(moment, node)
    return f"{over or f'{missing} more must vote for it.'} {said}."


def _why_it_is_over(moment: ClusterState, node: NodeFold) -> str:
    """Describe why the candidate cannot win its term, or return "" if it still can (§5.2)."""
    term, future = node.term, Future(moment)
    winner = next(
        (each.id for each in moment.nodes.values() if (each.role, each.term) == ("leader", term)), None
    )
    if winner is not None:
        return f"n{winner} has won term {term}."
    standing = [id for id, each in moment.nodes.items() if (each.role, each.term) == ("candidate", term)]
    can_win = [id for id in standing if _can_win(moment, future, id)]
    if node.id in can_win:
        return ""
    if can_win:
        return f"It cannot win term {term} any more; {listed(can_win)} can."
    return f"Split vote: nobody can win term {term} any more. The next timeout begins term {term + 1}."


def _can_win(moment: ClusterState, future: Future, id: int) -> bool:
    """Return whether a majority has voted, or can still vote, for the candidate in its current term."""
    node, server = moment.node(id), future.servers[id]
    free = [
        voter
        for voter in future.willing(future.servers, server)
        if future.servers[voter].is_free(node.term, id)
    ]
    return is_majority({*node.votes_granted, *free}, future.voters(server))
