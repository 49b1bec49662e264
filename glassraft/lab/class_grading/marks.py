"""The marking scheme: each stage is worth some points, which its checks share in proportion to their weights.

A run ends at its first broken rule, so one mistake can fail every run of the later stages. Such a run says nothing
about its own stage, so its points are estimated from the handler tests, which depend less on other rules. Lenient runs,
which ignore broken rules, show whether the solution works at all and whether it meets the budgets.
"""

import difflib
from collections.abc import Iterable, Mapping
from statistics import fmean
from typing import Final

from glassraft.errors import BadArgument
from glassraft.lab.checks import AGREEMENT_CHECK, HANDLER_RULE, LENIENT_CHECKS
from glassraft.lab.class_grading.partial_credit import (
    Outcomes,
    has_passed,
    has_passed_leniently,
    list_omitted_stages,
    marked_name,
)
from glassraft.lab.class_grading.unsafe_failures import can_elect_two_leaders, is_unsafe
from glassraft.lab.grader import Plan, make_plan
from glassraft.lab.verdict import ALL_STAGES, Failure
from glassraft.util.suggested_commands import format_command

DEFAULT_STAGE_POINTS: Final = 20
DEFAULT_WEIGHT_BY_KIND: Final = {"handler": 1, "scenario": 2, "seed": 10}

MAX_REPEATED_FAILURE_SHARE: Final = 0.8
"""The most that a check earns if it fails on a rule for which an earlier stage has already lost points."""

OWN_MISTAKE_FACTOR: Final = 0.5
"""The factor for that share if the stage has a mistake of its own, on which the check might have failed too."""

UNSAFE_THRESHOLD: Final = 0.8
"""The share of the maximum mark above which an unsafe solution's points count half. Unlike a cap, this keeps order."""

TWO_LEADERS_THRESHOLD: Final = 0.5
"""The same share for a solution that can elect two leaders in a term. All other safety properties depend on that."""

MAX_UNSAFE_STAGE_LOSS: Final = 0.75
"""The largest share of the unsafe stages' points that is deducted, so that attempting a stage beats omitting it."""

BASIC_CHECKS_BY_STAGE: Final = {
    "elections": ("start-election", "grant-vote", "follower-adopts-term", "heartbeat-resets-timer"),
    "replication": ("append-entries", "append-command", "missing-previous-entry"),
    "persistence": ("save-candidacy", "save-vote", "save-term", "save-entries"),
    "safety": ("refuse-shorter-log", "refuse-longer-older-log", "figure-8"),
    "snapshots": ("compact-log", "replace-log", "restore-installed-snapshot", "send-snapshot"),
}
"""Checks that only a stage's own code can pass. If all fail, it is unwritten."""

Mistake = tuple[str, int | None]


