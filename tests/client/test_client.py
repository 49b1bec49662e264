"""Tests of client sessions and retries: leader changes and lost responses never duplicate a job."""

import os
import threading
import time
from collections.abc import Callable
from typing import Any

import pytest

from glassraft.cli import main
from glassraft.client.client import JobQueue, NoCluster, NoQuorum, OutcomeUnknown, PartlySubmitted
from glassraft.errors import BadArgument, GlassraftError
from glassraft.jobqueue import ids
from glassraft.rpc.faults import Fault
from tests.client.fake_cluster import (
    PATIENCE_S,
    FakeCluster,
    Trouble,
    alone,
    answer_lost,
    command_lost,
    deposed,
    hasty,
    refused,
)
from tests.support.forks import in_a_fork
from tests.support.live_cluster import eventually


def test_a_session_counts_its_commands(cluster: FakeCluster, queue: JobQueue) -> None:
    for _ in range(3):
        queue.submit("t")
    queue.submit_many([("t", [1])])
    session = cluster.commands[0][0]
    assert len(session) == 32
    assert int(session, 16) > 0
    assert [(number, low) for _, number, low in cluster.commands] == [(1, 1), (2, 2), (3, 3), (4, 4)]
    assert {session for session, _, _ in cluster.commands} == {session}


def test_a_sessions_life_travels_in_its_name(cluster: FakeCluster) -> None:
    with JobQueue(cluster.addresses, session_ttl_s=600) as queue:
        queue.submit("t")
    assert cluster.commands[0][0][32:] == "-600"
    with pytest.raises(BadArgument, match="session_ttl_s must be from 60 to 86400, not 5"):
        JobQueue(cluster.addresses, session_ttl_s=5)


def test_a_session_of_the_command_line_lives_for_ten_minutes(
    cluster: FakeCluster, capsys: pytest.CaptureFixture[str]
) -> None:
    nodes = ",".join(f"{host}:{port}" for host, port in cluster.addresses)
    assert main(["submit", "t", "--unchecked", "--cluster", nodes]) == 0
    assert cluster.commands[0][0][32:] == "-600"


@pytest.mark.parametrize("trouble", [answer_lost, command_lost, deposed])
def test_a_job_is_there_once_whatever_became_of_the_first_try(
    cluster: FakeCluster, queue: JobQueue, trouble: Trouble
) -> None:
    first = queue.submit("first")
    cluster.troubles.append(trouble)
    second = queue.submit("second")
    third = queue.submit("third")
    assert [job["task"] for job in cluster.jobs] == ["first", "second", "third"]
    assert [first, second, third] == [ids.to_text(ids.make_id(n, 0)) for n in (1, 2, 3)]
    assert {number for _, number, _ in cluster.commands} == {1, 2, 3}


@pytest.mark.parametrize("trouble", [answer_lost, command_lost, deposed])
def test_the_first_job_of_a_session_is_there_once_too(cluster: FakeCluster, queue: JobQueue, trouble: Trouble) -> None:
    cluster.troubles.append(trouble)
    queue.submit("first")
    queue.submit("second")
    assert [job["task"] for job in cluster.jobs] == ["first", "second"]
    assert len(cluster.sessions) == 1


def test_many_lost_answers_in_a_row(cluster: FakeCluster, queue: JobQueue) -> None:
    for number in range(6):
        cluster.troubles.append(answer_lost)
        queue.submit("t", number)
        for node, server in enumerate(cluster.servers):
            if server is None:
                cluster.restart(node)
    assert [job["args"] for job in cluster.jobs] == [[number] for number in range(6)]


def test_threads_share_a_session_and_lose_nothing(cluster: FakeCluster, queue: JobQueue) -> None:
    cluster.troubles.extend([answer_lost if number == 40 else _runs for number in range(200)])
    returned: list[str] = []

    def submit(thread: int) -> None:
        returned.extend(queue.submit("t", thread, number) for number in range(20))

    threads = [threading.Thread(target=submit, args=(thread,)) for thread in range(8)]
    for thread in threads:
        thread.start()
    for thread in threads:
        thread.join(PATIENCE_S)
    assert len(set(returned)) == 160
    submitted = [tuple(job["args"]) for job in cluster.jobs]
    assert sorted(submitted) == [(thread, number) for thread in range(8) for number in range(20)]
    assert len(cluster.sessions) == 1


def _runs(cluster: FakeCluster, node: int, run: Callable[[], Any]) -> Any:
    return run()


