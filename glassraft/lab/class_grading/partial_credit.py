"""Running the checks after a stage's first failure, which a mark needs and a verdict does not."""

from collections.abc import Callable, Collection, Mapping

from glassraft.lab.checks import (
    AGREEMENT_CHECK,
    EXPLANATION_BY_EXCEPTION,
    LENIENT_CHECKS,
    Check,
    explain_exit,
    explain_timeout,
)
from glassraft.lab.grader import WATCHDOG_S, Plan
from glassraft.lab.runs.rules import Rule
from glassraft.lab.verdict import ALL_STAGES, UNFINISHED_CHECK, Failure, Report

Outcomes = Mapping[str, Failure | None]
"""The failure of each check, or None if it passed, by `marked_name`. A check that was not run is absent."""


def marked_name(check: Check) -> str:
    """Return the name under which a check earns points. A stage's seeds share one, so their number has no weight."""
    return f"{check.stage}/seeds" if check.kind == "seed" else check.id


def has_passed(outcomes: Outcomes, name: str) -> bool:
    return name in outcomes and outcomes[name] is None


def has_passed_leniently(outcomes: Outcomes, id: str) -> bool:
    """Return whether a scenario reaches its goal, even if it breaks a rule on the way."""
    return has_passed(outcomes, id) or has_passed(outcomes, LENIENT_CHECKS[id])


def list_omitted_stages(stages: Collection[str]) -> list[str]:
    """Return the other stages from which these can inherit a failure."""
    return [stage for stage in ALL_STAGES[: max(map(ALL_STAGES.index, stages))] if stage not in stages]


def list_known_outcomes(plan: Plan, report: Report) -> Outcomes:
    """Return the outcomes that a report has already decided, for a file whose grading did not finish."""
    known = {check.id: check.failure for stage in report.stages for check in stage.checks}
    outcomes: dict[str, Failure | None] = {}
    for checks in plan.values():
        for check in checks:
            if check.id not in known or ((failure := known[check.id]) and failure.check == UNFINISHED_CHECK):
                outcomes.pop(marked_name(check), None)  # The seeds count only together.
                break
            outcomes[marked_name(check)] = failure
            if failure:
                break
    return outcomes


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
    for id in _list_lenient_checks(plan, outcomes):
        failure = outcomes[id] = run(id)
        if failure is None:
            continue
        if failure.check == UNFINISHED_CHECK:
            return None
        if id == LENIENT_CHECKS[AGREEMENT_CHECK] or _exhausted_resources(failure):
            break
    return outcomes


def _list_lenient_checks(plan: Plan, outcomes: Outcomes) -> list[str]:
    """Return the lenient runs that can affect the mark. They matter only if a mistake may span several stages."""
    failed_stages = [stage for stage, checks in plan.items() if any(outcomes.get(marked_name(each)) for each in checks)]
    if len(failed_stages) < 2:
        return []
    ids = [] if has_passed(outcomes, AGREEMENT_CHECK) else [AGREEMENT_CHECK]
    ids += [check.id for check in plan.get("budget", ()) if outcomes.get(check.id)]
    return [LENIENT_CHECKS[id] for id in ids]


def _exhausted_resources(failure: Failure) -> bool:
    """Return whether the code hung, flooded, exited or ran out of memory, which is too slow to repeat per check."""
    explanations = (
        explain_timeout(failure.check, WATCHDOG_S).explanation,
        explain_exit(failure.check).explanation,
        EXPLANATION_BY_EXCEPTION["MemoryError"],
    )
    return failure.rule == Rule.NO_FLOOD.text or failure.explanation.startswith(explanations)
