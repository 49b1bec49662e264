"""Plays lines on a simulated cluster, goes back and forth among what was played, and saves it as a script.

A step of the past is shown from what came of it. To act there, the lines up to it are played once more: the same
lines give the same cluster, to the byte of its events.
"""

import json
import shutil
import tempfile
from collections import Counter, defaultdict
from collections.abc import Iterable, Mapping, Sequence
from pathlib import Path
from typing import Final

from glassraft.errors import GlassraftError
from glassraft.events import Event
from glassraft.playground.history_tree import HOLD_ALL, State, Step, Waiting
from glassraft.playground.job_names import NamingScenario
from glassraft.simulation.scenario import ScenarioError, parse, play
from glassraft.simulation.world.node import Node

BEGINNING: Final = ("goal", "given", "holds", "begin", "sent", "hold")
"""Words that go on making the cluster."""

SIZES: Final = range(3, 8)


class Playground:
    """One simulated cluster, all that was done to it, and where in that one stands (`here`)."""

    def __init__(self, lines: Iterable[str]) -> None:
        """Begin with these lines, the first of which makes the cluster. Raises ScenarioError where none does."""
        self._live: _Live | None = None
        script = [line.strip() for line in lines]
        first = next((at for at, line in enumerate(script) if line.startswith("cluster")), None)
        if first is None:
            raise ScenarioError("a script begins with a cluster, such as: cluster 5")
        rest = first + 1
        while rest < len(script) and script[rest].partition(" ")[0] in BEGINNING:
            rest += 1
        self.start = self.here = Step("\n".join(script[:rest]), None, 0)
        """The step that makes the cluster; one cannot go back behind it."""
        self.steps = [self.start]
        """All that were ever played, by their serial numbers."""
        try:
            self._fill(self.start)
        except ScenarioError:
            self.close()
            raise
        for line in script[rest:]:
            self.do(line, skip_problems=True)

    @classmethod
    def of(cls, size: int) -> "Playground":
        """A new cluster of so many nodes, in which nothing has happened; each message carries one entry at most."""
        if size not in SIZES:
            raise ScenarioError(f"a playground has {SIZES[0]} to {SIZES[-1]} nodes, not {size}")
        return cls([f"cluster {size} batch=1", HOLD_ALL])

    @classmethod
    def of_script(cls, text: str) -> "Playground":
        """One that has gone through the lines of a script, which may also say what came of them."""
        return cls(line for block in parse(text) for line in block.lines if line.strip())

    def close(self) -> None:
        """Put the simulated cluster away."""
        if self._live is not None:
            self._live.close()
            self._live = None

    # What is done

    def act(self, *lines: str) -> None:
        """Do this here, as one step, and nothing else: whatever messages come of it wait. Raises ScenarioError."""
        if not any(HOLD_ALL in step.line.splitlines() for step in self.here.path):
            self.do(HOLD_ALL)
        self.do("\n".join(lines))

    def do(self, line: str, *, skip_problems: bool = False) -> None:
        """The line comes next. Where it came next before, one goes on to what came of it then."""
        known = next((step for step in self.here.after if step.line == line), None)
        if known is None:
            known = Step(line, self.here, len(self.steps))
            try:
                self._fill(known)
            except ScenarioError as error:
                if not skip_problems:
                    raise
                known.problem = str(error)
                known.waiting, known.states = self.here.waiting, self.here.states
            self.steps.append(known)
        else:
            self.here.after.remove(known)
        self.here.after.append(known)
        self.here = known

    def _fill(self, step: Step) -> None:
        """Play a step that is not known yet."""
        live = self._live
        if live is None or live.at is not step.before:
            self.close()
            live = self._live = _Live()
            for earlier in step.path[:-1]:
                live.play(earlier)
        step.events, step.told = live.play(step)
        step.waiting, step.states = live.waiting(), live.states()

    # Where one stands

    def undo(self) -> bool:
        """Go back by one step, which stays where it is. False at the beginning."""
        if self.here.before is None:
            return False
        self.here = self.here.before
        return True

    def redo(self) -> bool:
        """Go on by one step, as was done last from here. False at the end of a run."""
        if not self.here.after:
            return False
        self.here = self.here.after[-1]
        return True

    def go_to(self, step: Step) -> None:
        """Stand at this step."""
        self.here = step

    @property
    def events(self) -> list[Event]:
        """All that has happened up to here."""
        return [event for step in self.here.path for event in step.events]

    # Scripts

    def lines(self) -> list[str]:
        """The script that leads here."""
        return [line for step in self.here.path if not step.problem for line in step.line.splitlines()]

    def save(self, file: Path) -> None:
        """Write the script that leads here, with what comes of it, as the lessons have it."""
        file.write_text(play("\n".join(self.lines())), encoding="utf-8")


def since_last_states(events: Iterable[Event]) -> list[Event]:
    """Of each node its last whole state, and what follows it: how it came to that was not played."""
    kept: dict[int, list[Event]] = defaultdict(list)
    for event in events:
        if event["event"] == "state":
            kept[event["node"]].clear()
        kept[event["node"]].append(event)
    return [event for of_node in kept.values() for event in of_node]


def _state(node: Node) -> State:
    if node.replica is None:
        return "refusing"
    return "silent" if node.paused else "running"


class _Live:
    """A cluster that stands at a step."""

    def __init__(self) -> None:
        self._folder = Path(tempfile.mkdtemp(prefix="glassraft-playground-"))
        self._scenario = NamingScenario(self._folder)
        self._seen: dict[int, int] = {}
        self.at: Step | None = None

    def play(self, step: Step) -> tuple[Sequence[Event], Sequence[str]]:
        """Its events, and what came of it in words. Raises ScenarioError, and then stands nowhere."""
        self.at = None
        self._scenario.lines = []
        events: list[Event] = []
        if not step.problem:
            try:
                for line in step.line.splitlines():
                    self._scenario.run(line)
                    if line == "begin":
                        events = since_last_states(self._events())
            except ScenarioError:
                raise
            except GlassraftError as error:
                raise ScenarioError(str(error)) from error
        self.at = step
        return events + self._events(), self._scenario.lines

    def _events(self) -> list[Event]:
        """What the nodes have written since the last time, by the time that they stamped it with."""
        found: list[Event] = []
        for id, node in self._scenario.world.nodes.items():
            node.writer.flush()
            lines, self._seen[id] = node.writer.since(self._seen.get(id, 0), 1 << 30)
            found += (self._scenario.by_name(json.loads(line)) for line in lines)
        return sorted(found, key=lambda event: (event["ts"], event["clock"]))

    def waiting(self) -> list[Waiting]:
        """The messages that are held."""
        places: Counter[tuple[str, int, int]] = Counter()
        found = []
        for carried in self._scenario.world.network.held:
            message = carried.message
            alike = (type(message).__name__, message.sender, message.receiver)
            places[alike] += 1
            found.append(Waiting(carried.item.origin.id, *alike, places[alike], carried.is_aside))
        return found

    def states(self) -> Mapping[int, State]:
        """How each node would meet a call."""
        return {id: _state(node) for id, node in self._scenario.world.nodes.items()}

    def close(self) -> None:
        """The processes end, and nothing stays of their files."""
        self._scenario.close()
        shutil.rmtree(self._folder, ignore_errors=True)
