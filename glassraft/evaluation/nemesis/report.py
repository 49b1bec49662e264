"""The report of a fault-injection run: a table of faults and client waiting times, and a plot of both over time."""

from collections.abc import Iterable, Sequence
from pathlib import Path
from typing import Final, NamedTuple

from glassraft.evaluation.harness import plots
from glassraft.evaluation.nemesis.fault_schedule import MINOR_FAULT_KINDS, OUTAGE_KINDS
from glassraft.evaluation.nemesis.workload import READ_OPERATION, SUBMIT_REQUEST_KIND, WRITE_OPERATION, RequestRecord


class FaultRecord(NamedTuple):
    """One injected fault, from its injection until recovery. Times are in seconds since the run started."""

    kind: str
    victim: str
    started_at: float
    ended_at: float

    def __str__(self) -> str:
        return f"{self.started_at:7.1f} to {self.ended_at:.1f} s  {self.victim} {self.kind}"


class ClientWaitInterval(NamedTuple):
    """The interval from a client's request to its next successful response, including any failed requests between."""

    client: str
    since: float
    until: float


def find_waits_for_successful_response(requests: Iterable[RequestRecord]) -> list[ClientWaitInterval]:
    """Return how long each client waited for each successful response. An unanswered wait ends at its last failure."""
    since: dict[str, float] = {}
    last: dict[str, float] = {}
    results = []
    for request in sorted(requests, key=lambda request: request.ended_at):
        started_at = since.setdefault(request.client, request.started_at)
        last[request.client] = request.ended_at
        if request.succeeded:
            results.append(ClientWaitInterval(request.client, started_at, request.ended_at))
            del since[request.client]
    return results + [ClientWaitInterval(client, started_at, last[client]) for client, started_at in since.items()]


def longest_client_wait_s(client_waits: Iterable[ClientWaitInterval], started_at: float, ended_at: float) -> float:
    """Return the seconds of the longest client wait for a response that overlaps the given interval, or 0."""
    return max(
        (wait.until - wait.since for wait in client_waits if wait.since < ended_at and wait.until > started_at),
        default=0.0,
    )


def format_fault_table(faults: Sequence[FaultRecord], requests: Iterable[RequestRecord]) -> str:
    """Format a table with the count and the longest client wait for each kind of fault, most frequent first."""
    client_waits = find_waits_for_successful_response(requests)
    kinds = sorted({fault.kind for fault in faults})
    rows = []
    for kind in kinds:
        occurrences = [fault for fault in faults if fault.kind == kind]
        longest = max(longest_client_wait_s(client_waits, fault.started_at, fault.ended_at) for fault in occurrences)
        rows.append((len(occurrences), kind, longest))
    header = f"{'fault':<20}{'count':>7}{'longest client wait':>27}"
    lines = [f"{kind:<20}{count:>7}{longest:>25.2f} s" for count, kind, longest in sorted(rows, reverse=True)]
    return "\n".join([header, "-" * len(header), *lines, "(a wait counts towards every fault that overlapped it)"])


REQUEST_COLOURS: Final = {READ_OPERATION: plots.BLUE, WRITE_OPERATION: plots.GREEN, SUBMIT_REQUEST_KIND: plots.GREY}


def plot_timeline(faults: Sequence[FaultRecord], requests: Sequence[RequestRecord], path: Path) -> None:
    """Plot request latencies above the faults, and save a PNG. Raise `NoMatplotlib` if it is not installed."""
    kinds = [kind for kind in (*OUTAGE_KINDS, *MINOR_FAULT_KINDS) if any(fault.kind == kind for fault in faults)]
    options = {"figsize": (12, 7), "sharex": True, "height_ratios": (1.2, 1)}
    with plots.create_plot(path, 2, 1, **options) as (_, (above, below)):
        for kind, colour in REQUEST_COLOURS.items():
            successful = [request for request in requests if request.kind == kind and request.succeeded]
            times_ms = [(request.ended_at - request.started_at) * 1000 for request in successful]
            above.plot([request.ended_at for request in successful], times_ms, ".", ms=2.5, color=colour, label=kind)
        failed = [request for request in requests if not request.succeeded]
        times_ms = [(request.ended_at - request.started_at) * 1000 for request in failed]
        above.plot([request.ended_at for request in failed], times_ms, "x", ms=5, color=plots.PINK, label="no response")
        above.set_yscale("log")
        above.yaxis.set_major_formatter(lambda value, _position: f"{value:g}")
        above.set_ylabel("latency (ms, log scale)")
        above.set_title("Request latency by completion time")
        above.legend(ncols=4, loc="lower right", bbox_to_anchor=(1, 1), borderaxespad=0.1)
        for row, kind in enumerate(kinds):
            occurrences = [fault for fault in faults if fault.kind == kind]
            spans = [(fault.started_at, fault.ended_at - fault.started_at) for fault in occurrences]
            below.broken_barh(spans, (row - 0.35, 0.7), color=plots.ORANGE if kind in OUTAGE_KINDS else plots.GREY)
            if len(faults) <= MAX_LABELLED_FAULTS:
                for fault in occurrences:
                    below.text(fault.started_at, row, fault.victim, fontsize=7, va="center", clip_on=True)
        below.set_yticks(range(len(kinds)), kinds)
        below.invert_yaxis()
        below.set_xlabel("seconds")
        below.set_title("Faults, from injection to recovery")


MAX_LABELLED_FAULTS: Final = 60
"""Maximum number of faults for which the plot names the affected nodes. More labels would overlap."""
