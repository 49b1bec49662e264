"""Tests for schedules in the state machine: firing once per due time, overlap policies and firing history."""

from typing import Any

import pytest

from glassraft.errors import BadArgument
from glassraft.jobqueue.commands import schedule_options
from glassraft.jobqueue.machine import schedules
from tests.support.queue_driver import QueueDriver


def firing_history(queue: QueueDriver, name: str = "s") -> list[tuple[str, str]]:
    """Return the event and the reason of each firing of a schedule."""
    schedule = queue.reader.get_schedule(name)
    assert schedule is not None
    return [(row["event"], row.get("reason", "")) for row in schedule["history"]]


def get_schedule(queue: QueueDriver, name: str = "s") -> dict[str, Any]:
    found = queue.reader.get_schedule(name)
    assert found is not None
    return found


def run_schedule(queue: QueueDriver, name: str = "s") -> dict[str, Any]:
    return queue.execute("RunSchedule", schedule_options.check_schedule_name(name))


def test_firing_submits_job_and_advances_due_time(queue: QueueDriver) -> None:
    job = {"task": "report", "queue": "slow", "args": [1], "priority": 3, "delay_ms": 5}
    response = queue.set_schedule(job=job)
    due_ms = queue.now_ms + 60_000
    assert response == {"version": queue.machine.applied_index, "due_ms": due_ms}
    assert queue.machine.next_schedule_due_ms() == due_ms
    assert queue.machine.due_schedules(due_ms - 1, 9) == []
    queue.pass_time(60_000)
    [due] = queue.machine.due_schedules(queue.now_ms, 9)
    assert due.name == "s"
    fired = queue.fire()
    submitted = queue.get(fired["job"])
    assert (submitted["task"], submitted["queue"], submitted["args"], submitted["priority"]) == (
        *("report", "slow", [1]),
        3,
    )
    assert submitted["state"] == "scheduled"
    assert queue.machine.next_schedule_due_ms() == due_ms + 60_000
    assert get_schedule(queue)["last_job"] == fired["job"]
    assert firing_history(queue) == [("fired", "")]


def test_each_due_time_fires_once(queue: QueueDriver) -> None:
    """Two leaders may propose the same firing, and the schedule may be edited before the firing is applied."""
    queue.set_schedule(overlap="allow")
    due_ms, version = get_schedule(queue)["due_ms"], get_schedule(queue)["version"]
    queue.pass_time(60_000)
    assert queue.fire()["event"] == "fired"
    assert queue.fire(due_ms=due_ms) == {"event": ""}
    assert len(queue.reader.list_jobs()["jobs"]) == 1
    queue.set_schedule(overlap="allow")
    assert get_schedule(queue)["version"] > version
    assert queue.fire(version=version) == {"event": ""}
    queue.execute("DropSchedule", schedule_options.check_schedule_name("s"))
    queue.set_schedule(overlap="allow", due_ms=due_ms)
    assert queue.fire(version=version) == {"event": ""}
    assert len(queue.reader.list_jobs()["jobs"]) == 1


def test_edit_keeps_due_time_unless_timing_changes(queue: QueueDriver) -> None:
    queue.set_schedule()
    due_ms = get_schedule(queue)["due_ms"]
    queue.pass_time(40_000)
    queue.fire()
    queue.set_schedule(job={"task": "other"})
    assert (get_schedule(queue)["due_ms"], get_schedule(queue)["job"]) == (due_ms + 60_000, {"task": "other"})
    assert len(firing_history(queue)) == 1
    queue.set_schedule(every_ms=7_000, due_ms=queue.now_ms + 7_000)
    assert get_schedule(queue)["due_ms"] == queue.now_ms + 7_000


def test_overlap_skip_skips_firing_while_previous_job_is_unfinished(queue: QueueDriver) -> None:
    queue.set_schedule()
    first = queue.fire()["job"]
    skipped = queue.fire()
    assert skipped == {"event": "skipped", "job": "", "reason": f"job {first}, the last one, is ready"}
    assert get_schedule(queue)["last_job"] == first
    queue.cancel(first)
    assert queue.fire()["event"] == "fired"
    assert [event for event, _ in firing_history(queue)] == ["fired", "skipped", "fired"]


def test_previous_job_of_other_task_causes_skip_only_while_running(queue: QueueDriver) -> None:
    """The task may have been renamed, in which case no worker would ever run the job with the old name."""
    queue.set_schedule(job={"task": "cleanup"})
    run_schedule(queue)
    job, token = queue.take_one()
    queue.set_schedule(job={"task": "clean_up"})
    assert run_schedule(queue)["event"] == "skipped"
    queue.complete(job, token)
    assert run_schedule(queue)["event"] == "fired"
    queue.set_schedule(job={"task": "clean up"})
    assert run_schedule(queue)["event"] == "fired"


