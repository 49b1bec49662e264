"""A node's routine, taken in at a glance: of thousands of events a few are read, and the rest is kept as text.

While one leader commits entry after entry, each event only moves a mark on: where the log ends, what is committed,
what is applied, what a follower has. So the last of each kind folds to the same state as all of them. What the window
counts is counted in the text, as writer.py spells it; whatever is spelt otherwise is no routine, and is read whole.
Pure. Next: attention.py, when this is done; tape.py, which reads the rest for who goes back in time.
"""

import json
import re
from collections import Counter
from dataclasses import dataclass
from typing import Final

from glassraft.events import Event, NodeFold

_ROUTINE: Final = re.compile(
    r'"event":"(?:send","term":\d+,"to":\d+,"kind":"AppendEntries'  # a refusal has its "why" in between
    r'|receive","term":\d+,"kind":"AppendEntries'
    r'|append","term":\d+,"entries":\[(?:\[\d+,\d+,"command","\w*"\],?)++\]'
    r'|answer","term":\d+,"method":"\w+","ms":[\d.]+,"outcome":"(?!no_quorum|outcome_unknown|timeout|busy|shutting_down)'
    r'|(?:commit|apply|progress|state|batch|bulk|schedule)"'
    r'|(compact|lost|timer)")'
)
"""Its group has what is rare, and would be looked for in vain."""

_LINE: Final = '{"ts":'
_APPLIED_FROM: Final = re.compile(r'"event":"apply",[^{]*?"first":(\d+)')
_JOBS: Final = re.compile(r'jobs":\[[^}]*')
"""Without its first quote: a search is quick where it begins with a character that is rare."""

_MOVE: Final = re.compile(r'","([a-z]*)","([a-z]*)"\]')
_SERVED_MS: Final = re.compile(r'"ms":([\d.]+),"outcome":"ok","index"')

TIMED: Final = 3
"""So many of a leader's last appends and commits are read: they tell how long a commit takes."""

JOBS_READ: Final = 20
"""Of the jobs that moved last; the others are counted."""

_decode: Final = json.JSONDecoder().raw_decode


@dataclass(frozen=True, slots=True)
class Skimmed:
    """`count` events of one node up to number `seq`, from `begins` to `ends` (wall clock, seconds), as a JSON list."""

    node: int
    text: str
    count: int
    seq: int
    begins: float
    ends: float
    rare: frozenset[str]
    """The kinds of rare events that may be among them."""


def rare_in_routine(text: str, count: int) -> frozenset[str] | None:
    """The rare kinds in a JSON list of so many events; None where it has an election, a refusal, or any other turn."""
    found = _ROUTINE.findall(text)
    return frozenset(found) - {""} if len(found) == count else None


def skim(text: str, rare: frozenset[str], until: float) -> Skimmed | None:
    """A list of routine up to a moment, so that all nodes are seen at the same one. None where it has nothing."""
    end = len(text)
    while (start := text.rfind(_LINE, 0, end)) >= 0:
        last = _head(text, start)
        if last["ts"] <= until:
            first, text = _head(text, 1), text if end == len(text) else text[: end - 1] + "]"
            count = last["seq"] - first["seq"] + 1
            return Skimmed(last["node"], text, count, last["seq"], first["ts"], last["ts"], rare)
        end = start
    return None


def gist(skimmed: Skimmed, node: NodeFold) -> list[Event]:
    """The events that stand for all, in the order in which they can be folded, and all with the last one's number."""
    text, leads = skimmed.text, node.role == "leader"
    most = TIMED if leads else 1

    def rare(name: str) -> list[Event]:
        return _last(text, f'"event":"{name}"') if name in skimmed.rare else []

    read = [] if node.log else _first(text, '"event":"append"')
    read += (
        _last(text, '"event":"append"', most) + rare("compact") + _commits(text, most) + _applied(text, leads)
    )
    read += rare("lost") + rare("timer")
    for peer in node.next_index:
        read += _last(text, f'"from":{peer}}}') + _last(text, f'"peer":{peer},')
    if not leads:
        read += _last(text, '"event":"receive"')
    elif served_ms := _SERVED_MS.findall(text):
        read += _last(text, f'"ms":{max(served_ms, key=float)},"outcome":"ok","index"')
    read.append({"event": "skimmed", "node": node.id, "ts": skimmed.ends})  # it lives, whatever it has done
    return [{**event, "seq": skimmed.seq} for event in read]


def _commits(text: str, most: int) -> list[Event]:
    """The last ones, of which the first begins where all did."""
    commits = _last(text, '"event":"commit"', most)
    if commits:
        commits[0]["was"] = _first(text, '"event":"commit"')[0]["was"]
    return commits


def _applied(text: str, leads: bool) -> list[Event]:
    """One `apply` for all. What became of jobs is the same on every node, so only a leader's tells it.

    The last of that is in its `jobs`, and the rest is `counted`, by the two states.
    """
    first = _APPLIED_FROM.search(text)
    if first is None:
        return []
    start = text.rfind(_LINE, 0, text.rfind('"event":"apply"'))
    event = _head(text, start, before=',"jobs":') | {"first": int(first[1])}
    if leads:
        jobs = _decode(text, start)[0]["jobs"][-JOBS_READ:]
        event.update(jobs=jobs, counted=_moves(text) - Counter((was, state) for _, was, state in jobs))
    return [event]


def _moves(text: str) -> Counter[tuple[str, str]]:
    """How many jobs went from which state to which. There are few such ways, and thousands of jobs."""
    moves: Counter[tuple[str, str]] = Counter()
    text = "".join(_JOBS.findall(text))
    while move := _MOVE.search(text):
        rest = text.replace(move[0], "")
        moves[move[1], move[2]], text = (len(text) - len(rest)) // len(move[0]), rest
    return moves


def _first(text: str, mark: str) -> list[Event]:
    """The first event that has this in it, if any has."""
    at = text.find(mark)
    return [] if at < 0 else [_decode(text, text.rfind(_LINE, 0, at))[0]]


def _last(text: str, mark: str, most: int = 1) -> list[Event]:
    """The last events that have this in them."""
    found: list[Event] = []
    start = len(text)
    while len(found) < most and (at := text.rfind(mark, 0, start)) >= 0:
        start = text.rfind(_LINE, 0, at)
        found.append(_decode(text, start)[0])
    return found[::-1]


def _head(text: str, start: int, before: str = ',"event":') -> Event:
    """The first fields of the event that begins there."""
    event: Event = json.loads(text[start : text.index(before, start)] + "}")
    return event
