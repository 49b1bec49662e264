"""Plotting helpers, and the plot of latency, throughput and message counts against one varied parameter.

Matplotlib is imported only when a plot is drawn, so everything else works without it. The colours are from the
Okabe-Ito palette, which colour-blind readers can distinguish.
"""

from collections.abc import Iterator, Mapping, Sequence
from contextlib import contextmanager
from pathlib import Path
from typing import Any

from glassraft import __version__
from glassraft.errors import GlassraftError
from glassraft.evaluation.harness.load_test_results import (
    CaseResults,
    LoadRunResult,
    LoadRunSpec,
    Spread,
    VariedParameterName,
    describe_repetitions,
    describe_unplanned_elections,
    format_size,
    group_by_case,
)
from glassraft.util.plurals import format_count

BLUE, ORANGE, GREEN, PINK, GREY = "#0072B2", "#E69F00", "#009E73", "#CC79A7", "#5B6470"
PLOT_TITLES: Mapping[VariedParameterName, str] = {"messages": "Number of submissions", "payload": "Payload size"}
X_AXIS_LABELS: Mapping[VariedParameterName, str] = {"messages": "submissions", "payload": "payload per job"}


class NoMatplotlib(GlassraftError):
    """A plot cannot be drawn because Matplotlib is not installed."""


def plot_parameter_sweep(results: Sequence[LoadRunResult], scenario: VariedParameterName, path: Path) -> None:
    """Plot the median and range of each case of one scenario to `path`. May raise `NoMatplotlib`."""
    runs = [result for result in results if result.spec.scenario == scenario]
    cases = group_by_case(runs)
    rates = [case.summarize(lambda run: run.metrics.jobs_per_s) for case in cases]
    messages_per_job = [case.summarize(lambda run: run.messages_per_job) for case in cases]
    losses = [case.summarize(lambda run: run.metrics.messages_under_load.lost) for case in cases]
    with create_plot(path, 1, 4, figsize=(13.6, 4.0), width_ratios=(1.1, 1, 1, 1)) as (figure, panels):
        latency, throughput, messages, lost = panels
        _draw_latency(latency, cases)
        _draw_bars(throughput, "Submissions per second", GREEN, rates)
        _draw_bars(messages, "Messages between nodes, per job", BLUE, messages_per_job, digits=1)
        _draw_bars(lost, "Lost messages", ORANGE, losses)
        labels = [_format_tick_label(case.spec) for case in cases]
        for axes in panels:
            axes.set_xticks(range(len(cases)), labels, fontsize=8.5)
            axes.set_xlabel(X_AXIS_LABELS[scenario])
        title = f"{PLOT_TITLES[scenario]}: {_describe_common_parameters(runs)}"
        figure.suptitle(title, x=0.01, ha="left", fontsize=12, weight="bold")
        if runs:
            method = describe_repetitions(len(case.runs) for case in cases)
            if len(runs) > len(cases):
                method += " Whiskers show the lowest and the highest value."
            notes = [method, f"Glassraft {__version__}: {runs[0].settings}", *describe_unplanned_elections(runs)]
            figure.supxlabel("\n".join(notes), x=0.01, ha="left", fontsize=9, color=GREY)
        figure.get_layout_engine().set(w_pad=0.1, h_pad=0.08)


@contextmanager
def create_plot(path: Path, *shape: int, **options: object) -> Iterator[tuple[Any, Any]]:
    """Yield a new figure and its axes, and save the figure to `path` after the block. May raise `NoMatplotlib`."""
    plt = import_pyplot()
    with plt.rc_context(MATPLOTLIB_STYLE):
        figure, axes = plt.subplots(*shape, layout="constrained", **options)
        yield figure, axes
        figure.savefig(path, dpi=130)
        plt.close(figure)


def label_logarithmic_axis(axis: Any) -> None:
    """Label a logarithmic axis with whole numbers, at 1, 2 and 5 times each power of ten."""
    axis.get_major_locator().set_params(subs=(1, 2, 5))
    axis.set_major_formatter(lambda value, _position: f"{value:,.0f}")
    axis.set_minor_formatter("")