def test_overlap_allow_lets_jobs_run_concurrently(queue: QueueDriver) -> None:
    queue.set_schedule(overlap="allow")
    assert queue.fire()["job"] != queue.fire()["job"]
    assert len(queue.take(count=5)) == 2


def test_overlap_cancel_cancels_previous_job(queue: QueueDriver) -> None:
    queue.set_schedule(overlap="cancel")
    first = queue.fire()["job"]
    second = queue.fire()["job"]
    assert queue.get(first)["error"] == "schedule 's' fired again"
    assert (queue.state(first), queue.state(second)) == ("cancelled", "ready")
    queue.take_one()
    assert queue.fire()["event"] == "fired"
    assert queue.events(second)[-1] == "cancel_requested"
    queue.tick(30_000)
    assert queue.state(second) == "cancelled"


def test_run_schedule_does_not_change_due_time(queue: QueueDriver) -> None:
    queue.set_schedule()
    due_ms = get_schedule(queue)["due_ms"]
    assert run_schedule(queue)["event"] == "fired"
    assert run_schedule(queue)["event"] == "skipped"
    assert get_schedule(queue)["due_ms"] == due_ms
    assert all("due_ms" not in row for row in get_schedule(queue)["history"])
    assert queue.fire()["event"] == "skipped"


def test_firing_rejected_by_full_queue_is_recorded(queue: QueueDriver) -> None:
    queue.set_cluster(max_unfinished=1)
    queue.set_schedule(overlap="allow")
    queue.fire()
    rejected = queue.fire()
    assert (rejected["event"], rejected["job"]) == ("refused", "")
    assert firing_history(queue)[-1] == ("refused", "queue 'default' holds 1 unfinished jobs of at most 1")
    assert queue.machine.next_schedule_due_ms() == get_schedule(queue)["due_ms"]


def test_firing_with_held_key_follows_on_conflict(queue: QueueDriver) -> None:
    holder = queue.submit("t", key="k")
    queue.set_schedule("a", job={"task": "t", "key": "k"})
    assert queue.fire("a")["reason"] == f"job {holder} holds its key"
    queue.set_schedule("b", job={"task": "t", "key": "k", "on_conflict": "refuse"})
    assert queue.fire("b")["event"] == "refused"
    queue.set_schedule("c", job={"task": "t", "key": "k", "on_conflict": "replace"})
    assert queue.fire("c") == {"event": "fired", "job": holder, "reason": ""}


def test_missed_due_times_are_recorded_in_history(queue: QueueDriver) -> None:
    queue.set_schedule()
    due_ms = get_schedule(queue)["due_ms"]
    queue.pass_time(600_000)
    queue.fire(for_ms=due_ms + 540_000, next_ms=due_ms + 600_000)
    queue.fire(for_ms=None)
    assert firing_history(queue) == [
        ("fired", "it also replaces earlier missed runs"),
        ("skipped", "it was due too long ago, and catch_up is none"),
    ]
    assert get_schedule(queue)["history"][0]["due_ms"] == due_ms + 540_000


def test_history_retains_last_50_firings(queue: QueueDriver) -> None:
    queue.set_schedule()
    for _ in range(53):
        queue.fire()
    assert [row["n"] for row in get_schedule(queue)["history"]] == list(range(4, 54))


def test_drop_schedule_deletes_schedule_but_keeps_its_jobs(queue: QueueDriver) -> None:
    queue.set_schedule()
    job = queue.fire()["job"]
    assert queue.execute("DropSchedule", schedule_options.check_schedule_name("s")) == {}
    assert (queue.reader.get_schedule("s"), queue.state(job)) == (None, "ready")
    assert queue.machine.next_schedule_due_ms() is None
    assert queue.connection.execute("SELECT count(*) FROM firings").fetchone() == (0,)
    for op in ("DropSchedule", "RunSchedule"):
        rejection = queue.command(op, schedule_options.check_schedule_name("s")).rejection
        assert rejection is not None
        assert rejection.code_name == "not_found"


