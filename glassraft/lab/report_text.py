"""The text in which the grader reports a stage and a failure."""

import textwrap
from collections import Counter
from typing import Final

from glassraft.lab.verdict import Failure, StageResult
from glassraft.util.console import escape_to_single_line
from glassraft.util.plurals import format_count

WIDTH: Final = 100
NOUN_BY_KIND: Final = {"handler": "handler test", "scenario": "scenario", "seed": "seed"}


def format_stage(stage: StageResult) -> str:
    """Return one line with the result of a stage."""
    status = "FAILED" if stage.status == "failed" else stage.status
    return f"{stage.name:13}{status:9}{describe_checks(stage)}".rstrip()


def describe_checks(stage: StageResult) -> str:
    """Describe the checks that a stage passed, or the check at which it failed. A skipped stage gives ""."""
    if stage.status == "passed":
        kinds = Counter(check.kind for check in stage.checks)
        return ", ".join(format_count(count, NOUN_BY_KIND[kind]) for kind, count in kinds.items())
    if stage.status == "failed":
        return f"{stage.failures[0].check}, after {stage.passed_count} of {stage.total} checks"
    return ""


def format_failure(failure: Failure, filename: str, *, with_output: bool = False) -> str:
    """Return the rule, the explanation, the student's line, the trace and the commands.

    With `with_output`, what the student's code printed is included too.
    """
    parts = [
        [
            *_wrap("Check:   ", failure.check),
            *_wrap("Rule:    ", f"{failure.rule} ({failure.section})"),
            *_wrap("Problem: ", failure.explanation),
        ],
        [f"  {line}".rstrip() for line in failure.trace],
        [f"{filename}, line {failure.line}:", f"    {failure.line_text[: WIDTH - 4]}"] if failure.line else [],
        ["Your code printed:", *(f"  {line}" for line in failure.output)] if with_output and failure.output else [],
        [
            f"{label}{command}"
            for label, command in (("Rerun:   ", failure.rerun_command), ("Replay:  ", failure.replay_command))
            if command
        ],
    ]
    if failure.output and not with_output:
        parts[-1].append("A rerun also shows what your code printed.")
    return "\n\n".join("\n".join(map(escape_to_single_line, part)) for part in parts if part)


def _wrap(label: str, text: str) -> list[str]:
    indent = " " * len(label)
    return textwrap.wrap(text, WIDTH, initial_indent=label, subsequent_indent=indent, break_on_hyphens=False)
