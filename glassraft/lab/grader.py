"""Grading a submission in the calling process, without threads, signals or subprocesses.

process_grading.py adds child processes and a watchdog, for code that blocks or that loops inside a built-in function.
"""

from collections.abc import Callable, Iterator, Mapping, Sequence
from dataclasses import replace
from pathlib import Path
from typing import Final

from glassraft.lab.checks import Check, find_check, list_checks, run_check
from glassraft.lab.loading import Submission, default_stages
from glassraft.lab.runs.event_files import write_event_files
from glassraft.lab.verdict import ALL_STAGES, CheckResult, Failure, Progress, Report, StageResult

DEFAULT_SEEDS: Final = range(200)

WATCHDOG_S: Final = 20.0
"""The time without any call of a handler after which a watchdog stops the code. A call takes microseconds."""

Update = Progress | CheckResult | StageResult
Plan = Mapping[str, Sequence[Check]]
"""The checks to run, by stage."""


def grade(
    submission: Submission,
    stages: Sequence[str] | None = None,
    seeds: Sequence[int] = DEFAULT_SEEDS,
    *,
    checks: Sequence[str] = (),
    keep_going: bool = False,
) -> Iterator[Update | Report]:
    """Run the checks, and yield the progress, each result and finally the report.

    A stage ends at its first failure.

    Args:
        submission: The student's file.
        stages: The stages to grade, or None for those that `default_stages` returns.
        seeds: The random seeds of each stage.
        checks: The IDs of the checks to run instead of whole stages.
        keep_going: Whether the stages after a failed one are graded too.

    Raises:
        BadArgument: A stage or a check does not exist.
    """
    plan = make_plan(default_stages(submission.source) if stages is None else stages, seeds, checks)
    return follow_plan(str(submission.path), plan, lambda check: run_check(submission, check)[0], keep_going=keep_going)


def record(submission: Submission, check_id: str, directory: Path) -> Failure | None:
    """Run a check, write its run as event files, and return its failure, if any. A failing run is shrunk first.

    Raises:
        BadArgument: The check does not exist.
    """
    failure, history = run_check(submission, find_check(check_id))
    write_event_files(history, failure, str(submission.path), directory)
    return failure


def make_plan(stages: Sequence[str], seeds: Sequence[int], check_ids: Sequence[str]) -> Plan:
    """Return the given checks or, if there are none, those of the stages. The stages are in the lab's order."""
    if check_ids:
        checks = [find_check(id) for id in dict.fromkeys(check_ids)]
    else:
        checks = [check for stage in dict.fromkeys(stages) for check in list_checks(stage, seeds)]
    return {stage: own for stage in ALL_STAGES if (own := [check for check in checks if check.stage == stage])}


def abandon_plan(filename: str, plan: Plan, finished: Sequence[StageResult], failure: Failure) -> Report:
    """Return the report on a plan that ended early.

    The first stage after those in `finished` gets the failure, and any later stages are skipped.
    """
    rest = [StageResult(name, len(checks)) for name, checks in plan.items()][len(finished) :]
    rest[:1] = [replace(stage, checks=(CheckResult(failure.check, "file", failure),)) for stage in rest[:1]]
    return Report(filename, (*finished, *rest))


def follow_plan(
    filename: str, plan: Plan, get_failure: Callable[[Check], Failure | None], *, keep_going: bool
) -> Iterator[Update | Report]:
    """Get the result of each check in order, and yield what `grade` yields."""
    total, done = sum(map(len, plan.values())), 0
    stages: list[StageResult] = []
    for name, checks in plan.items():
        results: list[CheckResult] = []
        for check in checks if keep_going or not any(stage.failures for stage in stages) else ():
            yield Progress(check.id, done + len(results), total)
            results.append(CheckResult(check.id, check.kind, get_failure(check)))
            yield results[-1]
            if not results[-1].passed:
                break
        done += len(checks)
        stages.append(StageResult(name, len(checks), tuple(results)))
        yield stages[-1]
    yield Report(filename, tuple(stages))
