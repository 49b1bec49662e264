"""A playground session: runs scenario commands, navigates their history and saves it as a script.

An earlier step is displayed from its stored results. To act from that step, the playground replays the commands
that lead to it. The simulation is deterministic, so the replay produces identical events.
"""

import io
import shutil
import tempfile
from collections import Counter, defaultdict
from collections.abc import Callable, Iterable, Mapping, Sequence
from contextlib import nullcontext, redirect_stdout
from itertools import pairwise, takewhile
from pathlib import Path
from typing import Final, NamedTuple

from glassraft.errors import GlassraftError
from glassraft.events import records
from glassraft.events.reader import read_events_after_seq
from glassraft.events.records import EventRecord, Verdict
from glassraft.playground.challenge_goals import is_goal_command
from glassraft.playground.history_tree import (
    HOLD_ALL_MESSAGES_COMMAND,
    HistoryStep,
    NodeProcessState,
    UndeliveredMessage,
)
from glassraft.playground.job_name_mapping import ScenarioWithJobNames
from glassraft.raft.server import Server
from glassraft.simulation.scenario import Scenario, ScenarioError, parse_transcript, regenerate_transcript
from glassraft.simulation.scenario.figure_2_subset import STUDENT_SCRIPT_COMMENT
from glassraft.simulation.scenario.network import MESSAGE_TRAVEL_MS
from glassraft.simulation.scenario.transcript import TranscriptBlock
from glassraft.simulation.world.node import Node
from glassraft.util.suggested_commands import format_command

SETUP_COMMAND_NAMES: Final = ("goal", "given", "holds", "begin", "sent", "hold", "workers")
"""Scenario commands that count as setup, and so cannot be undone, if they directly follow the `cluster` command."""

ALLOWED_CLUSTER_SIZES: Final = range(3, 8)

START_WORKERS_COMMAND: Final = "workers w1 w2"

MAX_PLAY_STEP_S: Final = 1.0
"""Simulated seconds after which a running playground starts a new step, to which the user can return."""


class StudentRaft(NamedTuple):
    """A student's Raft, which the lab passes to a playground."""

    server: type[Server]
    describe_error: Callable[[Exception], Verdict | None]
    """Returns the verdict for an exception that the student's code caused, and None for any other."""
    arguments: Sequence[str]
    """The arguments of `lab playground` that select this Raft."""


