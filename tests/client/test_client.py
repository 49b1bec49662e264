"""Tests of client sessions and retries: leader changes and lost responses never duplicate a job."""

import os
import threading
import time
from collections.abc import Callable
from typing import Any

import pytest

from glassraft.cli import main
from glassraft.client.client import JobQueue
from glassraft.errors import BadArgument, GlassraftError, NoCluster, NoQuorum, OutcomeUnknown, PartlySubmitted
from glassraft.jobqueue import ids
from glassraft.rpc.xmlrpc_faults import Fault
from tests.client.fake_cluster import (
    TIMEOUT_S,
    FakeCluster,
    InjectedFailure,
    depose_leader,
    lose_command,
    lose_quorum,
    lose_response,
    reject_with,
    short_timeout_client,
)
from tests.support.forks import run_in_fork
from tests.support.live_cluster import eventually


def test_commands_have_consecutive_sequence_numbers_in_one_session(cluster: FakeCluster, queue: JobQueue) -> None:
    for _ in range(3):
        queue.submit("t")
    queue.submit_many([("t", [1])])
    session = cluster.commands[0][0]
    assert len(session) == 32
    assert int(session, 16) > 0
    assert [(number, low) for _, number, low in cluster.commands] == [(1, 1), (2, 2), (3, 3), (4, 4)]
    assert {session for session, _, _ in cluster.commands} == {session}


def test_session_ttl_is_validated_and_encoded_in_session_id(cluster: FakeCluster) -> None:
    with JobQueue(cluster.addresses, session_ttl_s=600) as queue:
        queue.submit("t")
    assert cluster.commands[0][0][32:] == "-600"
    with pytest.raises(BadArgument, match="session_ttl_s must be from 60 to 86400, not 5"):
        JobQueue(cluster.addresses, session_ttl_s=5)


def test_cli_session_ttl_is_ten_minutes(cluster: FakeCluster, capsys: pytest.CaptureFixture[str]) -> None:
    nodes = ",".join(f"{host}:{port}" for host, port in cluster.addresses)
    assert main(["submit", "t", "--unchecked", "--cluster", nodes]) == 0
    assert cluster.commands[0][0][32:] == "-600"


@pytest.mark.parametrize("trouble", [lose_response, lose_command, depose_leader])
def test_job_is_submitted_once_if_leader_fails_during_request(
    cluster: FakeCluster, queue: JobQueue, trouble: InjectedFailure
) -> None:
    first = queue.submit("first")
    cluster.injected_failures.append(trouble)
    second = queue.submit("second")
    third = queue.submit("third")
    assert [job["task"] for job in cluster.jobs] == ["first", "second", "third"]
    assert [first, second, third] == [ids.format_job_id(ids.make_job_id(n, 0)) for n in (1, 2, 3)]
    assert {number for _, number, _ in cluster.commands} == {1, 2, 3}


@pytest.mark.parametrize("trouble", [lose_response, lose_command, depose_leader])
def test_first_job_of_session_is_submitted_once_if_leader_fails(
    cluster: FakeCluster, queue: JobQueue, trouble: InjectedFailure
) -> None:
    cluster.injected_failures.append(trouble)
    queue.submit("first")
    queue.submit("second")
    assert [job["task"] for job in cluster.jobs] == ["first", "second"]
    assert len(cluster.sessions) == 1


def test_repeated_lost_responses_do_not_duplicate_jobs(cluster: FakeCluster, queue: JobQueue) -> None:
    for number in range(6):
        cluster.injected_failures.append(lose_response)
        queue.submit("t", number)
        for node, server in enumerate(cluster.servers):
            if server is None:
                cluster.restart(node)
    assert [job["args"] for job in cluster.jobs] == [[number] for number in range(6)]


def test_threads_share_one_session_without_losing_or_duplicating_jobs(cluster: FakeCluster, queue: JobQueue) -> None:
    cluster.injected_failures.extend([lose_response if number == 40 else _no_failure for number in range(200)])
    returned: list[str] = []

    def submit(thread: int) -> None:
        returned.extend(queue.submit("t", thread, number) for number in range(20))

    threads = [threading.Thread(target=submit, args=(thread,)) for thread in range(8)]
    for thread in threads:
        thread.start()
    for thread in threads:
        thread.join(TIMEOUT_S)
    assert len(set(returned)) == 160
    submitted = [tuple(job["args"]) for job in cluster.jobs]
    assert sorted(submitted) == [(thread, number) for thread in range(8) for number in range(20)]
    assert len(cluster.sessions) == 1


def _no_failure(cluster: FakeCluster, node: int, run: Callable[[], Any]) -> Any:
    return run()


