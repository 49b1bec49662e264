"""The paper's Figure 2 in other words: each rule says when it decided last in this run, and with what.

A rule that is being used lights up; one that has decided something has a full mark. A click opens its source.
"""

from collections.abc import Iterator, Mapping, Sequence
from itertools import groupby
from typing import Final, NamedTuple

from glassraft.gui.drawing.layout import Box
from glassraft.gui.drawing.shapes import Circle, Layer, Picture, Rect, Shape, Spot, Text
from glassraft.gui.narration.narrator import Sentence
from glassraft.gui.scene.context import Stage

TOP: Final = 44.0
MOST_ROW, LEAST_ROW = 24.0, 17.0
FRESH_S: Final = 1.5
"""So long a rule that has just decided something stays lit."""


class Rule(NamedTuple):
    """A sentence of the page: who goes by it, and the name by which events tell of it."""

    who: str
    words: str
    name: str
    function: str = ""
    """Where the source has it, unless that is the name."""


RULES: Final[Sequence[Rule]] = (
    Rule("All", "a later term: take it over, and follow", "term_is_newer"),
    Rule("All", "what is committed is run, in the log's order", "applied_in_order", "may_apply_up_to"),
    Rule("Voters", "one vote a term, for who asks first", "may_grant_vote"),
    Rule("Voters", "and only if its log is as up to date as one's own", "candidate_log_is_up_to_date"),
    Rule(
        "Followers", "hear no leader until the timer runs out: stand", "election_timeout_elapsed", "time_out"
    ),
    Rule("Followers", "take no entries without the one before them", "log_holds_previous_entry"),
    Rule("Followers", "remove what contradicts the leader's entries", "entry_conflicts"),
    Rule("Candidates", "with the votes of a majority: lead", "is_majority"),
    Rule("Candidates", "hear a leader of this term: follow it", "heard_leader_of_its_term", "hear_leader"),
    Rule("Leaders", "begin their term with an empty entry", "opens_term_with_empty_entry", "become_leader"),
    Rule("Leaders", "commit what a majority has, if it is of their own term", "commit_index_by_majority"),
    Rule("Leaders", "send again and again to who does not answer", "retried_for_ever", "on_undelivered"),
)


def picture(stage: Stage) -> Picture:
    """All of them on one page, or as many as have room."""
    last = _last(stage.sentences)
    first = min(stage.view.rules_down, most_down(stage))
    shown = RULES[first : first + _fits(stage)]
    pitch = min(MOST_ROW, (stage.height - TOP - 6) / len(shown))
    shapes: list[Shape] = []
    spots: list[Spot] = []
    y = TOP + pitch / 2
    for who, rules in groupby(shown, key=lambda rule: rule.who):
        shapes.append(Text(f"rules {who}", 16, y, who, stage.theme.muted, "label"))
        for rule in rules:
            shapes += _row(stage, rule, last.get(rule.name), y, pitch)
            box = Box(86, y - pitch / 2, stage.width - 8, y + pitch / 2)
            spots.append(Spot(("source", rule.function or rule.name), box))
            y += pitch
    return Picture(tuple(shapes), tuple(spots))


def most_down(stage: Stage) -> int:
    """How far the page can be scrolled down."""
    return len(RULES) - _fits(stage)


def _fits(stage: Stage) -> int:
    return max(1, min(len(RULES), int((stage.height - TOP - 6) / LEAST_ROW)))


def _last(sentences: Sequence[Sentence]) -> Mapping[str, Sentence]:
    """By rule, the last sentence that rests on it."""
    return {each.rule: each for each in sentences if each.rule}


def _row(stage: Stage, rule: Rule, said: Sentence | None, y: float, pitch: float) -> Iterator[Shape]:
    theme, key = stage.theme, f"rule {rule.name}"
    is_fresh = said is not None and 0 <= stage.model.now - said.ts < FRESH_S
    if is_fresh or stage.view.over == ("source", rule.function or rule.name):
        box = 86, y - pitch / 2, stage.width - 8, y + pitch / 2
        fill = theme.tint(said.term, 0.3) if is_fresh and said is not None else theme.halo
        yield Rect(f"{key} lit", *box, fill=fill, radius=4, layer=Layer.MASKS)
    colour = theme.term(said.term) if said is not None else theme.faint
    yield Circle(f"{key} mark", 97, y, 4, colour if said is not None else theme.panel, colour, 1.4)
    ink = theme.ink if said is not None else theme.muted
    told = "" if said is None else f"n{said.node} {stage.clock(said.ts)} s"
    width = stage.measure(told, "mono")
    room = stage.width - 17 - width - 120
    yield Text(key, 109, y, rule.words, ink, "body", max_width=room)
    yield Text(f"{key} told", stage.width - 17, y, told, theme.muted, "mono", "e")
