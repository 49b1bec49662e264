"""The Jobs tab: the number of jobs in each state, submission and completion rates, and the newest jobs."""

from collections.abc import Iterator, Sequence

from glassraft.gui.drawing.layout import Box
from glassraft.gui.drawing.shapes import DisplayList, Line, Shape, Spot, Text
from glassraft.gui.scene import playground_jobs
from glassraft.gui.scene.context import RenderContext
from glassraft.gui.state.metrics import FINISHED, RecentJob, duration

SHOWN = ("ready", "running", "scheduled", "succeeded", "dead")
RARE = ("waiting", "cancelled")
ROOMY = 76
"""Minimum width of a column of counts. The rates are omitted if they would make the columns narrower."""

ROW = 22.0
TOP = 41.0


def picture(context: RenderContext) -> DisplayList:
    """Draw the job counts above the newest jobs. Clicking a job explains why it is waiting."""
    if context.here is not None:
        return DisplayList((*_counts(context), *playground_jobs.shapes(context, TOP + 64)))
    shown = _shown(context)
    tops = [TOP + 64 + row * ROW for row in range(len(shown))]
    spots = [
        Spot(("job", job.id), Box(8, top, context.width - 8, top + ROW))
        for job, top in zip(shown, tops, strict=True)
    ]
    return DisplayList((*_counts(context), *_newest(context, shown)), tuple(spots))


def _counts(context: RenderContext) -> Iterator[Shape]:
    counts, theme = context.model.measures.by_state(), context.theme
    states = SHOWN + tuple(state for state in RARE if counts.get(state))
    submitted, finished = context.model.measures.rates(context.model.now)
    columns = [(state, f"{counts.get(state, 0):,}") for state in states]
    if context.width / (len(columns) + 2) > ROOMY:
        columns += [("submitted/s", rate(submitted)), ("finished/s", rate(finished))]
    step = (context.width - 32) / len(columns)
    for at, (label, number) in enumerate(columns):
        x = 16 + at * step
        colour = theme.ink if number not in ("0", "0.0") else theme.faint
        font = "count" if len(number) < 7 else "value"
        yield Text(f"count {at}", x, TOP + 21, number, colour, font, max_width=step - 6)
        yield Text(f"count {at} label", x, TOP + 42, label, theme.muted, "label", max_width=step - 4)
    y = TOP + 60
    yield Line("jobs rule", ((16, y), (context.width - 16, y)), theme.border)


def _newest(context: RenderContext, shown: Sequence[RecentJob]) -> Iterator[Shape]:
    theme, top = context.theme, TOP + 64
    if not shown:
        words = "no jobs yet: submit some with the button above, or with python jobs.py submit"
        yield Text("jobs empty", 16, top + 18, words, theme.muted, "body", max_width=context.width - 32)
    task_at = 30 + max((context.measure(job.id, "mono") for job in shown), default=0.0)
    state_at = min(task_at + 184, context.width - 190)
    for row, job in enumerate(shown):
        y, key = top + ROW / 2 + row * ROW, f"job {row}"
        yield Text(f"{key} id", 16, y, job.id, theme.ink, "mono")
        room = state_at - task_at - 14
        yield Text(f"{key} task", task_at, y, job.task or "…", theme.ink, "body", max_width=room)
        strong = job.state in ("running", "dead")
        yield Text(
            f"{key} state",
            state_at,
            y,
            job.state,
            theme.ink if strong else theme.muted,
            "strong" if strong else "body",
        )
        yield Text(f"{key} time", context.width - 17, y, _when(context, job), theme.muted, "label", "e")


def _shown(context: RenderContext) -> Sequence[RecentJob]:
    first = min(context.view.jobs_down, most_down(context))
    return context.model.measures.newest()[first : first + _fits(context)]


def _fits(context: RenderContext) -> int:
    return max(1, int((context.height - TOP - 68) / ROW))


def most_down(context: RenderContext) -> int:
    """Return the number of rows by which the job list can be scrolled down."""
    return max(0, len(context.model.measures.jobs) - _fits(context))


def _when(context: RenderContext, job: RecentJob) -> str:
    if job.state in FINISHED and job.submitted is not None and job.ended is not None:
        return f"after {duration(job.ended - job.submitted)}"
    return f"for {duration(max(0.0, context.model.now - job.changed))}" if context.offer.live else ""


def rate(value: float) -> str:
    """Format a rate per second, with one decimal place only if it is between 0 and 10."""
    return f"{value:,.0f}" if value >= 10 or value == 0 else f"{value:.1f}"