def test_at_most_64_sequence_numbers_are_outstanding(cluster: FakeCluster, queue: JobQueue) -> None:
    """While one request is stuck, a request whose sequence number would be 64 higher must wait."""
    stuck, release = threading.Event(), threading.Event()

    def block(cluster: FakeCluster, node: int, run: Callable[[], Any]) -> dict[str, Any]:
        stuck.set()
        assert release.wait(TIMEOUT_S)
        raise Fault.named("bad_argument", "enough")

    queue.submit("t")
    cluster.injected_failures.append(block)
    failed: list[GlassraftError] = []

    def submit_stuck() -> None:
        try:
            queue.submit("stuck")
        except GlassraftError as error:
            failed.append(error)

    thread = threading.Thread(target=submit_stuck)
    thread.start()
    assert stuck.wait(TIMEOUT_S)
    threads = [threading.Thread(target=lambda: [queue.submit("t") for _ in range(20)]) for _ in range(5)]
    for other in threads:
        other.start()
    eventually(lambda: max(number for _, number, _ in cluster.commands) == 65)
    time.sleep(0.05)  # Leave time for a 66th request, which `apply_once` would reject.
    release.set()
    for other in (thread, *threads):
        other.join(TIMEOUT_S)
    assert len(failed) == 1
    assert len(cluster.jobs) == 101


def test_expired_session_is_replaced(cluster: FakeCluster, queue: JobQueue) -> None:
    queue.submit("t", 1)
    cluster.sessions.clear()
    queue.submit("t", 2)
    queue.submit("t", 3)
    assert [job["args"] for job in cluster.jobs] == [[1], [2], [3]]
    assert [number for _, number, _ in cluster.commands] == [1, 2, 1, 2]


def test_session_expiry_after_lost_response_raises_outcome_unknown(cluster: FakeCluster, queue: JobQueue) -> None:
    """The first attempt may have been applied before the session expired, so a retry could duplicate it."""
    queue.submit("t", 1)

    def expire_session(cluster: FakeCluster, node: int, run: Callable[[], Any]) -> dict[str, Any]:
        cluster.sessions.clear()
        raise Fault.named("outcome_unknown", "lost the lead")

    cluster.injected_failures.append(expire_session)
    with pytest.raises(OutcomeUnknown, match="a response was lost"):
        queue.submit("t", 2)
    queue.submit("t", 3)
    assert [job["args"] for job in cluster.jobs] == [[1], [3]]


def test_rejection_is_raised_and_later_submissions_succeed(cluster: FakeCluster, queue: JobQueue) -> None:
    for _ in range(2):
        with pytest.raises(Fault, match="no such task"):
            queue.submit("wrong")
    queue.submit("t")
    with pytest.raises(Fault, match="no such task"):
        queue.submit("wrong")
    queue.submit("t")
    assert len(cluster.jobs) == 2


def test_no_quorum_is_raised_if_nothing_was_submitted(cluster: FakeCluster) -> None:
    cluster.kill(0)
    cluster.kill(2)
    with short_timeout_client(cluster) as queue, pytest.raises(NoQuorum) as caught:
        queue.submit("t")
    assert str(caught.value) == "no quorum: 1 of 3 nodes reachable, 2 needed; nothing was submitted"
    assert cluster.jobs == []


def test_quorum_loss_with_command_in_flight_raises_outcome_unknown(cluster: FakeCluster) -> None:
    cluster.injected_failures.append(lose_quorum)
    with (
        short_timeout_client(cluster) as queue,
        pytest.raises(OutcomeUnknown, match="no quorum: 1 of 3 nodes reachable"),
    ):
        queue.submit("t")


def test_submissions_resume_after_quorum_is_restored(cluster: FakeCluster) -> None:
    with short_timeout_client(cluster) as queue:
        queue.submit("t", 1)
        cluster.kill(0)
        cluster.kill(1)
        with pytest.raises((NoQuorum, OutcomeUnknown), match="no quorum: 1 of 3 nodes reachable"):
            queue.submit("t", 2)
        cluster.restart(1)
        cluster.leader = 1
        queue.submit("t", 3)
    assert [job["args"] for job in cluster.jobs] == [[1], [3]]


def test_all_threads_fail_promptly_without_quorum(cluster: FakeCluster) -> None:
    """Threads that wait for the session to open fail as soon as the thread that opens it fails."""
    cluster.kill(0)
    cluster.kill(2)
    failures: list[GlassraftError] = []
    started = time.monotonic()
    with short_timeout_client(cluster) as queue:

        def submit() -> None:
            try:
                queue.submit("t")
            except GlassraftError as error:
                failures.append(error)

        threads = [threading.Thread(target=submit) for _ in range(8)]
        for thread in threads:
            thread.start()
        for thread in threads:
            thread.join(TIMEOUT_S)
    assert time.monotonic() - started < TIMEOUT_S / 2
    assert {str(failure) for failure in failures} == {
        "no quorum: 1 of 3 nodes reachable, 2 needed; nothing was submitted"
    }
    assert len(failures) == 8


