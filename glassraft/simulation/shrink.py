"""Reduce a failing seed to a minimal case that is easier to debug.

Delta debugging (Zeller and Hildebrandt's ddmin) removes faults from the schedule. The shrinker also drops
trailing fault phases and tries fewer nodes, clients and workers. The smaller case must violate the same property
as the original.
"""

from collections.abc import Callable, Sequence
from dataclasses import dataclass, field, replace
from itertools import pairwise
from pathlib import Path
from typing import Final

from glassraft.simulation.faults.kinds import Fault
from glassraft.simulation.faults.plan import Schedule, Storm
from glassraft.simulation.run import Failure, Result, simulate
from glassraft.simulation.settings import Settings
from glassraft.simulation.world.components import REAL, Components
from glassraft.simulation.world.world import Listener

MOST_RUNS: Final = 400
"""Maximum number of simulation runs used to shrink one case, which usually take about a minute."""


@dataclass(frozen=True)
class Case:
    """The inputs of one simulation run: seed, settings, fault schedule and components."""

    seed: int
    settings: Settings
    schedule: Schedule
    parts: Components = field(default=REAL, repr=False)

    def play(self, listener: Listener | None = None) -> Failure | None:
        """Simulate this case and return its failure, or None if every property held."""
        return self.simulated(listener).failure

    def simulated(self, listener: Listener | None = None, record: Path | None = None) -> Result:
        """Simulate this case and return the result. If `record_dir` is given, write event files there."""
        return simulate(
            self.seed,
            self.settings,
            schedule=self.schedule,
            parts=self.parts,
            record=record,
            listener=listener,
        )


@dataclass(frozen=True)
class Shrunk:
    """The smallest failing case found, its failure, and the number of runs that the search took."""

    case: Case
    failure: Failure
    runs: int


def shrink(case: Case, most_runs: int = MOST_RUNS) -> Shrunk | None:
    """Return the smallest case found that violates the same property as `case`, or None if `case` passes."""
    failure = case.play()
    if failure is None:
        return None
    search = _Search(case, failure, most_runs)
    search.shorten()
    search.leave_out_faults()
    for simpler in SIMPLER:
        search.attempt(replace(search.case, settings=simpler(search.case.settings)))
    search.leave_out_faults()
    search.shorten()
    return Shrunk(search.case, search.failure, search.runs)


SIMPLER: Final[Sequence[Callable[[Settings], Settings]]] = (
    lambda settings: replace(settings, nodes=min(settings.nodes, 5)),
    lambda settings: replace(settings, nodes=min(settings.nodes, 3)),
    lambda settings: replace(settings, client_widths=(1,)),
    lambda settings: replace(settings, workers=1, specialists=False),
    lambda settings: replace(settings, periodic=0),
    lambda settings: replace(settings, client_gap_s=2 * settings.client_gap_s),
    lambda settings: replace(settings, client_loss=0.0),
    lambda settings: replace(settings, together=0.0),
)
"""Simplifications of the settings. Each is tried once, in order, and kept if the same property still fails."""


class _Search:
    """The state of a shrinking search: the smallest failing case so far and the number of runs used."""

    def __init__(self, case: Case, failure: Failure, most_runs: int) -> None:
        self.case = case
        self.failure = failure
        self.runs = 1
        self._most_runs = most_runs

    def attempt(self, smaller: Case) -> bool:
        """Adopt `smaller` as the current case if it violates the same property. Return whether it was adopted."""
        if smaller == self.case or self.runs >= self._most_runs:
            return False
        self.runs += 1
        failure = smaller.play()
        if failure is None or failure.property != self.failure.property:
            return False
        self.case, self.failure = smaller, failure
        return True

    def shorten(self) -> None:
        """Cut the schedule to the shortest prefix of fault phases that still fails."""
        schedule = self.case.schedule
        for count in range(len(schedule)):
            if self.attempt(replace(self.case, schedule=schedule[:count])):
                return

    def leave_out_faults(self) -> None:
        """Remove halves, then quarters and so on of the faults until no single fault can be removed (ddmin)."""
        pieces = 2
        while True:
            faults = _faults(self.case.schedule)
            pieces = min(pieces, len(faults))
            if not pieces or self.runs >= self._most_runs:
                return
            if self._leave_out_one_of(pieces, len(faults)):
                pieces = max(2, pieces - 1)
            elif pieces == len(faults):
                return
            else:
                pieces *= 2

    def _leave_out_one_of(self, pieces: int, count: int) -> bool:
        bounds = [count * number // pieces for number in range(pieces + 1)]
        for first, end in pairwise(bounds):
            if self.attempt(replace(self.case, schedule=_without(self.case.schedule, first, end))):
                return True
        return False


def _faults(schedule: Schedule) -> list[Fault]:
    return [fault for storm in schedule for fault in storm.faults]


def _without(schedule: Schedule, first: int, end: int) -> Schedule:
    """Return the schedule without the faults at indexes `first` to `end - 1`. Phases keep their duration."""
    storms = []
    number = 0
    for storm in schedule:
        numbered = enumerate(storm.faults, number)
        kept = tuple(fault for place, fault in numbered if not first <= place < end)
        number += len(storm.faults)
        storms.append(Storm(storm.lasts_s, kept))
    return tuple(storms)


def transcript(shrunk: Shrunk) -> str:
    """Rerun the shrunk case and return its transcript: one line per event, then the violated property."""
    lines = [f"# seed {shrunk.case.seed}, shrunk in {shrunk.runs} runs: {shrunk.case.settings}"]
    shrunk.case.play(lambda at, text: lines.append(f"{at:9.4f}  {text}"))
    lines.append(f"broken {shrunk.failure}")
    return "\n".join(lines)


def schedule_text(shrunk: Shrunk) -> str:
    """Return the shrunk case's settings, its faults (one per line) and its failure."""
    lines = [f"seed {shrunk.case.seed}: {shrunk.case.settings}"]
    for number, storm in enumerate(shrunk.case.schedule, 1):
        lines.append(f"storm {number}, {storm.lasts_s:g} s")
        lines += [f"  {fault}" for fault in storm.faults]
    lines.append(str(shrunk.failure))
    return "\n".join(lines)
