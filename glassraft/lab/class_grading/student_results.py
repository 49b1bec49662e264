"""Grading every file that may be a student's solution, and deciding whether the student gets a mark."""

from collections.abc import Callable
from functools import partial

from glassraft.lab.class_grading.doubts import UNFINISHED_DOUBT, doubt_authorship, doubt_failures
from glassraft.lab.class_grading.isolation import IsolatedGrader
from glassraft.lab.class_grading.marks import MarkingScheme
from glassraft.lab.class_grading.partial_credit import list_known_outcomes
from glassraft.lab.class_grading.result_files import StudentResult
from glassraft.lab.class_grading.submissions import SubmittedFile, SubmittedWork
from glassraft.lab.verdict import LOAD_CHECK


def grade_student(
    work: SubmittedWork, grader: IsolatedGrader, scheme: MarkingScheme, on_progress: Callable[[float], None]
) -> StudentResult:
    """Return the result of the candidate with the highest mark. It has outcomes even if that mark is in doubt."""
    if not work.candidates:
        report = grader.reject(work.path, work.problem)
        return StudentResult(work.name, report, {LOAD_CHECK: report.failures[0]}, work.import_id)

    def report_progress(done: int, fraction: float) -> None:
        on_progress((done + fraction) / len(work.candidates))

    results, marks = [], []
    for done, file in enumerate(work.candidates):
        report, outcomes = grader.grade_with_partial_credit(file, partial(report_progress, done))
        doubt = _doubt_file(file)
        if outcomes is None:
            outcomes = list_known_outcomes(grader.plan, report)
            doubt = doubt or UNFINISHED_DOUBT
        marks.append(scheme.mark(outcomes))
        if marks[-1] < scheme.max_mark:
            doubt = doubt or doubt_failures(filter(None, outcomes.values()))
        if doubt and len(work.candidates) > 1:
            doubt = f"{file.name}: {doubt}"
        results.append(StudentResult(work.name, report, outcomes, work.import_id, doubt))

    doubts = [result.doubt for result in results if result.doubt]
    if len(set(marks)) > 1:
        listed = ", ".join(f"{file.name} {mark:g}" for file, mark in zip(work.candidates, marks, strict=True))
        doubts.insert(0, f"Several solutions earn different marks: {listed}. Keep only one.")
    if work.unopened and max(marks) < scheme.max_mark:
        doubts.append(f"A better solution may be in {work.unopened[0]}. Extract what you need, and delete it.")
    if work.without_raft and max(marks) < scheme.max_mark:
        doubts.append(
            f"{work.without_raft[0]} has handlers, but no `class Raft(Node)`. Rename its class, or delete it."
        )
    return results[marks.index(max(marks))]._replace(doubt=" ".join(doubts))


def _doubt_file(file: SubmittedFile) -> str:
    if file.read_error:
        return f"The grader cannot read {file.name}: {file.read_error}. Replace it with a plain .py file."
    return doubt_authorship(file.source)
