"""The simple view's picture of the job queue. Each job has a row, in which it moves from waiting to running to done."""

from collections.abc import Iterator, Sequence
from dataclasses import replace
from typing import Final, NamedTuple, assert_never

from glassraft.gui.drawing.layout import Box
from glassraft.gui.drawing.shapes import ClickableArea, DisplayList, Line, Rect, Shape, Text
from glassraft.gui.drawing.theme import Theme, blend_colours
from glassraft.gui.scene import playback_controls
from glassraft.gui.scene.render_context import RenderContext
from glassraft.gui.state.job_cards import CardStyle, JobCard, JobCount, make_job_card
from glassraft.gui.state.recent_jobs import RecentJob
from glassraft.narration.records import JobState


class _Column(NamedTuple):
    title: str
    short_title: str
    states: tuple[JobState, ...]


COLUMNS: Final = (
    _Column("waiting", "waiting", ("waiting", "scheduled", "ready")),
    _Column("running on a worker", "running", ("running",)),
    _Column("done", "done", ("succeeded", "dead", "cancelled")),
)

MARGIN, TITLES_Y, ROWS_TOP, ROW_HEIGHT = 15.0, 41.0, 54.0, 29.0

MOVE_DURATION_S, MIN_WAIT_DISPLAY_S = 0.5, 0.8
"""Seconds in which a job moves to the next column, and for which a job that is claimed at once is shown waiting."""

RECENT_CHANGE_S: Final = 1.0
"""Seconds for which a change of state is new enough to animate, if it has not been drawn yet."""


def draw(context: RenderContext) -> DisplayList:
    theme, column_width = context.theme, (context.width - 2 * MARGIN) / len(COLUMNS)
    shapes: list[Shape] = [Text("title", MARGIN, 20, "Job queue", theme.ink, "panel")]
    note, room = "built by applying the committed entries", context.width - 130
    if context.measure(note, "label") <= room:
        shapes.append(Text("note", context.width - 17, 20, note, theme.muted, "label", "e"))
    cards = list_cards(context)
    shapes += _draw_column_titles(context, count_jobs(context, len(cards)), column_width)
    jobs = context.model.metrics.jobs
    areas = []
    for row, card in enumerate(cards):
        position = _find_position(context, jobs[card.id])
        left, top = MARGIN + position * column_width, ROWS_TOP + row * ROW_HEIGHT
        box = Box(round(left), top, round(left) + round(column_width) - 10, top + ROW_HEIGHT - 4)
        shapes += _draw_card(context, card, box, is_about_to_move=position == 0 and card.state == "running")
        if card.appearance.note and position == _find_column(card.state):
            shapes += _draw_note(context, card, box)
        areas.append(ClickableArea(("job", card.id), box))
    return DisplayList(tuple(shapes), tuple(areas))


def list_cards(context: RenderContext) -> Sequence[JobCard]:
    """Return the running jobs and those that changed last, in the order of their IDs, so that they keep their rows."""
    limit = max(1, int((context.height - ROWS_TOP - 2) / ROW_HEIGHT))
    jobs = sorted(context.model.metrics.recent_jobs(), key=lambda job: job.state != "running")
    now = context.model.now if context.features.is_live else None
    return [make_job_card(job, now) for job in sorted(jobs[:limit], key=lambda job: job.id)]


def count_jobs(context: RenderContext, card_count: int) -> Sequence[JobCount]:
    """Return the title of each column. It includes the number of jobs only if some jobs have no card."""
    counts = context.model.metrics.job_counts_by_state()
    if counts is None or counts.total() <= card_count:
        return [JobCount(column.title, column.states, None) for column in COLUMNS]
    *unfinished, done = (
        JobCount(title, states, sum(counts[state] for state in states)) for title, _, states in COLUMNS
    )
    return [*unfinished, replace(done, dead_count=counts["dead"])]