class Playground:
    """A simulated cluster that the user drives step by step, with a branching undo history. `current` is its step."""

    def __init__(
        self,
        lines: Iterable[str],
        student_raft: StudentRaft | None = None,
        *,
        watch: Callable[[Scenario], None] | None = None,
    ) -> None:
        """Create the cluster and run the script lines. Raise ScenarioError without a valid `cluster` command."""
        self.student_raft = student_raft
        self.watch = watch
        """Called after each command, message and state change of a new step. It can raise to stop the step."""
        self._simulation: _PlaygroundSimulation | None = None
        setup, *later_lines = self.split_into_steps(lines)
        self.root = self.current = HistoryStep(setup, None, 0)
        """The root step, which creates the cluster and cannot be undone."""
        self.steps = [self.root]
        """The steps of all branches, indexed by serial number."""
        try:
            self._execute_step(self.root)
        except Exception:
            self.close()
            raise
        for line in later_lines:
            self.run_step(line, record_errors=True)

    @staticmethod
    def split_into_steps(lines: Iterable[str]) -> list[str]:
        """Return a script's setup as one step, followed by each other line. Raise ScenarioError without `cluster`.

        In a challenge, everything up to the goal is setup, so it costs no moves and cannot be undone.
        """
        script = [line.strip() for line in lines]
        first = next((index for index, line in enumerate(script) if line.startswith("cluster")), None)
        if first is None:
            raise ScenarioError("the script has no `cluster` command: start it with a line such as `cluster 5`")
        following = takewhile(lambda line: not line.startswith("cluster"), script[first + 1 :])
        setup_end = 1 + next((index for index, line in enumerate(following, first + 1) if is_goal_command(line)), first)
        while setup_end < len(script) and script[setup_end].partition(" ")[0] in SETUP_COMMAND_NAMES:
            setup_end += 1
        return ["\n".join(script[:setup_end]), *script[setup_end:]]

    @classmethod
    def with_node_count(cls, size: int, student_raft: StudentRaft | None = None) -> "Playground":
        """Create a playground of `size` nodes whose messages await manual delivery.

        Unless a student's code runs, a message carries at most one log entry, heartbeats are few enough to follow, and
        there are two workers.
        """
        if size not in ALLOWED_CLUSTER_SIZES:
            raise ScenarioError(
                f"a playground needs {ALLOWED_CLUSTER_SIZES[0]} to {ALLOWED_CLUSTER_SIZES[-1]} nodes, not {size}"
            )
        if student_raft is not None:
            return cls([f"cluster {size}", HOLD_ALL_MESSAGES_COMMAND], student_raft)
        return cls([f"cluster {size} batch=1 heartbeat=0.25", HOLD_ALL_MESSAGES_COMMAND, START_WORKERS_COMMAND])

    @classmethod
    def from_script(cls, text: str, student_raft: StudentRaft | None = None) -> "Playground":
        """Create a playground by running the commands of a scenario script, ignoring any output recorded in it."""
        return cls((line for block in parse_transcript(text) for line in block.lines if line.strip()), student_raft)

    def close(self) -> None:
        """Shut down the simulated cluster and delete its event files."""
        if self._simulation is not None:
            self._simulation.close()
            self._simulation = None

    # Actions

    def run_without_delivering_messages(self, *lines: str) -> None:
        """Run commands as one step, leaving the messages they cause undelivered. Raise ScenarioError if one fails."""
        if not any(HOLD_ALL_MESSAGES_COMMAND in step.line.splitlines() for step in self.current.path_from_root):
            self.run_step(HOLD_ALL_MESSAGES_COMMAND)
        self.run_step("\n".join(lines))

    def run_step(self, line: str, *, record_errors: bool = False) -> None:
        """Run the scenario command `line` as the next step, or redo an undone step that has the same command.

        A failing line raises ScenarioError. With `record_errors`, it becomes a step without effect instead.
        """
        child = next((step for step in self.current.children if step.line == line), None)
        if child is None:
            child = HistoryStep(line, self.current, len(self.steps))
            try:
                self._execute_step(child)
            except ScenarioError as error:
                if not record_errors:
                    raise
                child.responses, child.workers = (), self.current.workers
                child.error, child.has_failed = str(error), self.current.has_failed
                child.held_messages, child.process_states = (self.current.held_messages, self.current.process_states)
            self.steps.append(child)
        else:
            self.current.children.remove(child)
        self.current.children.append(child)
        self.current = child

    def play(self, duration_ms: int) -> None:
        """Let the simulation run for a multiple of `TICK_MS`. Raise ScenarioError if it cannot continue.

        This lengthens the current step if that is a short run too. An election ends a step, so that it gets a label.
        """
        step = self.current
        has_election = any(isinstance(event, records.Role) and event.role == "leader" for event in step.events)
        if not 0 < step.played_s < MAX_PLAY_STEP_S or step.children or has_election:
            return self.run_step(f"play {duration_ms / 1000:g}")
        more = HistoryStep(f"play {duration_ms / 1000:g}", step, step.serial)
        self._execute_step(more)
        step.line = f"play {step.played_s + more.played_s:g}"
        step.events, step.transcript = [*step.events, *more.events], [*step.transcript, *more.transcript]
        step.responses = [*step.responses, *more.responses]
        step.transcript_times = [*step.transcript_times, *more.transcript_times]
        step.held_messages, step.process_states = more.held_messages, more.process_states
        step.workers, step.clocks = more.workers, more.clocks
        step.timers, step.has_failed, step.job_results = more.timers, more.has_failed, more.job_results
        assert self._simulation is not None
        self._simulation.current_step = step

    def _execute_step(self, step: HistoryStep) -> None:
        """Execute a new step and store its results. After an undo, first rerun the steps that lead to it."""
        if step.parent is not None and step.parent.has_failed:
            raise ScenarioError("the run ended when your code failed: undo that step first")
        simulation = self._simulation
        if simulation is None or simulation.current_step is not step.parent:
            self.close()
            simulation = self._simulation = _PlaygroundSimulation(self.student_raft)
            with redirect_stdout(io.StringIO()) if self.student_raft else nullcontext():  # It was printed before.
                for earlier in step.path_from_root[:-1]:
                    simulation.execute_step(earlier)
        step.events, step.transcript = simulation.execute_step(step, self.watch)
        step.held_messages, step.process_states = simulation.undelivered_messages(), simulation.node_process_states()
        step.timers = simulation.election_timers()

    # Navigation

    def undo(self) -> bool:
        """Go back one step, keeping the undone step in the history. Return False if there is nothing to undo."""
        if self.current.parent is None:
            return False
        self.current = self.current.parent
        return True

    def redo(self) -> bool:
        """Go forward to the most recently visited of the undone steps. Return False if there is nothing to redo."""
        if not self.current.children:
            return False
        self.current = self.current.children[-1]
        return True

    def go_to_step(self, step: HistoryStep) -> None:
        """Make `step` the current one, and its branch the one that `redo` follows."""
        for parent, child in pairwise(step.path_from_root):
            parent.children.remove(child)
            parent.children.append(child)
        self.current = step

    @property
    def events(self) -> list[EventRecord]:
        """The events of all nodes, from the start of the simulation up to and including the current step."""
        return [event for step in self.current.path_from_root for event in step.events]

    # Scripts

    def script_lines(self) -> list[str]:
        """Return the script lines that lead to the current step, without those that failed."""
        return [line for step in self.current.path_from_root if not step.error for line in step.line.splitlines()]

    def save(self, file: Path) -> None:
        """Write the scenario commands that lead to the current step, each followed by its output, to `file`."""
        if self.student_raft is None:
            text = regenerate_transcript("\n".join(self.script_lines()))
        else:  # Running the script again could end in the student's error.
            output = [line for step in self.current.path_from_root for line in step.transcript]
            lines = [line for line in self.script_lines() if line != STUDENT_SCRIPT_COMMENT]
            text = TranscriptBlock([STUDENT_SCRIPT_COMMENT, *lines], output).written()
        file.write_text(text, encoding="utf-8")

    def format_play_command(self, file: Path) -> str:
        """Return the command that opens a saved script with the same Raft."""
        if self.student_raft is None:
            return format_command("window --play", file)
        return format_command("lab playground", *self.student_raft.arguments, "--script", file)


