"""Tests for exactly-once execution: sessions, sequence numbers, stored responses and expiry (diss. §6.3)."""

import pytest

from glassraft.jobqueue.commands import commands
from glassraft.jobqueue.machine import sessions
from glassraft.jobqueue.machine.state_machine import Outcome
from glassraft.jobqueue.validators import HOUR_MS
from tests.support.queue_driver import SESSION, QueueDriver

ONE_JOB = commands.check_submit([{"task": "t"}])
TAKE = commands.check_take("w1", ["default"], 5, 30_000)


def submit(queue: QueueDriver, number: int, low: int, session: str = SESSION) -> Outcome:
    return queue.command("Submit", ONE_JOB, session, number, low)


def refusal_of(outcome: Outcome) -> str:
    assert outcome.rejection is not None
    assert outcome.response is None
    return outcome.rejection.code_name


def jobs_in(queue: QueueDriver) -> int:
    return sum(queue.machine.counts().values())


def test_a_number_already_answered_gets_the_same_answer_and_runs_once(queue: QueueDriver) -> None:
    first = submit(queue, 1, 1)
    again = submit(queue, 1, 1)
    assert again.response == first.response
    assert again.transitions == []
    assert jobs_in(queue) == 1


def test_the_answer_is_remembered_over_a_restart(queue: QueueDriver) -> None:
    first = submit(queue, 1, 1)
    queue.restart()
    assert submit(queue, 1, 1).response == first.response


def test_a_number_used_for_another_operation_is_refused(queue: QueueDriver) -> None:
    submit(queue, 1, 1)
    outcome = queue.command("Take", TAKE, SESSION, 1, 1)
    assert refusal_of(outcome) == "bad_argument"
    assert queue.machine.ready_count(["default"]) == 1


def test_sessions_are_apart_from_each_other(queue: QueueDriver) -> None:
    one, other = submit(queue, 1, 1), submit(queue, 1, 1, "0f" * 16)
    assert one.response != other.response


def test_numbers_may_come_in_any_order(queue: QueueDriver) -> None:
    submit(queue, 1, 1)
    late = submit(queue, 3, 1)
    submit(queue, 2, 1)
    assert submit(queue, 3, 1).response == late.response
    assert jobs_in(queue) == 3


def test_a_number_below_the_lowest_awaited_is_refused_and_never_run(queue: QueueDriver) -> None:
    for number in (1, 2, 3):
        submit(queue, number, number)
    assert refusal_of(submit(queue, 2, 2)) == "stale_number"
    assert jobs_in(queue) == 3
    assert queue.machine.has_session_response(SESSION, 2)


def test_the_lowest_awaited_never_goes_down(queue: QueueDriver) -> None:
    submit(queue, 1, 1)
    submit(queue, 9, 9)
    submit(queue, 10, 3)
    assert refusal_of(submit(queue, 5, 3)) == "stale_number"


def test_answers_below_the_lowest_awaited_are_forgotten(queue: QueueDriver) -> None:
    for number in range(1, 11):
        submit(queue, number, max(1, number - 2))
    kept = [row[0] for row in queue.connection.execute("SELECT number FROM answers ORDER BY number")]
    assert kept == [8, 9, 10]


def test_a_command_without_a_session_is_run_each_time(queue: QueueDriver) -> None:
    queue.command("Submit", ONE_JOB)
    queue.command("Submit", ONE_JOB)
    assert jobs_in(queue) == 2


def test_a_take_asked_again_gets_the_same_jobs(queue: QueueDriver) -> None:
    queue.submit_many([{"task": "t"}] * 3)
    first = queue.command("Take", TAKE, SESSION, 1, 1)
    queue.submit()
    again = queue.command("Take", TAKE, SESSION, 1, 1)
    assert again.response == first.response
    assert queue.machine.ready_count(["default"]) == 1


def test_a_take_asked_again_leaves_out_jobs_whose_token_is_no_longer_valid(queue: QueueDriver) -> None:
    jobs = queue.submit_many([{"task": "t"}] * 3)
    outcome = queue.command("Take", TAKE, SESSION, 1, 1)
    assert outcome.response is not None
    token = outcome.response["jobs"][0][1]
    queue.complete(jobs[0], token)
    queue.release(jobs[1], token)
    queue.take(worker="w2")
    again = queue.command("Take", TAKE, SESSION, 1, 1)
    assert again.response == {"jobs": [[jobs[2], token]]}


def test_a_take_whose_leases_are_over_is_refused_and_not_told_that_there_is_nothing(queue: QueueDriver) -> None:
    job = queue.submit()
    queue.command("Take", TAKE, SESSION, 1, 1)
    queue.tick(30_000)
    assert queue.state(job) == "ready"
    assert refusal_of(queue.command("Take", TAKE, SESSION, 1, 1)) == "stale_number"
    assert queue.command("Take", TAKE, SESSION, 2, 2).response == {"jobs": [[job, queue.machine.applied_index]]}


def test_a_take_that_found_nothing_has_not_used_its_number(queue: QueueDriver) -> None:
    assert queue.command("Take", TAKE, SESSION, 1, 1).response == {"jobs": []}
    assert not queue.machine.has_session_response(SESSION, 1)
    job = queue.submit()
    assert queue.command("Take", TAKE, SESSION, 1, 1).response == {"jobs": [[job, queue.machine.applied_index]]}


def test_a_number_used_for_another_job_is_refused(queue: QueueDriver) -> None:
    submit(queue, 1, 1)
    other = commands.check_submit([{"task": "other"}])
    assert refusal_of(queue.command("Submit", other, SESSION, 1, 1)) == "stale_number"
    assert jobs_in(queue) == 1


