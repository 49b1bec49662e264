"""The report of a run: a table of faults and client waiting times, and a plot of both over time."""

from collections.abc import Iterable, Sequence
from pathlib import Path
from typing import Final, NamedTuple

from glassraft.evaluation.harness import plots
from glassraft.evaluation.nemesis.plan import HARMS, NUISANCES
from glassraft.evaluation.nemesis.register_model import READ, WRITE
from glassraft.evaluation.nemesis.workload import SUBMIT, Call


class Happened(NamedTuple):
    """One injected fault, from its injection until recovery. Times are in seconds since the run started."""

    kind: str
    who: str
    began: float
    ended: float

    def __str__(self) -> str:
        return f"{self.began:7.1f} to {self.ended:.1f} s  {self.who} {self.kind}"


class Wait(NamedTuple):
    """The interval from a client's request to its next successful response, including any failed requests between."""

    client: str
    since: float
    until: float


def waits(calls: Iterable[Call]) -> list[Wait]:
    """Return the waits of all clients. A client's final wait ends at its last failure if no response followed."""
    since: dict[str, float] = {}
    last: dict[str, float] = {}
    found = []
    for call in sorted(calls, key=lambda call: call.ended):
        began = since.setdefault(call.client, call.began)
        last[call.client] = call.ended
        if call.is_answered:
            found.append(Wait(call.client, began, call.ended))
            del since[call.client]
    return found + [Wait(client, began, last[client]) for client, began in since.items()]


def longest_wait_s(seen: Iterable[Wait], began: float, ended: float) -> float:
    """Return the length of the longest wait that overlaps the given interval, or 0."""
    return max(
        (wait.until - wait.since for wait in seen if wait.since < ended and wait.until > began), default=0.0
    )


def table(faults: Sequence[Happened], calls: Iterable[Call]) -> str:
    """Format a table with the count and the longest client wait for each kind of fault, most frequent first."""
    seen = waits(calls)
    kinds = sorted({fault.kind for fault in faults})
    rows = []
    for kind in kinds:
        times = [fault for fault in faults if fault.kind == kind]
        longest = max(longest_wait_s(seen, fault.began, fault.ended) for fault in times)
        rows.append((len(times), kind, longest))
    head = f"{'what went wrong':<20}{'times':>7}{'longest wait of a client':>27}"
    lines = [f"{kind:<20}{count:>7}{longest:>25.2f} s" for count, kind, longest in sorted(rows, reverse=True)]
    return "\n".join(
        [head, "-" * len(head), *lines, "(a wait counts for each fault that there was meanwhile)"]
    )


COLOURS: Final = {READ: plots.BLUE, WRITE: plots.GREEN, SUBMIT: plots.GREY}


def draw(faults: Sequence[Happened], calls: Sequence[Call], path: Path) -> None:
    """Plot request latencies above the faults, and save a PNG. Raise `NoMatplotlib` if it is not installed."""
    kinds = [kind for kind in (*HARMS, *NUISANCES) if any(fault.kind == kind for fault in faults)]
    how = {"figsize": (12, 7), "sharex": True, "height_ratios": (1.2, 1)}
    with plots.drawing(path, 2, 1, **how) as (_, (above, below)):
        for kind, colour in COLOURS.items():
            answered = [call for call in calls if call.kind == kind and call.is_answered]
            times_ms = [(call.ended - call.began) * 1000 for call in answered]
            above.plot([call.ended for call in answered], times_ms, ".", ms=2.5, color=colour, label=kind)
        failed = [call for call in calls if not call.is_answered]
        times_ms = [(call.ended - call.began) * 1000 for call in failed]
        above.plot([call.ended for call in failed], times_ms, "x", ms=5, color=plots.PINK, label="no answer")
        above.set_yscale("log")
        above.yaxis.set_major_formatter(lambda value, _position: f"{value:g}")
        above.set_ylabel("milliseconds (log)")
        above.set_title("Calls: when each ended, and how long it took")
        above.legend(ncols=4, loc="lower right", bbox_to_anchor=(1, 1), borderaxespad=0.1)
        for row, kind in enumerate(kinds):
            times = [fault for fault in faults if fault.kind == kind]
            spans = [(fault.began, fault.ended - fault.began) for fault in times]
            below.broken_barh(spans, (row - 0.35, 0.7), color=plots.ORANGE if kind in HARMS else plots.GREY)
            if len(faults) <= MOST_NAMED:
                for fault in times:
                    below.text(fault.began, row, fault.who, fontsize=7, va="center", clip_on=True)
        below.set_yticks(range(len(kinds)), kinds)
        below.invert_yaxis()
        below.set_xlabel("seconds")
        below.set_title("What went wrong, until all was well again")


MOST_NAMED: Final = 60
"""Maximum number of faults for which the plot labels the victims. More labels would overlap."""
