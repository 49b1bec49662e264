"""The history of a playground session as a tree of steps, which retains every branch.

This module contains only data, so the window can draw the history without the simulator.
"""

from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field
from typing import Final, Literal, NamedTuple

from glassraft.events import Event

HOLD_ALL: Final = "hold * -> *"
"""Scenario command that holds every message until the user releases it."""

State = Literal["running", "refusing", "silent"]
"""How a node reacts to a request: it is running, refuses connections (down) or stays silent (paused)."""


@dataclass(frozen=True, slots=True)
class Waiting:
    """A message that the playground holds until the user delivers or drops it."""

    id: str
    """Message ID, as it appears in the event log."""
    kind: str
    sender: int
    receiver: int
    number: int
    """Position, counted from 1, among the held messages with the same kind, sender and receiver."""
    is_aside: bool = False
    """Whether the message remains held when the `flow` command delivers the others."""

    @property
    def chosen(self) -> str:
        """The arguments that select this message in a scenario command, such as "n1 -> n2 RequestVote 1"."""
        return f"n{self.sender} -> n{self.receiver} {self.kind} {self.number}"


@dataclass(eq=False, slots=True)
class Step:
    """A node of the history tree: the scenario commands of one user action, and their results."""

    line: str
    before: "Step | None"
    serial: int
    """Position of the step in creation order, across all branches."""
    events: Sequence[Event] = ()
    """Events that the step caused on all nodes, in chronological order."""
    told: Sequence[str] = ()
    """Transcript lines that the step produced."""
    waiting: Sequence[Waiting] = ()
    """Messages that are held after the step, oldest first."""
    states: Mapping[int, State] = field(default_factory=dict)
    """Process state of each node after the step, by node ID."""
    problem: str = ""
    """Error message if the step's commands could not be executed, in which case the step has no effect."""
    name: str = ""
    """Name that the user gave to the branch that starts at this step."""
    after: list["Step"] = field(default_factory=list)
    """Steps that directly follow this step, with the most recently executed last."""

    @property
    def path(self) -> "list[Step]":
        """The steps from the root of the tree to this step, inclusive."""
        steps: list[Step] = []
        step: Step | None = self
        while step is not None:
            steps.append(step)
            step = step.before
        return steps[::-1]

    @property
    def next(self) -> "Step | None":
        """The oldest child step, which continues the same branch, or None for a leaf."""
        return min(self.after, key=_serial, default=None)

    @property
    def beginning(self) -> "Step":
        """The first step of this step's branch. Adding steps to the tree never changes it."""
        step = self
        while step.before is not None and step.before.next is step:
            step = step.before
        return step

    @property
    def end(self) -> "Step":
        """The last step of this step's branch."""
        step = self
        while (following := step.next) is not None:
            step = following
        return step


class Run(NamedTuple):
    """A branch of the history tree: its steps after the fork, and its parent branch's index (-1 for the root)."""

    steps: Sequence[Step]
    parent: int


def runs(start: Step) -> list[Run]:
    """Return all branches below `start`, oldest first, so that a new branch never changes an existing index."""
    beginnings, found = [start], []
    for first in beginnings:  # The loop appends to this list.
        steps = [first]
        while (following := steps[-1].next) is not None:
            steps.append(following)
        found.append(steps)
        beginnings += [other for step in steps for other in step.after if other is not step.next]
    found.sort(key=lambda steps: steps[0].serial)
    places = {step.serial: at for at, steps in enumerate(found) for step in steps}
    return [
        Run(steps, places[steps[0].before.serial] if at and steps[0].before else -1)
        for at, steps in enumerate(found)
    ]


def _serial(step: Step) -> int:
    return step.serial
