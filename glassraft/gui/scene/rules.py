"""The Rules tab: the rules from Figure 2 of the Raft paper, and when and where each was last applied.

A rule that has been applied has a filled dot, and is highlighted briefly. Clicking a rule shows its source code.
"""

from collections.abc import Iterator, Mapping, Sequence
from itertools import groupby
from typing import Final, NamedTuple

from glassraft.gui.drawing.layout import Box
from glassraft.gui.drawing.shapes import Circle, DisplayList, Layer, Rect, Shape, Spot, Text
from glassraft.gui.narration.narrator import Sentence
from glassraft.gui.scene.context import RenderContext

TOP: Final = 44.0
MOST_ROW, LEAST_ROW = 24.0, 17.0
FRESH_S: Final = 1.5
"""Seconds for which a rule stays highlighted after it was applied."""


class Rule(NamedTuple):
    """One rule from Figure 2: the role that follows it, its description and its name in events."""

    who: str
    words: str
    name: str
    function: str = ""
    """The name of the function that implements the rule, if it differs from `name`."""


RULES: Final[Sequence[Rule]] = (
    Rule("All", "a later term: take it over, and follow", "term_is_newer"),
    Rule("All", "what is committed is run, in the log's order", "applied_in_order", "may_apply_up_to"),
    Rule("Voters", "one vote a term, for who asks first", "may_grant_vote"),
    Rule("Voters", "and only if its log is as up to date as one's own", "candidate_log_is_up_to_date"),
    Rule(
        "Followers",
        "hear no leader until the timer runs out: stand",
        "election_timeout_elapsed",
        "start_election",
    ),
    Rule("Followers", "take no entries without the one before them", "log_holds_previous_entry"),
    Rule("Followers", "remove what contradicts the leader's entries", "entry_conflicts"),
    Rule("Candidates", "with the votes of a majority: lead", "is_majority"),
    Rule("Candidates", "hear a leader of this term: follow it", "heard_leader_of_its_term", "follow_leader"),
    Rule("Leaders", "begin their term with an empty entry", "opens_term_with_empty_entry", "become_leader"),
    Rule("Leaders", "commit what a majority has, if it is of their own term", "commit_index_by_majority"),
    Rule("Leaders", "send again and again to who does not answer", "retried_for_ever", "on_undelivered"),
)


def picture(context: RenderContext) -> DisplayList:
    last = _last(context.sentences)
    first = min(context.view.rules_down, most_down(context))
    shown = RULES[first : first + _fits(context)]
    pitch = min(MOST_ROW, (context.height - TOP - 6) / len(shown))
    shapes: list[Shape] = []
    spots: list[Spot] = []
    y = TOP + pitch / 2
    for who, rules in groupby(shown, key=lambda rule: rule.who):
        shapes.append(Text(f"rules {who}", 16, y, who, context.theme.muted, "label"))
        for rule in rules:
            shapes += _row(context, rule, last.get(rule.name), y, pitch)
            box = Box(86, y - pitch / 2, context.width - 8, y + pitch / 2)
            spots.append(Spot(("source", rule.function or rule.name), box))
            y += pitch
    return DisplayList(tuple(shapes), tuple(spots))


def most_down(context: RenderContext) -> int:
    """Return the number of rows by which the list of rules can be scrolled down."""
    return len(RULES) - _fits(context)


def _fits(context: RenderContext) -> int:
    return max(1, min(len(RULES), int((context.height - TOP - 6) / LEAST_ROW)))


def _last(sentences: Sequence[Sentence]) -> Mapping[str, Sentence]:
    return {each.rule: each for each in sentences if each.rule}


def _row(
    context: RenderContext, rule: Rule, said: Sentence | None, y: float, pitch: float
) -> Iterator[Shape]:
    theme, key = context.theme, f"rule {rule.name}"
    is_fresh = said is not None and 0 <= context.model.now - said.ts < FRESH_S
    if is_fresh or context.view.over == ("source", rule.function or rule.name):
        box = 86, y - pitch / 2, context.width - 8, y + pitch / 2
        fill = theme.tint(said.term, 0.3) if is_fresh and said is not None else theme.halo
        yield Rect(f"{key} lit", *box, fill=fill, radius=4, layer=Layer.MASKS)
    colour = theme.term(said.term) if said is not None else theme.faint
    yield Circle(f"{key} mark", 97, y, 4, colour if said is not None else theme.panel, colour, 1.4)
    ink = theme.ink if said is not None else theme.muted
    told = "" if said is None else f"n{said.node} {context.clock(said.ts)} s"
    width = context.measure(told, "mono")
    room = context.width - 17 - width - 120
    yield Text(key, 109, y, rule.words, ink, "body", max_width=room)
    yield Text(f"{key} told", context.width - 17, y, told, theme.muted, "mono", "e")
