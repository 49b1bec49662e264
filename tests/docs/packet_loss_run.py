"""Run both experiments of the packet loss tutorial, and replace its tables and its plot.

Run `python -m tests.docs.packet_loss_run` on an idle host.
"""

import csv
import os
import platform
import re
import shutil
import subprocess
import sys
import tempfile
from pathlib import Path

import glassraft
from tests.support.examples import find_examples
from tests.support.scripts import ROOT

PAGE = ROOT / "docs" / "tutorials" / "packet-loss.md"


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


def replace_table(name: str, rows: list[list[str]]) -> None:
    host = f"Python {platform.python_version()} on {platform.system()} with {os.cpu_count()} cores"
    lines = [f"One run of Glassraft {glassraft.__version__}, with {host}:", ""]
    header, *body = rows
    lines += [f"| {' | '.join(row)} |" for row in (header, ["---"] * len(header), *body)]
    section = "\n".join(lines)
    pattern = rf"(<!-- {name}: .*? -->\n).*?(<!-- /{name} -->)"
    text = re.sub(pattern, rf"\g<1>{section}\n\g<2>", PAGE.read_text(encoding="utf-8"), flags=re.DOTALL)
    PAGE.write_text(text, encoding="utf-8", newline="\n")


def main() -> None:
    with tempfile.TemporaryDirectory() as directory:
        for name, source in read_experiments().items():
            replace_table(name, run_experiment(name, source, Path(directory)))
        shutil.copyfile(Path(directory, "results", "packet-loss.png"), PAGE.with_suffix(".png"))


if __name__ == "__main__":
    main()
