"""Measure the tables of the README and the performance page.

Each step prints its table and writes a CSV file, which records the release that was measured. A step is skipped if it
compares Glassraft with a system that is not installed; naming such a step is an error. The exit status is 1 after
an error, such as a failed step.
"""

import argparse
import contextlib
import sys
import time
from collections.abc import Callable, Mapping, Sequence
from functools import partial
from pathlib import Path
from typing import Final, NamedTuple

from glassraft.config.model import RaftOptions
from glassraft.errors import GlassraftError
from glassraft.evaluation.benchmarks import load_and_payload
from glassraft.evaluation.competitors.base import BenchmarkedSystem
from glassraft.evaluation.competitors.task_queues import cli as task_queues
from glassraft.evaluation.competitors.task_queues.systems import TASK_QUEUES
from glassraft.evaluation.harness import cli_options
from glassraft.evaluation.harness.cluster_settings import ClusterSettings
from glassraft.evaluation.harness.plots import NoMatplotlib
from glassraft.evaluation.harness.report_document import to_markdown
from glassraft.evaluation.published import tables
from glassraft.util import console
from glassraft.util.progress_bar import Progress

README_NODE_COUNT: Final = 5
README_CLUSTER_SETTINGS: Final = ClusterSettings(
    raft=RaftOptions(quick_elections=False, fewer_messages=False, pre_vote=False)
)
"""The settings of the checkout's config.json, which an installed package does not have."""


class Step(NamedTuple):
    """A measurement that produces one CSV file, and what it needs."""

    run: Callable[[Path, bool], None]
    """A function that measures, prints and stores. It takes the CSV file's path, and whether to use tiny sizes."""
    csv_name: str
    needs_linux: bool = False
    systems: Sequence[type[BenchmarkedSystem]] = ()
    """The compared systems. All must be installed, so that a partial table never replaces a complete one."""


def run_load_and_payload(path: Path, quick: bool) -> None:
    """Measure the README's scenarios on a cluster like the one that its reader starts."""
    print(f"## load-and-payload\n\n{README_NODE_COUNT} nodes, {README_CLUSTER_SETTINGS}.\n", flush=True)
    with contextlib.suppress(NoMatplotlib):  # The benchmark has warned of this, and has written the CSV file.
        load_and_payload.measure_scenarios(path.parent, quick, README_NODE_COUNT, README_CLUSTER_SETTINGS)


def run_task_queues(path: Path, quick: bool) -> None:
    rounds = 1 if quick else task_queues.DEFAULT_ROUND_COUNT
    with Progress("task queues", rounds * len(TASK_QUEUES)) as progress:
        results = task_queues.measure_task_queues(TASK_QUEUES, rounds, quick, progress.advance)
    if task_queues.select_measured(results):
        print(to_markdown([*task_queues.build_report_sections(results)]), end="\n\n")
    if failures := [f"{system.name} failed: {each.failure}" for system, each in results.items() if each.failure]:
        raise GlassraftError("\n".join(failures))
    task_queues.write_csv(results, path)
    print(f"wrote {path}")


def run_table(name: str, path: Path, quick: bool) -> None:
    cells = tables.measure_table(name, quick)
    tables.write_csv(cells, path)
    print(to_markdown([tables.build_report_section(name, cells)]), end="\n\n")
    print(f"wrote {path}")


STEPS: Final[Mapping[str, Step]] = {
    "load-and-payload": Step(run_load_and_payload, load_and_payload.CSV_NAME),
    "task-queues": Step(run_task_queues, "task-queues.csv", needs_linux=True, systems=TASK_QUEUES),
    **{
        name: Step(partial(run_table, name), f"{name}.csv", table.needs_linux, table.systems)
        for name, table in tables.TABLES.items()
    },
}


def find_reason_to_skip(name: str) -> str | None:
    """Return why a step cannot run on this host, or None if it can."""
    step = STEPS[name]
    if step.needs_linux and sys.platform != "linux":
        return "it requires Linux"
    missing = dict.fromkeys(each for system in step.systems for each in system.find_missing_dependencies())
    if missing:
        return (
            f"{', '.join(missing)} not found; python -m glassraft.evaluation {name} measures the installed systems, "
            "and shows how to install the others"
        )
    return None


def run_step(name: str, out: Path, quick: bool) -> bool:
    """Run a step, and return whether it succeeded. If it failed, print the error."""
    step = STEPS[name]
    started_at = time.monotonic()
    try:
        step.run(out / step.csv_name, quick)
    except Exception as error:  # One failure must not cost the remaining half hour of results.
        if console.is_closed_pipe(error):
            raise
        reason = str(error) if isinstance(error, GlassraftError) else f"{type(error).__name__}: {error}"
        print(f"all: {name} failed: {reason}", file=sys.stderr)
        return False
    print(f"measured {name} in {time.monotonic() - started_at:.0f} s\n", flush=True)
    return True


def add_options(parser: argparse.ArgumentParser) -> None:
    parser.add_argument(
        "steps", nargs="*", choices=STEPS, metavar="STEP", help=f"any of {', '.join(STEPS)} (default: every step)"
    )
    cli_options.add_out_option(parser)
    cli_options.add_quick_option(parser)


def run_from_cli(options: argparse.Namespace) -> int:
    names = []
    for name in options.steps or STEPS:
        reason = find_reason_to_skip(name)
        if reason is None:
            names.append(name)
        elif options.steps:
            raise GlassraftError(f"cannot measure {name}: {reason}")
        else:
            print(f"all: skipping {name}: {reason}", file=sys.stderr)
    options.out.mkdir(parents=True, exist_ok=True)
    cli_options.check_writable(*(options.out / STEPS[name].csv_name for name in names))
    failed = []
    try:
        for number, name in enumerate(names, 1):
            print(f"all: measuring {name}, step {number} of {len(names)}", file=sys.stderr)
            if not run_step(name, options.out, options.quick):
                failed.append(name)
    except KeyboardInterrupt:
        print(f"all: interrupted; the results of the finished steps are in {options.out}", file=sys.stderr)
        return console.EXIT_INTERRUPTED
    if failed:
        print(f"all: these steps failed: {', '.join(failed)}", file=sys.stderr)
    return 1 if failed else 0