class MarkingScheme:
    """The points of each check, which are the same for the whole class.

    Args:
        plan: The checks that earn points. A failure in an omitted earlier stage still counts as inherited.
        weights: The points of stages and the weights of checks, by name, where they differ from the defaults.

    Raises:
        BadArgument: A name is not in the plan, or no check of a stage has any weight.
    """

    def __init__(self, plan: Plan, weights: Mapping[str, float]) -> None:
        _check_names(weights, plan)
        self._handler_tests = [check for checks in plan.values() for check in checks if check.kind == "handler"]
        self.points: dict[str, dict[str, float]] = {}
        """The points by stage and by `marked_name`."""
        for stage, checks in plan.items():
            defaults = {marked_name(check): DEFAULT_WEIGHT_BY_KIND[check.kind] for check in checks}
            shares = {name: weights.get(name, default) for name, default in defaults.items()}
            if not (total := sum(shares.values())):
                raise BadArgument(f"every check of {stage} has the weight 0; use --weight {stage}=0 instead")
            stage_points = weights.get(stage, DEFAULT_STAGE_POINTS)
            self.points[stage] = {name: stage_points * share / total for name, share in shares.items()}
        omitted = make_plan(list_omitted_stages(plan), [0], ())
        unmarked = {stage: dict.fromkeys(map(marked_name, checks), 0.0) for stage, checks in omitted.items()}
        merged = unmarked | self.points
        self._points_with_omitted = {stage: merged[stage] for stage in ALL_STAGES if stage in merged}

    @property
    def max_mark(self) -> float:
        return _add(_add(checks.values()) for checks in self.points.values())

    def earned_points(self, outcomes: Outcomes) -> dict[str, float]:
        """Return the points that each check earns, by `marked_name`."""
        earned: dict[str, float] = {}
        charged: set[Mistake] = set()
        for stage, checks in self._points_with_omitted.items():
            mistakes = {name: _identify_mistake(failure) for name in checks if (failure := outcomes.get(name))}
            if stage not in self.points:
                charged.update(mistakes.values())
                continue
            last_mistake = next(reversed(mistakes.values()), None)  # It is the reason why a check was not run.
            has_own_mistake = any(checks[name] and mistake not in charged for name, mistake in mistakes.items())
            is_unwritten = self._is_unwritten(outcomes, stage)
            for name, points in checks.items():
                if is_unwritten:
                    earned[name] = 0.0
                elif has_passed(outcomes, name):
                    earned[name] = points
                elif mistakes.get(name, last_mistake) in charged:
                    chance = self._estimate_chance(outcomes, stage, name, has_own_mistake=has_own_mistake)
                    earned[name] = points * MAX_REPEATED_FAILURE_SHARE * chance
                else:
                    earned[name] = 0.0
            charged.update(mistakes.values())
        return earned

    def stage_marks(self, outcomes: Outcomes) -> list[float]:
        earned = self.earned_points(outcomes)
        return [_add(earned[name] for name in checks) for checks in self.points.values()]

    def unsafe_deduction(self, outcomes: Outcomes) -> float:
        """Return the points that broken safety rules cost in addition to their checks."""
        marks = dict(zip(self.points, self.stage_marks(outcomes), strict=True))
        if any(can_elect_two_leaders(failure) for stage in marks for failure in self._list_failures(outcomes, stage)):
            return round(max(0.0, sum(marks.values()) - TWO_LEADERS_THRESHOLD * self.max_mark) / 2, 2)
        excess = max(0.0, sum(marks.values()) - UNSAFE_THRESHOLD * self.max_mark)
        unsafe_points = sum(mark for stage, mark in marks.items() if self._is_unsafe(outcomes, stage))
        return round(min(excess / 2, MAX_UNSAFE_STAGE_LOSS * unsafe_points), 2)

    def mark(self, outcomes: Outcomes) -> float:
        """Return the stages' rounded marks less the deduction, so that the columns of a gradebook add up."""
        return _add([*self.stage_marks(outcomes), -self.unsafe_deduction(outcomes)])

    def _estimate_chance(self, outcomes: Outcomes, stage: str, name: str, *, has_own_mistake: bool) -> float:
        """Estimate, from 0 to 1, whether a check would pass if the earlier stages' mistakes were corrected."""
        if not has_passed_leniently(outcomes, AGREEMENT_CHECK):
            return 0.0
        if name in LENIENT_CHECKS:
            return float(has_passed_leniently(outcomes, name))
        pass_rate = fmean(has_passed(outcomes, test.id) for test in self._handler_tests if test.stage == stage)
        return pass_rate * OWN_MISTAKE_FACTOR if has_own_mistake else pass_rate

    def _is_unwritten(self, outcomes: Outcomes, stage: str) -> bool:
        if stage == "budget":  # It may need no code of its own, so any work beyond replication counts.
            return self._is_unwritten(outcomes, "persistence") and self._is_unwritten(outcomes, "safety")
        return not any(has_passed(outcomes, f"{stage}/{name}") for name in BASIC_CHECKS_BY_STAGE[stage])

    def _is_unsafe(self, outcomes: Outcomes, stage: str) -> bool:
        return any(map(is_unsafe, self._list_failures(outcomes, stage)))

    def _list_failures(self, outcomes: Outcomes, stage: str) -> list[Failure]:
        """Return the failures in a stage. A check that is worth nothing does not count."""
        failures = (outcomes.get(name) for name, points in self.points[stage].items() if points)
        return [failure for failure in failures if failure]


def _identify_mistake(failure: Failure) -> Mistake:
    """Return a value that the failures of one mistake share. All exceptions break one rule, so their line counts."""
    return failure.rule, failure.line if failure.rule == HANDLER_RULE else None


def _add(points: Iterable[float]) -> float:
    return round(sum(points, 0.0), 2)


def _check_names(names: Iterable[str], plan: Plan) -> None:
    graded, existing = _list_names(plan), _list_names(make_plan(ALL_STAGES, [0], ()))
    for name in names:
        if name not in existing:
            similar = difflib.get_close_matches(name, existing, n=1)
            hint = f"did you mean {similar[0]}?" if similar else f"to list them: {format_command('lab test --list')}"
            raise BadArgument(f"--weight names {name!r}, which is not a stage or a check that earns points; {hint}")
        if name not in graded:
            raise BadArgument(f"--weight names {name}, which is not graded; remove it, or change --stage or --seeds")


def _list_names(plan: Plan) -> set[str]:
    return {*plan, *(marked_name(check) for checks in plan.values() for check in checks)}