def test_schedule_without_further_due_times_can_still_be_run(queue: QueueDriver) -> None:
    queue.set_schedule(cron="0 0 * * *", due_ms=queue.now_ms)
    due_ms = get_schedule(queue)["due_ms"]
    queue.execute(
        "FireSchedule", schedule_options.encode_fire_schedule("s", get_schedule(queue)["version"], due_ms, None, due_ms)
    )
    assert "due_ms" not in get_schedule(queue)
    assert (queue.machine.next_schedule_due_ms(), queue.machine.due_schedules(2**60, 9)) == (None, [])
    queue.cancel(get_schedule(queue)["last_job"])
    assert run_schedule(queue)["event"] == "fired"


def test_schedules_survive_restart_and_are_due_in_order(queue: QueueDriver) -> None:
    for name, after_ms in (("c", 30), ("a", 20), ("b", 20)):
        queue.set_schedule(name, queue.now_ms + after_ms)
    queue.restart()
    assert queue.machine.next_schedule_due_ms() == queue.now_ms + 20
    assert [each.name for each in queue.machine.due_schedules(queue.now_ms + 30, 9)] == ["a", "b", "c"]
    assert [each.name for each in queue.machine.due_schedules(queue.now_ms + 30, 2)] == ["a", "b"]
    listed = queue.reader.list_schedules()
    assert ([each["name"] for each in listed["schedules"]], listed["next"]) == (["a", "b", "c"], "")
    assert listed["schedules"][0]["task"] == "t"
    assert [each["name"] for each in queue.reader.list_schedules("b")["schedules"]] == ["c"]


def test_new_schedule_is_rejected_at_schedule_limit(queue: QueueDriver, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(schedules, "MAX_SCHEDULES", 1)
    queue.set_schedule("a")
    rejection = queue.command(
        "SetSchedule", schedule_options.check_set_schedule_command("b", {"every_ms": 1_000, "job": {"task": "t"}})
    ).rejection
    assert rejection is not None
    assert rejection.code_name == "full"
    queue.set_schedule("a", every_ms=9_000)


def test_firing_is_reported_in_schedule_events(queue: QueueDriver) -> None:
    queue.set_schedule()
    outcome = queue.command("RunSchedule", schedule_options.check_schedule_name("s"))
    assert outcome.response is not None
    assert outcome.schedule_events == [("s", None, "fired", outcome.response["job"], "")]
    assert queue.tick().schedule_events == []


VALID_SCHEDULE: dict[str, Any] = {"every_ms": 1_000, "job": {"task": "t"}}


@pytest.mark.parametrize(
    ("schedule", "wrong"),
    [
        ([], "must be an object"),
        ({**VALID_SCHEDULE, "colour": 1}, "unknown schedule option 'colour'"),
        ({"job": {"task": "t"}}, "needs exactly one of every_ms and cron"),
        ({**VALID_SCHEDULE, "cron": "* * * * *"}, "exactly one of"),
        ({"every_ms": 1_000}, "needs a job"),
        ({**VALID_SCHEDULE, "every_ms": 999}, "every_ms must be an integer from 1000"),
        ({**VALID_SCHEDULE, "zone": "UTC"}, "a time zone applies only to cron"),
        ({"cron": "* * * *", "job": {"task": "t"}}, "five fields"),
        ({"cron": ["*"] * 5, "job": {"task": "t"}}, "five fields"),
        ({"cron": ",".join(["1"] * 200) + " * * * *", "job": {"task": "t"}}, "at most 200 characters"),
        ({**VALID_SCHEDULE, "overlap": "maybe"}, "overlap must be one of skip, allow, cancel"),
        ({**VALID_SCHEDULE, "catch_up": 7}, "catch_up must be one of one, none, all"),
        ({**VALID_SCHEDULE, "job": {"task": "t", "at_ms": 5}}, "must use delay_ms instead of at_ms"),
        ({**VALID_SCHEDULE, "job": {"task": "t", "deadline_ms": 5}}, "must use start_within_ms instead of deadline_ms"),
        ({**VALID_SCHEDULE, "job": {"task": "t", "after": [0]}}, "cannot refer to a dependency by position"),
        ({**VALID_SCHEDULE, "job": {}}, "a job needs a task"),
    ],
)
def test_invalid_schedule_is_rejected(schedule: Any, wrong: str) -> None:
    with pytest.raises(BadArgument, match=wrong):
        schedule_options.check_set_schedule_command("s", schedule)


@pytest.mark.parametrize("name", ["", 7, "a\n", "x" * 201])
def test_invalid_schedule_name_is_rejected(name: Any) -> None:
    with pytest.raises(BadArgument):
        schedule_options.check_set_schedule_command(name, VALID_SCHEDULE)
    with pytest.raises(BadArgument):
        schedule_options.check_schedule_name(name)