def import_pyplot() -> Any:
    """Import pyplot with a backend that only writes files. Raise `NoMatplotlib` if it is not installed."""
    try:
        import matplotlib
    except ImportError as error:
        raise NoMatplotlib(
            "matplotlib is not installed, so no plots were drawn: run pip install matplotlib and try again"
        ) from error
    matplotlib.use("Agg")
    import matplotlib.pyplot as plt

    return plt


def supported_image_formats() -> Sequence[str]:
    """Return the file extensions of the formats that Matplotlib can write. May raise `NoMatplotlib`."""
    plt = import_pyplot()
    return sorted(plt.FigureCanvasBase.get_supported_filetypes())


MATPLOTLIB_STYLE: dict[str, object] = {
    "font.size": 9.5,
    "axes.titlesize": 10.5,
    "axes.titlelocation": "left",
    "axes.spines.top": False,
    "axes.spines.right": False,
    "axes.edgecolor": GREY,
    "grid.color": "#E3E6EA",
    "grid.linewidth": 0.8,
    "legend.frameon": False,
    "legend.fontsize": 8.5,
}


def _draw_latency(axes: Any, cases: Sequence[CaseResults]) -> None:
    """Plot the median and the slowest submission of each case, on a scale that also fits a failover."""
    slowest = [case.summarize(lambda run: run.max_latency_ms) for case in cases]
    typical = [case.summarize(lambda run: run.median_latency_ms) for case in cases]
    for name, colour, marker, spreads in (("slowest", PINK, "^", slowest), ("median", BLUE, "o", typical)):
        axes.plot([each.median for each in spreads], marker, color=colour, label=name)
        _draw_ranges(axes, spreads, colour)
        rise = 2 if name == "slowest" else -3  # This separates the labels of two close values.
        for position, spread in enumerate(spreads):
            placement = {"xytext": (-6, rise), "textcoords": "offset points", "ha": "right", "va": "center"}
            axes.annotate(f"{spread.median:,.0f}", (position, spread.median), fontsize=8.5, **placement)
    axes.set_yscale("log")
    axes.margins(y=0.1)
    axes.set_xlim(-0.7, len(cases) - 0.7)
    label_logarithmic_axis(axes.yaxis)
    axes.grid(axis="y")
    # Inside the axes, the legend's markers would look like measurements.
    axes.legend(loc="upper left", bbox_to_anchor=(1, 1), frameon=True, handlelength=1, handletextpad=0.4)
    axes.set_title("Latency at the client (ms, log scale)")


def _draw_bars(axes: Any, title: str, colour: str, spreads: Sequence[Spread], digits: int = 0) -> None:
    """Plot one bar per case, labelled with its median. Its range is to the right of that label."""
    axes.bar(range(len(spreads)), [each.median for each in spreads], width=0.8, color=colour)
    _draw_ranges(axes, spreads, "black", shift=0.28)
    for position, spread in enumerate(spreads):
        placement = {"xytext": (0, 3), "textcoords": "offset points", "ha": "center"}
        axes.annotate(f"{spread.median:,.{digits}f}", (position - 0.1, spread.median), fontsize=8.5, **placement)
    axes.set_ylim(0, 1.12 * max([1.0, *(each.high for each in spreads)]))
    axes.margins(x=0.02)
    axes.locator_params(axis="y", nbins=5, integer=True)
    axes.set_axisbelow(True)
    axes.grid(axis="y")
    axes.set_title(title)


def _draw_ranges(axes: Any, spreads: Sequence[Spread], colour: str, shift: float = 0.0) -> None:
    for position, spread in enumerate(spreads):
        if spread.low < spread.high:
            axes.plot([position + shift] * 2, [spread.low, spread.high], "_-", markersize=5, linewidth=1, color=colour)


def _format_tick_label(spec: LoadRunSpec) -> str:
    value = spec.varied_parameter_label
    return f"{value},\nleader\nkilled" if spec.kill else value


def _describe_common_parameters(runs: Sequence[LoadRunResult]) -> str:
    """Describe the settings that all the plotted benchmark runs have in common, for the plot's title."""
    if not runs:
        return "no runs"
    spec = runs[0].spec
    each = format_size(spec.payload_bytes) if spec.scenario == "messages" else f"{spec.submissions} submissions"
    nodes = format_count(runs[0].nodes, "node")
    return f"{nodes}, {each}" + (" per job" if spec.scenario == "messages" else " each")
