"""The results of a class as CSV, a gradebook and JUnit XML. Students choose much of the text, so it is escaped."""

import csv
import io
import re
from collections import Counter
from collections.abc import Sequence
from typing import Final, NamedTuple
from xml.etree import ElementTree

from glassraft.lab.class_grading.marks import MarkingScheme
from glassraft.lab.class_grading.partial_credit import Outcomes
from glassraft.lab.report_text import format_failure
from glassraft.lab.verdict import ALL_STAGES, Failure, Report, StageResult

FAILURE_COLUMNS: Final = ("first_failure", "rule", "section", "line", "explanation", "replay")

_FORMULA_START: Final = re.compile(r"""(^|;)(?=[\s"]*[-=+@\uff0d\uff1d\uff0b\uff20])""")
"""The places where a spreadsheet could begin a formula. In many locales, a semicolon separates cells."""


class StudentResult(NamedTuple):
    """A student's name, the report on their file, and the outcomes for their mark.

    `doubt` is the reason why a mark may be wrong. The outcomes are then None, unless the lecturer forces a mark.
    """

    name: str
    report: Report
    outcomes: Outcomes | None = None
    import_id: str = ""
    doubt: str = ""

    @property
    def stages_passed(self) -> int | None:
        """The number of stages that passed, or None if it would be as doubtful as the withheld mark."""
        if self.doubt and self.outcomes is None:
            return None
        return sum(stage.status == "passed" for stage in self.report.stages)


def make_printable(text: str) -> str:
    """Escape line breaks, control and direction characters, and the bytes of a file name that are not UTF-8."""
    return "".join(each if each.isprintable() else ascii(each)[1:-1] for each in text)


def format_printable_failure(failure: Failure, filename: str) -> str:
    return "\n".join(map(make_printable, format_failure(failure, filename).split("\n")))


def format_csv(results: Sequence[StudentResult], seeds: str) -> bytes:
    """Return one row per student, with the verdict of each stage and the first failure."""
    stage_names = [stage.name for stage in results[0].report.stages]
    rows: list[list[object]] = [["name", "file", "stages_passed", *stage_names, *FAILURE_COLUMNS, "seeds", "doubt"]]
    for result in results:
        report = result.report
        statuses = [stage.status for stage in report.stages]
        score = "" if result.stages_passed is None else result.stages_passed
        rows.append([result.name, report.file, score, *statuses, *_failure_cells(report.failures), seeds, result.doubt])
    return _encode_csv(rows)


def format_gradebook(results: Sequence[StudentResult], scheme: MarkingScheme) -> bytes:
    """Return one row of marks per student, with the reason if they are empty or doubtful."""
    rows: list[list[object]] = [
        ["name", "mark", "max_mark", *scheme.points, "failed_checks", "unsafe_deduction", "id", "doubt"]
    ]
    omitted = set(ALL_STAGES) - set(scheme.points)
    for name, _, outcomes, import_id, doubt in results:
        if outcomes is None:
            rows.append([name, "", scheme.max_mark, *[""] * len(scheme.points), "", "", import_id, doubt])
        else:
            marks = [scheme.mark(outcomes), scheme.max_mark, *scheme.stage_marks(outcomes)]
            graded = (check for check in outcomes if check.partition("/")[0] not in omitted)
            failed = " ".join(check for check in graded if outcomes[check])
            rows.append([name, *marks, failed, scheme.unsafe_deduction(outcomes), import_id, doubt])
    return _encode_csv(rows)


def _encode_csv(rows: list[list[object]]) -> bytes:
    """Return a file in which no text is a formula. The byte order mark makes Excel read it as UTF-8."""
    text = io.StringIO()
    writer = csv.writer(text, quoting=csv.QUOTE_NONNUMERIC)
    for row in rows:
        writer.writerow(_FORMULA_START.sub(r"\1'", make_printable(c)) if isinstance(c, str) else c for c in row)
    return text.getvalue().encode("utf-8-sig")


def _failure_cells(failures: Sequence[Failure]) -> list[str | int]:
    if not failures:
        return [""] * len(FAILURE_COLUMNS)
    first = failures[0]
    return [first.check, first.rule, first.section, first.line or "", first.explanation, first.replay_command]


def format_junit(results: Sequence[StudentResult], seeds: str) -> bytes:
    """Return one test suite per student, with one test case per stage."""
    all_stages = [stage for result in results for stage in result.report.stages]
    root = ElementTree.Element("testsuites", _count(all_stages), name="Raft lab")
    for name, report, *_, doubt in results:
        name, file = make_printable(name), make_printable(report.file)
        skipped = sum(stage.status == "skipped" for stage in report.stages)
        suite = ElementTree.SubElement(root, "testsuite", _count(report.stages), name=name, skipped=str(skipped))
        properties = ElementTree.SubElement(suite, "properties")
        for key, value in (("file", file), ("seeds", seeds), ("doubt", make_printable(doubt))):
            ElementTree.SubElement(properties, "property", name=key, value=value)
        for stage in report.stages:
            case = ElementTree.SubElement(suite, "testcase", classname=name, name=stage.name)
            if stage.status == "skipped":
                ElementTree.SubElement(case, "skipped")
            for failure in stage.failures[:1]:
                message, check = make_printable(failure.rule), make_printable(failure.check)
                tag = "error" if stage.status == "unfinished" else "failure"
                element = ElementTree.SubElement(case, tag, message=message, type=check)
                element.text = format_printable_failure(failure, file)
    ElementTree.indent(root)
    document: bytes = ElementTree.tostring(root, "utf-8", xml_declaration=True)
    return document + b"\n"


def _count(stages: Sequence[StageResult]) -> dict[str, str]:
    statuses = Counter(stage.status for stage in stages)
    return {"tests": str(len(stages)), "failures": str(statuses["failed"]), "errors": str(statuses["unfinished"])}