def test_no_cluster_is_raised_if_all_nodes_are_down(cluster: FakeCluster) -> None:
    for node in range(3):
        cluster.kill(node)
    with short_timeout_client(cluster) as queue, pytest.raises(NoCluster, match=r"Start it with python cluster\.py"):
        queue.submit("t")


def test_leaked_sequence_number_fails_only_one_later_submission(cluster: FakeCluster) -> None:
    with short_timeout_client(cluster) as queue:
        reservation = queue._session_client._shared_session.reserve_sequence_number(1.0)
        reservation.__enter__()
        with pytest.raises(NoQuorum):
            queue.submit("t")
        assert queue.submit("t")


def test_submit_many_reports_jobs_submitted_before_failure(cluster: FakeCluster, queue: JobQueue) -> None:
    jobs = [("t", [number]) for number in range(1500)] + [("wrong", [])]
    with pytest.raises(PartlySubmitted, match="1000 of 1501 jobs were submitted, then: no such task") as caught:
        queue.submit_many(jobs)
    assert len(caught.value.submitted) == 1000
    assert isinstance(caught.value.__cause__, Fault)
    with pytest.raises(Fault, match="no such task"):
        queue.submit_many([("wrong", [])])


def test_take_returns_same_jobs_after_lost_response(cluster: FakeCluster, queue: JobQueue) -> None:
    cluster.jobs += [{"id": "a"}, {"id": "b"}, {"id": "c"}]
    assert queue.take("w", ["q"]) == [{"id": "a"}]
    cluster.injected_failures.append(lose_response)
    assert queue.take("w", ["q"]) == [{"id": "b"}]
    assert queue.take("w", ["q"]) == [{"id": "c"}]


def test_empty_take_does_not_open_session(cluster: FakeCluster, queue: JobQueue) -> None:
    """An empty Take is not logged, so the nodes know no session whose first command was an empty Take."""
    assert queue.take("w") == []
    assert queue.take("w") == []
    cluster.jobs.append({"id": "a"})
    assert queue.take("w") == [{"id": "a"}]
    assert queue.take("w") == []
    cluster.jobs.append({"id": "b"})
    assert queue.take("w") == [{"id": "b"}]
    assert [number for _, number, _ in cluster.commands] == [1, 3]


def test_take_and_submit_use_separate_sessions(cluster: FakeCluster, queue: JobQueue) -> None:
    queue.submit("t")
    cluster.jobs.clear()
    cluster.jobs.append({"id": "a"})
    queue.take("w")
    queue.submit("t")
    sessions = [session for session, _, _ in cluster.commands]
    assert sessions[0] == sessions[2] != sessions[1]


def test_complete_is_retried_after_lost_response(cluster: FakeCluster, queue: JobQueue) -> None:
    cluster.injected_failures.append(lose_response)
    assert queue.complete("a", 1, 5) == "told"
    assert [method for method, _ in cluster.calls if method == "CompleteMany"][:2] == ["CompleteMany"] * 2


@pytest.mark.parametrize("name", ["stale_token", "wrong_state"])
def test_complete_raises_fault_if_token_or_state_is_stale(cluster: FakeCluster, queue: JobQueue, name: str) -> None:
    cluster.injected_failures.append(reject_with(name))
    with pytest.raises(Fault) as caught:
        queue.complete("a", 1)
    assert caught.value.name == name


@pytest.mark.skipif(not hasattr(os, "fork"), reason="the platform has no fork")
def test_forked_processes_use_their_own_sessions(cluster: FakeCluster, queue: JobQueue) -> None:
    """As under `gunicorn --preload`. Processes in one session would get each other's job IDs and lose jobs."""
    queue.submit("t", "before")
    job_ids = [run_in_fork(lambda: str(queue.submit("t", "child"))) for _ in range(2)]
    job_ids.append(queue.submit("t", "after"))
    assert len(set(job_ids)) == 3
    assert len(cluster.jobs) == 4
    assert len(cluster.sessions) == 3


def test_repeated_rejections_do_not_open_new_sessions(cluster: FakeCluster, queue: JobQueue) -> None:
    def reject(cluster: FakeCluster, node: int, run: Callable[[], Any]) -> dict[str, Any]:
        run()
        raise Fault.named("full", "no room")

    for _ in range(5):
        cluster.injected_failures.append(reject)
        with pytest.raises(Fault, match="no room"):
            queue.submit("t")
    assert len(cluster.sessions) == 1


def test_take_reads_a_string_as_one_queue_name() -> None:
    with JobQueue.embedded() as queue:
        job = queue.submit("t", queue="mail")
        assert [each["id"] for each in queue.take("w", "mail")] == [job]
