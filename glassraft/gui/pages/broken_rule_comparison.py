"""The page that runs one simulation twice: with a Raft rule broken on the left, and with correct Raft on the right."""

import re
from collections.abc import Callable, Iterator, Sequence
from dataclasses import replace
from typing import Final

from glassraft.gui.drawing.layout import MIN_TWO_COLUMN_PAGE_SIZE, Box, min_cluster_height, min_logs_height
from glassraft.gui.drawing.shapes import Circle, DisplayList, Rect, Shape, Text, ZOrder, move_display_list
from glassraft.gui.model.cluster_model import ClusterModel
from glassraft.gui.narration.lesson_text import LessonText
from glassraft.gui.pages.home import PageNavigator
from glassraft.gui.pages.shared_page_drawing import (
    PageRenderContext,
    draw_page_header,
    draw_panel_frame,
    draw_paragraph,
    paragraph_height,
)
from glassraft.gui.playback.playground_state import PlaygroundDisplayState
from glassraft.gui.scene import RenderContext, draw_panel
from glassraft.gui.scene.cluster_diagram.panel_layout import find_node_ring
from glassraft.gui.scene.lessons.lesson import PADDING, draw_lesson_text
from glassraft.gui.scene.render_context import WindowCapabilities
from glassraft.gui.view_state import ClickTarget, ViewState
from glassraft.learning import ui_strings
from glassraft.learning.broken_rule_comparison import BrokenRuleComparison
from glassraft.learning.broken_rule_lessons import BrokenRuleLesson
from glassraft.learning.translations import Translator

PAGE_MARGIN: Final = 16.0
PANEL_GAP: Final = 11.0
COMMENTARY_WIDTH_FRACTION: Final = 0.26
MIN_COMMENTARY_WIDTH: Final = 280.0
MIN_PAGE_WIDTH_FOR_TWO_COLUMNS: Final = 660.0
MIN_STACKED_CLUSTER_HEIGHT: Final = 225.0
LEGEND_HEIGHT: Final = 38.0
LOGS_CAPTION_HEIGHT: Final = 24.0
NODE_NAME_PATTERN: Final = re.compile(r"\bn(\d+)\b")


