"""Tests that the `workers` command distinguishes a request to be quiet from its acknowledgement."""

import time
from collections.abc import Callable, Sequence
from contextlib import nullcontext
from functools import partial
from unittest.mock import Mock

import pytest

from glassraft import JobQueue
from glassraft.cli import main, options
from glassraft.cli.commands import workers
from glassraft.cli.commands.workers import fetch_workers
from glassraft.cli.exit_codes import OUTCOME_UNKNOWN, REQUEST_REJECTED
from glassraft.cli.format.jobs import format_workers


def test_quiet_and_resume_are_listed_as_requested_until_the_worker_repeats_them() -> None:
    with JobQueue.embedded() as queue:
        queue.take("w1", about={"quiet": False})
        queue.workers.quiet("w1")
        assert "w1 (quiet requested)" in format_workers(fetch_workers(queue))
        queue.take("w1", about={"quiet": True})
        queue.workers.quiet("w1")  # It is quiet already.
        assert "w1 (quiet)" in format_workers(fetch_workers(queue))
        queue.workers.resume("w1")
        assert "w1 (resume requested)" in format_workers(fetch_workers(queue))
        queue.take("w1", about={"quiet": False})
        assert "quiet_pending" not in queue.workers.list()[0]


def run_command(
    action: str, queue: JobQueue, steps: Sequence[Callable[[], object]], monkeypatch: pytest.MonkeyPatch
) -> int:
    """Run `workers ACTION w1`, and return its exit status. It must wait once for each of the steps."""
    remaining = list(steps)
    monkeypatch.setattr(options, "open_queue", lambda _: nullcontext(queue))
    monkeypatch.setattr(workers, "time", Mock(monotonic=time.monotonic, sleep=lambda _: remaining.pop(0)()))
    status = main(["workers", action, "w1"])
    assert not remaining
    return status


@pytest.mark.parametrize(("action", "quiet"), [("quiet", True), ("resume", False)])
def test_command_repeats_a_forgotten_request_until_the_worker_acknowledges(
    action: str, quiet: bool, monkeypatch: pytest.MonkeyPatch
) -> None:
    with JobQueue.embedded() as queue:

        def report(state: bool) -> bool:
            return queue.take("w1", about={"quiet": state, "life": "1"}).is_quiet

        def learn_and_acknowledge() -> None:
            assert report(not quiet) is quiet
            report(quiet)

        report(not quiet)
        forget_worker = queue._transport.workers._workers.clear  # as a new leader does
        steps = [forget_worker, partial(report, not quiet), learn_and_acknowledge]
        assert run_command(action, queue, steps, monkeypatch) == 0


@pytest.mark.parametrize(("action", "status"), [("quiet", 0), ("resume", REQUEST_REJECTED)])
def test_command_stops_waiting_when_the_worker_exits(action: str, status: int, monkeypatch: pytest.MonkeyPatch) -> None:
    with JobQueue.embedded() as queue:
        queue.take("w1", about={"quiet": action == "resume", "life": "1"})
        assert run_command(action, queue, [partial(queue.tell_end, "w1", "1")], monkeypatch) == status


def test_command_fails_if_the_worker_is_unknown_or_does_not_acknowledge(
    monkeypatch: pytest.MonkeyPatch, capsys: pytest.CaptureFixture[str]
) -> None:
    monkeypatch.setattr(workers, "ACKNOWLEDGEMENT_TIMEOUT_S", 0.0)
    with JobQueue.embedded() as queue:
        assert run_command("quiet", queue, [], monkeypatch) == REQUEST_REJECTED
        queue.take("w1", about={"quiet": False})
        assert run_command("quiet", queue, [], monkeypatch) == OUTCOME_UNKNOWN
    assert "worker w1 has not acknowledged" in capsys.readouterr().err
