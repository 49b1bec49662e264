"""A playground session: runs scenario commands, navigates their history and saves it as a script.

An earlier step is displayed from its stored results. To act from that step, the playground replays the commands
that lead to it. The simulation is deterministic, so the replay produces identical events.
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
"""Commands that belong to the root step if they directly follow the `cluster` command."""

SIZES: Final = range(3, 8)


class Playground:
    """A simulated cluster with a branching history of steps, of which `current` is the selected one."""

    def __init__(self, lines: Iterable[str]) -> None:
        """Create the cluster and run the script lines. Raise ScenarioError if `cluster` is missing or invalid."""
        self._live: _Live | None = None
        script = [line.strip() for line in lines]
        first = next((at for at, line in enumerate(script) if line.startswith("cluster")), None)
        if first is None:
            raise ScenarioError("a script begins with a cluster, such as: cluster 5")
        rest = first + 1
        while rest < len(script) and script[rest].partition(" ")[0] in BEGINNING:
            rest += 1
        self.start = self.here = Step("\n".join(script[:rest]), None, 0)
        """The root step, which creates the cluster and cannot be undone."""
        self.steps = [self.start]
        """The steps of all branches, indexed by serial number."""
        try:
            self._fill(self.start)
        except ScenarioError:
            self.close()
            raise
        for line in script[rest:]:
            self.do(line, skip_problems=True)

    @classmethod
    def of(cls, size: int) -> "Playground":
        """Create a playground of `size` new nodes that holds all messages and sends at most one entry per message."""
        if size not in SIZES:
            raise ScenarioError(f"a playground has {SIZES[0]} to {SIZES[-1]} nodes, not {size}")
        return cls([f"cluster {size} batch=1", HOLD_ALL])

    @classmethod
    def of_script(cls, text: str) -> "Playground":
        """Create a playground by running a script or transcript. Recorded output is ignored."""
        return cls(line for block in parse(text) for line in block.lines if line.strip())

    def close(self) -> None:
        """Shut down the simulated cluster and delete its event files."""
        if self._live is not None:
            self._live.close()
            self._live = None

    # Actions

    def act(self, *lines: str) -> None:
        """Run commands as one step, holding all messages that they cause. Raise ScenarioError if one fails."""
        if not any(HOLD_ALL in step.line.splitlines() for step in self.here.path):
            self.do(HOLD_ALL)
        self.do("\n".join(lines))

    def do(self, line: str, *, skip_problems: bool = False) -> None:
        """Run `line` as the next step, or move to the existing child step that has the same line.

        A failing line raises ScenarioError. With `record_errors`, it becomes a step without effect instead.
        """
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
        """Execute a new step and store its results, replaying its ancestors first if necessary."""
        live = self._live
        if live is None or live.at is not step.before:
            self.close()
            live = self._live = _Live()
            for earlier in step.path[:-1]:
                live.play(earlier)
        step.events, step.told = live.play(step)
        step.waiting, step.states = live.waiting(), live.states()

    # Navigation

    def undo(self) -> bool:
        """Move to the parent step, keeping the current one in the history. Return False at the root."""
        if self.here.before is None:
            return False
        self.here = self.here.before
        return True

    def redo(self) -> bool:
        """Move to the most recently executed child step. Return False if there is none."""
        if not self.here.after:
            return False
        self.here = self.here.after[-1]
        return True

    def go_to(self, step: Step) -> None:
        """Make `step` the current step."""
        self.here = step

    @property
    def events(self) -> list[Event]:
        """All events from the root up to and including the current step."""
        return [event for step in self.here.path for event in step.events]

    # Scripts

    def lines(self) -> list[str]:
        """Return the script lines that lead to the current step, without those that failed."""
        return [line for step in self.here.path if not step.problem for line in step.line.splitlines()]

    def save(self, file: Path) -> None:
        """Write the script that leads to the current step, with its output, as a transcript file."""
        file.write_text(play("\n".join(self.lines())), encoding="utf-8")


def since_last_states(events: Iterable[Event]) -> list[Event]:
    """Return each node's events from its last full `state` event on, dropping those from before an import."""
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
    """The running simulation behind a playground, and the step that it has reached."""

    def __init__(self) -> None:
        self._folder = Path(tempfile.mkdtemp(prefix="glassraft-playground-"))
        self._scenario = NamingScenario(self._folder)
        self._seen: dict[int, int] = {}
        self.at: Step | None = None

    def play(self, step: Step) -> tuple[Sequence[Event], Sequence[str]]:
        """Execute a step and return its events and transcript lines. After a ScenarioError, `current_step` is None."""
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
        """Return the events that the nodes have written since the previous call, ordered by timestamp."""
        found: list[Event] = []
        for id, node in self._scenario.world.nodes.items():
            node.writer.flush()
            lines, self._seen[id] = node.writer.since(self._seen.get(id, 0), 1 << 30)
            found += (self._scenario.by_name(json.loads(line)) for line in lines)
        return sorted(found, key=lambda event: (event["ts"], event["clock"]))

    def waiting(self) -> list[Waiting]:
        places: Counter[tuple[str, int, int]] = Counter()
        found = []
        for carried in self._scenario.world.network.held:
            message = carried.message
            alike = (type(message).__name__, message.sender, message.receiver)
            places[alike] += 1
            found.append(Waiting(carried.item.origin.id, *alike, places[alike], carried.is_aside))
        return found

    def states(self) -> Mapping[int, State]:
        return {id: _state(node) for id, node in self._scenario.world.nodes.items()}

    def close(self) -> None:
        """Shut down the nodes and delete their event files."""
        self._scenario.close()
        shutil.rmtree(self._folder, ignore_errors=True)
