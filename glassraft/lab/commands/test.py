"""The `test` command, which grades a student's file and explains its first failure."""

import argparse
import json
from contextlib import ExitStack
from pathlib import Path
from typing import Any

from glassraft.errors import BadArgument
from glassraft.lab.checks import SCENARIOS, STAGES_WITH_SEEDS, list_checks
from glassraft.lab.commands.grading_options import add_grading_options, seeds_from_options
from glassraft.lab.debugging import calls_breakpoint, debug_check
from glassraft.lab.grader import Update
from glassraft.lab.handler_checks import CHECKS as HANDLER_CHECKS
from glassraft.lab.process_grading import grade_file
from glassraft.lab.report_text import format_failure, format_stage
from glassraft.lab.verdict import ALL_STAGES, LOAD_CHECK, Progress, Report
from glassraft.util import progress_bar
from glassraft.util.breakpoints import has_usable_terminal
from glassraft.util.suggested_commands import format_command


def add_command(subparsers: Any) -> None:
    parser = subparsers.add_parser(
        "test",
        help="grade your file, and explain the first failure",
        description="Grade a file stage by stage: tests of single handlers, then scenarios, then random seeds.",
        epilog="The exit status is 0 if every check passed, 1 if one failed, and 2 for an invalid argument.",
    )
    parser.add_argument("file", metavar="FILE", nargs="?", help="your Raft, such as my_raft.py")
    selection = parser.add_mutually_exclusive_group()
    selection.add_argument(
        "--stage", action="append", choices=ALL_STAGES, help="grade only this stage; may be repeated"
    )
    selection.add_argument(
        "--check", action="append", metavar="ID", help="run only this check, and show what your code printed"
    )
    parser.add_argument("--list", action="store_true", help="list the checks instead of running them")
    add_grading_options(parser, jobs_help="the number of processes")
    parser.add_argument("--keep-going", action="store_true", help="also grade the stages after one that failed")
    parser.add_argument("--json", action="store_true", help="print the report as JSON")
    parser.set_defaults(run=run)


def run(options: argparse.Namespace) -> int:
    if options.list:
        _print_checks(options.stage or ALL_STAGES)
        return 0
    if options.file is None:
        raise BadArgument(f"name the file to test: {format_command('lab test', 'my_raft.py')}")
    if not Path(options.file).is_file():
        raise BadArgument(
            f"{options.file} is not a file; to create a skeleton: {format_command('lab new', 'DIRECTORY')}"
        )

    report = debug_check(options.file, options.check[0]) if _wants_debugger(options) else _grade(options)
    print(json.dumps(report.to_json(), indent=2) if options.json else _format_report(report, options))
    return 0 if report.passed else 1


def _wants_debugger(options: argparse.Namespace) -> bool:
    is_single_check = options.check is not None and len(options.check) == 1
    return is_single_check and not options.json and has_usable_terminal() and calls_breakpoint(options.file)


def _grade(options: argparse.Namespace) -> Report:
    with ExitStack() as stack:
        bars: list[progress_bar.Progress] = []

        def show_progress(update: Update) -> None:
            if isinstance(update, Progress):
                if not bars:
                    bars.append(stack.enter_context(progress_bar.Progress("Grading", update.total, tty_only=True)))
                bars[0].set_completed_count(update.done, update.check)

        report = grade_file(
            options.file,
            options.stage,
            seeds_from_options(options),
            checks=options.check or (),
            keep_going=options.keep_going,
            jobs=options.jobs,
            on_update=show_progress,
        )
        for bar in bars if report.passed else ():
            bar.set_completed_count(sum(stage.total for stage in report.stages), "checks")
    return report


def _format_report(report: Report, options: argparse.Namespace) -> str:
    parts = [format_failure(failure, report.file, with_output=bool(options.check)) for failure in report.failures]
    if options.check:
        passed = [f"{check.id} passed" for stage in report.stages for check in stage.checks if check.passed]
        parts[:0] = ["\n".join(passed)] if passed else []
    elif not any(failure.check == LOAD_CHECK for failure in report.failures):
        parts.insert(0, "\n".join(map(format_stage, report.stages)))
        if report.passed and not options.stage:
            parts.append(f"Every stage passed. To run it for real: {format_command('cluster run --raft', report.file)}")
    return "\n\n".join(parts)


def _print_checks(stages: list[str] | tuple[str, ...]) -> None:
    descriptions = {check.id: check.rule for check in HANDLER_CHECKS}
    descriptions |= {id: scenario.script.__doc__ or "" for id, scenario in SCENARIOS.items()}
    for stage in stages:
        for check in list_checks(stage, ()):
            print(f"{check.id:38} {descriptions[check.id]}")
        if stage in STAGES_WITH_SEEDS:
            print(f"{stage + '/seed-N':38} Random faults break no rule, and the cluster recovers when they end.")
