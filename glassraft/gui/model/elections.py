"""The elections found in a cluster's events, and which of them are shown in slow motion."""

from bisect import bisect_right, insort
from dataclasses import dataclass
from typing import Final

from glassraft.events import EventsMissed, records
from glassraft.gui.model.tracker import EventContext, Tracker, before_replay

MAX_RETAINED_ELECTIONS: Final = 1000

ELECTION_LEAD_IN_S: Final = 0.01
"""Seconds by which an election's start is backdated, because a node logs a timeout as several events in a row."""

_ElectionStep = records.PreVotes | records.Vote | records.Role | records.Commit | records.Leader | records.Start


@dataclass(slots=True)
class Election:
    """One node's attempt to become leader, including any PreVote round. Times are wall-clock seconds."""

    node: int
    start: float
    is_retry: bool
    """Whether the node has made another attempt since it last knew a leader."""
    has_candidate: bool = False
    """False while the node collects pre-votes or has yet to receive TimeoutNow."""
    won_term: int | None = None

    @property
    def is_slowed(self) -> bool:
        """Whether to show slow motion. A node without a majority retries for ever, so failed retries are left out."""
        return self.won_term is not None or not self.is_retry


class ElectionLog(Tracker):
    """The most recent elections in order of their start."""

    def __init__(self) -> None:
        self._elections: list[Election] = []
        self._latest: dict[int, Election] = {}
        """Each node's latest attempt, until the node follows a leader, commits as leader or restarts."""
        self.first_since_startup: Election | None = None
        """The earliest election, if its node had known no leader since it started."""
        self._starting: set[int] = set()
        """The nodes that have started and do not know a leader yet."""

    def record_gap(self, event: EventsMissed, context: EventContext) -> None:
        """Forget the node's latest attempt, because a later victory may belong to another."""
        self._latest.pop(event.node, None)
        self._starting.discard(event.node)

    @before_replay
    def _record_transfer(self, event: records.Send, context: EventContext) -> None:
        if event.kind == "TimeoutNow":
            self._begin(event.to, context.at)

    @before_replay
    def _record_step(self, event: _ElectionStep, context: EventContext) -> None:
        id = event.node
        latest = self._latest.get(id)
        match event:
            case records.PreVotes() if event.granted == [id] and not event.refused:
                self._begin(id, context.at)
            case records.Vote() if event.candidate == id:
                (self._begin(id, context.at) if latest is None or latest.has_candidate else latest).has_candidate = True
            case records.Role() if event.role == "leader" and latest is not None:
                latest.won_term = event.term
            case records.Commit() if latest is not None and latest.won_term == event.term:
                del self._latest[id]
            case records.Leader() | records.Role() if event.leader_id not in (None, id):
                self._latest.pop(id, None)
                self._starting.discard(id)
            case records.Start():
                self._latest.pop(id, None)
                self._starting.add(id)

    def next_slowed(self, after: float) -> Election | None:
        """Return the first election to show in slow motion that starts later than `after`."""
        later = self._elections[bisect_right(self._elections, after, key=_start_time) :]
        return next((each for each in later if each.is_slowed), None)

    def slowed_attempt_of(self, id: int, at: float) -> Election | None:
        """Return a node's latest election as of time `at`, or None if there is none or it is not slowed."""
        earlier = self._elections[: bisect_right(self._elections, at, key=_start_time)]
        latest = next((each for each in reversed(earlier) if each.node == id), None)
        return latest if latest is not None and latest.is_slowed else None

    def _begin(self, id: int, at: float) -> Election:
        election = self._latest[id] = Election(id, at - ELECTION_LEAD_IN_S, is_retry=id in self._latest)
        insort(self._elections, election, key=_start_time)
        if election is self._elections[0] and id in self._starting:
            self.first_since_startup = election
        del self._elections[:-MAX_RETAINED_ELECTIONS]
        return election


def _start_time(election: Election) -> float:
    return election.start
