"""Fast scanning of routine events: parse a few out of thousands, and keep the rest as a JSON string.

While one leader commits entries, each event only advances an index: the last log index, the commit index, the
last applied index or a follower's match index. Replaying the last event of each kind therefore gives the same
state as replaying all of them. Counts are taken from the string, which depends on the exact format of the event
writer. An event in any other format is not routine, and its batch is parsed in full.

`poll_policy.py` decides when to scan. The event history parses the remaining events if the user goes back in time.
"""

import json
import re
from collections import Counter
from dataclasses import dataclass
from typing import Final

from glassraft.events import Event, NodeFold

_ROUTINE: Final = re.compile(
    # A rejection does not match, because it has a "why" field in between.
    r'"event":"(?:send","term":\d+,"to":\d+,"kind":"AppendEntries'
    r'|receive","term":\d+,"kind":"AppendEntries'
    r'|append","term":\d+,"entries":\[(?:\[\d+,\d+,"command","\w*"\],?)++\]'
    r'|answer","term":\d+,"method":"\w+","ms":[\d.]+,"outcome":"(?!no_quorum|outcome_unknown|timeout|busy|shutting_down)'
    r'|(?:commit|apply|progress|state|batch|bulk|schedule)"'
    r'|(compact|lost|timer)")'
)
"""Pattern for one routine event. Its group captures the rare kinds, so that they are searched for only if present."""

_LINE: Final = '{"ts":'
_APPLIED_FROM: Final = re.compile(r'"event":"apply",[^{]*?"first":(\d+)')
_JOBS: Final = re.compile(r'jobs":\[[^}]*')
"""Pattern for an event's job list. It omits the opening quote, because a search for a rare first character is faster.
"""

_MOVE: Final = re.compile(r'","([a-z]*)","([a-z]*)"\]')
_SERVED_MS: Final = re.compile(r'"ms":([\d.]+),"outcome":"ok","index"')

TIMED: Final = 3
"""Number of a leader's last `append` and `commit` events to parse in order to measure commit latency."""

JOBS_READ: Final = 20
"""Number of most recent job transitions to parse. Earlier transitions are only counted."""

_decode: Final = json.JSONDecoder().raw_decode


@dataclass(frozen=True, slots=True)
class Skimmed:
    """An unparsed JSON list of `count` routine events of one node, up to number `seq`. Times are in seconds."""

    node: int
    text: str
    count: int
    seq: int
    begins: float
    ends: float
    rare: frozenset[str]
    """The rare event kinds (`compact`, `lost`, `timer`) that the batch may contain."""


def rare_in_routine(text: str, count: int) -> frozenset[str] | None:
    """Return the rare kinds in a JSON list of `count` events, or None if one is not routine, such as a vote."""
    found = _ROUTINE.findall(text)
    return frozenset(found) - {""} if len(found) == count else None


def skim(text: str, rare: frozenset[str], until: float) -> Skimmed | None:
    """Return a batch of the routine events up to time `until`, a cutoff common to all nodes, or None if empty."""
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
    """Return a few events whose replay has the effect of the whole batch. All carry the batch's last `seq`."""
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
    # Shows that the node is alive, even if no other event was selected.
    read.append({"event": "skimmed", "node": node.id, "ts": skimmed.ends})
    return [{**event, "seq": skimmed.seq} for event in read]


def _commits(text: str, most: int) -> list[Event]:
    """Return the last `limit` commit events, with the first extended back to cover all earlier commits in `text`."""
    commits = _last(text, '"event":"commit"', most)
    if commits:
        commits[0]["was"] = _first(text, '"event":"commit"')[0]["was"]
    return commits


def _applied(text: str, leads: bool) -> list[Event]:
    """Merge all `apply` events in `text` into one.

    Job transitions are the same on every node, so only a leader's are included. The latest are listed in `jobs`,
    and the others are counted in `counted` by old and new state.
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
    """Count the job transitions by (old state, new state), in one pass per pair, because pairs are few."""
    moves: Counter[tuple[str, str]] = Counter()
    text = "".join(_JOBS.findall(text))
    while move := _MOVE.search(text):
        rest = text.replace(move[0], "")
        moves[move[1], move[2]], text = (len(text) - len(rest)) // len(move[0]), rest
    return moves


def _first(text: str, mark: str) -> list[Event]:
    """Return a list of the first event whose JSON contains `substring`, or an empty list."""
    at = text.find(mark)
    return [] if at < 0 else [_decode(text, text.rfind(_LINE, 0, at))[0]]


def _last(text: str, mark: str, most: int = 1) -> list[Event]:
    """Return the last `limit` events whose JSON contains `substring`, oldest first."""
    found: list[Event] = []
    start = len(text)
    while len(found) < most and (at := text.rfind(mark, 0, start)) >= 0:
        start = text.rfind(_LINE, 0, at)
        found.append(_decode(text, start)[0])
    return found[::-1]


def _head(text: str, start: int, before: str = ',"event":') -> Event:
    """Parse the leading fields of the event at offset `start`, up to the substring `before`."""
    event: Event = json.loads(text[start : text.index(before, start)] + "}")
    return event
