"""Playground challenges, in which the player injects a limited number of faults (moves) to make Raft fail.

Normal behaviour costs no moves: delivering the oldest held message, or firing a timer while no message is held. A
script declares its goal with the `goal` command.
"""

import re
from collections.abc import Mapping, Sequence
from typing import Final, NamedTuple

from glassraft.events import INVARIANTS, Fold, InvariantChecker, records
from glassraft.playground.history_tree import HistoryStep, UndeliveredMessage
from glassraft.util.plurals import format_count

LEADERLESS_TERMS_TO_WIN: Final = 3
"""Number of consecutive terms without a leader that a player must cause to win the "leaderless" challenge."""


class ChallengeStatus(NamedTuple):
    """A message that describes the player's progress in a playground challenge, and whether the challenge is over."""

    message: str
    is_over: bool = False
    winning_moves: int | None = None
    """Number of faults with which the player reached the goal, or None if it was not reached within the limit."""


class _InvariantViolationGoal:
    """The goal of the playground challenge in which the player tries to make the cluster violate a Raft invariant."""

    instruction = "Violate an invariant"
    failure_message = f"all {len(INVARIANTS)} invariants still hold"

    def __init__(self) -> None:
        self._fold, self._invariants = Fold(), InvariantChecker()
        self.has_player_failed = False
        """Whether no message is left to deliver, so that the faults injected so far can no longer cause a violation."""

    def observe_playground_step(self, step: HistoryStep) -> None:
        for event in step.events:
            self._fold.apply(event)
            self._invariants.take(event, self._fold.nodes[event.node])
        self.has_player_failed = not _deliverable_messages(step)

    @property
    def success_message(self) -> str:
        """Description of the first violated invariant, or "" if the goal has not been reached."""
        return f"{self._invariants.broken[0]} is violated" if self._invariants.broken else ""


class _LeaderlessTermsGoal:
    """The challenge goal of causing several terms in a row without a leader. Judged once no messages are pending."""

    instruction = f"Cause {LEADERLESS_TERMS_TO_WIN} terms in a row without a leader"
    failure_message = "the goal was not reached: undo and try again"

    def __init__(self) -> None:
        self._term = self._last_leader_term = 0
        self._is_decided = False

    def observe_playground_step(self, step: HistoryStep) -> None:
        for event in step.events:
            self._term = max(self._term, event.term)
            if isinstance(event, records.Role) and event.role == "leader":
                self._last_leader_term = max(self._last_leader_term, event.term)
        self._is_decided = not _deliverable_messages(step)

    @property
    def has_player_failed(self) -> bool:
        """Whether the latest term has a leader, which ends the player's streak of leaderless terms."""
        return 0 < self._last_leader_term == self._term

    @property
    def success_message(self) -> str:
        """A message that names the terms without a leader if the player has won, or else ""."""
        if not self._is_decided or self._term - self._last_leader_term < LEADERLESS_TERMS_TO_WIN:
            return ""
        return f"terms {self._last_leader_term + 1} to {self._term} had no leader"


GOAL_CLASSES_BY_NAME: Final[Mapping[str, type[_InvariantViolationGoal] | type[_LeaderlessTermsGoal]]] = {
    "broken": _InvariantViolationGoal,
    "leaderless": _LeaderlessTermsGoal,
}


def is_goal_command(line: str) -> bool:
    return line.split()[:1] == ["goal"]


def script_up_to_goal_command(script: str) -> str:
    """Return a challenge script up to and including the line that declares its goal, or "" if it has no goal."""
    lines = script.splitlines()
    end = next((number for number, line in enumerate(lines, 1) if is_goal_command(line)), 0)
    return "\n".join(lines[:end])


def evaluate_challenge(current: HistoryStep) -> ChallengeStatus | None:
    """Return the player's progress in the challenge at a playground step, or None if the script sets no challenge."""
    setup = current.path_from_root[0].line
    goal_line = next(filter(is_goal_command, setup.splitlines()), "")
    if not goal_line:
        return None
    _, name, max_moves = goal_line.partition("#")[0].split()
    goal, budget, spent = GOAL_CLASSES_BY_NAME[name](), int(max_moves), 0
    for step in current.path_from_root:
        spent += count_injected_faults(step)
        goal.observe_playground_step(step)
        if goal.success_message:
            excess = f", {spent - budget} too many" if spent > budget else ""
            reached = spent if spent <= budget else None
            return ChallengeStatus(
                f"Solved in {format_count(spent, 'move')}{excess}: {goal.success_message}",
                is_over=True,
                winning_moves=reached,
            )
    if spent > budget or (spent == budget and goal.has_player_failed):
        return ChallengeStatus(f"{format_count(budget, 'move')} used, and {goal.failure_message}", is_over=True)
    instruction = goal.instruction
    if broken_rule := re.search(r"^cluster\s[^#\n]*\bbroken=([\w-]+)", setup, re.MULTILINE):
        instruction += f" (broken rule: {broken_rule[1]})"
    return ChallengeStatus(f"{instruction}: {budget - spent} of {format_count(budget, 'move')} left")


def count_injected_faults(step: HistoryStep) -> int:
    """Return the number of moves that a playground step costs in a challenge: one for each fault that it injects."""
    if step.parent is None or step.error:
        return 0
    command, _, rest = step.line.partition(" ")
    waiting = _deliverable_messages(step.parent)
    match command:
        case "drop":
            return len(step.parent.held_messages) - len(step.held_messages)
        case "release":
            return int(rest in [each.as_scenario_command_args for each in waiting[1:]])
        case "timeout" | "heartbeat":
            return int(bool(waiting))
        case "duplicate" | "aside" | "reorder" | "cut" | "crash" | "unplug" | "pause" | "damage":
            return sum(line.startswith(command) for line in step.line.splitlines())
    return 0


def _deliverable_messages(step: HistoryStep) -> Sequence[UndeliveredMessage]:
    """Return the messages that await delivery at a step, except for those that the player chose to delay."""
    return [each for each in step.held_messages if not each.is_set_aside]
