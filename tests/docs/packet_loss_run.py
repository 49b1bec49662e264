"""Run the experiment of the packet loss tutorial, and write the page with a new table and a new plot.

To replace the published page, run `python -m tests.docs.packet_loss_run --out docs/tutorials` on an idle host. It takes
about 5 minutes.
"""

import argparse
import csv
import os
import platform
import re
import shutil
import subprocess
import sys
import tempfile
from collections.abc import Sequence
from pathlib import Path

import glassraft
from glassraft.evaluation.harness.cli_options import add_out_option
from tests.support.examples import find_examples
from tests.support.scripts import ROOT

PAGE = ROOT / "docs" / "tutorials" / "packet-loss.md"
RUNS = 3
CONTROL = "0"
"""The loss whose row the table omits, because the performance page has the time of an ordinary submission."""


def read_experiments() -> dict[str, str]:
    """Return the source of the example, and of the variation that the page describes, by name."""
    example = (ROOT / "examples" / "packet_loss.py").read_text(encoding="utf-8")
    [replacement] = find_examples(PAGE)
    start, end = example.index("NAME = "), example.index("\n\ndef time_submission_ms")
    return {"packet-loss": example, "election-timeout": example[:start] + replacement + example[end:]}


def run_experiment(name: str, source: str, directory: Path) -> list[list[str]]:
    """Run an experiment in a directory, and return the rows of its CSV file."""
    (directory / "experiment.py").write_text(source, encoding="utf-8")
    environment = os.environ | {"PYTHONPATH": str(ROOT)}
    subprocess.run([sys.executable, "experiment.py"], cwd=directory, env=environment, check=True, timeout=600)
    with (directory / "results" / f"{name}.csv").open(newline="", encoding="utf-8") as file:
        return list(csv.reader(file))


def format_median_and_range(values: tuple[str, ...]) -> str:
    """Summarise an odd number of results, keeping their precision."""
    ordered = sorted(values, key=float)
    median = ordered[len(ordered) // 2]
    return median if ordered[0] == ordered[-1] else f"{median} ({ordered[0]} to {ordered[-1]})"


def replace_table(page: Path, name: str, runs: list[list[list[str]]]) -> None:
    """Replace a table with the medians and ranges of several runs."""
    host = f"Python {platform.python_version()} on {platform.system()} with {os.cpu_count()} cores"
    lines = [f"Medians and ranges of {len(runs)} runs of Glassraft {glassraft.__version__}, with {host}:", ""]
    header = runs[0][0]
    body = []
    for rows in zip(*(run[1:] for run in runs), strict=True):
        varied, *measured = zip(*rows, strict=True)
        if varied[0] != CONTROL:
            body.append([varied[0], *map(format_median_and_range, measured)])
    lines += [f"| {' | '.join(row)} |" for row in (header, ["---"] * len(header), *body)]
    section = "\n".join(lines)
    pattern = rf"(<!-- {name}: .*? -->\n).*?(<!-- /{name} -->)"
    text = re.sub(pattern, rf"\g<1>{section}\n\g<2>", page.read_text(encoding="utf-8"), flags=re.DOTALL)
    page.write_text(text, encoding="utf-8", newline="\n")


def main(arguments: Sequence[str] | None = None) -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    add_out_option(parser)
    page = parser.parse_args(arguments).out / PAGE.name
    page.parent.mkdir(parents=True, exist_ok=True)
    page.write_bytes(PAGE.read_bytes())
    with tempfile.TemporaryDirectory() as directory:
        name = "packet-loss"
        source = read_experiments()[name]
        replace_table(page, name, [run_experiment(name, source, Path(directory)) for _ in range(RUNS)])
        shutil.copyfile(Path(directory, "results", "packet-loss.png"), page.with_suffix(".png"))
    print(f"wrote {page} and its plot")


if __name__ == "__main__":
    main()
