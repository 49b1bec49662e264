"""The overview, the list of queues and the page of one queue, with their charts and the pause and resume buttons."""

import math
from collections.abc import Sequence
from itertools import pairwise
from statistics import median_low
from typing import Any, Final

from flask import request
from werkzeug.wrappers import Response

from glassraft.api_types import Stats
from glassraft.jobqueue.states import READY, RUNNING
from glassraft.util.console import format_duration_ms
from glassraft.web import data
from glassraft.web.charts import Chart, Series, lay_out_chart, round_up_duration, round_up_span
from glassraft.web.formatting import format_line, format_short_number
from glassraft.web.history import SAMPLE_INTERVAL_S
from glassraft.web.models import QueueSummary, Sample
from glassraft.web.pages.layout import (
    MAX_NAME_CHARS_IN_NOTICE,
    blueprint,
    get_required,
    redirect_back,
    redirect_to,
    render_page,
    report_success,
)

PERIODS_S: Final = {"15m": 900, "1h": 3_600, "24h": 86_400}
"""The periods that the charts can show, by their value in the query string. The first is the default."""
QUEUES_PER_PAGE: Final = 50
QUEUES_IN_OVERVIEW: Final = 8
DEAD_JOBS_IN_OVERVIEW: Final = 3
MAX_SAMPLES_IN_TREND: Final = 46
MIN_GAP_IN_SAMPLE_INTERVALS: Final = 4
"""Number of the usual intervals between two samples from which a chart leaves a gap between them."""


@blueprint.get("/")
def overview() -> str:
    source = data.current()
    everything = source.queues()
    busiest = sorted(everything, key=lambda each: -each.counts[READY] - each.counts[RUNNING])[:QUEUES_IN_OVERVIEW]
    shown = sorted(busiest, key=lambda each: each.name)
    return render_page(
        "overview.html",
        stats=source.stats(),
        queues=shown,
        queue_count=len(everything),
        trends=_draw_trends(shown),
        dead_jobs=source.last_dead_jobs(DEAD_JOBS_IN_OVERVIEW),
        is_cluster_paused=source.is_cluster_paused(),
        **_draw_charts(None),
    )


@blueprint.get("/queues")
def queues() -> str:
    search, start = request.args.get("search", ""), request.args.get("start", "")
    everything = data.current().queues()
    matching = [each for each in everything if search.casefold() in each.name.casefold() and each.name >= start]
    shown, later = matching[:QUEUES_PER_PAGE], matching[QUEUES_PER_PAGE:]
    return render_page(
        "queues.html",
        queues=shown,
        queue_count=len(everything),
        trends=_draw_trends(shown),
        search=search,
        next=later[0].name if later else "",
    )


@blueprint.get("/queue")
def queue() -> str:
    source = data.current()
    summary = source.queue(get_required("name"))
    details = source.queue_details(summary.name, request.args.get("start", ""))
    workers = source.workers()
    return render_page(
        "queue.html",
        queue=summary,
        details=details,
        workers=None if workers is None else [each for each in workers if summary.name in each["queues"]],
        **_draw_charts(summary.name),
    )


@blueprint.post("/queue/<any(pause, resume):action>")
def change_queue(action: str) -> Response:
    name = get_required("name")
    data.current().set_paused(name, action == "pause")
    effect = "paused. Its running jobs continue, and no others start" if action == "pause" else "resumed"
    report_success(f"Queue {format_line(name, MAX_NAME_CHARS_IN_NOTICE)} was {effect}.")
    return redirect_back() or redirect_to(".queue", name=name)


