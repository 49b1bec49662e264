"""Grading each submission in processes and a temporary directory of its own.

This keeps one student's mistakes out of the others' results. It is not a security sandbox.
"""

import os
import sys
import tempfile
import threading
import time
from collections.abc import Callable, Iterator, Sequence
from contextlib import contextmanager
from dataclasses import dataclass, replace
from pathlib import Path
from typing import Any, Final

from glassraft.lab.checks import LOAD_RULE, add_commands, explain_unfinished
from glassraft.lab.class_grading.partial_credit import Outcomes, list_omitted_stages, run_remaining_checks
from glassraft.lab.class_grading.submissions import FILE_NAME, SubmittedFile
from glassraft.lab.grader import Update, abandon_plan, make_plan
from glassraft.lab.process_grading import grade_file, open_check_runner
from glassraft.lab.verdict import LOAD_CHECK, Failure, Progress, Report, StageResult

MAX_TEXT_LENGTH: Final = 2_000


@dataclass(frozen=True)
class GradingSettings:
    """The arguments of `grade_file` that are the same for the whole class."""

    stages: Sequence[str]
    seeds: Sequence[int]
    time_limit_s: float
    memory_limit: int


class IsolatedGrader:
    """Grades files, from any number of threads. `close` makes the running calls kill their processes and return."""

    def __init__(self, settings: GradingSettings) -> None:
        self._settings = settings
        self.plan = make_plan(settings.stages, settings.seeds, ())
        self._closed = threading.Event()

    def grade(self, file: SubmittedFile, on_progress: Callable[[float], None] = lambda fraction: None) -> Report:
        """Return the report on a file. Whatever is wrong with the file is a failure in it."""
        if file.read_error:
            return self.reject(file.path, f"The file cannot be read: {file.read_error}.")
        if not file.source.strip():
            return self.reject(file.path, "The file is empty.")
        return self._grade_stages(file, self._settings, on_progress)

    def _grade_stages(
        self, file: SubmittedFile, settings: GradingSettings, on_progress: Callable[[float], None]
    ) -> Report:
        finished: list[StageResult] = []

        def on_update(update: Update) -> None:
            if isinstance(update, Progress):
                on_progress(update.done / max(1, update.total))
            elif isinstance(update, StageResult):
                finished.append(_prepare_for_results(update, file.path))

        options = {**vars(settings), "keep_going": True, "on_update": on_update, "stop": self._closed}
        reason = "Grading was interrupted."
        if not self._closed.is_set():
            with _scratch_directory(file.source) as directory:
                try:
                    grade_file(FILE_NAME, scratch_directory=directory, **options)
                except Exception as error:  # One submission must not cost the results of the whole class.
                    reason = f"Grading ended with an error: {error!r:.200}"
        plan = make_plan(settings.stages, settings.seeds, ())
        return abandon_plan(os.fspath(file.path), plan, finished, explain_unfinished(reason))

    def grade_with_partial_credit(
        self, file: SubmittedFile, on_progress: Callable[[float], None]
    ) -> tuple[Report, Outcomes | None]:
        """Return the report on a file, and the outcomes for its mark, which are None if grading did not finish.

        The report is completed first, so the further checks cannot use up the time that it needs.
        """
        deadline = time.monotonic() + self._settings.time_limit_s
        report = self.grade(file, on_progress)
        if report.is_unfinished:
            return report, None
        if any(failure.check == LOAD_CHECK for failure in report.failures):
            return report, {LOAD_CHECK: report.failures[0]}
        plan, known = self.plan, report
        earlier = list_omitted_stages(plan)
        # A failure may be inherited from a stage that earns no points, and budget counts only after such stages.
        if earlier and (report.failures or "budget" in plan):
            plan = make_plan([*earlier, *plan], self._settings.seeds, ())
            settings = replace(self._settings, stages=earlier, time_limit_s=deadline - time.monotonic())
            earlier_report = self._grade_stages(file, settings, lambda fraction: None)
            if earlier_report.is_unfinished:
                return report, None
            known = replace(report, stages=(*earlier_report.stages, *report.stages))
        time_left_s = deadline - time.monotonic()
        try:
            with (
                _scratch_directory(file.source) as directory,
                open_check_runner(FILE_NAME, directory, time_left_s, self._settings.memory_limit, self._closed) as run,
            ):
                return report, run_remaining_checks(plan, known, lambda id: _summarise(run(id)))
        except Exception as error:  # One submission must not cost the results of the whole class.
            print(f"Marking {os.fspath(file.path)!r} ended with an error: {error!r:.200}", file=sys.stderr)
            return report, None

    def close(self) -> None:
        self._closed.set()

    def reject(self, path: Path, problem: str) -> Report:
        """Return the report on a file that cannot be graded."""
        return abandon_plan(os.fspath(path), self.plan, [], Failure(LOAD_CHECK, LOAD_RULE, "handout", problem))


@contextmanager
def _scratch_directory(source: bytes) -> Iterator[str]:
    """Yield a temporary directory that contains a copy of the submission."""
    with tempfile.TemporaryDirectory(prefix="glassraft-class-", ignore_cleanup_errors=True) as directory:
        Path(directory, FILE_NAME).write_bytes(source)
        yield directory


def _prepare_for_results(stage: StageResult, path: Path) -> StageResult:
    """Shorten the texts of a stage's failure, and make its commands name the student's file instead of the copy."""

    def prepare(failure: Failure) -> Failure:
        return add_commands(_shorten_failure(failure), os.fspath(path), can_replay=bool(failure.replay_command))

    checks = (replace(check, failure=check.failure and prepare(check.failure)) for check in stage.checks)
    return replace(stage, checks=tuple(checks))


def _summarise(failure: Failure | None) -> Failure | None:
    """Remove the trace and the output, which are long if the run was not shrunk."""
    return failure and _shorten_failure(replace(failure, trace=(), output=()))


def _shorten_failure(failure: Failure) -> Failure:
    return Failure(**{name: _shorten(value) for name, value in vars(failure).items()})


def _shorten(value: Any) -> Any:
    """Limit the length of each string, since the student's code chooses some of them."""
    if isinstance(value, tuple):
        return tuple(map(_shorten, value))
    return f"{value[:MAX_TEXT_LENGTH]}..." if isinstance(value, str) and len(value) > MAX_TEXT_LENGTH else value
