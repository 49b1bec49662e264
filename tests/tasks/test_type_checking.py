"""Tests that mypy knows a task's parameter and result types, however it is submitted (via `ParamSpec`)."""

import re
import subprocess
import sys
from importlib.util import find_spec
from pathlib import Path

import pytest

from tests.support.scripts import ROOT

pytestmark = [pytest.mark.lengthy, pytest.mark.skipif(find_spec("mypy") is None, reason="mypy is not installed")]


PROGRAM = """
from glassraft import JobQueue, task

@task(priority=5)
def plus(a: int, b: int = 1) -> int:
    return a + b

def use(queue: JobQueue) -> None:
    reveal_type(plus(1))
    reveal_type(plus.submit(1, b=2).result())
    reveal_type(queue.submit(plus, 1).result())
    plus.submit("1")  # wrong
    plus.submit(1, 2, 3)  # wrong
    queue.submit(plus, "1")  # wrong
    plus.options(delay=5).submit(c=1)  # wrong
    plus.options(colour="red")  # wrong
"""


def test_mypy_checks_task_arguments_and_infers_result_type(tmp_path: Path) -> None:
    path = tmp_path / "program.py"
    path.write_text(PROGRAM, encoding="utf-8")
    process = subprocess.run(
        [sys.executable, "-m", "mypy", "--strict", "--follow-imports=silent", str(path)],
        cwd=ROOT,
        capture_output=True,
        text=True,
        timeout=300,
        check=False,
    )
    messages = re.findall(r"program\.py:(\d+): (\w+): (.*)", process.stdout)
    revealed = [text for _, _, text in messages if text.startswith("Revealed type is")]
    assert len(revealed) == 3, process.stdout
    assert all(re.search(r'"(builtins\.)?int"', text) for text in revealed), process.stdout
    wrong = {n for n, line in enumerate(PROGRAM.splitlines(), start=1) if line.endswith("# wrong")}
    assert {int(line) for line, kind, _ in messages if kind == "error"} == wrong, process.stdout
