"""The scenario interpreter, which executes a script line by line and records a transcript.

After each command, messages are delivered in FIFO order until none is in flight. Time is frozen, and timers fire
only when the script requests it. Every state results from the Raft rules: no command sets a term, vote or log,
except those that define the initial state (commands/initial_state.py).
"""

import re
from collections import Counter
from collections.abc import Callable, Iterator, Mapping, Sequence
from contextlib import ExitStack, contextmanager
from pathlib import Path
from typing import Final, Literal, get_args

from glassraft.errors import BadArgument
from glassraft.raft.messages import AppendEntries, AppendEntriesReply, InstallSnapshot, Message, RequestVote, TimeoutNow
from glassraft.raft.ready import TraceEvent
from glassraft.raft.server import Server
from glassraft.replica.loop_inputs import RequestResult
from glassraft.simulation.checks.raft_invariants import PropertyViolation
from glassraft.simulation.scenario.commands import (
    clients,
    create_cluster,
    disks,
    initial_state,
    inspection,
    job_and_queue_admin,
    messages,
    named_maps,
    nodes,
    workers,
)
from glassraft.simulation.scenario.commands.clients import ScriptedClient
from glassraft.simulation.scenario.commands.initial_state import InitialNodeState
from glassraft.simulation.scenario.figure_2_subset import STUDENT_SCRIPT_COMMENT, reject_extensions
from glassraft.simulation.scenario.scripted_worker import ScriptedWorker
from glassraft.simulation.scenario.syntax import COMMANDS, ScenarioError, parse_choice, parse_node_id
from glassraft.simulation.scenario.world import ScenarioWorld
from glassraft.simulation.transcript_format import format_client_result, format_message, format_trace_event
from glassraft.simulation.world import patch_production_limits
from glassraft.simulation.world.node import Node
from glassraft.simulation.world.patch_production_limits import ConstantOverrides
from glassraft.util.suggested_commands import format_command

COMMAND_MODULES: Final = (
    create_cluster,
    nodes,
    disks,
    messages,
    clients,
    workers,
    named_maps,
    job_and_queue_admin,
    inspection,
    initial_state,
)
"""Modules that define scenario commands, in the order in which the help lists them."""

INITIAL_STATE_COMMANDS: Final = ("cluster", "given", "holds", "hold", "goal", "begin")
"""Script commands allowed while the initial state is being declared. `begin` would overwrite the effect of others."""

QUIZ_CHOICE_PREFIX: Final = "? "
"""Prefix of a script comment that offers a multiple-choice answer in a lesson."""
LESSON_EXPLANATION_PREFIX: Final = "= "
"""Prefix of a script comment that explains the result of a lesson step."""
SEARCH_QUESTION_PREFIX: Final = "/ "
"""Prefix of a script comment with a question that a lesson step answers. Only the search shows it."""
LessonPicture = Literal["queues", "queues and logs"]
PICTURES_BY_COMMENT: Final[Mapping[str, LessonPicture]] = {f"Picture: {name}": name for name in get_args(LessonPicture)}
"""The script comments with which a part of a lesson replaces the usual picture of Raft."""

USAGE_COLUMN_WIDTH: Final = 34
"""Width of the usage column in the command help, in characters."""


def read_comment(line: str) -> str:
    """Return the text of a comment line, with one ordinary space after a lesson's marker.

    Text that was copied from a web page or a word processor may have a no-break space or a tab there.
    """
    return re.sub(r"^([=?/])\s+", r"\1 ", line.removeprefix("#").strip())


COMMANDS_IN_HELP_ORDER: Final = {
    name: each
    for theme in COMMAND_MODULES
    for name, each in COMMANDS.items()
    if each.handler.__module__ == theme.__name__
}
"""All scenario commands by name, in an order that does not depend on the order of imports."""


def format_command_help() -> str:
    lines: list[str] = []
    for command in COMMANDS_IN_HELP_ORDER.values():
        lines += command.usage[:-1]
        lines.append(f"{command.usage[-1]:{USAGE_COLUMN_WIDTH}} {command.description}")
    return "\n".join(lines)


