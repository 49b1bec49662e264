"""What a lesson asks of a player who is the network: to beat the cluster, with a number of moves.

What comes by itself is free: the message that waits longest arrives, and a timer runs out while none waits. The
script's beginning names the goal, by the word `goal`. Next: gui/scene/history_tree.py, which shows how far one is.
"""

from collections.abc import Mapping, Sequence
from typing import Final, NamedTuple

from glassraft.events import INVARIANTS, Fold, Invariants
from glassraft.playground.history_tree import Step, Waiting

TERMS: Final = 3
"""So many terms in a row without a leader are no accident."""


class Progress(NamedTuple):
    """How far one is, in words, and whether that is decided."""

    words: str
    is_over: bool = False
    moves: int | None = None
    """In how many the goal was reached, if those were not too many."""


class _Broken:
    """The goal that an invariant breaks."""

    asked = "Break an invariant"
    missed = f"all {len(INVARIANTS)} invariants hold: safety stood"

    def __init__(self) -> None:
        self._fold, self._invariants = Fold(), Invariants()
        self.is_lost = False
        """Whether nothing more comes of what was done."""

    def take(self, step: Step) -> None:
        for event in step.events:
            self._fold.apply(event)
            self._invariants.take(event, self._fold.nodes[event["node"]])
        self.is_lost = not _in_turn(step)

    @property
    def reached(self) -> str:
        """What was reached, in words."""
        return f"{self._invariants.broken[0]} is broken" if self._invariants.broken else ""


class _Leaderless:
    """The goal that nobody leads for a while. A term may have a leader for as long as messages wait."""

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
        """As _Broken has it."""
        return 0 < self._led == self._term

    @property
    def reached(self) -> str:
        """As _Broken has it."""
        if not self._is_decided or self._term - self._led < TERMS:
            return ""
        return f"nobody led terms {self._led + 1} to {self._term}"


GOALS: Final[Mapping[str, type[_Broken] | type[_Leaderless]]] = {"broken": _Broken, "leaderless": _Leaderless}
"""By how a script names them."""


def beginning(script: str) -> str:
    """The script up to its goal, from where one plays oneself; nothing where it has none."""
    before, goal, rest = script.partition("\ngoal ")
    return before + goal + rest.partition("\n")[0] if goal else ""


def progress(here: Step) -> Progress | None:
    """How far one is from the goal; None where there is none."""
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
    """How many this step took: a message lost, doubled, late or out of its turn, a link cut, a node that falls."""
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
    """The messages that wait, but for those that were made to."""
    return [each for each in step.waiting if not each.is_aside]


def _counted(moves: int) -> str:
    return f"{moves} move{'' if moves == 1 else 's'}"
