"""Summaries of frequent events: commits, applied entries, and the entries that a follower catches up on.

A burst of such events is reported in one sentence, which is updated with each event and has the time of the
latest. After an interval, a new sentence starts. The interval grows while the cluster stays busy.
"""

from collections import Counter, deque
from dataclasses import dataclass
from typing import NamedTuple

from glassraft.events import Event, NodeFold
from glassraft.gui.narration import phrases
from glassraft.gui.state.event_history import Place

CALM_S = 1.0
BUSY_S = 8.0

PATIENCE_S = 0.3
"""Seconds for which a commit's report is delayed, so that it can appear together with the applied entries."""


class Moment(NamedTuple):
    """An event's wall-clock time in seconds, and its position in the event history."""

    at: float
    position: Place


class Said(NamedTuple):
    """The latest text of a burst's sentence. Updates with the same `burst` replace each other."""

    burst: tuple[str, int, int]
    moment: Moment
    node: NodeFold
    term: int
    text: str
    rule: str
    entry: int
    """Index of the last log entry that the sentence mentions."""


class _Commit(NamedTuple):
    event: Event
    node: NodeFold
    members: int
    moment: Moment


class Work:
    """Summariser of the entries that a leader commits and applies, in one sentence for each activity.

    The two sentences are updated together, so that no entry appears to be applied before it is committed.
    """

    def __init__(self) -> None:
        self._burst = 0
        self._who = (0, 0)
        self._began, self._pause_s, self._is_open = float("-inf"), CALM_S, False
        self._waiting: deque[_Commit] = deque()
        self._first_committed = self._last_committed = self._first_run = 0
        self._moves: Counter[tuple[str, str]] = Counter()
        self._job: int | str = ""

    def end(self) -> None:
        """End the current burst, so that the next event starts a new sentence."""
        self._is_open = False

    def commit(self, event: Event, node: NodeFold, moment: Moment) -> list[Said]:
        """Report the first commit of a burst immediately, and defer later ones until their entries are applied."""
        if event.get("holders") is None:
            return []
        found = self._go_on_or_begin(event, node, moment)
        begins = not self._first_committed
        self._waiting.append(_Commit(event, node, len(node.members) or len(event["holders"]), moment))
        return found + (self.rest() if begins else [])

    def run(self, event: Event, node: NodeFold, moment: Moment) -> list[Said]:
        """Report applied entries, preceded by the deferred commit that covers them."""
        found, covering = self._go_on_or_begin(event, node, moment, patience=2), None
        while self._waiting and self._last_committed < event["last"]:
            covering = self._waiting.popleft()
            self._note(covering)
        if covering is not None:
            found.append(self._committed(covering))
        # Entries that change no job are reported only as part of an existing sentence, like their commit.
        if event["jobs"] or event.get("counted") or self._first_run:
            self._first_run = self._first_run or event["first"]
            if counted := event.get("counted"):  # Low-rate polling provides counts but no job IDs.
                self._moves.update(counted)
                self._job = ""
            for self._job, before, after in event["jobs"]:
                self._moves[before, after] += 1
            what = phrases.entries(self._first_run, event["last"])
            text = f"runs {what}: {phrases.told((self._moves, self._job))}"
            burst = ("run", 0, self._burst)
            found.append(Said(burst, moment, node, event["term"], text, "applied_in_order", event["last"]))
        return found

    def overdue(self, now: float) -> list[Said]:
        """Report the deferred commits if the oldest has waited longer than `MAX_COMMIT_DELAY_S`."""
        return self.rest() if self._waiting and now - self._waiting[0].moment.at > PATIENCE_S else []

    def rest(self) -> list[Said]:
        """Report all deferred commits in one update."""
        if not self._waiting:
            return []
        for commit in self._waiting:
            self._note(commit)
        self._waiting.clear()
        return [self._committed(commit)]

    def _go_on_or_begin(
        self, event: Event, node: NodeFold, moment: Moment, *, patience: int = 1
    ) -> list[Said]:
        """Start a new burst if the leader or term changed or the interval elapsed, and flush the old one's commits."""
        who, passed = (node.id, event["term"]), moment.at - self._began
        if self._is_open and who == self._who and 0 <= passed < patience * self._pause_s:
            return []
        found = self.rest() if self._is_open else []
        is_quiet = not 0 <= passed <= 2 * self._pause_s
        self._pause_s = CALM_S if is_quiet else min(BUSY_S, self._pause_s * 1.6)
        self._burst += 1
        self._who, self._began, self._is_open = who, moment.at, True
        self._first_committed = self._first_run = 0
        self._moves = Counter()
        return found

    def _note(self, commit: _Commit) -> None:
        self._first_committed = self._first_committed or commit.event["was"] + 1
        self._last_committed = commit.event["index"]

    def _committed(self, commit: _Commit) -> Said:
        event, node, members, moment = commit
        first, index, holders = self._first_committed, event["index"], event["holders"]
        so = f"{index} is committed" if first >= index else f"{first} to {index} are committed"
        text = f"has entry {index} on {phrases.names(holders, node.id)}: {len(holders)} of {members}, so {so}"
        burst = ("commit", 0, self._burst)
        return Said(burst, moment, node, event["term"], text, "commit_index_by_majority", index)


@dataclass(slots=True)
class _Behind:
    """The catch-up progress of a node that may have missed entries. `is_confirmed` means that it did."""

    number: int
    has: bool
    first: int = 0
    wanted: int | None = None
    """The leader's commit index when the node last received entries. The next batch should reach this index."""


class CatchUp:
    """Summariser of the entries that a returning follower receives until it has all committed entries."""

    def __init__(self) -> None:
        self._behind: dict[int, _Behind] = {}
        self._count = 0

    def may_lack(self, node: int, *, surely: bool = False) -> None:
        """Start tracking a node that was unavailable. Pass `confirmed` if it is known to lack entries."""
        if node not in self._behind:
            self._count += 1
            self._behind[node] = _Behind(self._count, surely)
        self._behind[node].has |= surely

    def append(self, event: Event, node: NodeFold, leader: NodeFold | None, moment: Moment) -> list[Said]:
        """Report the entries that a follower appended, if it is catching up."""
        behind = self._behind.get(node.id)
        if behind is None or not event["entries"] or leader is None:
            return []
        first, last = event["entries"][0][0], event["entries"][-1][0]
        if not behind.has and first > leader.commit_index:
            del self._behind[node.id]  # The node had not missed any entries.
            return []
        behind.first, behind.has = behind.first or first, True
        text = f"takes {phrases.entries(behind.first, last)} over from n{leader.id}"
        if last >= (leader.commit_index if behind.wanted is None else behind.wanted):
            text += ", and has caught up"
            del self._behind[node.id]
        behind.wanted = leader.commit_index
        burst = ("catch up", node.id, behind.number)
        return [Said(burst, moment, node, event["term"], text, "log_holds_previous_entry", last)]
