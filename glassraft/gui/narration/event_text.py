"""Descriptions of individual events. Each starts with a verb, because it is shown after the node's name.

Routine events (heartbeats, timers and successful replies) are omitted. bursts.py summarises frequent events.
"""

from collections.abc import Callable, Mapping

from glassraft.events import Event, NodeFold
from glassraft.events.replay import ways_in
from glassraft.gui.narration import phrases
from glassraft.gui.narration.link_text import LinkTeller

REMEMBERED_S = 10.0

PLAUSIBLE_S = (0.01, 3600.0)
"""Range of plausible election waits, in seconds. Outside it, the timer's start was missed and no wait is shown."""

FIRST_EVENTS = 3
"""Highest sequence number that a node's first start event can have. A later start event is a restart."""

Told = tuple[str, str]
"""An event's description, and the name of the Raft rule behind it or ""."""


class EventDescriber:
    """Generator of event descriptions that suppresses recent repetitions.

    Pass events in order, and before they are applied to the node's state.
    """

    def __init__(self) -> None:
        self._remembered: dict[tuple[object, ...], float] = {}
        self._links_told = LinkTeller()
        self._counted = (0, 0)
        """The leader's term and the index of the last entry from an older term that was reported to be on a majority.
        """

    def tell(self, event: Event, node: NodeFold) -> Told | None:
        """Return the description of a node's event, or None if the event is not worth reporting."""
        teller = _TELLERS.get(event["event"])
        return teller(self, event, node) if teller else None

    def heard(self, event: Event) -> None:
        """Record a received message. A reply shows that its sender is reachable, so the next loss is reported again."""
        if event["kind"].endswith("Reply"):
            self._remembered.pop(("lost", event["node"], event["from"]), None)

    def _start(self, event: Event, node: NodeFold) -> Told | None:
        again = " again" if event["seq"] > FIRST_EVENTS else ""
        return f"comes up{again} as process {event.get('pid', '?')}", ""

    def _stop(self, event: Event, node: NodeFold) -> Told | None:
        return "stops cleanly: " + (event.get("reason") or "it was asked to"), ""

    def _links(self, event: Event, node: NodeFold) -> Told | None:
        told = self._links_told.tell(node.id, node.ways, ways_in(event))
        return (told, "") if told else None

    def _term(self, event: Event, node: NodeFold) -> Told | None:
        """Describe only the first follower that sees a new term. Leaders and candidates report it as a role change."""
        if event.get("why") != "term_is_newer" or node.role != "follower":
            return None
        if self._said_lately(event, "newer term", event["term"]):
            return None
        return f"hears of term {event['term']}, and takes it over", "term_is_newer"

    def _role(self, event: Event, node: NodeFold) -> Told | None:
        return getattr(self, f"_becomes_{event['role']}")(event, node)  # type: ignore[no-any-return]

    def _becomes_candidate(self, event: Event, node: NodeFold) -> Told:
        term = event["term"]
        if event.get("why") == "majority_would_vote":
            return f"would win a majority, so it starts an election in term {term}", event["why"]
        if event.get("why") == "leader_wants_it":
            return f"is to take the lead over: it starts an election in term {term}", event["why"]
        if node.role == "candidate":
            return f"found no majority in time, so it tries again in term {term}", "election_timeout_elapsed"
        waited = event["mono"] - node.timer_started_mono
        heard = (
            f"heard no leader for {waited:.2f} s"
            if PLAUSIBLE_S[0] < waited < PLAUSIBLE_S[1]
            else "heard no leader in time"
        )
        return f"{heard}, so it starts an election in term {term}", "election_timeout_elapsed"

    def _becomes_leader(self, event: Event, node: NodeFold) -> Told:
        votes, members = node.votes_granted, len(node.members) or 1
        if not votes:
            return f"has a majority of votes, so it leads term {event['term']}", "is_majority"
        who = phrases.names(votes, node.id)
        return (
            f"has the votes of {who}: {len(votes)} of {members}, so it leads term {event['term']}",
            "is_majority",
        )

    def _becomes_follower(self, event: Event, node: NodeFold) -> Told | None:
        leader, term = event.get("leader_id"), event["term"]
        if event.get("why") == "leads_until":
            return "heard no majority for an election timeout, so it leads no longer", "leads_until"
        if node.role == "leader":
            return f"hears of term {term}, so it leads no longer", "term_is_newer"
        if leader:
            return (
                f"hears that n{leader} leads term {term}, so it gives its election up",
                "heard_leader_of_its_term",
            )
        return f"hears of term {term}, so it gives its election up", "term_is_newer"

    def _leader(self, event: Event, node: NodeFold) -> Told | None:
        leader = event["leader_id"]
        if event.get("why") == "leader_is_gone" and node.leader_id:
            return f"sees that n{node.leader_id}'s process has ended: it waits for no election timeout", ""
        if not leader or node.role != "follower" or node.voted_for == leader:
            return None
        return f"hears leader n{leader} and follows it in term {event['term']}", "heard_leader_of_its_term"

    def _vote(self, event: Event, node: NodeFold) -> Told | None:
        candidate, why = event["candidate"], event.get("why", "")
        if candidate == node.id:
            return None
        if event["granted"]:
            return (
                f"votes for n{candidate}, whose log is at least as up to date as its own",
                "candidate_log_is_up_to_date",
            )
        voted = "itself" if node.voted_for == node.id else f"n{node.voted_for}"
        text = phrases.REFUSED_VOTE.get(why, "refuses n{candidate} its vote: " + why.replace("_", " "))
        return text.format(candidate=candidate, voted=voted, term=event["term"]), why

    def _pre_vote(self, event: Event, node: NodeFold) -> Told | None:
        candidate, why = event["candidate"], event.get("why", "")
        if event["granted"]:
            if self._said_lately(event, "would vote", node.id, candidate):
                return None
            return (
                f"would vote for n{candidate}, whose log is at least as up to date as its own",
                "majority_would_vote",
            )
        if self._said_lately(event, "would refuse", node.id, candidate, why):
            return None
        reason = phrases.WOULD_REFUSE.get(why, why.replace("_", " ")).format(term=event["term"])
        return f"would not vote for n{candidate}: {reason}", why

    def _transfer(self, event: Event, node: NodeFold) -> Told | None:
        told = {
            "begun": "takes no more commands: it hands its lead over to n{target}",
            "given up": "gives up handing its lead over to n{target}",
        }.get(event["state"])
        return (told.format(target=event["target"]), "hands_over") if told else None

    def _send(self, event: Event, node: NodeFold) -> Told | None:
        kind = event["kind"]
        if kind == "RequestVote":
            if self._said_lately(event, "asks", node.id, event["term"], event.get("pre_vote")):
                return None
            others = [member for member in node.members if member != node.id] or [event["to"]]
            if event.get("pre_vote"):
                return (
                    f"heard no leader: in a pre-vote it asks {phrases.names(others)}",
                    "majority_would_vote",
                )
            ask = "its vote" if len(others) == 1 else "their votes"
            return f"asks {phrases.names(others)} for {ask}", "election_timeout_elapsed"
        if kind == "AppendEntriesReply" and not event.get("success", True):
            return self._refused_entries(event, node)
        return None

    def _refused_entries(self, event: Event, node: NodeFold) -> Told | None:
        why, to = event.get("why", ""), event["to"]
        if self._said_lately(event, "refuses", node.id, to, why):
            return None
        if why == "term_is_stale" or event.get("conflict") is None:
            return (
                f"refuses what n{to} sends: its term is over, this is term {event['term']}",
                "term_is_stale",
            )
        term, index = event["conflict"]
        lacks = (
            f"its own entries are of term {term} from {index} on" if term else f"its log ends at {index - 1}"
        )
        return f"refuses what n{to} sends: {lacks}", "log_holds_previous_entry"

    def _lost(self, event: Event, node: NodeFold) -> Told | None:
        to, why = event["to"], event.get("why", "").replace("_", " ") or "no answer"
        if to == node.id:  # The lost message was a reply to this node.
            return None
        if self._said_lately(event, "lost", node.id, to):
            return None
        return f"cannot reach n{to} ({why}) and goes on trying", "retried_for_ever"

    def _append(self, event: Event, node: NodeFold) -> Told | None:
        opening = next((row for row in event["entries"] if row[2] == "noop"), None)
        if opening is None or node.role != "leader":
            return None
        return f"begins term {opening[1]} with an empty entry at {opening[0]}", "opens_term_with_empty_entry"

    def _truncate(self, event: Event, node: NodeFold) -> Told | None:
        what = phrases.entries(event["from"], event["last"])
        leader = f"n{node.leader_id}'s log" if node.leader_id else "the leader's log"
        return f"removes {what}: {leader} has others there", "entry_conflicts"

    def _compact(self, event: Event, node: NodeFold) -> Told | None:
        if self._said_lately(event, "compact", node.id):
            return None
        return (
            f"forgets its log up to {event['first'] - 1}: the queue's file holds it",
            "highest_compactable",
        )

    def _snapshot(self, event: Event, node: NodeFold) -> Told | None:
        return (
            f"makes a snapshot of its queue up to entry {event['index']}, for who needs what the log forgot",
            "needs_snapshot",
        )

    def _doubt(self, event: Event, node: NodeFold) -> Told | None:
        return (
            "will make another snapshot: a follower that had all of this one wants it anew",
            "snapshot_is_doubted",
        )

    def _install(self, event: Event, node: NodeFold) -> Told | None:
        leader = f"n{node.leader_id}'s snapshot" if node.leader_id else "the leader's snapshot"
        return f"takes {leader} for its queue: everything up to entry {event['index']}", "snapshot_is_ahead"

    def _progress(self, event: Event, node: NodeFold) -> Told | None:
        """Report an entry from an older term that is on a majority but not committed (§5.4.2, Figure 8)."""
        index = on_majority(event, node)
        if (
            index <= node.commit_index
            or node.term_at(index) >= node.term
            or self._counted == (node.term, index)
        ):
            return None
        self._counted = (node.term, index)
        holders = [id for id, match in _matched(event, node).items() if match >= index]
        on = phrases.names(holders, node.id)
        return f"has entry {index} on {on}, but of an older term: not committed", "older_term"

    def _remark(self, event: Event, node: NodeFold) -> Told | None:
        return event["text"], ""

    def _membership(self, event: Event, node: NodeFold) -> Told | None:
        """Describe a leader's single-server membership change: adding a learner, promoting it or removing a node."""
        if node.role != "leader":
            return None
        now, was = set(event["members"]), set(node.members)
        learns = set(event.get("learners", ())) - set(node.learners) - was
        gone = (was | set(node.learners)) - now - set(event.get("learners", ()))
        if learns:
            return (
                f"takes {phrases.names(learns)} in, to get the log first and vote later",
                "changes_one_server",
            )
        if now - was:
            majority = len(now) // 2 + 1
            return (
                f"lets {phrases.names(now - was)} vote: {majority} of {len(now)} are a majority now",
                "changes_one_server",
            )
        if gone:
            return f"goes on without {phrases.names(gone)}: {len(now)} vote now", "changes_one_server"
        return None

    def _trouble(self, event: Event, node: NodeFold) -> Told | None:
        if event["over"]:
            return f"says that this is over: {event['text']}", ""
        return f"warns: {event['text']}", ""

    def _answer(self, event: Event, node: NodeFold) -> Told | None:
        outcome = event["outcome"]
        if outcome != "no_quorum" or self._said_lately(event, "answer", node.id, outcome):
            return None
        return f"answers {event['method']} with “no quorum”: a majority does not reply", "no_quorum"

    def _said_lately(self, event: Event, *what: object) -> bool:
        """Return whether `key` occurred within the last `REPEAT_WINDOW_S` seconds, and record this occurrence."""
        was_said: bool = 0 <= event["ts"] - self._remembered.get(what, float("-inf")) < REMEMBERED_S
        if not was_said and len(self._remembered) > 500:
            self._remembered.clear()
        self._remembered[what] = event["ts"]
        return was_said


