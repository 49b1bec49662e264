"""Playground challenges, in which the player controls the network and must reach a goal in limited moves.

Faults cost moves. Normal behaviour is free: delivering the oldest held message, or firing a timer while no
message is held. A script declares its goal with the `goal` command.
"""

from collections.abc import Mapping, Sequence
from typing import Final, NamedTuple

from glassraft.events import INVARIANTS, Fold, Invariants
from glassraft.playground.history_tree import Step, Waiting

TERMS: Final = 3
"""Number of consecutive terms without a leader that the "leaderless" goal requires."""


class Progress(NamedTuple):
    """A message that describes the player's progress towards the goal, and whether the game is over."""

    words: str
    is_over: bool = False
    moves: int | None = None
    """Number of moves in which the goal was reached, or None if it was not reached within the limit."""


class _Broken:
    """The playground goal of violating a Raft invariant."""

    asked = "Break an invariant"
    missed = f"all {len(INVARIANTS)} invariants hold: safety stood"

    def __init__(self) -> None:
        self._fold, self._invariants = Fold(), Invariants()
        self.is_lost = False
        """Whether no message is left to deliver, so that the moves made so far can have no further effect."""

    def take(self, step: Step) -> None:
        for event in step.events:
            self._fold.apply(event)
            self._invariants.take(event, self._fold.nodes[event["node"]])
        self.is_lost = not _in_turn(step)

    @property
    def reached(self) -> str:
        """Description of the first violated invariant, or "" if the goal has not been reached."""
        return f"{self._invariants.broken[0]} is broken" if self._invariants.broken else ""


class _Leaderless:
    """The playground goal of several consecutive leaderless terms. It is undecided while messages are pending."""

    asked = f"Let {TERMS} terms in a row have no leader"
    missed = "that was not enough: go back, and try otherwise"

    def __init__(self) -> None:
        self._term = self._led = 0
        self._is_decided = False

    def take(self, step: Step) -> None:
        for event in step.events:
            self._term = max(self._term, event["term"])
            if event["event"] == "role" and event["role"] == "leader":
                self._led = max(self._led, event["term"])
        self._is_decided = not _in_turn(step)

    @property
    def is_lost(self) -> bool:
        """Whether the latest term has a leader, which ends the sequence of leaderless terms."""
        return 0 < self._led == self._term

    @property
    def reached(self) -> str:
        """Description of the leaderless terms, or "" if the goal has not been reached."""
        if not self._is_decided or self._term - self._led < TERMS:
            return ""
        return f"nobody led terms {self._led + 1} to {self._term}"


GOALS: Final[Mapping[str, type[_Broken] | type[_Leaderless]]] = {"broken": _Broken, "leaderless": _Leaderless}
"""Goal classes by the name that the `goal` command uses."""


def beginning(script: str) -> str:
    """Return a script up to and including its `goal` line, or "" if it has no goal."""
    before, goal, rest = script.partition("\ngoal ")
    return before + goal + rest.partition("\n")[0] if goal else ""


def progress(here: Step) -> Progress | None:
    """Return the player's progress towards the goal at a step, or None if the script declares no goal."""
    asked = next((line for line in here.path[0].line.splitlines() if line.startswith("goal ")), "")
    if not asked:
        return None
    _, name, most = asked.split()
    goal, budget, spent = GOALS[name](), int(most), 0
    for step in here.path:
        spent += moves(step)
        goal.take(step)
        if goal.reached:
            more = f", {spent - budget} too many" if spent > budget else ""
            reached = spent if spent <= budget else None
            return Progress(f"Beaten in {_counted(spent)}{more}: {goal.reached}", is_over=True, moves=reached)
    if spent > budget or (spent == budget and goal.is_lost):
        return Progress(f"{_counted(budget)} spent, and {goal.missed}", is_over=True)
    return Progress(f"{goal.asked}: {budget - spent} of {_counted(budget)} left")


def moves(step: Step) -> int:
    """Return the number of moves that a step costs: one for each message, link or node fault that it injects."""
    if step.before is None or step.problem:
        return 0
    word, _, rest = step.line.partition(" ")
    waiting = _in_turn(step.before)
    match word:
        case "drop":
            return len(step.before.waiting) - len(step.waiting)
        case "release":
            return int(rest in [each.chosen for each in waiting[1:]])
        case "timeout" | "heartbeat":
            return int(bool(waiting))
        case "duplicate" | "aside" | "reorder" | "cut" | "crash" | "unplug" | "pause":
            return sum(line.startswith(word) for line in step.line.splitlines())
    return 0


def _in_turn(step: Step) -> Sequence[Waiting]:
    """Return the held messages at a step, except for those that the player has set aside."""
    return [each for each in step.waiting if not each.is_aside]


def _counted(moves: int) -> str:
    return f"{moves} move{'' if moves == 1 else 's'}"
