import sys
from collections.abc import Callable
from contextlib import nullcontext
from typing import NamedTuple

import pytest

from glassraft import JobQueue
from glassraft.cli import main, options


class Answer(NamedTuple):
    """What a command answered: its exit status, what it printed, what it said on the error output."""

    status: int
    out: str
    err: str


@pytest.fixture
def call(capsys: pytest.CaptureFixture[str], monkeypatch: pytest.MonkeyPatch) -> Callable[..., Answer]:
    """Runs a command here, as it is typed."""
    monkeypatch.setattr(sys, "argv", ["jobs.py"])

    def call(*arguments: object) -> Answer:
        status = main([str(argument) for argument in arguments])
        written = capsys.readouterr()
        return Answer(status, written.out.strip(), written.err.strip())

    return call


@pytest.fixture
def run(
    queue: JobQueue, monkeypatch: pytest.MonkeyPatch, capsys: pytest.CaptureFixture[str]
) -> Callable[..., tuple[int, str]]:
    """Runs a command on the queue, which is a module's own; returns the exit status and what was written."""
    monkeypatch.setattr(sys, "argv", ["jobs.py"])
    monkeypatch.setattr(options, "open_queue", lambda _: nullcontext(queue))

    def run(*arguments: object) -> tuple[int, str]:
        status = main([str(each) for each in arguments])
        written = capsys.readouterr()
        return status, written.out + written.err

    return run