def _find_column(state: JobState) -> int:
    return next(number for number, column in enumerate(COLUMNS) if state in column.states)


def _draw_column_titles(context: RenderContext, counts: Sequence[JobCount], column_width: float) -> Iterator[Shape]:
    theme = context.theme
    for column, count in enumerate(counts):
        x = MARGIN + column * column_width
        ink = theme.warning if count.dead_count else theme.muted
        text = count.text
        if context.measure(text, "strong") >= column_width - 10:
            text = replace(count, label=COLUMNS[column].short_title).text
        yield Text(f"column {column}", x, TITLES_Y, text, ink, "strong", max_width=column_width - 6)
        if column:
            yield Line(f"divider {column}", ((x - 5, TITLES_Y - 7), (x - 5, context.height - 8)), theme.border)


def _find_position(context: RenderContext, job: RecentJob) -> float:
    """Return a job's column, or a place between two columns while it is moving to the next."""
    column = _find_column(job.state)
    if not column or not (playback_controls.is_playing(context) or context.is_simulation_running):
        return column
    if job.attempt == 0:  # It has ended without running.
        return column
    is_new = context.model.now < job.changed_at + RECENT_CHANGE_S
    age_s = context.view.seconds_since_first_drawn((job.id, job.changed_at), context.animation_time, is_new=is_new)
    if job.submitted_at == job.changed_at:
        age_s -= MIN_WAIT_DISPLAY_S
    return column - 1 + min(1.0, max(0.0, age_s / MOVE_DURATION_S))


def _choose_colours(theme: Theme, style: CardStyle) -> tuple[str, str, str]:
    """Return the colours of a card's background, outline and text."""
    match style:
        case "plain":
            return theme.highlight, theme.muted, theme.ink
        case "active":
            return theme.button, theme.muted, theme.button_text
        case "held":
            return theme.panel, theme.faint, theme.muted
        case "troubled":
            return blend_colours(theme.warning, theme.panel, 0.16), theme.warning, theme.warning
        case "dead":
            return theme.warning, theme.warning, theme.panel
        case "cancelled":
            return theme.muted, theme.muted, theme.panel
        case _:
            assert_never(style)


def _draw_card(context: RenderContext, card: JobCard, box: Box, *, is_about_to_move: bool) -> Iterator[Shape]:
    theme, key, y = context.theme, f"job {card.id}", (box.y0 + box.y1) / 2
    fill, outline, ink = _choose_colours(theme, "plain" if is_about_to_move else card.appearance.style)
    yield Rect(key, *box, fill, outline, 1, 5, theme.panel)
    yield Text(f"{key} name", box.x0 + 8, y, card.title, ink, "lesson strong", max_width=box.width - 12)
    left = box.x0 + 16 + context.measure(card.title, "lesson strong")
    room = box.x1 - 6 - left
    details = (card.task,) if is_about_to_move else card.details
    detail = next((each for each in details if context.measure(each, "label") <= room), details[-1])
    if room > 20 and detail != card.name:  # A script names its jobs after their tasks.
        yield Text(f"{key} detail", left, y, detail, ink, "label", max_width=room)


def _draw_note(context: RenderContext, card: JobCard, box: Box) -> Iterator[Shape]:
    """Draw a job's attempt and cause next to its card, where the row is empty."""
    theme, key = context.theme, f"job {card.id} note"
    style, _, note = card.appearance
    is_on_left = card.state in COLUMNS[-1].states
    room = (box.x0 if is_on_left else context.width - box.x1) - MARGIN - 10
    width = min(room, context.measure(note, "label"))
    left = box.x0 - 10 - width if is_on_left else box.x1 + 10
    ink = theme.warning if style in ("troubled", "dead") else theme.muted
    yield Rect(f"{key} background", left - 8, box.y0, left + width + 8, box.y1, theme.panel)  # It hides the dividers.
    yield Text(key, left, (box.y0 + box.y1) / 2, note, ink, "label", max_width=room)
