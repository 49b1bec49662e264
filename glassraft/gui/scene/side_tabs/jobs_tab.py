"""The Jobs tab: the number of jobs in each state, submission and completion rates, and the newest jobs.

In a playground, the tab lists the jobs submitted so far, and the responses to them.
"""

from collections import Counter
from collections.abc import Iterator, Sequence

from glassraft.events.job_changes import JobState
from glassraft.gui.drawing.layout import Box
from glassraft.gui.drawing.shapes import ClickableArea, DisplayList, Line, Shape, Text
from glassraft.gui.narration.job_cards import JobCard, JobCount, format_duration, make_job_card
from glassraft.gui.scene.client_requests import ClientRequest, find_client_requests
from glassraft.gui.scene.render_context import RenderContext
from glassraft.jobqueue.states import FINISHED_STATES
from glassraft.util.suggested_commands import format_command

ALWAYS_SHOWN_JOB_STATES: tuple[JobState, ...] = ("ready", "running", "scheduled", "succeeded", "dead")
JOB_STATES_HIDDEN_IF_EMPTY: tuple[JobState, ...] = ("waiting", "cancelled")
MIN_COLUMN_WIDTH = 76
"""Minimum width of a job count's column. The job rates are omitted if they would make the columns narrower."""

MIN_TASK_WIDTH = 100.0

ROW_HEIGHT = 22.0
CONTENT_TOP_Y = 41.0


def draw(context: RenderContext) -> DisplayList:
    """Draw the job counts above the newest jobs. Clicking a job explains why it is waiting."""
    if context.playground_step is not None:
        return DisplayList((*_draw_job_counts(context), *draw_submitted_jobs(context, CONTENT_TOP_Y + 64)))
    shown = list_cards(context)
    tops = [CONTENT_TOP_Y + 64 + row * ROW_HEIGHT for row in range(len(shown))]
    areas = [
        ClickableArea(("job", job.id), Box(8, top, context.width - 8, top + ROW_HEIGHT))
        for job, top in zip(shown, tops, strict=True)
    ]
    return DisplayList((*_draw_job_counts(context), *_draw_job_rows(context, shown)), tuple(areas))


def count_jobs(context: RenderContext) -> Sequence[JobCount]:
    counts = context.model.metrics.job_counts_by_state()
    if counts is None:
        return [JobCount(state, (state,), None) for state in ALWAYS_SHOWN_JOB_STATES]
    states = ALWAYS_SHOWN_JOB_STATES + tuple(state for state in JOB_STATES_HIDDEN_IF_EMPTY if counts[state])
    return [JobCount(state, (state,), counts[state]) for state in states]


def _draw_job_counts(context: RenderContext) -> Iterator[Shape]:
    theme = context.theme
    submitted, finished = context.model.metrics.submit_and_finish_rates(context.model.now)
    columns = [(each.label, "…" if each.count is None else f"{each.count:,}") for each in count_jobs(context)]
    if context.width / (len(columns) + 2) > MIN_COLUMN_WIDTH:
        columns += [("submitted/s", format_rate(submitted)), ("finished/s", format_rate(finished))]
    step = (context.width - 32) / len(columns)
    for i, (label, number) in enumerate(columns):
        x = 16 + i * step
        colour = theme.ink if number not in ("0", "0.0") else theme.faint
        font = "count" if len(number) < 7 else "value"
        yield Text(f"count {i}", x, CONTENT_TOP_Y + 21, number, colour, font, max_width=step - 6)
        yield Text(f"count {i} label", x, CONTENT_TOP_Y + 42, label, theme.muted, "label", max_width=step - 4)
    y = CONTENT_TOP_Y + 60
    yield Line("jobs rule", ((16, y), (context.width - 16, y)), theme.border)


