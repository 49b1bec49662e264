"""The undo history of a playground session, as a tree that keeps the undone steps on their own branches.

This module contains only data, so the window can draw the history without the simulator.
"""

import re
from bisect import bisect_right
from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field, replace
from typing import Final, Literal, NamedTuple

from glassraft.events import EventRecord
from glassraft.playground.client_responses import ClientResponse
from glassraft.playground.worker_snapshots import WorkerSnapshot

HOLD_ALL_MESSAGES_COMMAND: Final = "hold * -> *"
"""Scenario command that keeps every message from being delivered until the user releases it."""

NodeProcessState = Literal["running", "refusing", "silent"]
"""How a node reacts to a request: it is running, refuses connections (down) or stays silent (paused)."""


@dataclass(frozen=True, slots=True)
class UndeliveredMessage:
    """A message in flight that the playground withholds until the user delivers or drops it."""

    id: str
    """Message ID, as it appears in the event log."""
    kind: str
    sender: int
    receiver: int
    ordinal: int
    """Position, counted from 1, among the undelivered messages with the same kind, sender and receiver."""
    is_set_aside: bool = False
    """Whether the user chose to delay this message, so that it stays undelivered when all others are delivered."""
    progress: float = 0.0
    """The fraction of the way to its receiver that the message has travelled while the simulation ran."""

    @property
    def as_scenario_command_args(self) -> str:
        """The arguments that select this message in a scenario command, such as "n1 -> n2 RequestVote 1"."""
        return f"n{self.sender} -> n{self.receiver} {self.kind} {self.ordinal}"


@dataclass(eq=False, slots=True)
class HistoryStep:
    """One step in a playground's undo tree: the scenario commands of one user action, and their results."""

    line: str
    parent: "HistoryStep | None"
    serial: int
    """Position of the step in creation order, across all branches."""
    events: Sequence[EventRecord] = ()
    """Events that the step caused on all nodes, in chronological order."""
    transcript: Sequence[str] = ()
    command_times: Sequence[float] = ()
    transcript_times: Sequence[float] = ()
    """For each line of `line` and of `transcript`, the timestamp of the last event before it."""
    timers: Mapping[int, float] = field(default_factory=dict)
    """The remainder of each running node's election timer after the step, as a fraction of the longest timeout."""
    clocks: Mapping[int, float] = field(default_factory=dict)
    """The monotonic time of each running node after the step, in seconds."""
    held_messages: Sequence[UndeliveredMessage] = ()
    """Messages that await delivery after the step, oldest first."""
    process_states: Mapping[int, NodeProcessState] = field(default_factory=dict)
    workers: Mapping[str, WorkerSnapshot] = field(default_factory=dict)
    job_results: Mapping[str, str] = field(default_factory=dict)
    """The committed results of jobs, by job name. Events do not record them."""
    responses: Sequence[ClientResponse] = ()
    """The responses that clients and workers received in the step."""
    error: str = ""
    """Error message if the step's commands could not be executed, in which case the step has no effect."""
    has_failed: bool = False
    """Whether a student's code failed in the middle of this step, so that no step can follow it."""
    branch_name: str = ""
    """Name that the user gave to the branch that starts at this step."""
    children: list["HistoryStep"] = field(default_factory=list)
    """Steps that directly follow this step, with the most recently visited last."""
    is_from_link: bool = False
    """Whether the step was restored from a link to the website, and so may not be the visitor's own."""

    @property
    def played_s(self) -> float:
        """The simulated seconds of this step if it only lets the simulation run, and otherwise 0."""
        found = re.fullmatch(r"play (\d+(\.\d+)?)", self.line)
        return float(found[1]) if found and not self.error else 0.0

    def until(self, timestamp: float) -> "HistoryStep":
        """Return a copy of this step with only the commands, events and output up to the event at `timestamp`."""
        return replace(
            self,
            line="\n".join(self.line.splitlines()[: bisect_right(self.command_times, timestamp)]),
            events=[event for event in self.events if event.ts <= timestamp],
            transcript=self.transcript[: bisect_right(self.transcript_times, timestamp)],
            responses=[response for response in self.responses if response.ts <= timestamp],
        )

    @property
    def path_from_root(self) -> "list[HistoryStep]":
        """The steps from the root of the tree to this step, inclusive."""
        steps: list[HistoryStep] = []
        step: HistoryStep | None = self
        while step is not None:
            steps.append(step)
            step = step.parent
        return steps[::-1]

    @property
    def oldest_child(self) -> "HistoryStep | None":
        """The oldest child step, which continues the same branch, or None for a leaf."""
        return min(self.children, key=_step_creation_order, default=None)

    @property
    def first_step_of_branch(self) -> "HistoryStep":
        """The first step of the history branch that contains this step. Adding steps to the tree never changes it."""
        step = self
        while step.parent is not None and step.parent.oldest_child is step:
            step = step.parent
        return step

    @property
    def last_step_of_branch(self) -> "HistoryStep":
        step = self
        while (following := step.oldest_child) is not None:
            step = following
        return step


class HistoryBranch(NamedTuple):
    """A branch of the history tree: its steps after the fork, and its parent branch's index (-1 for the root)."""

    steps: Sequence[HistoryStep]
    parent: int


def list_branches(start: HistoryStep) -> list[HistoryBranch]:
    """Return the branches of the history from `start` on, oldest first.

    In this order, a new branch never changes the numbers of the others.
    """
    branch_starts, branches = [start], []
    for first in branch_starts:  # The loop appends to this list.
        steps = [first]
        while (following := steps[-1].oldest_child) is not None:
            steps.append(following)
        branches.append(steps)
        branch_starts += [other for step in steps for other in step.children if other is not step.oldest_child]
    branches.sort(key=lambda steps: steps[0].serial)
    branch_indexes = {step.serial: index for index, steps in enumerate(branches) for step in steps}
    return [
        HistoryBranch(steps, branch_indexes[steps[0].parent.serial] if index and steps[0].parent else -1)
        for index, steps in enumerate(branches)
    ]


def _step_creation_order(step: HistoryStep) -> int:
    return step.serial