def test_no_more_than_64_numbers_are_open(cluster: FakeCluster, queue: JobQueue) -> None:
    """While one request is stuck, a request whose sequence number would be 64 higher must wait."""
    stuck, release = threading.Event(), threading.Event()

    def stick(cluster: FakeCluster, node: int, run: Callable[[], Any]) -> dict[str, Any]:
        stuck.set()
        assert release.wait(PATIENCE_S)
        raise Fault.named("bad_argument", "enough")

    queue.submit("t")
    cluster.troubles.append(stick)
    failed: list[GlassraftError] = []

    def submit_stuck() -> None:
        try:
            queue.submit("stuck")
        except GlassraftError as error:
            failed.append(error)

    thread = threading.Thread(target=submit_stuck)
    thread.start()
    assert stuck.wait(PATIENCE_S)
    threads = [threading.Thread(target=lambda: [queue.submit("t") for _ in range(20)]) for _ in range(5)]
    for one in threads:
        one.start()
    eventually(lambda: max(number for _, number, _ in cluster.commands) == 65)
    time.sleep(0.05)  # Leave time for a 66th request, which `apply_once` would reject.
    release.set()
    for one in (thread, *threads):
        one.join(PATIENCE_S)
    assert len(failed) == 1
    assert len(cluster.jobs) == 101


def test_an_expired_session_is_begun_anew(cluster: FakeCluster, queue: JobQueue) -> None:
    queue.submit("t", 1)
    cluster.sessions.clear()
    queue.submit("t", 2)
    queue.submit("t", 3)
    assert [job["args"] for job in cluster.jobs] == [[1], [2], [3]]
    assert [number for _, number, _ in cluster.commands] == [1, 2, 1, 2]


def test_an_expired_session_with_a_doubt_is_left_in_doubt(cluster: FakeCluster, queue: JobQueue) -> None:
    """The first attempt may have been applied before the session expired, so a retry could duplicate it."""
    queue.submit("t", 1)

    def forgotten(cluster: FakeCluster, node: int, run: Callable[[], Any]) -> dict[str, Any]:
        cluster.sessions.clear()
        raise Fault.named("outcome_unknown", "lost the lead")

    cluster.troubles.append(forgotten)
    with pytest.raises(OutcomeUnknown, match="an answer was lost"):
        queue.submit("t", 2)
    queue.submit("t", 3)
    assert [job["args"] for job in cluster.jobs] == [[1], [3]]


def test_a_refusal_is_raised_and_the_session_goes_on(cluster: FakeCluster, queue: JobQueue) -> None:
    for _ in range(2):
        with pytest.raises(Fault, match="no such task"):
            queue.submit("wrong")
    queue.submit("t")
    with pytest.raises(Fault, match="no such task"):
        queue.submit("wrong")
    queue.submit("t")
    assert len(cluster.jobs) == 2


def test_no_quorum_before_anything_was_sent(cluster: FakeCluster) -> None:
    cluster.kill(0)
    cluster.kill(2)
    with hasty(cluster) as queue, pytest.raises(NoQuorum) as caught:
        queue.submit("t")
    assert str(caught.value) == "no quorum: 1 of 3 nodes answers, 2 are needed; nothing was submitted"
    assert cluster.jobs == []


def test_no_quorum_with_a_command_under_way(cluster: FakeCluster) -> None:
    cluster.troubles.append(alone)
    with hasty(cluster) as queue, pytest.raises(OutcomeUnknown, match="no quorum: 1 of 3 nodes answers"):
        queue.submit("t")


def test_submissions_go_on_after_a_quorum_is_back(cluster: FakeCluster) -> None:
    with hasty(cluster) as queue:
        queue.submit("t", 1)
        cluster.kill(0)
        cluster.kill(1)
        with pytest.raises((NoQuorum, OutcomeUnknown), match="no quorum: 1 of 3 nodes answers"):
            queue.submit("t", 2)
        cluster.restart(1)
        cluster.leader = 1
        queue.submit("t", 3)
    assert [job["args"] for job in cluster.jobs] == [[1], [3]]


def test_many_threads_without_a_quorum_all_fail_in_time(cluster: FakeCluster) -> None:
    """Threads that wait for the session to open fail as soon as the thread that opens it fails."""
    cluster.kill(0)
    cluster.kill(2)
    failures: list[GlassraftError] = []
    began = time.monotonic()
    with hasty(cluster) as queue:

        def submit() -> None:
            try:
                queue.submit("t")
            except GlassraftError as error:
                failures.append(error)

        threads = [threading.Thread(target=submit) for _ in range(8)]
        for thread in threads:
            thread.start()
        for thread in threads:
            thread.join(PATIENCE_S)
    assert time.monotonic() - began < PATIENCE_S / 2
    assert {str(failure) for failure in failures} == {
        "no quorum: 1 of 3 nodes answers, 2 are needed; nothing was submitted"
    }
    assert len(failures) == 8


