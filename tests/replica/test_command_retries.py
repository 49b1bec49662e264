"""Retries of a command whose entry is slow to commit."""

import pytest

from glassraft.jobqueue.commands import commands
from glassraft.raft.messages import AppendEntries, LogPosition
from glassraft.replica.command_retries import LARGE_COMMAND_BYTES, MAX_KEPT_RESULTS
from glassraft.replica.loop_inputs import CommandApplied, CommandRequest, DeadlineReached, RequestNotServed
from glassraft.replica.replica import COMMIT_OR_READ_TIMEOUT_S
from tests.replica.fakes import FakeCompletion, submit_entry

LARGE = "x" * LARGE_COMMAND_BYTES


def make_request(leader, argument="small", session="a" * 32, number=1):
    request, _ = leader.make_submit(args=[argument])
    return request._replace(session=session, number=number, low=1)


def send(leader, request):
    completion = FakeCompletion()
    leader.run_once(request._replace(completion=completion))
    return completion


def test_retries_wait_for_the_original_entry(leader):
    original, simultaneous = make_request(leader), make_request(leader)
    leader.run_once(original, simultaneous)
    later = send(leader, original)
    assert later.result is None
    leader.acknowledge()
    assert original.completion.result == simultaneous.completion.result == later.result
    assert later.result.index == leader.server.log.last_index == 2


def test_retry_waits_for_the_original_entry_after_its_proposal_timed_out(leader):
    request = make_request(leader)
    earlier = [send(leader, request), send(leader, request)]
    leader.advance_clock(COMMIT_OR_READ_TIMEOUT_S)
    leader.run_once(DeadlineReached())
    assert [each.result for each in earlier] == [RequestNotServed("no_quorum")] * 2
    retry = send(leader, request)
    leader.acknowledge()
    assert retry.result.index == leader.server.log.last_index == 2


def test_retry_of_large_command_that_was_just_applied_gets_its_result(leader):
    request = make_request(leader, LARGE)
    original = send(leader, request)
    leader.acknowledge()
    retry = send(leader, request)
    assert retry.result.outcome.response == original.result.outcome.response
    assert retry.result.index == leader.server.log.last_index == 2


def test_session_responds_to_retry_whose_result_is_no_longer_kept(lone_leader):
    requests = [make_request(lone_leader, LARGE, number=number) for number in range(1, MAX_KEPT_RESULTS + 2)]
    original, *_, last = [send(lone_leader, request).result for request in requests]
    retry = send(lone_leader, requests[0]).result
    assert (retry.index, retry.outcome.response) == (last.index + 1, original.outcome.response)


def test_rejected_command_can_succeed_when_it_is_retried(lone_leader):
    second = make_request(lone_leader, LARGE, number=2)
    assert send(lone_leader, second).result.outcome.rejection.code_name == "session_expired"
    send(lone_leader, make_request(lone_leader))
    assert send(lone_leader, second).result.outcome.rejection is None


@pytest.mark.parametrize("difference", [{"session": "b" * 32}, {"number": 2}, {"argument": "other"}])
def test_request_that_differs_gets_its_own_entry(leader, difference):
    sent = [send(leader, make_request(leader)), send(leader, make_request(leader, **difference))]
    leader.acknowledge()
    assert [each.result.index for each in sent] == [2, 3]


def test_equal_submissions_without_a_session_are_both_appended(leader):
    request, _ = leader.make_submit()
    sent = [send(leader, request), send(leader, request)]
    leader.acknowledge()
    assert [each.result.index for each in sent] == [2, 3]


def test_workers_large_result_is_replicated_once(leader):
    leader.submit()
    take, claimed = leader.make_take()
    leader.run_once(take)
    leader.acknowledge()
    [(job, token)] = claimed.result.outcome.response["jobs"]
    request = CommandRequest("Complete", commands.check_complete_jobs_command([[job, token, LARGE]]), FakeCompletion())
    sent = [send(leader, request), send(leader, request)]
    leader.acknowledge()
    sent.append(send(leader, request))
    assert {each.result.index for each in sent} == {claimed.result.index + 1}


def test_retry_in_later_term_does_not_get_result_of_entry_that_replaced_its_own(leader):
    request = make_request(leader, LARGE)
    earlier = [send(leader, request), send(leader, request)]
    leader.run_once(leader.incoming(AppendEntries(2, 1, 2, LogPosition(1, 1), (submit_entry(2, 2),), 2, 1)))
    assert [each.result for each in earlier] == [RequestNotServed("deposed")] * 2
    assert send(leader, request).result == RequestNotServed("not_leader")
    leader.become_leader()
    retry = send(leader, request)
    leader.acknowledge()
    assert isinstance(retry.result, CommandApplied)
    assert retry.result.index == 4
