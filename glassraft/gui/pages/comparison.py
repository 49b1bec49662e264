"""The page that runs one scenario side by side: with a broken Raft rule on the left, and intact on the right."""

import re
from collections.abc import Callable, Iterator, Sequence
from dataclasses import replace
from typing import Final

from glassraft.gui.drawing.layout import LOG_ROW, LOG_ROW_LOW, Box, ring
from glassraft.gui.drawing.shapes import Circle, DisplayList, Layer, Shape, Spot, Text, placed
from glassraft.gui.pages.context import PageContext, header, height, panel, paragraph
from glassraft.gui.pages.home import Opens
from glassraft.gui.scene import RenderContext, framed
from glassraft.gui.scene.buttons import button
from glassraft.gui.scene.context import Offer
from glassraft.gui.state.playground_state import Watching
from glassraft.gui.state.view_state import View, What
from glassraft.learning import ui_strings
from glassraft.learning.broken_rules import Rule
from glassraft.learning.comparison import Duel

MARGIN: Final = 16.0
GAP: Final = 11.0
SAID, SAID_LOW = 150.0, 128.0
"""Height of the commentary panel. Pages lower than `COMPACT_HEIGHT` use the compact value."""

ROOMY: Final = 700.0
LOW: Final = 560.0
"""Minimum page height at which the log grids are shown."""
NODES: Final = re.compile(r"\bn(\d+)\b")