def _draw_charts(queue: str | None) -> dict[str, Any]:
    """Return the template values for the charts of one queue, or of all queues if `queue` is None."""
    period = request.args.get("period", "")
    if period not in PERIODS_S:
        period = next(iter(PERIODS_S))
    timeline = _Timeline(queue, PERIODS_S[period])
    depth = [timeline.series("Ready", "ready", "ready"), timeline.series("Running", "running", "running")]
    throughput = [
        timeline.series("Succeeded", "succeeded", "completed_per_s"),
        timeline.series("Submitted", "neutral", "submitted_per_s"),
        timeline.series("Failed", "dead", "failed_per_s"),
    ]
    age = [timeline.series("Oldest ready job", "scheduled", "oldest_ready_ms")]
    charts = [
        timeline.chart("Depth", depth),
        timeline.chart("Throughput per second", throughput),
        timeline.chart("Age", age, format_value=format_duration_ms, round_up=round_up_duration),
    ]
    return {"charts": charts, "period": period, "periods": PERIODS_S, "is_history_short": timeline.is_short}


def _draw_trends(shown: Sequence[QueueSummary]) -> dict[str, Chart]:
    """Return a small chart of each queue's recent depth, by the queue's name."""
    timelines = {each.name: _Timeline(each.name, min(PERIODS_S.values()), MAX_SAMPLES_IN_TREND) for each in shown}
    return {name: each.chart("Depth", [each.series("Ready", "ready", "ready")]) for name, each in timelines.items()}


class _Timeline:
    """A queue's samples of one period. While the history is shorter than the period, the charts show less time."""

    def __init__(self, queue: str | None, period_s: int, max_samples: int | None = None) -> None:
        source = data.current()
        stats = source.stats()
        now_ms = stats["now_ms"]
        samples = [each for each in source.history(queue, period_s) if 0 <= now_ms - each.ms <= period_s * 1_000]
        if samples and now_ms - samples[-1].ms <= 2_000 * SAMPLE_INTERVAL_S and source.staleness is None:
            samples[-1] = _bring_up_to_date(samples[-1], stats, queue)
        if samples and max_samples:
            samples = samples[:: -math.ceil(len(samples) / max_samples)][::-1]
        self._samples = _mark_gaps(samples)
        self._ages_ms = [now_ms - ms for ms, _ in self._samples]
        self._span_ms = min(period_s * 1_000, round_up_span(max(self._ages_ms, default=0)))
        self.is_short = self._span_ms < period_s * 1_000

    def series(self, label: str, tone: str, field: str) -> Series:
        return Series(label, tone, [None if each is None else getattr(each, field) for _, each in self._samples])

    def chart(self, title: str, series: Sequence[Series], **options: Any) -> Chart:
        options.setdefault("format_value", format_short_number)
        return lay_out_chart(title, self._ages_ms, series, span_ms=self._span_ms, **options)


def _bring_up_to_date(latest: Sample, stats: Stats, queue: str | None) -> Sample:
    """Give the latest sample the current counts, so that a chart agrees with the numbers next to it."""
    counts = stats["states"] if queue is None else stats["queues"].get(queue, {})
    ages_ms = stats["oldest_ready_ms"]
    return latest._replace(
        ms=stats["now_ms"],
        ready=counts.get(READY, 0),
        running=counts.get(RUNNING, 0),
        oldest_ready_ms=max(ages_ms.values(), default=0) if queue is None else ages_ms.get(queue, 0),
    )


def _mark_gaps(samples: Sequence[Sample]) -> Sequence[tuple[int, Sample | None]]:
    """Pair each sample with its time, and insert None where samples are missing, as during an outage."""
    marked: list[tuple[int, Sample | None]] = [(each.ms, each) for each in samples[:1]]
    usual_ms = median_low([later.ms - earlier.ms for earlier, later in pairwise(samples)] or [0])
    for earlier, later in pairwise(samples):
        if later.ms - earlier.ms >= MIN_GAP_IN_SAMPLE_INTERVALS * max(usual_ms, SAMPLE_INTERVAL_S * 1_000):
            marked.append(((earlier.ms + later.ms) // 2, None))
        marked.append((later.ms, later))
    return marked
