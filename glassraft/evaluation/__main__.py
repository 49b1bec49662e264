"""Runs the two comparisons and writes a CSV and two plots: `python -m glassraft.evaluation`.

`python -m glassraft.evaluation all` measures everything and writes a report (whole/), `... peers` compares with others
(peers/), `... faults` is the nemesis (nemesis/).
"""

import argparse
import sys
from collections.abc import Callable, Mapping, Sequence
from pathlib import Path
from typing import Final

from glassraft.errors import GlassraftError
from glassraft.evaluation.benchmarks import load_and_payload
from glassraft.evaluation.competitors import cli as peers
from glassraft.evaluation.harness import output_files, plots
from glassraft.evaluation.harness.entry_point import program
from glassraft.evaluation.harness.results import Point, Result, table, write_csv
from glassraft.evaluation.nemesis import cli as nemesis
from glassraft.evaluation.report import cli as whole
from glassraft.util import console
from glassraft.util.argparse_types import at_least
from glassraft.util.progress_bar import Progress

DEFAULT_OUT = Path("docs") / "evaluation"
QUICK_OUT = Path("evaluation-report")
"""A tenth of the work takes no place among the figures of the docs."""

CSV_NAME = "evaluation.csv"

COMMANDS: Final[Mapping[str, Callable[[Sequence[str]], int]]] = {
    "all": whole.main,
    "faults": nemesis.main,
    "peers": peers.main,
}


@program
def main(arguments: Sequence[str] | None = None) -> int:
    """0 when everything was measured, written and drawn; 1 else, with a line that says why."""
    arguments = sys.argv[1:] if arguments is None else arguments
    if arguments and arguments[0] in COMMANDS:
        return COMMANDS[arguments[0]](arguments[1:])
    options = _parse(arguments)
    points = load_and_payload.points(options.quick)
    out = options.out or (QUICK_OUT if options.quick else DEFAULT_OUT)
    numbers = out / CSV_NAME
    pictures = {point.scenario: out / f"{point.scenario}.png" for point in points}
    try:
        out.mkdir(parents=True, exist_ok=True)
        output_files.check(numbers, *pictures.values())
        results = _run(points, options)
        console.print_line(table(results))
        write_csv(results, numbers)
        console.print_line(f"wrote {numbers}")
        for path in pictures.values():
            path.unlink(missing_ok=True)  # it would be of other numbers
        for scenario, path in pictures.items():
            plots.draw(results, scenario, path)
            console.print_line(f"wrote {path}")
    except (GlassraftError, OSError) as error:
        print(f"evaluation: {error}", file=sys.stderr)
        return 1
    except KeyboardInterrupt:
        print("evaluation: interrupted, nothing was written", file=sys.stderr)
        return console.INTERRUPTED
    return 0


def _run(points: Sequence[Point], options: argparse.Namespace) -> list[Result]:
    with Progress("submissions", sum(point.submissions for point in points)) as progress:
        return [
            load_and_payload.run(point, options.nodes, options.seed, progress.advance) for point in points
        ]


def _parse(arguments: Sequence[str]) -> argparse.Namespace:
    parser = argparse.ArgumentParser(
        prog="python -m glassraft.evaluation",
        description="Measure real clusters: few and many submissions, small and large payloads, a kill.",
        epilog="The command `all` measures everything and writes a report, `peers` measures other queues, "
        "`faults` breaks clusters: python -m glassraft.evaluation COMMAND --help",
    )
    parser.add_argument(
        "--out",
        type=Path,
        help=f"folder for what is written (default {DEFAULT_OUT}; {QUICK_OUT} with --quick)",
    )
    parser.add_argument("--quick", action="store_true", help="a tenth of the work")
    parser.add_argument(
        "--nodes",
        type=at_least(3),
        default=3,
        help="of each cluster, 3 or more: a leader is killed (default 3)",
    )
    parser.add_argument("--seed", type=int, default=1, help="from which the payloads follow (default 1)")
    return parser.parse_args(arguments)


if __name__ == "__main__":
    sys.exit(main())
