"""Helpers for replacing node.py with small scripts in the supervisor tests."""

import sys
import textwrap
from collections.abc import Callable, Sequence
from pathlib import Path

from glassraft.supervisor import Exit, Supervisor

SERVE = """
import sys
print("n1 serves 127.0.0.1:1 (pid 1)", flush=True)
sys.stdin.buffer.read()
"""


MakeSupervisor = Callable[..., Supervisor]


class Ends:
    """An `on_exit` callback that records each `Exit`."""

    def __init__(self) -> None:
        self.list: list[Exit] = []

    def __call__(self, end: Exit) -> None:
        self.list.append(end)


def save(path: Path, script: str) -> Sequence[str]:
    path.write_text(textwrap.dedent(script), encoding="utf-8")
    return [sys.executable, "-S", str(path)]
