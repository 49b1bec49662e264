"""What was played: each step is a line of a script after the step before it, and every branch is kept.

Nothing here plays anything, and the window draws by it. Next: playground.py.
"""

from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field
from typing import Final, Literal, NamedTuple

from glassraft.events import Event

HOLD_ALL: Final = "hold * -> *"
"""From this line of a script on each message waits until somebody lets it arrive."""

State = Literal["running", "refusing", "silent"]
"""How a node would meet a call: its process runs, is gone, or is paused."""


@dataclass(frozen=True, slots=True)
class Waiting:
    """A message that waits until somebody lets it arrive."""

    id: str
    """As its events have it."""
    kind: str
    sender: int
    receiver: int
    number: int
    """Which it is among those alike, from 1 on."""
    is_aside: bool = False
    """It waits while all others flow."""

    @property
    def chosen(self) -> str:
        """How a scenario names it."""
        return f"n{self.sender} -> n{self.receiver} {self.kind} {self.number}"


@dataclass(eq=False, slots=True)
class Step:
    """One line, and all that came of it."""

    line: str
    before: "Step | None"
    serial: int
    """Its place among all steps that were ever played here."""
    events: Sequence[Event] = ()
    """Of all nodes, in the order in which they happened."""
    told: Sequence[str] = ()
    """The same in words, as a transcript has it."""
    waiting: Sequence[Waiting] = ()
    """The messages that wait once the line is done, the first sent first."""
    states: Mapping[int, State] = field(default_factory=dict)
    """Of each node, then."""
    problem: str = ""
    """Why the line could not be carried out; then nothing came of it."""
    name: str = ""
    """What somebody called the run that begins here."""
    after: list["Step"] = field(default_factory=list)
    """What was done next, each time that somebody stood here, the latest last."""

    @property
    def path(self) -> "list[Step]":
        """From the first step to this one."""
        steps: list[Step] = []
        step: Step | None = self
        while step is not None:
            steps.append(step)
            step = step.before
        return steps[::-1]

    @property
    def next(self) -> "Step | None":
        """What was done first from here: the same run goes on by it."""
        return min(self.after, key=_serial, default=None)

    @property
    def beginning(self) -> "Step":
        """The first step of this run, which stays that one however the run goes on."""
        step = self
        while step.before is not None and step.before.next is step:
            step = step.before
        return step

    @property
    def end(self) -> "Step":
        """The last step of this run."""
        step = self
        while (following := step.next) is not None:
            step = following
        return step


class Run(NamedTuple):
    """From where it left another: its steps, and the place of that other one among all (-1 for the first)."""

    steps: Sequence[Step]
    parent: int


def runs(start: Step) -> list[Run]:
    """All that begin there, the oldest first: none changes its place when another begins."""
    beginnings, found = [start], []
    for first in beginnings:  # it grows meanwhile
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
