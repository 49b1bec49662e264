"""What happened and why, in plain English: events to sentences, each with its section of the paper.

A sentence has the time of the event that it tells of. Where more of the same comes it grows, and takes the place
of what it was. Next: tellers.py has the words of single events, bursts.py of what comes thick; scene/story.py shows
the sentences.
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
"""A sentence that still grows is among so many of the last."""


@dataclass(frozen=True, slots=True)
class Sentence:
    """One thing that happened: when (wall clock, seconds), to which node, in which term, and what."""

    serial: int
    """Its number; a sentence that has grown keeps it."""
    ts: float
    node: int
    term: int
    text: str
    section: str
    is_turn: bool = False
    """Whether things took a turn: an election, a new leader, a node that comes or goes."""
    broken: str = ""
    """The invariant that this breaks, if any."""
    position: Place = BEGINNING
    """Where it stands among all that happened."""
    rule: str = ""
    """The rule that it rests on, by its name in the events."""
    ask: Ask | None = field(default=None, compare=False)
    """Why it happened, if that can be asked."""


def insert(sentences: deque[Sentence], said: Sentence) -> None:
    """Put it in the order of time, in the place of what it was before it grew."""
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
    """Tells what happened. Told of every event before it is folded, in order."""

    def __init__(self) -> None:
        self._serial = 0
        self._teller, self._work, self._catch_up = EventDescriber(), Work(), CatchUp()
        self._bursts: dict[tuple[str, int], tuple[int, int]] = {}
        """By what a sentence that may grow is about: its burst, and its serial."""
        self._asked: tuple[int, int, Sentence] | None = None
        """The last sentence about a node that asks for votes, with that node and term."""

    def take(
        self, event: Event, fold: Fold, at: float | None = None, position: Place = BEGINNING
    ) -> list[Sentence]:
        """The sentences that this event brings, or lets grow. `at` is its time by this machine's clock."""
        id, name = event["node"], event["event"]
        if name == "receive":  # as frequent as nothing else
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
        elif name == "membership":  # what was committed before that rests on another majority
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
        """This node was away: what it takes over is told."""
        self._catch_up.may_lack(node)

    def end_sentences(self) -> None:
        """What has been told stays as it is: what comes next is told in other sentences."""
        self._work.end()

    def due(self, now: float) -> list[Sentence]:
        """What has waited long enough for what belongs to it."""
        return self._grown(self._work.overdue(now))

    def rest(self) -> list[Sentence]:
        """All that was not told yet."""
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
        """A sentence with its number, the next one unless it has grown; `rule` names what it rests on."""
        if not serial:
            self._serial = serial = self._serial + 1
        section = phrases.SECTIONS.get(rule, "")
        return Sentence(serial, ts, node, term, text, section, is_turn, "", position, rule, ask)

    def alarm(self, event: Event, violation: Violation, at: float | None = None) -> Sentence:
        """What must never happen has."""
        name, ts = violation.invariant, event["ts"] if at is None else at
        said = self.say(ts, event["node"], event["term"], f"breaks {name}: {violation.text}", is_turn=True)
        return replace(said, section=INVARIANTS[name].section, broken=name)

    def _grown(self, found: Iterable[Said]) -> list[Sentence]:
        """Each as a sentence: another, or the one of its burst as it is by now."""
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
        """A candidate asks one after the other, which is one sentence: it stands where the last was asked."""
        if event["event"] != "send" or event["kind"] != "RequestVote" or self._asked is None:
            return []
        node, term, said = self._asked
        if (node, term, said.serial) != (event["node"], event["term"], self._serial):
            return []
        return [replace(said, position=position)]
