"""Helpers that run Python source in a subprocess, with this checkout on its import path."""

import os
import subprocess
import sys
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]


def start_script(
    text: str, folder: Path, *, is_typed: bool = False, takes_input: bool = False
) -> "subprocess.Popen[str]":
    """Start `source` with piped output, from a file in `directory` or, if `inline` is true, with `python -c`."""
    script = folder / "script.py"
    script.write_text(text, encoding="utf-8")
    return subprocess.Popen(
        [sys.executable, "-c", text] if is_typed else [sys.executable, script],
        env={**os.environ, "PYTHONPATH": str(ROOT)},
        stdin=subprocess.PIPE if takes_input else None,
        stdout=subprocess.PIPE,
        stderr=subprocess.PIPE,
        text=True,
    )


def run_script(text: str, folder: Path, timeout_s: float = 100.0, *, is_typed: bool = False) -> tuple[str, str]:
    """Run `source`, assert that it exits with status 0, and return its stdout and stderr."""
    with start_script(text, folder, is_typed=is_typed) as program:
        out, said = program.communicate(timeout=timeout_s)
        assert program.returncode == 0, said
        return out, said
