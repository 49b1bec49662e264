"""Conversion of events to the sentences of the event list, each with its section of the Raft paper.

A sentence has the time of the event that it describes. A sentence that summarises a burst of events is replaced
by a new version as more events arrive.
"""

from collections import deque
from collections.abc import Iterable
from dataclasses import dataclass, field, replace

from glassraft.events import INVARIANTS, Event, Fold, NodeFold
from glassraft.events.invariants import Violation
from glassraft.gui.narration import phrases
from glassraft.gui.narration.bursts import CatchUp, Moment, Said, Work
from glassraft.gui.narration.event_text import EventDescriber
from glassraft.gui.narration.questions import Ask, about, of_entry
from glassraft.gui.state.event_history import BEGINNING, Place

TURNS = frozenset(("start", "stop", "role", "install", "truncate", "links", "remark"))

GROWING = 100
"""Number of recent sentences that are searched for the previous version of an updated sentence."""


@dataclass(frozen=True, slots=True)
class Sentence:
    """One item of the event list: its wall-clock time in seconds, node, term, text and section of the paper."""

    serial: int
    """The sentence's serial number, which an updated version of the sentence keeps."""
    ts: float
    node: int
    term: int
    text: str
    section: str
    is_turn: bool = False
    """Whether the sentence reports a major event, such as an election or a node that starts or stops."""
    broken: str = ""
    """The name of the invariant whose violation the sentence reports, or ""."""
    position: Place = BEGINNING
    """The position of the described event in the event history."""
    rule: str = ""
    """The name of the Raft rule behind the described event, as it appears in events, or ""."""
    ask: Ask | None = field(default=None, compare=False)
    """A function that explains why the described event happened, or None if it cannot be explained."""


def insert(sentences: deque[Sentence], said: Sentence) -> None:
    """Insert a sentence in time order, and remove its previous version if there is one."""
    for at in range(len(sentences) - 1, max(-1, len(sentences) - 1 - GROWING), -1):
        if sentences[at].serial == said.serial:
            del sentences[at]
            break
    later = []
    while sentences and sentences[-1].ts > said.ts:
        later.append(sentences.pop())
    sentences.append(said)
    sentences.extend(reversed(later))


class Narrator:
    """Generator of the event list's sentences. Pass every event in order, before it is applied to the `Fold`."""

    def __init__(self) -> None:
        self._serial = 0
        self._teller, self._work, self._catch_up = EventDescriber(), Work(), CatchUp()
        self._bursts: dict[tuple[str, int], tuple[int, int]] = {}
        """The burst number and serial number of each sentence that can still be updated, by (topic, node ID)."""
        self._asked: tuple[int, int, Sentence] | None = None
        """The node ID, term and sentence of the most recently described vote request."""

    def take(
        self, event: Event, fold: Fold, at: float | None = None, position: Place = BEGINNING
    ) -> list[Sentence]:
        """Return the sentences that an event adds or updates. `ts` is the event's time on this host's clock."""
        id, name = event["node"], event["event"]
        if name == "receive":  # Fast path for the most frequent event.
            self._teller.heard(event)
            return []
        moment = Moment(event["ts"] if at is None else at, position)
        node = fold.nodes.get(id) or NodeFold(id)
        found = self._work.overdue(moment.at)
        if name == "commit":
            found += self._work.commit(event, node, moment)
        elif name == "apply":
            found += self._work.run(event, node, moment) if node.role == "leader" else []
        elif name == "append" and node.role != "leader":
            found += self._catch_up.append(event, node, fold.nodes.get(node.leader_id or 0), moment)
        elif name == "start" and any(each.commit_index for each in fold.nodes.values()):
            self.came_back(id)
        elif name == "membership":  # Earlier commits were decided by a different majority.
            found += self._work.rest()
            self._work.end()
        elif name == "links" or (name == "send" and event.get("why") == "log_holds_previous_entry"):
            self._catch_up.may_lack(id, surely=name == "send")
        told = self._teller.tell(event, node)
        if told is None:
            return self._grown(found) + self._asks_more(event, position)
        who = 0 if name == "remark" else id
        ask, is_turn = about(event, node), name in TURNS
        said = self.say(moment.at, who, event["term"], *told, is_turn=is_turn, position=position, ask=ask)
        if name == "send" and event["kind"] == "RequestVote":
            self._asked = id, event["term"], said
        return [*self._grown(found), said]

    def came_back(self, node: int) -> None:
        """Record that a node was unavailable, so that its catching up is reported."""
        self._catch_up.may_lack(node)

    def end_sentences(self) -> None:
        """End the current burst of commits, so that later events start new sentences instead of updating old ones."""
        self._work.end()

    def due(self, now: float) -> list[Sentence]:
        """Return the sentences for deferred commits that have waited too long for their entries to be applied."""
        return self._grown(self._work.overdue(now))

    def rest(self) -> list[Sentence]:
        """Return the sentences for all deferred commits."""
        return self._grown(self._work.rest())

    def say(
        self,
        ts: float,
        node: int,
        term: int,
        text: str,
        rule: str = "",
        *,
        is_turn: bool = False,
        position: Place = BEGINNING,
        ask: Ask | None = None,
        serial: int = 0,
    ) -> Sentence:
        """Create a sentence that cites the section of `rule`. Pass `serial` to update an existing sentence."""
        if not serial:
            self._serial = serial = self._serial + 1
        section = phrases.SECTIONS.get(rule, "")
        return Sentence(serial, ts, node, term, text, section, is_turn, "", position, rule, ask)

    def alarm(self, event: Event, violation: Violation, at: float | None = None) -> Sentence:
        name, ts = violation.invariant, event["ts"] if at is None else at
        said = self.say(ts, event["node"], event["term"], f"breaks {name}: {violation.text}", is_turn=True)
        return replace(said, section=INVARIANTS[name].section, broken=name)

    def _grown(self, found: Iterable[Said]) -> list[Sentence]:
        """Convert burst updates to sentences. Updates of the same burst reuse its serial number."""
        sentences = []
        for (what, whom, burst), moment, node, term, text, rule, entry in found:
            of_burst, serial = self._bursts.get((what, whom), (burst, 0))
            said = self.say(
                moment.at,
                node.id,
                term,
                text,
                rule,
                position=moment.position,
                ask=of_entry(node.id, entry),
                serial=serial if of_burst == burst else 0,
            )
            self._bursts[what, whom] = burst, said.serial
            sentences.append(said)
        return sentences

    def _asks_more(self, event: Event, position: Place) -> list[Sentence]:
        """Move a candidate's vote request sentence to its latest request, since one sentence covers all of them."""
        if event["event"] != "send" or event["kind"] != "RequestVote" or self._asked is None:
            return []
        node, term, said = self._asked
        if (node, term, said.serial) != (event["node"], event["term"], self._serial):
            return []
        return [replace(said, position=position)]
