"""A program that is interrupted, and a function that runs a program whose output has no reader."""

import os
import subprocess
import sys

from glassraft.util import console
from tests.support.scripts import ROOT


@console.with_console_error_handling
def interrupted() -> int:
    raise KeyboardInterrupt


def run_with_broken_stdout(program: list[str], **variables: str) -> subprocess.CompletedProcess[bytes]:
    """Run Python with `program` as its arguments and with stdout connected to a pipe that has no reader."""
    read, write = os.pipe()
    os.close(read)
    try:
        return subprocess.run(
            [sys.executable, *program], cwd=ROOT, env=os.environ | variables, stdout=write, stderr=subprocess.PIPE
        )
    finally:
        os.close(write)
