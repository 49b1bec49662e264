"""Replay of a counterexample in the simulator, whose nodes can write event files for the window.

The servers run without their assertions, so that a replay shows the consequence of a bug instead of a stopped node.
"""

from collections.abc import Iterable, Sequence
from contextlib import closing, suppress
from pathlib import Path

from glassraft.raft.messages import Message
from glassraft.simulation.checks.raft_invariants import PropertyViolation
from glassraft.simulation.exhaustive.successors_per_rpc_round import RpcRoundTripStep
from glassraft.simulation.scenario import Scenario, ScenarioError
from glassraft.simulation.scenario.network import InFlightMessage


def replay_script(script: str, record_dir: Path | None = None, violation: str = "") -> bool:
    """Run a script, and return whether it violates a property or makes a running node raise an exception.

    A recording ends with a remark about `violation`, which is what the search has found.
    """
    has_started = False
    with closing(_ReplayScenario(record_dir)) as scenario:
        try:
            for line in script.splitlines():
                scenario.run(line)
                has_started = True  # The first line creates the cluster.
        except ScenarioError:
            return False
        except Exception:  # Edited source can raise anything.
            return has_started
        finally:
            scenario.run(f"# {_describe_violation(violation, scenario.violations)}")
        return bool(scenario.violations)


def _describe_violation(found: str, replayed: Sequence[PropertyViolation]) -> str:
    """Describe what the search has found. Only the replay's checks name the nodes and entries of a property."""
    for violation in replayed:
        if violation.property == found:
            return f"BROKEN {violation}."
    if replayed:
        return f"BROKEN {found}. The replay reports {replayed[0]}."
    return f"BROKEN {found}."


class _ReplayScenario(Scenario):
    """A scenario that runs without the servers' assertions and collects its violations."""

    def __init__(self, record_dir: Path | None = None) -> None:
        super().__init__(record_dir)
        self.disables_assertions = True
        self.violations: list[PropertyViolation] = []

    def broke(self, broken: PropertyViolation) -> None:
        self.violations.append(broken)


class ScriptWriter:
    """Translates moves into scenario commands. It runs each command, to know which messages the next can select."""

    def __init__(self) -> None:
        self._scenario = _ReplayScenario()
        self._lines: list[str] = []
        self._delayed: dict[Message, InFlightMessage] = {}
        """For each message that the model has delayed, its counterpart in the simulator."""

    def close(self) -> None:
        self._scenario.close()

    def write_script(self, cluster_command: str, moves: Iterable[tuple[RpcRoundTripStep, str]]) -> str:
        """Return the script for pairs of a move and its comment. It ends early at a command that fails."""
        with suppress(_CommandFailed):
            self._run(cluster_command, "quiet", "hold * -> *")
            for move, comment in moves:
                self._run("", f"# {comment}")
                self._write_move(move)
                self._drop_new_messages()
            self._run("logs")
        return "\n".join(self._lines)

    def _run(self, *lines: str) -> None:
        for line in lines:
            self._lines.append(line)
            try:
                self._scenario.run(line)
            except Exception as error:
                raise _CommandFailed from error

    def _write_move(self, move: RpcRoundTripStep) -> None:
        match move.kind:
            case "crash":
                self._run(f"crash n{move.node}", f"restart n{move.node}")
            case "propose":
                self._run(f"propose n{move.node} x")
            case "late":
                self._write_late_delivery(move)
            case "empty heartbeat":  # The first heartbeat puts the entries in flight, so the second has none.
                self._run(f"heartbeat n{move.node}", f"heartbeat n{move.node}")
                self._write_round_trip(move)
            case _:
                self._run(f"{move.kind} n{move.node}")
                self._write_round_trip(move)

    def _write_late_delivery(self, move: RpcRoundTripStep) -> None:
        if move.message in self._delayed:
            self._run(f"release {self._select(self._delayed.pop(move.message))}")
            if move.responders and (reply := self._newest_message(move.node, move.message.sender)):
                self._run(f"release {self._select(reply)}")

    def _write_round_trip(self, move: RpcRoundTripStep) -> None:
        self._delay(move.message)
        for peer in move.recipients:
            if request := self._newest_message(move.node, peer):
                self._release(request, crashes=move.crashed_node == peer)
        self._delay(move.message)  # It may be a reply, which did not exist above.
        replies = [reply for peer in move.responders if (reply := self._newest_message(peer, move.node))]
        replies.sort(key=lambda reply: reply.message.term)
        for reply in replies:
            self._release(reply, crashes=move.crashed_node == move.node and reply is replies[-1])

    def _release(self, held: InFlightMessage, *, crashes: bool) -> None:
        """Deliver a message. If `crashes` is True, its receiver crashes before it saves anything, and restarts."""
        receiver = held.receiver
        if crashes:
            self._run(f"crash n{receiver.id} before save")
        self._run(f"release {self._select(held)}")
        if crashes:
            if receiver.replica is not None:  # It had nothing to save.
                self._run(f"crash n{receiver.id}")
            self._run(f"restart n{receiver.id}")

    def _delay(self, message: Message | None) -> None:
        """Keep a copy of a message. The other copy is delivered or lost, so that a leader does not wait for it."""
        if message is None or message in self._delayed:
            return
        if held := self._newest_message(message.sender, message.receiver):
            self._run(f"duplicate {self._select(held)}")
            self._delayed[message] = held

    def _drop_new_messages(self) -> None:
        if self._delayed:
            for held in self._new_messages():
                self._run(f"drop {self._select(held)}")
        elif self._new_messages():
            self._run("drop")

    def _new_messages(self) -> list[InFlightMessage]:
        """Return the withheld messages of the current move, oldest first."""
        delayed = self._delayed.values()
        return [held for held in self._scenario.world.network.held if all(held is not each for each in delayed)]

    def _newest_message(self, sender: int, receiver: int) -> InFlightMessage | None:
        on_link = _filter_by_link(self._new_messages(), sender, receiver)
        return on_link[-1] if on_link else None

    def _select(self, held: InFlightMessage) -> str:
        """Return the arguments with which a command selects only this withheld message."""
        message = held.message
        link = f"n{message.sender} -> n{message.receiver}"
        on_link = _filter_by_link(self._scenario.world.network.held, message.sender, message.receiver)
        if len(on_link) == 1:
            return link
        same_kind = [each for each in on_link if type(each.message) is type(message)]
        number = next(number for number, each in enumerate(same_kind, 1) if each is held)
        return f"{link} {type(message).__name__} {number}"


class _CommandFailed(Exception):
    """The simulator rejected a command, or a node raised an exception."""


def _filter_by_link(messages: Iterable[InFlightMessage], sender: int, receiver: int) -> list[InFlightMessage]:
    return [held for held in messages if (held.message.sender, held.message.receiver) == (sender, receiver)]