class DuelPage:
    """A page that steps through the same scenario with one Raft rule broken and with all rules intact."""

    def __init__(self, rule: Rule, duel: Duel, opens: Opens, *, moves: bool = True) -> None:
        """If `animate` is false, each step jumps directly to its final state."""
        self._is_lively = moves
        self._rule, self._duel, self._opens = rule, duel, opens
        self._sides = [Watching(duel.broken), Watching(duel.intact)]
        self._views = [View(), View()]

    def choose(self, what: What) -> None:
        """Step forwards, step back or navigate to another page."""
        match what:
            case ("on",) | ("key", " " | "\r"):
                self.go_on()
            case ("back",):
                self._take(self._duel.go_back)
            case _:
                self._opens.go(what)

    def go_on(self) -> None:
        """Run and animate the next step on both sides, or skip to the end of a running animation.

        After the last step, return to the list of broken rules.
        """
        if any(side.playback.plays for side in self._sides):
            for side in self._sides:
                side.playback.to_present()
        elif self._duel.step is None:
            self._opens.go(("rules",))
        else:
            began = [side.model.now for side in self._sides]
            self._take(self._duel.go_on)
            for side, moment in zip(self._sides, began, strict=True):
                if self._is_lively and side.model.now > moment:
                    side.replay(moment)

    def _take(self, way: Callable[[], None]) -> None:
        way()
        for side in self._sides:
            if side.playground.here is not side.here:
                side.look()

    def advance(self, passed_s: float) -> bool:
        """Advance the animations of both clusters, and return whether either is still playing."""
        for side in self._sides:
            side.playback.advance(passed_s)
        return any(side.playback.plays for side in self._sides)

    def header(self, context: PageContext) -> DisplayList:
        say = context.say
        place = f"{say(ui_strings.LEARN)}  /  {say(ui_strings.BREAK)}  /  {self._rule.title}"
        return header(context, place, ((("rules",), say(ui_strings.RULES_PAGE)),))

    def body(self, sheet: PageContext) -> tuple[DisplayList, float]:
        """Draw both clusters with their logs, above the commentary. Return the display list and its height."""
        width = (sheet.width - 2 * MARGIN - GAP) / 2
        nodes = len(self._sides[0].model.ids)
        said_height, row = (SAID, LOG_ROW) if sheet.height >= ROOMY else (SAID_LOW, LOG_ROW_LOW)
        logs = 80 + row * nodes if sheet.height >= LOW else -GAP
        cluster = max(230.0, sheet.height - said_height - logs - 2 * GAP - MARGIN)
        shapes: list[Shape] = []
        for at, (side, view) in enumerate(zip(self._sides, self._views, strict=True)):
            x = MARGIN + at * (width + GAP)
            stage = RenderContext(
                side.playback.model,
                view,
                sheet.theme,
                sheet.measure,
                width,
                cluster,
                offer=Offer(live=False),
                playback=side.playback,
                title=sheet.say(ui_strings.INTACT if at else ui_strings.BROKEN),
            )
            view.commits = {id: node.commit_index for id, node in side.playback.model.fold.nodes.items()}
            shapes += placed(framed("cluster", stage), f"cluster {at}", x, 0).shapes
            if logs > 0:
                picture = framed("logs", replace(stage, height=logs))
                shapes += placed(picture, f"logs {at}", x, cluster + GAP).shapes
            if not at:
                shapes += self._marks(sheet, side, x, width, cluster)
        top = cluster + logs + 2 * GAP
        if self._contradictions and logs > 0:
            for at, told in enumerate(self._duel.last_words):
                x = MARGIN + at * (width + GAP) + width - 16
                y = cluster + GAP + 20
                shapes.append(
                    Text(f"last words {at}", x, y, told, sheet.theme.ink, "mono", "e", max_width=width - 80)
                )
        said = self._said(sheet, Box(MARGIN, top, sheet.width - MARGIN, top + said_height))
        return DisplayList((*shapes, *said.shapes), said.spots), top + said_height + MARGIN

    @property
    def _contradictions(self) -> Sequence[str]:
        """The violations to display once the animation has finished.

        If the scenario ends without a safety violation, the list describes the broken rule's consequence instead.
        """
        if self._sides[0].playback.plays:
            return []
        ended = [f"{self._rule.breaks}: {self._rule.so}"] if self._duel.step is None else []
        return self._duel.contradictions or ended

    def _marks(
        self, context: PageContext, side: Watching, x: float, width: float, height: float
    ) -> Iterator[Shape]:
        """Circle the nodes that the first violation names."""
        places = ring(width, height, side.model.ids)
        named = {int(id) for text in self._contradictions[:1] for id in NODES.findall(text)}
        for id in sorted(named & places.centres.keys()):
            at = places.centres[id]
            r = places.timer_radius + 7
            yield Circle(f"parts {id}", at[0] + x, at[1], r, "", context.theme.alarm, 3, layer=Layer.MASKS)

    def _said(self, context: PageContext, box: Box) -> DisplayList:
        """Draw the commentary: the first violation, the next step's text or the correct rule, and the buttons."""
        theme, x, room = context.theme, box.x0 + 18, box.width - 250
        plain, strong = ("lesson", "lesson strong") if context.height >= ROOMY else ("body", "strong")
        duel, parted, say = self._duel, self._contradictions, context.say
        count = len(duel.steps)
        place = say(ui_strings.DUEL_STEP, at=min(duel.at + 1, count), count=count, length=self._rule.length)
        shapes: list[Shape] = [
            panel(context, "said panel", box),
            Text("said title", x, box.y0 + 20, self._rule.title, theme.ink, "panel", max_width=room),
            Text("said place", box.x1 - 18, box.y0 + 20, place, theme.muted, "label", "e"),
        ]
        y = box.y0 + 46
        if parted:
            text = say(ui_strings.THEY_PART, how=parted[0])
            shapes += paragraph(context, "parted", x, y, text, room, strong, theme.alarm)
            y += height(context, text, room, strong) + 3
        text = duel.step.text if duel.step else f"{self._rule.section}: {self._rule.about}"
        shapes += paragraph(context, "said", x, y, text, room, plain)
        spots, right = [], box.x1 - 18
        plays = any(side.playback.plays for side in self._sides)
        on = ui_strings.SKIP if plays else ui_strings.LET_IT_HAPPEN if duel.step else ui_strings.NEXT_RULE
        for what, name, wide in ((("on",), on, 130.0), (("back",), ui_strings.BACK, 74.0)):
            spot = Box(right - wide, box.y1 - 44, right, box.y1 - 14)
            is_over = context.over == what
            dark = what == ("on",)
            shapes += button(
                theme, f"{what}", say(name), spot, ground=theme.panel, is_over=is_over, is_dark=dark
            )
            spots.append(Spot(what, spot))
            right = spot.x0 - 8
        return DisplayList(tuple(shapes), tuple(spots))