def test_no_cluster(cluster: FakeCluster) -> None:
    for node in range(3):
        cluster.kill(node)
    with hasty(cluster) as queue, pytest.raises(NoCluster, match=r"start it with python cluster\.py"):
        queue.submit("t")


def test_numbers_that_an_interrupted_caller_never_gave_back_hold_others_up_but_once(cluster: FakeCluster) -> None:
    with hasty(cluster) as queue:
        taken = queue._session_client._shared_session.reserve_number(1.0)
        taken.__enter__()
        with pytest.raises(NoQuorum):
            queue.submit("t")
        assert queue.submit("t")


def test_many_tell_what_was_submitted_before_a_failure(cluster: FakeCluster, queue: JobQueue) -> None:
    jobs = [("t", [number]) for number in range(1500)] + [("wrong", [])]
    with pytest.raises(PartlySubmitted, match="1000 of 1501 jobs were submitted, then: no such task") as caught:
        queue.submit_many(jobs)
    assert len(caught.value.submitted) == 1000
    assert isinstance(caught.value.__cause__, Fault)
    with pytest.raises(Fault, match="no such task"):
        queue.submit_many([("wrong", [])])


def test_a_take_whose_answer_is_lost_gets_the_same_jobs(cluster: FakeCluster, queue: JobQueue) -> None:
    cluster.jobs += [{"id": "a"}, {"id": "b"}, {"id": "c"}]
    assert queue.take("w", ["q"]) == [{"id": "a"}]
    cluster.troubles.append(answer_lost)
    assert queue.take("w", ["q"]) == [{"id": "b"}]
    assert queue.take("w", ["q"]) == [{"id": "c"}]


def test_takes_that_got_nothing_do_not_begin_a_session(cluster: FakeCluster, queue: JobQueue) -> None:
    """An empty Take is not logged, so the nodes know no session whose first command was an empty Take."""
    assert queue.take("w") == []
    assert queue.take("w") == []
    cluster.jobs.append({"id": "a"})
    assert queue.take("w") == [{"id": "a"}]
    assert queue.take("w") == []
    cluster.jobs.append({"id": "b"})
    assert queue.take("w") == [{"id": "b"}]
    assert [number for _, number, _ in cluster.commands] == [1, 3]


def test_a_take_holds_no_submission_up(cluster: FakeCluster, queue: JobQueue) -> None:
    queue.submit("t")
    cluster.jobs.clear()
    cluster.jobs.append({"id": "a"})
    queue.take("w")
    queue.submit("t")
    sessions = [session for session, _, _ in cluster.commands]
    assert sessions[0] == sessions[2] != sessions[1]


def test_what_workers_tell_is_told_again_after_a_lost_answer(cluster: FakeCluster, queue: JobQueue) -> None:
    cluster.troubles.append(answer_lost)
    assert queue.complete("a", 1, 5) == "told"
    assert [method for method, _ in cluster.calls if method == "Complete"][:2] == ["Complete", "Complete"]


@pytest.mark.parametrize("name", ["stale_token", "wrong_state"])
def test_a_token_that_is_no_longer_valid(cluster: FakeCluster, queue: JobQueue, name: str) -> None:
    cluster.troubles.append(refused(name))
    with pytest.raises(Fault) as caught:
        queue.complete("a", 1)
    assert caught.value.name == name


@pytest.mark.skipif(not hasattr(os, "fork"), reason="this system does not fork")
def test_processes_that_were_forked_off_submit_under_sessions_of_their_own(
    cluster: FakeCluster, queue: JobQueue
) -> None:
    """As under `gunicorn --preload`. Processes in one session would get each other's job IDs and lose jobs."""
    queue.submit("t", "before")
    told = [in_a_fork(lambda: str(queue.submit("t", "child"))) for _ in range(2)]
    told.append(queue.submit("t", "after"))
    assert len(set(told)) == 3
    assert len(cluster.jobs) == 4
    assert len(cluster.sessions) == 3


def test_whoever_is_refused_again_and_again_begins_no_new_session_each_time(
    cluster: FakeCluster, queue: JobQueue
) -> None:
    def refuse(cluster: FakeCluster, node: int, run: Callable[[], Any]) -> dict[str, Any]:
        run()
        raise Fault.named("full", "no room")

    for _ in range(5):
        cluster.troubles.append(refuse)
        with pytest.raises(Fault, match="no room"):
            queue.submit("t")
    assert len(cluster.sessions) == 1