def _draw_job_rows(context: RenderContext, shown: Sequence[JobCard]) -> Iterator[Shape]:
    theme, top = context.theme, CONTENT_TOP_Y + 64
    if context.model.metrics.job_counts_by_state() == Counter():
        command = f", or run {format_command('submit')}" if context.features.is_live else ""
        text = context.word_hint(f"no jobs yet: click Submit jobs{command}")
        yield Text("jobs empty", 16, top + 18, text, theme.muted, "body", max_width=context.width - 32)
    task_x = 30 + max((context.measure(job.title, "mono") for job in shown), default=0.0)
    extra_width = max((context.measure(job.owner_and_payments, "label") for job in shown), default=0.0)
    state_x = min(task_x + 184, max(task_x + MIN_TASK_WIDTH, context.width - 190 - extra_width), context.width - 190)
    for row, job in enumerate(shown):
        y, key = top + ROW_HEIGHT / 2 + row * ROW_HEIGHT, f"job {row}"
        yield Text(f"{key} id", 16, y, job.title, theme.ink, "mono")
        max_width = state_x - task_x - 14
        yield Text(f"{key} task", task_x, y, job.short_task or "…", theme.ink, "body", max_width=max_width)
        strong = job.state in ("running", "dead")
        yield Text(
            f"{key} state", state_x, y, job.state, theme.ink if strong else theme.muted, "strong" if strong else "body"
        )
        right = context.width - 17
        duration = _format_job_duration(job)
        if extra := job.owner_and_payments:
            x = state_x + context.measure(job.state, "strong") + 6
            ink = theme.warning if (job.payment_count or 0) > 1 else theme.ink
            yield Text(f"{key} owner", x, y, extra, ink, "label", max_width=right - x)
            if x + context.measure(f"{extra}  {duration}", "label") > right:
                continue
        yield Text(f"{key} time", right, y, duration, theme.muted, "label", "e")


def list_cards(context: RenderContext) -> Sequence[JobCard]:
    first = min(context.view.jobs_scroll, max_scroll_rows(context))
    jobs = context.model.metrics.recent_jobs()[first : first + _max_visible_rows(context)]
    now = context.model.now if context.features.is_live else None
    return [make_job_card(context.model, job, now) for job in jobs]


def _max_visible_rows(context: RenderContext) -> int:
    return max(1, int((context.height - CONTENT_TOP_Y - 68) / ROW_HEIGHT))


def max_scroll_rows(context: RenderContext) -> int:
    return max(0, len(context.model.metrics.jobs) - _max_visible_rows(context))


def _format_job_duration(job: JobCard) -> str:
    if job.duration_s is None:
        return ""
    preposition = "after" if job.state in FINISHED_STATES else "for"
    return f"{preposition} {format_duration(job.duration_s)}"


def format_rate(value: float) -> str:
    """Format a rate per second, with one decimal place only if it is between 0 and 10."""
    return f"{value:,.0f}" if value >= 10 or value == 0 else f"{value:.1f}"


def list_submissions(context: RenderContext) -> Sequence[ClientRequest]:
    """Return a playground's submissions, newest first."""
    requests = () if context.playground_step is None else find_client_requests(context.playground_step)
    return [request for request in reversed(requests) if request.is_submission]


def draw_submitted_jobs(context: RenderContext, top: float) -> Iterator[Shape]:
    """Draw as many of the most recently submitted jobs as fit below `top`."""
    rows = list_submissions(context)[: max(1, int((context.height - top) / ROW_HEIGHT))]
    if not rows:
        yield Text("clients empty", 16, top + 18, "no jobs have been submitted yet", context.theme.muted, "body")
    jobs = context.model.metrics.jobs
    text_x = max([124.0, *(28 + context.measure(f"{each.label} to n{each.node}", "mono") for each in rows)])
    for row, submission in enumerate(rows):
        y = top + ROW_HEIGHT / 2 + row * ROW_HEIGHT
        yield Text(f"client {row}", 16, y, f"{submission.label} to n{submission.node}", context.theme.ink, "mono")
        max_width = context.width - text_x - 16
        text = submission.text
        card = make_job_card(context.model, jobs[submission.label], None) if submission.label in jobs else None
        if card is not None and card.owner_and_payments:
            text = f"{card.state} {card.owner_and_payments}" if card.worker else f"{card.state} · {card.payments}"
        yield Text(f"client {row} heard", text_x, y, text, context.theme.ink, "body", max_width=max_width)
