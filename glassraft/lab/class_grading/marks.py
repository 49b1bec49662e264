"""The marking scheme: each stage is worth some points, which its checks share in proportion to their weights."""

import difflib
from collections.abc import Iterable, Mapping
from typing import Final

from glassraft.errors import BadArgument
from glassraft.lab.class_grading.partial_credit import Outcomes, marked_name
from glassraft.lab.grader import Plan, make_plan
from glassraft.lab.verdict import ALL_STAGES
from glassraft.util.suggested_commands import format_command

DEFAULT_STAGE_POINTS: Final = 20
DEFAULT_WEIGHT_BY_KIND: Final = {"handler": 1, "scenario": 2, "seed": 10}


class MarkingScheme:
    """The points of each check, which are the same for the whole class.

    Args:
        plan: The checks that are graded.
        weights: The points of stages and the weights of checks, by name, where they differ from the defaults.

    Raises:
        BadArgument: A name is not in the plan, or no check of a stage has any weight.
    """

    def __init__(self, plan: Plan, weights: Mapping[str, float]) -> None:
        _check_names(weights, plan)
        self.points: dict[str, dict[str, float]] = {}
        """The points by stage and by `marked_name`."""
        for stage, checks in plan.items():
            defaults = {marked_name(check): DEFAULT_WEIGHT_BY_KIND[check.kind] for check in checks}
            shares = {name: weights.get(name, default) for name, default in defaults.items()}
            if not (total := sum(shares.values())):
                raise BadArgument(f"every check of {stage} has the weight 0; use --weight {stage}=0 instead")
            stage_points = weights.get(stage, DEFAULT_STAGE_POINTS)
            self.points[stage] = {name: stage_points * share / total for name, share in shares.items()}

    @property
    def max_mark(self) -> float:
        return _add(_add(checks.values()) for checks in self.points.values())

    def stage_marks(self, outcomes: Outcomes) -> list[float]:
        return [
            _add(points for name, points in checks.items() if has_passed(outcomes, name))
            for checks in self.points.values()
        ]

    def mark(self, outcomes: Outcomes) -> float:
        """Return the sum of the stages' rounded marks, so that the columns of a gradebook add up."""
        return _add(self.stage_marks(outcomes))


def has_passed(outcomes: Outcomes, name: str) -> bool:
    return name in outcomes and outcomes[name] is None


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