def events_since_last_full_node_state(events: Iterable[EventRecord]) -> list[EventRecord]:
    """Return each node's events starting at its last `state` event, whose full state supersedes earlier events."""
    by_node: dict[int, list[EventRecord]] = defaultdict(list)
    for event in events:
        if isinstance(event, records.State):
            by_node[event.node].clear()
        by_node[event.node].append(event)
    return [event for node_events in by_node.values() for event in node_events]


def _node_process_state(node: Node) -> NodeProcessState:
    if node.replica is None:
        return "running" if node.world.disk_damage.repair_stage(node) == "waiting" else "refusing"
    return "silent" if node.paused else "running"


class _PlaygroundSimulation:
    """The running simulator behind a playground, and the last history step that it has executed."""

    def __init__(self, student_raft: StudentRaft | None) -> None:
        self._directory = Path(tempfile.mkdtemp(prefix="glassraft-playground-"))
        self._student_raft = student_raft
        self._scenario = ScenarioWithJobNames(self._directory, student_raft.server if student_raft else None)
        self._read_positions: dict[int, int] = {}
        self.current_step: HistoryStep | None = None

    def execute_step(
        self, step: HistoryStep, watch: Callable[[Scenario], None] | None = None
    ) -> tuple[Sequence[EventRecord], Sequence[str]]:
        """Execute a step and return its events and output lines. After a ScenarioError, `current_step` is None."""
        self.current_step = None
        self._scenario.lines, self._scenario.line_times, self._scenario.watch = [], [], watch
        step.responses = self._scenario.responses = []
        command_times: list[float] = []
        step.command_times, step.transcript_times = command_times, self._scenario.line_times
        events: list[EventRecord] = []
        verdict, started_at = None, self._scenario.now
        if not step.error:
            try:
                for line in step.line.splitlines():
                    command_times.append(self._scenario.now)
                    self._scenario.run(line)
                    if line == "begin":
                        events = events_since_last_full_node_state(self._read_new_events())
            except ScenarioError:
                raise
            except GlassraftError as error:
                raise ScenarioError(str(error)) from error
            except Exception as error:
                verdict = self._student_raft.describe_error(error) if self._student_raft else None
                if verdict is None or step.parent is None:
                    raise
                step.has_failed = True
        self.current_step = step
        if self._scenario.now != started_at:  # Most frames of a running playground have no events.
            events += self._read_new_events()
        step.job_results = dict(self._scenario.results)
        step.workers = self._scenario.take_worker_snapshots()
        step.clocks = {node.id: node.clock.monotonic() for node in self._scenario.world.running_nodes}
        if verdict is not None:
            events.append(self._make_verdict_event(verdict))
        return events, self._scenario.lines

    def _make_verdict_event(self, verdict: Verdict) -> EventRecord:
        """Return the event for a verdict. The node does not write it, because its process may have failed to start."""
        node = self._scenario.world.nodes[verdict.node]
        term = node.server.current_term if node.replica is not None else 0
        ts, clock = self._scenario.world.event_timestamp(node), node.event_writer.clock + 1
        seq = self._read_positions.get(node.id, 0) + 1
        return records.LabVerdict(ts=ts, mono=ts, clock=clock, seq=seq, event="lab_verdict", term=term, **vars(verdict))

    def _read_new_events(self) -> list[EventRecord]:
        """Return the events that the nodes have written since the previous call, ordered by timestamp."""
        events: list[EventRecord] = []
        for id, node in self._scenario.world.nodes.items():
            node.event_writer.flush()  # Only the file also has the events from before a restart within the step.
            for line in read_events_after_seq(self._directory / f"node-{id}.jsonl", self._read_positions.get(id, 0)):
                event = self._scenario.decode_with_job_names(line)
                self._read_positions[id] = event.seq
                events.append(event)
                if isinstance(event, records.Apply):
                    self._scenario.record_results(event)
        return sorted(events, key=lambda event: (event.ts, event.clock))

    def undelivered_messages(self) -> list[UndeliveredMessage]:
        counts: Counter[tuple[str, int, int]] = Counter()
        held = []
        for in_flight in self._scenario.world.network.held:
            message = in_flight.message
            key = (type(message).__name__, message.sender, message.receiver)
            counts[key] += 1
            id, progress = in_flight.input_event.metadata.id, in_flight.travelled_ms / MESSAGE_TRAVEL_MS
            held.append(UndeliveredMessage(id, *key, counts[key], in_flight.is_set_aside, progress))
        return held

    def node_process_states(self) -> Mapping[int, NodeProcessState]:
        return {id: _node_process_state(node) for id, node in self._scenario.world.nodes.items()}

    def election_timers(self) -> Mapping[int, float]:
        """Return what is left of each running node's election timer, as a fraction of the longest timeout."""
        world = self._scenario.world
        remaining_s = {node.id: node.server.election_deadline - node.clock.monotonic() for node in world.running_nodes}
        return {
            id: max(0.0, min(1.0, each / world.settings.raft.election_longest_s)) for id, each in remaining_s.items()
        }

    def close(self) -> None:
        self._scenario.close()
        shutil.rmtree(self._directory, ignore_errors=True)