def test_a_repeated_command_tells_the_index_of_the_first(queue: QueueDriver) -> None:
    first = submit(queue, 1, 1)
    queue.tick()
    again = submit(queue, 1, 1)
    assert (first.executed_index, again.executed_index) == (1, 1)
    assert queue.tick().executed_index == 4


def test_a_session_is_the_same_in_capitals(queue: QueueDriver) -> None:
    first = submit(queue, 1, 1)
    assert submit(queue, 1, 1, SESSION.upper()).response == first.response


def test_a_new_session_that_begins_with_2_is_told_what_is_wrong(queue: QueueDriver) -> None:
    outcome = submit(queue, 2, 2)
    assert refusal_of(outcome) == "session_expired"
    assert outcome.rejection is not None
    assert "begin a new one with number 1" in outcome.rejection.message


def test_a_refused_command_advances_time_and_stores_its_answer(queue: QueueDriver) -> None:
    waiting = queue.submit(delay_ms=1_000)
    queue.set_cluster(max_unfinished=1)
    queue.pass_time(1_000)
    assert refusal_of(submit(queue, 1, 1)) == "full"
    assert queue.state(waiting) == "ready"
    assert queue.machine.now_ms == queue.now_ms
    queue.set_cluster(max_unfinished=None)
    again = submit(queue, 1, 1)
    assert refusal_of(again) == "full"
    assert jobs_in(queue) == 1


def test_submit_is_all_or_none(queue: QueueDriver) -> None:
    queue.set_cluster(max_unfinished=2)
    both = commands.check_submit([{"task": "t", "queue": "a"}] + [{"task": "t", "queue": "b"}] * 3)
    outcome = queue.command("Submit", both)
    assert refusal_of(outcome) == "full"
    assert outcome.rejection is not None
    assert outcome.rejection.detail == {"queue": "b", "unfinished": 0}
    assert jobs_in(queue) == 0


def test_queues_are_bounded(queue: QueueDriver) -> None:
    queue.submit(queue="a")
    queue.set_cluster(max_queues=1)
    queue.submit(queue="a")
    assert refusal_of(queue.command("Submit", commands.check_submit([{"task": "t", "queue": "b"}]))) == "full"


def test_a_session_unused_for_its_ttl_expires(queue: QueueDriver) -> None:
    submit(queue, 1, 1)
    queue.tick(HOUR_MS - 1)
    assert submit(queue, 2, 2).rejection is None
    queue.tick(HOUR_MS)
    assert refusal_of(submit(queue, 3, 3)) == "session_expired"
    assert jobs_in(queue) == 2
    assert queue.machine.has_session_response(SESSION, 3)
    assert queue.connection.execute("SELECT count(*) FROM answers").fetchone() == (0,)


def test_using_a_session_keeps_it(queue: QueueDriver) -> None:
    for number in range(1, 20):
        assert submit(queue, number, number).rejection is None
        queue.tick(HOUR_MS - 1)


def test_a_session_may_have_a_shorter_ttl(queue: QueueDriver) -> None:
    session = SESSION + "-600"
    submit(queue, 1, 1, session)
    submit(queue, 1, 1)
    queue.tick(600_000)
    assert refusal_of(submit(queue, 2, 2, session)) == "session_expired"
    assert submit(queue, 2, 2).rejection is None


def test_sessions_expire_in_bounded_steps(queue: QueueDriver) -> None:
    for n in range(200):
        submit(queue, 1, 1, f"{n:032x}")
    queue.pass_time(HOUR_MS)
    for left in (136, 72, 8, 0):
        queue.tick()
        assert queue.connection.execute("SELECT count(*) FROM sessions").fetchone() == (left,)


def test_expiry_has_a_budget_of_its_own(queue: QueueDriver) -> None:
    submit(queue, 1, 1)
    queue.submit_many([{"task": "t", "delay_ms": 5}] * 300)
    queue.tick(HOUR_MS)
    assert queue.connection.execute("SELECT count(*) FROM sessions").fetchone() == (0,)


def test_sessions_are_bounded_and_none_is_dropped_early(queue: QueueDriver) -> None:
    submit(queue, 1, 1)
    queue.set_cluster(max_sessions=1)
    assert refusal_of(submit(queue, 1, 1, "0f" * 16)) == "full"
    assert submit(queue, 2, 2).rejection is None
    queue.tick(HOUR_MS)
    assert submit(queue, 1, 1, "0f" * 16).rejection is None


def test_a_session_that_is_no_longer_in_memory_is_found_in_the_tables(
    queue: QueueDriver, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(sessions, "MAX_CACHED_SESSIONS", 1)
    others = ["7d" * 16, "8e" * 16]
    first = submit(queue, 1, 1)
    for other in others:
        submit(queue, 1, 1, other)
    queue.restart()
    for session in (*others, SESSION):
        submit(queue, 2, 1, session)
    assert submit(queue, 1, 1).response == first.response
    assert jobs_in(queue) == 6


def test_stored_answers_hold_no_payload(queue: QueueDriver) -> None:
    secret = commands.check_submit([{"task": "t", "args": ["a secret"]}])
    queue.command("Submit", secret, SESSION, 1, 1)
    queue.command("Take", TAKE, SESSION, 2, 1)
    for (answer,) in queue.connection.execute("SELECT answer FROM answers"):
        assert "secret" not in answer


def test_whether_a_number_was_answered_is_known_without_running_it(queue: QueueDriver) -> None:
    assert not queue.machine.has_session_response("", 5)
    assert not queue.machine.has_session_response(SESSION, 1)
    submit(queue, 1, 1)
    assert queue.machine.has_session_response(SESSION, 1)
    assert not queue.machine.has_session_response(SESSION, 2)
