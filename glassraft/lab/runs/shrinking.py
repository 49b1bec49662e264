"""Shrinking a failing run to the few steps that it needs to break the same rule.

The effort is limited by a count of steps, not by time, so the result is the same on every machine.
"""

import random
from collections.abc import Callable, Sequence
from typing import Final, NamedTuple

from glassraft.lab.errors import StudentError
from glassraft.lab.runs.cluster import Cluster, Message, MessageKey, Step
from glassraft.lab.runs.rules import Rule, Violation

MAX_SHRINKING_STEPS: Final = 150_000
STEPS_PER_START: Final = 20
"""The cost of starting a cluster, in steps."""


class Outcome(NamedTuple):
    """A finished run, and the problem that ended it, if any."""

    cluster: Cluster
    problem: Violation | StudentError | None

    @property
    def signature(self) -> object:
        """A value that is equal for two runs that fail in the same way."""
        problem = self.problem
        if isinstance(problem, StudentError):
            return problem.line, problem.message.partition(":")[0]
        return problem and problem.rule


def run_until_problem(cluster: Cluster, action: Callable[[], None]) -> Outcome:
    """Call a function that drives the cluster, and return the outcome."""
    random.seed(0)  # For a solution that reaches the module indirectly. `isolate_from_process` restores the state.
    try:
        action()
    except Violation as violation:
        return Outcome(cluster, None if _is_left_to_safety_stage(cluster, violation.rule) else violation)
    except StudentError as error:
        return Outcome(cluster, error)
    return Outcome(cluster, None)


def _is_left_to_safety_stage(cluster: Cluster, rule: Rule) -> bool:
    """Return whether a violation is due to a rule of §5.4, in a stage that does not require those yet."""
    has_lost_entry = rule in (Rule.LEADER_COMPLETENESS, Rule.STATE_MACHINE_SAFETY) and cluster.logs.has_early_commit
    return not cluster.has_safety and (has_lost_entry or rule is Rule.GRANT_UP_TO_DATE)


def replay(
    original: Cluster, steps: Sequence[Step], *, substitute: bool = False, record_lines: bool = False
) -> Outcome:
    """Perform the steps that are possible on a new cluster.

    A message that is no longer sent is skipped. With `substitute`, the latest one of its type between the same nodes
    is delivered instead, which lets the shrinker remove retries and whole terms.
    """
    size = len(original.ids)
    cluster = Cluster(
        original.submission, original.stage, size, is_lenient=original.is_lenient, record_lines=record_lines
    )

    def perform_steps() -> None:
        by_key: dict[MessageKey, Message] = {}
        latest: dict[tuple[int, int, str], Message] = {}
        cluster.start()
        for step in steps:
            if step.message is not None:
                message, route = by_key.get(step.message.key), step.message.route
                if message is None or message.route != route:
                    message = latest.get(route) if substitute else None
                if message is None:
                    continue
                step = step._replace(message=message)
            if cluster.is_possible(step):
                for sent in cluster.perform(step):
                    by_key[sent.key] = latest[sent.route] = sent

    return run_until_problem(cluster, perform_steps)


def remove_items[T](items: list[T], try_items: Callable[[list[T]], list[T] | None]) -> list[T]:
    """Remove ever smaller slices. `try_items` returns the items that it used if they still fail, and otherwise None."""
    size = max(1, len(items) // 2)
    while size:
        end = len(items)
        while end > 0:
            start = max(0, end - size)
            if (shorter := try_items(items[:start] + items[end:])) is not None:
                items = shorter
            end = min(start, len(items))
        size = size // 2 if size > 4 else size - 1
    return items


class Shrinker:
    """A search for a shorter run that fails as `best` does."""

    def __init__(self, outcome: Outcome) -> None:
        self.best = outcome
        self._steps_left = MAX_SHRINKING_STEPS

    def accepts(self, attempt: Callable[[], Outcome]) -> bool:
        """Make an attempt if the effort allows, and keep its run if that fails in the same way."""
        if self._steps_left <= 0:
            return False
        outcome = attempt()
        self._steps_left -= STEPS_PER_START + len(outcome.cluster.steps)
        if outcome.signature != self.best.signature:
            return False
        self.best = outcome
        return True

    def shrink_steps(self) -> None:
        """Remove steps, and put the rest in an order that is easy to read, until that no longer helps."""
        length = len(self._steps) + 1
        while len(self._steps) < length:
            length = len(self._steps)
            for id in self.best.cluster.ids:
                self._try_steps([step for step in self._steps if step.node != id])
            remove_items(self._steps, lambda steps: self._try_steps(steps, substitute=True))
            self._deliver_promptly()
            remove_items(self._steps, self._try_steps)

    @property
    def _steps(self) -> list[Step]:
        return self.best.cluster.steps

    def _try_steps(self, steps: list[Step], *, substitute: bool = False) -> list[Step] | None:
        return self._steps if self.accepts(lambda: replay(self.best.cluster, steps, substitute=substitute)) else None

    def _deliver_promptly(self) -> None:
        """Move each delivery to just after the step that sent the message, unless the failure needs the delay."""
        for step in list(self._steps):
            ids = [each.id for each in self._steps]
            if step.id in ids and (message := self._steps[ids.index(step.id)].message) is not None:
                steps, target = list(self._steps), ids.index(message.key[0]) + 1
                if ids[target] != step.id:
                    steps.insert(target, steps.pop(ids.index(step.id)))
                    self._try_steps(steps)