class Scenario:
    """An interpreter that executes scenario commands and appends the transcript to `lines`.

    The transcript shows a message's term only if it differs from the receiver's, and the leader's commit index
    only if it exceeds the receiver's. If `record` is a directory, the nodes write event files there, as real
    nodes do. If `student_server` is given, the nodes run that class, and commands beyond Figure 2 are rejected.
    If `broken_rule` is given, it replaces the `broken` option of every cluster.
    """

    def __init__(
        self, record: Path | None = None, student_server: type[Server] | None = None, *, broken_rule: str | None = None
    ) -> None:
        self.record = record
        self.student_server = student_server
        self.broken_rule = broken_rule
        self.disables_assertions = False
        """Whether new clusters run without the servers' assertions, as a mutant always does."""
        self.lines: list[str] = []
        self.is_quiet = False
        self.shown: set[int] = set()
        """IDs of the nodes whose activity appears in the transcript. Empty means all nodes."""
        self.refusals: Counter[int] = Counter()
        self.emptied: set[int] = set()
        """IDs of the nodes that lost their disks and were rejected when they started as new nodes."""
        self._world: ScenarioWorld | None = None
        self._constant_overrides = ExitStack()
        self.given: dict[int, InitialNodeState] = {}
        """The initial node states that the script has declared with `given`, until `begin` installs them."""
        self.held_jobs: tuple[Sequence[str], Sequence[str]] = ((), ())
        """Task names of the running jobs and of the ready jobs that the queue initially contains."""
        self.request_counts: Counter[tuple[int, str]] = Counter()
        """The number of requests that were sent, by node and label."""
        self.workers: dict[str, ScriptedWorker] = {}
        self.ledger: Counter[str] = Counter()
        """The number of payments by job ID. Like a bank's, this record is outside the cluster."""
        self._actors: dict[str, ScriptedClient] = {}
        self._violated_properties: set[str] = set()
        self._pending_comment: list[str] = []
        """The script's comment lines since the last command, which are written to the event files before the next."""

    def run(self, line: str) -> None:
        """Execute one line of a script. Comments and blank lines do not affect the cluster.

        Raises:
            ScenarioError: The command is invalid, or the queue rejects its arguments. The message includes the usage.
        """
        if line == STUDENT_SCRIPT_COMMENT:
            return self._require_student_server()
        tokens = line.partition("#")[0].split()
        if not tokens:
            remark = read_comment(line)
            is_narrated = line.startswith("#") and not remark.startswith((QUIZ_CHOICE_PREFIX, SEARCH_QUESTION_PREFIX))
            if self.record is not None and is_narrated and remark not in PICTURES_BY_COMMENT:
                is_title = self._world is None and not self._pending_comment
                stop = "." if is_title and remark[-1:] not in ".:?!" else ""
                self._pending_comment.append(remark.removeprefix(LESSON_EXPLANATION_PREFIX) + stop)
            return
        try:
            command = COMMANDS[parse_choice(tokens[0], COMMANDS_IN_HELP_ORDER, "scenario command")]
            self._record_pending_script_comment()
            if self.given and tokens[0] not in INITIAL_STATE_COMMANDS:
                raise ScenarioError(
                    "the states declared with `given` are not installed yet: put `begin` before this line"
                )
            if self.student_server is not None:
                reject_extensions(tokens, self.student_server.HAS_SNAPSHOTS)
            command.handler(self, tokens[1:])
            self._record_pending_script_comment()  # The command may have just created the cluster.
            self.world.deliver_all_messages()
        except (ScenarioError, BadArgument) as error:
            known = COMMANDS.get(tokens[0])
            usage = f" (usage: {'; '.join(known.usage)})" if known else ""
            raise ScenarioError(f"{line.strip()!r}: {error}{usage}") from None

    def _require_student_server(self) -> None:
        if self.student_server is None:
            command = format_command("lab playground my_raft.py --script FILE")
            raise ScenarioError(
                f"the script was saved from the lab's playground: open it with `{command}`, or delete its first line "
                "to run it with Glassraft's own Raft"
            )

    def _record_pending_script_comment(self) -> None:
        if self._pending_comment and self._world is not None:
            self._world.record_script_comment(" ".join(self._pending_comment))
            self._pending_comment.clear()

    # State that commands act on

    @property
    def world(self) -> ScenarioWorld:
        """The current simulated cluster. Raises ScenarioError if the script has not created one yet."""
        if self._world is None:
            raise ScenarioError("there is no cluster yet: start the script with a line such as `cluster 3`")
        return self._world

    def take_up(self, make_world: Callable[[], ScenarioWorld], values: ConstantOverrides) -> None:
        """Replace the current simulated cluster with a new one, and override the production constants in `values`.

        All per-cluster state is reset, including clients and quiet mode, so each cluster of a file can also be run
        on its own.
        """
        if self.record is not None and self._world is not None:
            raise ScenarioError("a recorded scenario can have only one cluster: put each cluster in its own file")
        self.close()
        if values:
            self._constant_overrides.enter_context(patch_production_limits.apply_overrides(values))
        self._world = make_world()
        self.is_quiet, self.shown = False, set()
        self._actors.clear()
        self.workers.clear()
        self.ledger.clear()
        self.given.clear()
        self.held_jobs = ((), ())
        self._violated_properties.clear()
        self.refusals.clear()
        self.emptied.clear()

    def close(self) -> None:
        """Shut down the nodes, finish their event files and restore any overridden production constants."""
        self._constant_overrides.close()
        self._record_pending_script_comment()
        if self._world is not None:
            for node in self._world.nodes.values():
                node.finish_run()

    def nodes(self, names: Sequence[str]) -> list[Node]:
        """Return the nodes with the given names, whether they are running or down."""
        known = self.world.nodes
        for name in names:
            if parse_node_id(name) not in known:
                listed = f"n1 to n{len(known)}" if max(known) == len(known) else ", ".join(f"n{id}" for id in known)
                raise ScenarioError(f"there is no {name}: the cluster has {listed}")
        return [known[parse_node_id(name)] for name in names]

    def running(self, names: Sequence[str]) -> list[Node]:
        """Return the nodes with the given names. Raise ScenarioError if any of them is down."""
        nodes = self.nodes(names)
        for node in nodes:
            self.require_not_waiting(node)
            if node.replica is None:
                raise ScenarioError(f"n{node.id} is down")
        return nodes

    def require_not_waiting(self, node: Node) -> None:
        """Raise ScenarioError if the node is damaged and takes no part in Raft until it has been removed."""
        if self.world.disk_damage.repair_stage(node) == "waiting":
            raise ScenarioError(f"n{node.id} is damaged and waits for its removal: continue with `repair n{node.id}`")

    def person(self, name: str) -> ScriptedClient:
        """Return the client or worker called `name`, creating it on first use."""
        return self._actors.setdefault(name, ScriptedClient(name))

    @contextmanager
    def silence(self) -> Iterator[None]:
        """Suppress transcript output for the duration of a `with` block."""
        was_quiet, self.is_quiet = self.is_quiet, True
        try:
            yield
        finally:
            self.is_quiet = was_quiet

    # The `ScenarioObserver` protocol

    def received(self, message: Message) -> None:
        if isinstance(message, AppendEntriesReply) and not message.success and message.conflict_index:
            self.refusals[message.sender] += 1
        suffix = ", queued" if self.world.nodes[message.receiver].paused else ""
        self._write_message_line(message, suffix)

    def lost(self, message: Message) -> None:
        self._write_message_line(message, ", lost")

    def held(self, message: Message) -> None:
        self._write_message_line(message, ", held")

    def noted(self, node: Node, note: TraceEvent) -> None:
        text = format_trace_event(note)
        if text:
            self.write(f"n{node.id} {text}", node.id)

    def answered(self, node: Node, asked: str, result: RequestResult) -> None:
        self.write(f"n{node.id} {format_client_result(asked, result)}", node.id)

    def record_response(
        self, node: Node, label: str, number: int, result: RequestResult, claims: Sequence[tuple[str, int]]
    ) -> None:
        """Let a subclass keep the response to a node's request `number` with `label`. A claim is (job ID, token)."""

    def ended(self, node: Node, why: str) -> None:
        self.write(f"n{node.id} crashes {why}", node.id)

    def broke(self, broken: PropertyViolation) -> None:
        """Add a property violation to the transcript, even in quiet mode, unless that property was already reported."""
        if broken.property not in self._violated_properties:
            self._violated_properties.add(broken.property)
            self.lines.append(f"BROKEN {broken.property}: {broken.details}")

    def _write_message_line(self, message: Message, suffix: str) -> None:
        text = format_message(message) + self._format_commit_and_term(message) + suffix
        self.write(text, message.sender, message.receiver)

    def _format_commit_and_term(self, message: Message) -> str:
        """Format the message's commit index and term if they differ from what the receiver knows."""
        receiver = self.world.nodes[message.receiver]
        if receiver.replica is None:
            return ""
        server, suffix = receiver.server, ""
        if isinstance(message, AppendEntries) and message.leader_commit > server.commit_index:
            suffix += f" commit={message.leader_commit}"
        if message.term != server.current_term:
            is_request = isinstance(message, RequestVote | AppendEntries | InstallSnapshot | TimeoutNow)
            suffix += f"{'' if is_request else ','} term={message.term}"
        return suffix

    def write(self, line: str, *nodes: int) -> None:
        """Append a line about `nodes` to the transcript, unless the script has suppressed output for any of them."""
        if not self.is_quiet and (not self.shown or self.shown.issuperset(nodes)):
            self.lines.append(line)
