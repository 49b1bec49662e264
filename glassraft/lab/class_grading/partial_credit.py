"""Running the checks after a stage's first failure, which a mark needs and a verdict does not."""

from collections.abc import Callable, Mapping

from glassraft.lab.checks import EXPLANATION_BY_EXCEPTION, Check, explain_exit, explain_timeout
from glassraft.lab.grader import WATCHDOG_S, Plan
from glassraft.lab.runs.rules import Rule
from glassraft.lab.verdict import UNFINISHED_CHECK, Failure, Report

Outcomes = Mapping[str, Failure | None]
"""The failure of each check, or None if it passed, by `marked_name`. A check that was not run is absent."""


def marked_name(check: Check) -> str:
    """Return the name under which a check earns points. A stage's seeds share one, so their number has no weight."""
    return f"{check.stage}/seeds" if check.kind == "seed" else check.id


def run_remaining_checks(plan: Plan, report: Report, run: Callable[[str], Failure | None]) -> Outcomes | None:
    """Complete a report's outcomes by calling `run` with the ID of each missing check. Return None if time runs out."""
    known = {check.id: check.failure for stage in report.stages for check in stage.checks}
    outcomes = {}
    for checks in plan.values():
        for check in checks:
            failure = known[check.id] if check.id in known else run(check.id)
            outcomes[marked_name(check)] = failure
            if failure is None:
                continue
            if failure.check == UNFINISHED_CHECK:
                return None
            if check.kind == "seed" or _exhausted_resources(failure):  # The seeds are the last checks of a stage.
                break
    return outcomes


def _exhausted_resources(failure: Failure) -> bool:
    """Return whether the code hung, flooded, exited or ran out of memory, which is too slow to repeat per check."""
    explanations = (
        explain_timeout(failure.check, WATCHDOG_S).explanation,
        explain_exit(failure.check).explanation,
        EXPLANATION_BY_EXCEPTION["MemoryError"],
    )
    return failure.rule == Rule.NO_FLOOD.text or failure.explanation.startswith(explanations)
