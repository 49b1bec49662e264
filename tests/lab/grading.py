"""Functions that check a lab solution and return its report or its failure."""

from glassraft.lab.checks import find_check, run_check
from glassraft.lab.grader import grade
from glassraft.lab.verdict import Failure
from tests.lab.variants import load_variant


def report_for(submission, *args, **options):
    *_, report = grade(submission, *args, **options)
    return report


def failure_of(check_id: str, *replacements: tuple[str, str]) -> Failure:
    failure, _ = run_check(load_variant(*replacements), find_check(check_id))
    assert failure is not None
    return failure