def on_majority(event: Event, node: NodeFold) -> int:
    """Return the highest log index stored on a majority, taking the given `progress` event into account."""
    counts = sorted(_matched(event, node).values(), reverse=True)
    return counts[len(counts) // 2] if counts else 0


def _matched(event: Event, node: NodeFold) -> Mapping[int, int]:
    """Return the leader's matchIndex for each voter, taking the given `progress` event into account."""
    match = {**node.match_index, event["peer"]: event["match"], node.id: node.last_index}
    return {id: match.get(id, 0) for id in node.members}


_TELLERS: Mapping[str, Callable[[EventDescriber, Event, NodeFold], Told | None]] = {
    "start": EventDescriber._start,
    "stop": EventDescriber._stop,
    "links": EventDescriber._links,
    "term": EventDescriber._term,
    "role": EventDescriber._role,
    "leader": EventDescriber._leader,
    "vote": EventDescriber._vote,
    "pre_vote": EventDescriber._pre_vote,
    "transfer": EventDescriber._transfer,
    "send": EventDescriber._send,
    "lost": EventDescriber._lost,
    "append": EventDescriber._append,
    "truncate": EventDescriber._truncate,
    "compact": EventDescriber._compact,
    "snapshot": EventDescriber._snapshot,
    "doubt": EventDescriber._doubt,
    "install": EventDescriber._install,
    "membership": EventDescriber._membership,
    "progress": EventDescriber._progress,
    "remark": EventDescriber._remark,
    "trouble": EventDescriber._trouble,
    "answer": EventDescriber._answer,
}
