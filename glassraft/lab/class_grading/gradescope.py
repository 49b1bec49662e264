"""A student's mark and feedback as Gradescope's results.json.

The format is specified at https://gradescope-autograders.readthedocs.io/en/latest/specs/. Students see the feedback
before the deadline, so it names no private seed.
"""

import json
from typing import Final

from glassraft.lab.checks import AGREEMENT_CHECK, LENIENT_CHECKS, add_commands
from glassraft.lab.class_grading.marks import MarkingScheme
from glassraft.lab.class_grading.partial_credit import Outcomes, has_passed
from glassraft.lab.class_grading.result_files import StudentResult, format_printable_failure, make_printable
from glassraft.lab.class_grading.submissions import FILE_NAME
from glassraft.lab.grader import DEFAULT_SEEDS
from glassraft.lab.verdict import Failure

RESULTS_FILE_NAME: Final = "results.json"


def format_gradescope(result: StudentResult, scheme: MarkingScheme) -> bytes:
    """Return a document with one test per check. Without a mark, the score is 0, because the format requires one."""
    if result.outcomes is None:
        notice = "This submission has no mark yet, so its score of 0 is a placeholder."
        return _encode(0, f"{notice} {make_printable(result.doubt)}", [])
    failures = result.report.failures
    output = _format_feedback(failures[0]) if failures else "Every check passed."
    if deduction := scheme.unsafe_deduction(result.outcomes):
        output = f"The mark is reduced by {deduction:g}, because a safety rule is broken.\n\n{output}"
    if result.outcomes.get(LENIENT_CHECKS[AGREEMENT_CHECK]):
        reason = "not every node applies the commands even on a healthy network"
        output = f"Failed checks earn nothing, because {reason}.\n\n{output}"
    if result.doubt:
        output = f"This mark may be wrong. {make_printable(result.doubt)}\n\n{output}"
    earned = scheme.earned_points(result.outcomes)
    tests = [
        _describe_check(name, round(earned[name], 4), round(points, 4), result.outcomes)
        for checks in scheme.points.values()
        for name, points in checks.items()
    ]
    return _encode(scheme.mark(result.outcomes), output, tests)


def _encode(score: float, output: str, tests: list[dict[str, object]]) -> bytes:
    document = {
        "score": score,
        "output": output,
        "output_format": "text",  # The default would render HTML in the student's text. The tests' default does not.
        "stdout_visibility": "hidden",  # The command prints failing seeds.
        "tests": tests,
    }
    return json.dumps(document, indent=2).encode() + b"\n"


def _describe_check(name: str, earned: float, points: float, outcomes: Outcomes) -> dict[str, object]:
    test: dict[str, object] = {"name": name, "score": earned, "max_score": points, "status": "passed"}
    if has_passed(outcomes, name):
        if earned < points:
            test["output"] = "This check earns its points once the stage's basic rules are implemented."
        return test
    failure = outcomes.get(name)
    output = _format_feedback(failure) if failure else "This check was not run, because of an earlier failure."
    if name in LENIENT_CHECKS and (lenient_failure := outcomes.get(LENIENT_CHECKS[name])):
        output += f"\n\nThe run also fails if broken rules are ignored. {make_printable(lenient_failure.explanation)}"
    if earned:
        output = f"An earlier stage has already lost points for this rule, so it costs less here.\n\n{output}"
    return test | {"status": "failed", "output": output}


def _format_feedback(failure: Failure) -> str:
    stage, _, seed = failure.check.partition("/seed-")
    if seed and int(seed) not in DEFAULT_SEEDS:
        advice = f"A run with a private seed broke this rule. To find a similar run, test {stage} with more --seeds."
        failure = Failure(f"{stage}/seeds", failure.rule, failure.section, advice)
    else:
        failure = add_commands(failure, FILE_NAME, can_replay=bool(failure.replay_command))
    return format_printable_failure(failure, FILE_NAME)
