import sys
from collections.abc import Callable
from contextlib import nullcontext
from typing import NamedTuple

import pytest

from glassraft import JobQueue
from glassraft.cli import main, options


class CommandResult(NamedTuple):
    """The exit status, stdout and stderr of a command."""

    status: int
    out: str
    err: str


@pytest.fixture
def call(capsys: pytest.CaptureFixture[str], monkeypatch: pytest.MonkeyPatch) -> Callable[..., CommandResult]:
    """Return a function that runs a command line in this process."""
    monkeypatch.setattr(sys, "argv", ["jobs.py"])

    def call(*arguments: object) -> CommandResult:
        status = main([str(argument) for argument in arguments])
        captured = capsys.readouterr()
        return CommandResult(status, captured.out.strip(), captured.err.strip())

    return call


@pytest.fixture
def run(
    queue: JobQueue, monkeypatch: pytest.MonkeyPatch, capsys: pytest.CaptureFixture[str]
) -> Callable[..., tuple[int, str]]:
    """Return a function that runs a command on the test module's `queue` and returns its exit status and output."""
    monkeypatch.setattr(sys, "argv", ["jobs.py"])
    monkeypatch.setattr(options, "open_queue", lambda _, **__: nullcontext(queue))

    def run(*arguments: object) -> tuple[int, str]:
        status = main([str(each) for each in arguments])
        captured = capsys.readouterr()
        return status, captured.out + captured.err

    return run
