"""A duration that begins just after a jump of the clocks, as after a laptop's sleep, lasts its full length."""

import pytest

from glassraft.jobqueue.commands import commands, schedule_options
from glassraft.jobqueue.validators import DAY_MS, HOUR_MS
from glassraft.replica.cluster_clock import CLOCK_JUMP_CONFIRM_DELAY_S
from glassraft.replica.loop_inputs import CommandApplied, CommandRequest, DeadlineReached, RequestNotServed
from tests.replica.fakes import FakeCompletion, ReplicaHarness

for_each_size = pytest.mark.parametrize("size", [1, 3])


def lead(size=1):
    leader = ReplicaHarness(size=size)
    leader.become_leader()
    return leader


def run_for(leader, seconds):
    for _ in range(round(seconds / 0.5)):
        leader.advance_clock(0.5)
        leader.run_once(DeadlineReached())
        leader.acknowledge()


def jump(leader, ms):
    """Move every node's wall clock, but not the monotonic one. Followers report theirs with the next heartbeat."""
    leader.clock._wall_ms += ms
    if leader.size > 1:
        run_for(leader, 0.5)


def send(leader, op, arguments, *session):
    completion = FakeCompletion()
    leader.run_once(CommandRequest(op, arguments, completion, *session))
    leader.acknowledge()
    return completion.result


def submit(leader, **options):
    [job] = leader.submit(**options).result.outcome.response["jobs"]
    return job


def get(leader, job):
    return leader.queue.reader_in_current_transaction().get_job(job)


@for_each_size
@pytest.mark.parametrize("sleep_ms", [8 * HOUR_MS, 3 * DAY_MS])
def test_durations_count_from_the_wake_up(size, sleep_ms):
    leader = lead(size)
    jump(leader, sleep_ms)
    now_ms = leader.clock.wall_ms()
    job = submit(leader, delay_ms=HOUR_MS, start_within_ms=2 * HOUR_MS)
    run_for(leader, CLOCK_JUMP_CONFIRM_DELAY_S + 1)
    details = get(leader, job)
    assert details["state"] == "scheduled"
    assert [details["at_ms"] - now_ms, details["deadline_ms"] - now_ms] == pytest.approx([HOUR_MS, 2 * HOUR_MS], abs=2)


def test_delay_is_rejected_between_the_wake_up_and_the_next_heartbeat():
    leader = lead(3)
    leader.clock._wall_ms += 8 * HOUR_MS
    assert isinstance(leader.submit(delay_ms=HOUR_MS).result, RequestNotServed)
    assert isinstance(leader.submit().result, CommandApplied)
    run_for(leader, 0.5)
    job = submit(leader, delay_ms=HOUR_MS)
    assert get(leader, job)["at_ms"] - leader.clock.wall_ms() == pytest.approx(HOUR_MS, abs=2)


@for_each_size
@pytest.mark.parametrize("is_mistake", [False, True])
def test_delay_is_rejected_until_a_very_large_jump_is_confirmed_or_undone(size, is_mistake):
    leader = lead(size)
    jump(leader, 30 * DAY_MS)
    result = leader.submit(delay_ms=HOUR_MS).result
    assert result.reason == "clock_jumped"
    assert "jumped 2,592,000 s ahead" in result.detail
    if is_mistake:
        jump(leader, -30 * DAY_MS)
    run_for(leader, CLOCK_JUMP_CONFIRM_DELAY_S + 1)
    job = submit(leader, delay_ms=HOUR_MS)
    assert get(leader, job)["at_ms"] - leader.clock.wall_ms() == pytest.approx(HOUR_MS, abs=2)


def submission(**options):
    return "Submit", commands.check_submit_jobs_command([{"task": "t", **options}])


def completion(*follow_ups):
    return "Complete", commands.check_complete_jobs_command([["c16j00", 1, None, list(follow_ups)]])


def renewal(**options):
    return "Extend", commands.check_extend_leases_command("w", [["c16j00", 1, None, None, None, options]], 30_000)


def schedule(**timing):
    return "SetSchedule", schedule_options.check_set_schedule_command("s", {"job": {"task": "t"}, **timing})


@pytest.mark.parametrize(
    ("command", "is_rejected"),
    [
        (submission(start_within_ms=1), True),
        (submission(key="k", unique_for_ms=HOUR_MS), True),
        (submission(key="k", on_conflict="debounce", delay_ms=1), True),
        (("Update", commands.check_update_jobs_command([{"job": "c16j00", "delay_ms": 1}])), True),
        (("Release", commands.check_release_jobs_command([["c16j00", 1, 1]])), True),
        (completion({"task": "t", "delay_ms": 1}), True),
        (schedule(every_ms=HOUR_MS), True),
        (submission(kwargs={"delay_ms": 1}, at_ms=1, key="k"), False),
        (("Release", commands.check_release_jobs_command([["c16j00", 1, 0]])), False),
        (completion({"task": "t"}), False),
        (renewal(unique_for_ms=HOUR_MS, on_dead={"task": "t", "delay_ms": 1}), False),
    ],
)
def test_only_commands_with_durations_are_rejected_during_a_very_large_jump(command, is_rejected):
    leader = lead()
    jump(leader, 30 * DAY_MS)
    assert type(send(leader, *command)) is (RequestNotServed if is_rejected else CommandApplied)


def test_command_from_before_a_very_large_jump_can_be_repeated():
    leader = lead()
    command = (*submission(delay_ms=HOUR_MS), "5e" * 16, 1, 1)
    response = send(leader, *command).outcome.response
    jump(leader, 30 * DAY_MS)
    assert send(leader, *command).outcome.response == response


def test_job_keeps_its_lease_while_its_snooze_is_rejected():
    leader = lead()
    job = submit(leader)
    leader.run_once(leader.make_take(wait_s=0)[0])
    snooze = "Release", commands.check_release_jobs_command([[job, get(leader, job)["token"], HOUR_MS]])
    jump(leader, 30 * DAY_MS)
    assert send(leader, *snooze).reason == "clock_jumped"
    run_for(leader, CLOCK_JUMP_CONFIRM_DELAY_S + 1)
    assert send(leader, *snooze).outcome.response["jobs"][0]["ok"]
    assert get(leader, job)["at_ms"] - leader.clock.wall_ms() == pytest.approx(HOUR_MS, abs=2)