class BrokenRuleComparisonPage:
    """A page that steps through the same scenario with one Raft rule broken and with all rules intact."""

    accepts_text = False
    is_commentary_drawn = True
    """False in a web page, which shows the result of `describe` as HTML."""
    commentary_box: Box | None = None
    """The commentary's place in the page's body, or None if a narrow web page shows it outside the picture."""

    def __init__(
        self,
        rule: BrokenRuleLesson,
        comparison: BrokenRuleComparison,
        navigator: PageNavigator,
        *,
        animate: bool = True,
    ) -> None:
        """Create the page. If `animate` is false, each step jumps directly to its final state."""
        self.is_animated = animate
        self._rule, self._comparison, self._navigator = rule, comparison, navigator
        self._sides = [PlaygroundDisplayState(comparison.broken), PlaygroundDisplayState(comparison.intact)]
        self._views = [ViewState(), ViewState()]

    def handle_click_or_key(self, target: ClickTarget) -> None:
        """Handle a click or key press: step the scenario forwards or back, or open another page."""
        match target:
            case ("on",) | ("lesson", "on") | ("key", " " | "\r"):
                self.step_forward()
            case ("back",) | ("lesson", "back"):
                self._step_and_refresh_clusters(self._comparison.go_back)
            case _:
                self._navigator.navigate(target)

    def step_forward(self) -> None:
        """Run and animate the next step on both sides, or skip to the end of a running animation.

        After the last step, return to the list of broken rules.
        """
        if any(side.playback.is_playing for side in self._sides):
            for side in self._sides:
                side.playback.go_to_present()
        elif self._comparison.next_lesson_step is None:
            self._navigator.navigate(("rules",))
        else:
            start_times = [side.model.now for side in self._sides]
            self._step_and_refresh_clusters(self._comparison.run_next_step_on_both_clusters)
            for side, start in zip(self._sides, start_times, strict=True):
                if self.is_animated and side.model.now > start:
                    side.start_animated_replay(start)

    @property
    def comparison(self) -> BrokenRuleComparison:
        return self._comparison

    @property
    def step_index(self) -> int:
        """The number of steps that have run."""
        return self._comparison.step_index

    def skip_steps(self, count: int) -> None:
        """Run the next `count` steps, or as many as remain, without animation."""
        for _ in self._comparison.steps[self.step_index :][:count]:
            self._step_and_refresh_clusters(self._comparison.run_next_step_on_both_clusters)

    def _step_and_refresh_clusters(self, step: Callable[[], None]) -> None:
        step()
        for side in self._sides:
            if side.playground.current is not side.step:
                side.refresh()

    def advance_animation(self, elapsed_s: float) -> bool:
        """Advance the animations of both clusters, and return whether either is still playing."""
        for side in self._sides:
            side.playback.advance_playback_time(elapsed_s)
        return any(side.playback.is_playing for side in self._sides)

    @property
    def displayed_models(self) -> Sequence[ClusterModel]:
        """The cluster that breaks the rule, and the one that obeys it."""
        return [side.playback.model for side in self._sides]

    def describe(self, translate: Translator) -> LessonText:
        """Return the commentary: the next step or finally the correct rule, and how the runs differ if they do."""
        comparison, violations, rule = self._comparison, self._visible_violations, self._rule
        is_playing = any(side.playback.is_playing for side in self._sides)
        count, index = len(comparison.steps), comparison.step_index - is_playing  # A step's text stays while it plays.
        step = comparison.steps[index] if index < count else None
        next_label = ui_strings.RUN_LESSON_STEP_BUTTON if step else ui_strings.NEXT_RULE_LESSON_BUTTON
        return LessonText(
            rule.title,
            translate(
                ui_strings.COMPARISON_STEP_COUNTER_LABEL,
                at=min(index + 1, count),
                count=count,
                length=rule.counterexample_length,
            ),
            index,
            count,
            step.text if step else f"{rule.section}: {rule.statement}",
            translate(ui_strings.BACK_BUTTON),
            translate(ui_strings.SKIP_BUTTON if is_playing else next_label),
            violation=translate(ui_strings.COMPARED_RUNS_DIVERGE_MESSAGE, how=violations[0]) if violations else "",
        )

    def draw_header(self, context: PageRenderContext) -> DisplayList:
        translate = context.translate
        breadcrumb = (
            f"{translate(ui_strings.LEARN_PAGE_HEADING)}  /  {translate(ui_strings.BROKEN_RULES_TITLE)}  /  "
            f"{self._rule.title}"
        )
        buttons = ((("rules",), translate(ui_strings.LIST_RULE_LESSONS_BUTTON)),)
        if self.is_commentary_drawn:
            return draw_page_header(context, breadcrumb, buttons)
        return draw_page_header(context, translate(ui_strings.LEARN_PAGE_HEADING), buttons, shows_product_name=False)

    def draw_body(self, context: PageRenderContext) -> tuple[DisplayList, float]:
        """Draw both clusters and their logs, with the commentary to their right. Return the drawing and its height."""
        right, bottom = context.width - PAGE_MARGIN, context.height - PAGE_MARGIN
        self.commentary_box = None
        if self.is_commentary_drawn or context.width >= MIN_TWO_COLUMN_PAGE_SIZE[0]:
            left = right - max(MIN_COMMENTARY_WIDTH, round(context.width * COMMENTARY_WIDTH_FRACTION))
            self.commentary_box, right = Box(left, 0, right, bottom), left - PANEL_GAP
        is_stacked = right + PAGE_MARGIN < MIN_PAGE_WIDTH_FOR_TWO_COLUMNS
        width = right - PAGE_MARGIN if is_stacked else (right - PAGE_MARGIN - PANEL_GAP) / 2
        nodes = len(self._sides[0].model.node_ids)
        logs_height = min_logs_height(nodes)
        cluster_height = max(min_cluster_height(nodes), bottom - logs_height - PANEL_GAP)
        if is_stacked:  # Both clusters share the visible height, and their logs follow below.
            cluster_height = max(MIN_STACKED_CLUSTER_HEIGHT, context.height / 2 - PANEL_GAP)
        layout_height = cluster_height + (LEGEND_HEIGHT if is_stacked else 0)  # The nodes get the legend's space.
        cluster_pitch, logs_pitch = cluster_height + PANEL_GAP, logs_height + PANEL_GAP
        origins = [  # The x of each side, and the y of its cluster and of its logs.
            (PAGE_MARGIN, i * cluster_pitch, 2 * cluster_pitch + i * logs_pitch + (i + 1) * LOGS_CAPTION_HEIGHT)
            if is_stacked
            else (PAGE_MARGIN + i * (width + PANEL_GAP), 0.0, cluster_pitch)
            for i in range(2)
        ]
        shapes: list[Shape] = []
        for i, (side, view) in enumerate(zip(self._sides, self._views, strict=True)):
            x, y, logs_y = origins[i]
            side_context = RenderContext(
                side.playback.model,
                view,
                context.theme,
                context.measure,
                width,
                layout_height,
                features=WindowCapabilities(is_live=False),
                playback=side.playback,
                comparison_title=context.translate(
                    ui_strings.RUN_WITH_RULE_OBEYED_TITLE if i else ui_strings.RUN_WITH_RULE_BROKEN_TITLE
                ),
            )
            view.commit_indexes = {id: node.commit_index for id, node in side.playback.model.fold.nodes.items()}
            cluster = draw_panel("cluster", side_context)
            shapes += move_display_list(
                _cut_off_legend(cluster) if is_stacked else cluster, f"cluster {i}", x, y
            ).shapes
            log_context = replace(side_context, height=logs_height, playground_step=side.playground.current)
            shapes += move_display_list(draw_panel("logs", log_context), f"logs {i}", x, logs_y).shapes
            if is_stacked:
                caption = side_context.comparison_title
                shapes.append(Text(f"caption {i}", x, logs_y - 13, caption, context.theme.ink, "panel"))
            if not i:
                shapes += self._circle_violating_nodes(side_context, x)
        if self._visible_violations:
            for i, output in enumerate(self._comparison.last_differing_output_lines):
                x, y = origins[i][0] + width - 16, origins[i][2] + 20
                shapes.append(
                    Text(f"last words {i}", x, y, output, context.theme.ink, "mono", "e", max_width=width - 80)
                )
        commentary = DisplayList(())
        if self.commentary_box is not None:
            shapes.append(draw_panel_frame(context, "commentary", self.commentary_box))
            if self.is_commentary_drawn:
                commentary = self._draw_commentary(context, self.commentary_box)
        height = origins[1][2] + logs_height + PAGE_MARGIN
        return DisplayList((*shapes, *commentary.shapes), commentary.clickable_areas), height

    @property
    def _visible_violations(self) -> Sequence[str]:
        """The safety violations caused by the broken rule, or an empty list while the animation is playing.

        If the scenario ends without a safety violation, the list describes the broken rule's consequence instead.
        """
        if self._sides[0].playback.is_playing:
            return []
        ended = (
            [f"{self._rule.violated_property}: {self._rule.consequence}"]
            if self._comparison.next_lesson_step is None
            else []
        )
        return self._comparison.property_violations or ended

    def _circle_violating_nodes(self, context: RenderContext, x: float) -> Iterator[Shape]:
        layout = find_node_ring(context)
        named = {int(id) for text in self._visible_violations[:1] for id in NODE_NAME_PATTERN.findall(text)}
        for id in sorted(named & layout.centres.keys()):
            centre = layout.centres[id]
            r = layout.timer_arc_radius + 7
            yield Circle(
                f"parts {id}", centre[0] + x, centre[1], r, "", context.theme.violation_colour, 3, layer=ZOrder.MASKS
            )

    def _draw_commentary(self, context: PageRenderContext, box: Box) -> DisplayList:
        """Draw the rule's title, and below it the current step in the same way as a lesson's."""
        lesson, font = self.describe(context.translate), "large strong"
        x, width = box.x0 + PADDING, box.width - 2 * PADDING
        title = draw_paragraph(context, "title", x, box.y0 + 26, lesson.title, width, font)
        top = box.y0 + paragraph_height(context, lesson.title, width, font)
        view = ViewState(shows_details=False, hovered=context.hovered)
        panel = RenderContext(self._sides[0].model, view, context.theme, context.measure, box.width, box.y1 - top)
        step = draw_lesson_text(panel, lesson._replace(title=""), context.translate)
        shapes, areas = move_display_list(step, "commentary", box.x0, top)
        return DisplayList((*title, *shapes), areas)


def _cut_off_legend(panel: DisplayList) -> DisplayList:
    """Return a cluster panel without its legend, in a frame that is shorter by `LEGEND_HEIGHT`."""
    frame, *shapes = panel.shapes
    assert isinstance(frame, Rect)
    shorter = replace(frame, y1=frame.y1 - LEGEND_HEIGHT)
    return DisplayList((shorter, *(shape for shape in shapes if not shape.key.startswith("legend"))))
