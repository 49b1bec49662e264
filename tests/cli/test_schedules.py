"""Tests of the `schedules` commands on a real node, and of their output."""

import json
import sys
from typing import Any

import pytest

import jobs  # noqa: F401  # Registers the sample tasks.
from glassraft.cli import main
from glassraft.cli.format import schedules
from glassraft.client.client import JobQueue
from tests.conftest import MakeCluster


@pytest.mark.lengthy
def test_schedules_are_added_shown_run_and_dropped(
    make_cluster: MakeCluster, capsys: pytest.CaptureFixture[str], monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(sys, "argv", ["jobs.py"])
    cluster = make_cluster(1)

    def call(*arguments: object) -> tuple[int, str, str]:
        status = main(["schedules", *map(str, arguments), "--config", str(cluster.config.path)])
        captured = capsys.readouterr()
        return status, captured.out.strip(), captured.err.strip()

    assert call("list") == (0, "no schedules", "")
    status, out, _ = call(
        *("add", "nightly", "primes", 1, 100, "--cron", "30 2 * * mon-fri", "--zone", "Europe/Berlin"),
        *("--queue", "slow", "--overlap", "skip"),
    )
    assert (status, out[:9]) == (0, "next due ")
    assert call("add", "often", "nap", 0.1, "--every", 3600)[0] == 0
    lines = call("list")[1].splitlines()
    assert [line.split()[0] for line in lines] == ["NAME", "nightly", "often"]
    assert "30 2 * * mon-fri (Europe/Berlin)" in lines[1]
    status, out, _ = call("run", "nightly")
    assert (status, out.split()[0]) == (0, "fired")
    job = out.split()[1]
    assert call("run", "nightly") == (2, f"skipped  the previous job {job} is still ready", "")
    shown = call("show", "nightly")[1]
    assert "  args             [1, 100]" in shown
    assert "manual" in shown
    assert shown.endswith(f"the previous job {job} is still ready")
    assert json.loads(call("show", "nightly", "--json")[1])["last_job"] == job
    assert call("drop", "often") == (0, "dropped often", "")
    assert call("drop", "often") == (2, "", "jobs.py: there is no schedule 'often'")
    for arguments, message in (
        (("add", "x", "nap", "--cron", "61 * * * *"), "minute must be from 0 to 59"),
        (("add", "x", "nap", "--cron", "* * * * *", "--zone", "Mars"), "the time zone 'Mars' is unknown"),
        (("add", "x", "naps", "--every", "5"), "unknown task 'naps'"),
    ):
        status, _, err = call(*arguments)
        assert (status, len(err.splitlines())) == (2, 1)
        assert message in err


@pytest.mark.lengthy
def test_add_shows_the_zone_and_the_replaced_schedule(
    make_cluster: MakeCluster, capsys: pytest.CaptureFixture[str]
) -> None:
    cluster = make_cluster(1)

    def add(*arguments: str) -> str:
        assert main(["schedules", "add", "nightly", *arguments, "--config", str(cluster.config.path)]) == 0
        return capsys.readouterr().out

    [line] = add("nap", "1", "--cron", "30 2 * * *").splitlines()
    assert line.endswith(" local time; the cron expression '30 2 * * *' is in the time zone UTC")
    due, replaced = add("primes", "1", "100", "--every", "1h").splitlines()
    assert due.endswith(" local time")
    assert replaced == "replaced schedule nightly: task nap, 30 2 * * * (UTC)"
    reply = json.loads(add("nap", "1", "--cron", "@daily", "--zone", "Europe/Berlin", "--json"))
    assert reply["zone"] == "Europe/Berlin"
    assert reply["replaced"]["job"] == {"task": "primes", "args": [1, 100], "complete": True}


SCHEDULE: dict[str, Any] = {
    "name": "s", "every_ms": 1_500, "overlap": "allow", "catch_up": "one", "job": {"task": "t", "delay_ms": 5},
    "due_ms": 1_790_000_000_000, "last_job": "c16j00", "history": [
        {"n": 1, "ms": 1_790_000_000_001, "due_ms": 1_790_000_000_000, "event": "fired", "job": "c16j00"},
        {"n": 2, "ms": 1_790_000_000_500, "event": "refused", "reason": "full"},
    ],
}  # fmt: skip


def test_cron_alias_is_expanded() -> None:
    with JobQueue.embedded() as queue:
        queue.schedules.set("s", "t", cron="@daily")
        assert queue.schedules.get("s")["cron"] == "0 0 * * *"


def test_schedule_details_show_interval_options_and_history() -> None:
    lines = schedules.format_schedule_details(SCHEDULE).splitlines()
    assert lines[0] == "s  every 1.5 s"
    assert "  delay            0.005 s" in lines
    assert [line.split()[-1] for line in lines[-2:]] == ["c16j00", "full"]
    assert "manual" in lines[-1]


def test_schedule_without_next_occurrence_is_shown_as_never_due() -> None:
    assert schedules.format_saved_confirmation({"version": 3, "due_ms": None}) == "no further runs are due"


def test_schedule_that_cannot_fire_is_shown_with_warning() -> None:
    held = {**SCHEDULE, "held": "no such zone", "queue": "q", "task": "t"}
    assert schedules.format_schedule_list([held]).splitlines()[-1] == "warning: schedule s cannot run: no such zone"
    assert "  cannot run       no such zone" in schedules.format_schedule_details(held).splitlines()
