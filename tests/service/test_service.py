"""Tests of the service methods: argument validation, commands, reads and responses, called without an RPC server."""

import json
import threading
import time
from typing import Any

import pytest

from glassraft.errors import BadArgument
from glassraft.jobqueue import ids
from glassraft.jobqueue.machine.versions import V2
from glassraft.jobqueue.validators import TooLarge
from glassraft.raft.messages import AppendEntries, AppendEntriesReply, LogPosition
from glassraft.replica.inputs import DeadlineReached, MessageLost, MessageMetadata, NotServed
from glassraft.replica.link_faults import LinkFaults
from glassraft.replica.peers import PeerNetwork
from glassraft.rpc.faults import Fault
from glassraft.rpc.raft_codec import MessageContext, encode_request
from glassraft.service import queue_reads, responses
from glassraft.service import service as services
from tests.replica.fakes import opening, submission
from tests.service.service_harness import CLUSTER, JOB, SESSION, Client, Desk, named
from tests.support.live_cluster import eventually


@pytest.fixture
def follower() -> Desk:
    """A follower of n2 in a three-node cluster, with a stopped clock."""
    desk = Desk(3)
    desk.bench.turn(desk.bench.arrives(AppendEntries(2, 1, 1, LogPosition(0, 0), (opening(1, 1),), 1, 1)))
    return desk


@pytest.fixture
def led() -> Desk:
    """The leader of a three-node cluster, with a stopped clock and followers that never respond."""
    desk = Desk(3)
    desk.bench.become_leader()
    return desk


# Commands


def test_a_job_from_its_submission_to_its_end(lone: Desk) -> None:
    job = lone.call("Submit", SESSION, 1, 1, JOB)["job"]
    again = lone.call("Submit", SESSION, 1, 1, JOB)["job"]
    assert again == job
    more = json.loads(lone.call("SubmitMany", SESSION, 2, 2, f"[{JOB}, {JOB}]")["jobs"])
    assert len({job, *more}) == 3
    leased = json.loads(lone.call("Take", SESSION, 3, 3, "w1", '["default"]', 2, 30_000, 0)["jobs"])
    assert [item["id"] for item in leased] == [job, more[0]]
    items = [[item["id"], item["token"]] for item in leased]
    assert all(item["ok"] for item in json.loads(lone.call("Extend", "w1", 30_000, json.dumps(items))["jobs"]))
    assert lone.call("Complete", *items[0], "[1]") == {"state": "succeeded"}
    assert lone.call("Complete", *items[0], "[1]") == {"state": "succeeded"}, "asking again gets the first answer"
    assert lone.call("Fail", *items[1], "broke", "", False) == {"state": "dead"}
    with named("stale_token"):
        lone.call("Complete", *items[1], "[1]")
    assert json.loads(lone.call("Get", job)["job"])["result"] == [1]
    assert json.loads(lone.call("Stats")["stats"])["queues"]["default"]["succeeded"] == 1
    assert [job["state"] for job in json.loads(lone.call("List", '{"state": "dead"}')["jobs"])] == ["dead"]


def test_jobs_are_cancelled_retried_and_purged(lone: Desk) -> None:
    job = lone.call("Submit", SESSION, 1, 1, JOB)["job"]
    for number, method, more, state in (
        (2, "Cancel", (), "cancelled"),
        (3, "Retry", (2,), "ready"),
        (4, "Cancel", (), "cancelled"),
        (5, "Retry", (), "ready"),
        (6, "Cancel", (), "cancelled"),
        (7, "Purge", (), ""),
    ):
        answer = lone.call(method, SESSION, number, number, json.dumps([job]), *more)
        assert json.loads(answer["jobs"]) == [{"job": job, "ok": True, "state": state}]
    with named("not_found"):
        lone.call("Get", job)


@pytest.mark.parametrize(
    ("method", "asked"), [("Purge", {"batch": "night"}), ("Retry", {"batch": "night"}), ("SetCluster", {"paused": 1})]
)
def test_what_older_nodes_would_do_otherwise_waits_until_all_are_updated(
    lone: Desk, monkeypatch: pytest.MonkeyPatch, method: str, asked: dict[str, Any]
) -> None:
    """Nodes of release ef30842 ignore `batch` in a filter, so they would purge all jobs."""
    monkeypatch.setattr(lone.bench.queue.machine._store, "machine_version", V2)
    with named("not_yet"):
        lone.call(method, SESSION, 1, 1, json.dumps(asked))
    monkeypatch.undo()
    lone.call(method, SESSION, 1, 1, json.dumps(asked))


def test_a_chain_and_what_a_completion_hands_on(lone: Desk) -> None:
    chain = json.dumps([{"task": "a"}, {"task": "b", "after": [0]}])
    first, second = json.loads(lone.call("SubmitMany", SESSION, 1, 1, chain)["jobs"])
    [job] = json.loads(lone.call("Take", SESSION, 2, 2, "w1", '["default"]', 9, 30_000, 0)["jobs"])
    assert job["id"] == first
    assert lone.call("Complete", first, job["token"], "1", '[{"task": "c"}]') == {"state": "succeeded"}
    eventually(lambda: json.loads(lone.call("Get", second)["job"])["state"] == "ready")
    assert json.loads(lone.call("Stats")["stats"])["states"]["ready"] == 2
    with named("not_found"):
        lone.call("Submit", SESSION, 3, 3, '{"task": "t", "after": ["c16j00"]}')


def test_a_paused_queue_s_worker_waits_until_it_goes_on(lone: Desk) -> None:
    lone.call("SetQueue", SESSION, 1, 1, "default", '{"paused": true}')
    job = lone.call("Submit", SESSION, 2, 2, JOB)["job"]
    assert lone.call("Take", "", 1, 1, "w1", '["default"]', 1, 30_000, 0) == {"jobs": "[]"}
    answer = lone.call("SetQueue", SESSION, 3, 3, "default", '{"paused": false, "rate": [1, 60000]}')
    limits = {"max_running": None, "rate": [1, 60_000], "partition_max_running": None, "partition_rate": None}
    assert json.loads(answer["settings"]) == {"paused": False, "fair": False, **limits}
    [leased] = json.loads(lone.call("Take", "", 1, 1, "w1", '["default"]', 1, 30_000, 0)["jobs"])
    assert leased["id"] == job


def test_a_schedule_fires_and_can_be_run_and_dropped(lone: Desk) -> None:
    wanted = {"every_ms": 1_000, "overlap": "allow", "job": {"task": "t", "args": [1]}}
    answer = lone.call("SetSchedule", SESSION, 1, 1, "s", json.dumps(wanted))
    assert set(json.loads(answer["schedule"])) == {"version", "due_ms"}
    assert lone.call("SetSchedule", SESSION, 1, 1, "s", json.dumps(wanted)) == answer
    run = lone.call("RunSchedule", SESSION, 2, 2, "s")
    assert (run["event"], run["reason"]) == ("fired", "")
    eventually(lambda: len(json.loads(lone.call("GetSchedule", "s")["schedule"])["history"]) >= 3)
    shown = json.loads(lone.call("GetSchedule", "s")["schedule"])
    assert (shown["every_ms"], shown["job"]["args"]) == (1_000, [1])
    assert [row["event"] for row in shown["history"]][:3] == ["fired"] * 3
    due = [row["due_ms"] for row in shown["history"][1:3]]
    assert due[1] - due[0] == 1_000
    assert json.loads(lone.call("Get", run["job"])["job"])["task"] == "t"
    line = {"cron": "0 4 * * mon", "zone": "Europe/Berlin", "job": {"task": "t"}}
    lone.call("SetSchedule", SESSION, 3, 3, "weekly", json.dumps(line))
    listed = json.loads(lone.call("ListSchedules")["schedules"])
    assert [(each["name"], each.get("zone")) for each in listed] == [("s", None), ("weekly", "Europe/Berlin")]
    assert lone.call("DropSchedule", SESSION, 4, 4, "s") == {}
    for method in ("DropSchedule", "RunSchedule"):
        with named("not_found"):
            lone.call(method, "", 0, 0, "s")
    with named("not_found"):
        lone.call("GetSchedule", "s")


def test_a_rate_serves_a_waiting_worker_in_time(lone: Desk) -> None:
    lone.call("SetQueue", SESSION, 1, 1, "default", '{"rate": [1, 200]}')
    lone.call("SubmitMany", SESSION, 2, 2, f"[{JOB}, {JOB}]")
    for _ in range(2):
        assert lone.call("Take", "", 1, 1, "w1", '["default"]', 2, 30_000, 10_000) != {"jobs": "[]"}


def test_a_partition_s_rate_serves_a_waiting_worker_in_time(lone: Desk) -> None:
    lone.call("SetQueue", SESSION, 1, 1, "default", '{"partition_rate": [1, 200]}')
    ada = '{"task": "t", "partition": "ada"}'
    lone.call("SubmitMany", SESSION, 2, 2, f"[{ada}, {ada}]")
    for _ in range(2):
        assert lone.call("Take", "", 1, 1, "w1", '["default"]', 2, 30_000, 10_000) != {"jobs": "[]"}


def test_weighted_queues_and_dropping_one(lone: Desk) -> None:
    lone.call("SubmitMany", SESSION, 1, 1, '[{"task": "t", "queue": "a"}, {"task": "t", "queue": "b"}]')
    taken = json.loads(lone.call("Take", "", 1, 1, "w1", '{"a": 3, "b": 1}', 2, 30_000, 0)["jobs"])
    assert sorted(job["queue"] for job in taken) == ["a", "b"]
    with named("not_empty"):
        lone.call("DropQueue", SESSION, 2, 2, "a")
    shown = json.loads(lone.call("GetQueue", "a")["queue"])
    assert shown["jobs"] == {"running": 1, "submitted": 1}
    lone.call("SetQueue", SESSION, 3, 3, "c", '{"fair": true}')
    assert lone.call("DropQueue", SESSION, 4, 4, "c") == {}
    with named("not_found"):
        lone.call("GetQueue", "c")


def test_a_key_that_is_held_is_told(lone: Desk) -> None:
    keyed = '{"task": "t", "key": "k"}'
    job = lone.call("Submit", SESSION, 1, 1, keyed)["job"]
    answer = lone.call("Submit", SESSION, 2, 2, keyed)
    assert (answer["job"], answer["how"]) == (job, "existing")
    many = lone.call("SubmitMany", SESSION, 3, 3, f"[{JOB}, {keyed}]")
    assert json.loads(many["how"]) == ["new", "existing"]
    with named("key_held"):
        lone.call("Submit", SESSION, 4, 4, '{"task": "t", "key": "k", "on_conflict": "refuse"}')
    changes = json.dumps([{"job": job, "priority": 7}])
    assert json.loads(lone.call("Update", SESSION, 5, 5, changes)["jobs"])[0]["ok"]
    assert json.loads(lone.call("Get", job)["job"])["priority"] == 7


def test_a_taken_job_comes_with_what_it_needs(lone: Desk) -> None:
    lone.call("Submit", "", 1, 1, '{"task": "add", "args": [1, 2], "kwargs": {"x": null}, "timeout_ms": 5000}')
    [job] = json.loads(lone.call("Take", "", 1, 1, "w1", '["default"]', 1, 30_000, 0)["jobs"])
    wanted = {"task": "add", "args": [1, 2], "kwargs": {"x": None}, "timeout_ms": 5000, "attempt": 1}
    assert wanted.items() <= job.items()


def test_a_take_that_finds_nothing_is_answered_when_its_wait_is_over(lone: Desk) -> None:
    assert lone.call("Take", "", 1, 1, "w1", '["default"]', 1, 30_000, 30) == {"jobs": "[]"}


@pytest.mark.parametrize(
    ("method", "params"),
    [
        ("Submit", ("", 1, 1, "{")),
        ("Submit", ("", 1, 1, "[]")),
        ("Submit", ("no session", 1, 1, JOB)),
        ("Submit", (SESSION, 1, 2, JOB)),
        ("SubmitMany", ("", 1, 1, "[]")),
        ("Take", ("", 1, 1, "", '["default"]', 1, 30_000, 0)),
        ("Take", ("", 1, 1, "w1", '"default"', 1, 30_000, 0)),
        ("Complete", ("nonsense", 1, "1")),
        ("Complete", (ids.to_text(2048), 1, "{")),
        ("Cancel", ("", 1, 1, "[]")),
        ("Retry", ("", 1, 1, '["c16j00"]', 10_001)),
        ("Purge", ("", 1, 1, '"c16j00"')),
        ("SetQueue", ("", 1, 1, "q", '{"rate": 5}')),
        ("SetSchedule", ("", 1, 1, "s", '{"every_ms": 5}')),
        ("SetSchedule", ("", 1, 1, "s", "[]")),
        ("SetSchedule", ("", 1, 1, "s", '{"cron": "* * * * *", "zone": "Nowhere", "job": {"task": "t"}}')),
        ("Wait", ("[]", 0)),
        ("Wait", ('["nonsense"]', 0)),
        ("Get", ("nonsense",)),
        ("List", ('{"colour": "red"}',)),
        ("List", ('{"limit": 0}',)),
    ],
)
def test_what_is_wrong_never_reaches_the_log(lone: Desk, method: str, params: tuple[Any, ...]) -> None:
    before = lone.bench.server.log.last_index
    with pytest.raises((BadArgument, Fault)):
        lone.call(method, *params)
    assert lone.bench.server.log.last_index == before
    assert lone.answers()[-1] == (method, "bad_argument")


def test_a_payload_that_is_too_large_is_told_so(lone: Desk) -> None:
    with pytest.raises(TooLarge, match="the limit is 262,144"):
        lone.call("Submit", "", 1, 1, json.dumps({"task": "x", "args": ["x" * 300_000]}))
    assert lone.answers() == [("Submit", "too_large")]


def test_each_answer_is_recorded_with_its_outcome(lone: Desk) -> None:
    lone.call("Submit", "", 1, 1, JOB)
    with named("not_found"):
        lone.call("Get", ids.to_text(1024 * 999))
    eventually(lambda: lone.answers() == [("Submit", "ok"), ("Get", "not_found")])


@pytest.mark.parametrize("error", [OSError("gone"), ValueError("a bug")])
def test_an_answer_that_cannot_be_sent_ends_no_node(lone: Desk, error: Exception) -> None:
    """The response is sent during an iteration of the Ready loop, on whichever thread runs the loop."""
    refusing = Client(lone.service)
    refusing.error = error
    assert refusing.call("Submit", "", 1, 1, JOB)
    assert lone.call("Submit", "", 1, 1, JOB)
    assert not lone.failures


def test_an_answer_that_cannot_be_made_is_its_callers_error(lone: Desk, monkeypatch: pytest.MonkeyPatch) -> None:
    """The response is built in the Ready loop, where an uncaught exception would stop the node."""

    def breaks(*_: object) -> None:
        raise KeyError("a bug")

    monkeypatch.setattr(responses, "canonical_unchecked", breaks)
    with pytest.raises(KeyError, match="a bug"):
        lone.call("SubmitMany", "", 1, 1, f"[{JOB}]")
    assert not lone.failures
    eventually(lambda: lone.answers() == [("SubmitMany", "internal")])


def test_a_peers_reply_that_cannot_be_sent_ends_no_node(follower: Desk) -> None:
    follower.bench.replica.network = PeerNetwork(lambda id, address: pytest.fail("it meets nobody"), LinkFaults())
    follower.client.error = ValueError("a bug")
    append(follower, context=context())
    assert not follower.failures
    follower.client.error = None
    assert append(follower, context=context())["success"] is True


# Nodes that cannot serve a request


def test_a_follower_names_the_leader(follower: Desk) -> None:
    for method, params in (
        ("Submit", ("", 1, 1, JOB)),
        ("Take", ("", 1, 1, "w1", '["default"]', 1, 30_000, 0)),
        ("Get", (ids.to_text(2048),)),
        ("Stats", ()),
        ("Wait", (f'["{ids.to_text(2048)}"]', 0)),
    ):
        with pytest.raises(Fault, match=r"n1 does not lead; ask n2 at 127\.0\.0\.1:7402") as refused:
            follower.call(method, *params)
        assert refused.value.name == "not_leader"
        assert {"leader_id": 2, "host": "127.0.0.1", "port": 7402}.items() <= refused.value.detail.items()


def test_a_node_that_knows_no_leader_says_so() -> None:
    with pytest.raises(Fault, match="no leader is known yet") as refused:
        Desk(3).call("Submit", "", 1, 1, JOB)
    assert refused.value.detail["leader_id"] == 0


def test_a_follower_reads_stale_and_says_how_old(follower: Desk) -> None:
    follower.bench.pass_time(0.25)
    entries = (submission(2, 1), submission(3, 1))
    follower.bench.turn(follower.bench.arrives(AppendEntries(2, 1, 1, LogPosition(1, 1), entries, 3, 2)))
    follower.bench.queue.commit()
    replica = follower.bench.replica
    assert replica.caught_up_at == follower.bench.clock.monotonic()
    replica.caught_up_at = time.monotonic() - 5.0
    found = follower.call("List", "{}", True)
    assert len(json.loads(found["jobs"])) == 2
    assert 5_000 <= found["stale_ms"] < 60_000


@pytest.mark.parametrize(
    ("why", "fault"),
    [
        ("not_leader", "not_leader"),
        ("transferring", "not_leader"),
        ("full", "full"),
        ("deposed", "outcome_unknown"),
        ("no_quorum", "outcome_unknown"),
        ("shutting_down", "shutting_down"),
    ],
)
def test_what_became_of_a_command_is_told_by_its_fault(follower: Desk, why: str, fault: str) -> None:
    assert follower.service._backend.not_served_fault(NotServed(why)).name == fault


def test_a_read_without_a_majority_is_told_and_nothing_is_in_doubt(led: Desk) -> None:
    """The leader's clock is stopped, so the test advances it while the reader waits."""
    faults: list[Fault] = []

    def read() -> None:
        try:
            led.call("Stats")
        except Fault as fault:
            faults.append(fault)

    reader = threading.Thread(target=read)
    reader.start()
    eventually(lambda: led.bench.server.reads.pending)
    led.bench.pass_time(10)
    led.driver.enqueue(DeadlineReached())
    reader.join(20)
    assert [fault.name for fault in faults] == ["no_quorum"]
    assert "2 of 3 nodes are needed" in str(faults[0])


def test_after_a_shut_down_everybody_is_told_at_once(lone: Desk) -> None:
    lone.driver.shut_down()
    with named("shutting_down"):
        lone.call("Submit", "", 1, 1, JOB)
    with named("shutting_down"):
        lone.call("Take", "", 1, 1, "w1", '["default"]', 1, 30_000, 10_000)


# Waiting for jobs


def complete(lone: Desk, count: int = 1) -> None:
    """Claim and complete `count` jobs, as a worker would."""
    taken = json.loads(lone.call("Take", "", 1, 1, "w1", '["default"]', count, 30_000, 0)["jobs"])
    for job in taken:
        lone.call("Complete", job["id"], job["token"], "7")


def test_wait_answers_at_once_where_a_job_is_finished_already(lone: Desk) -> None:
    job = lone.call("Submit", "", 1, 1, JOB)["job"]
    complete(lone)
    other = lone.call("Submit", "", 1, 1, JOB)["job"]
    [done] = json.loads(lone.call("Wait", json.dumps([other, job]), 60_000)["jobs"])
    assert done == {"id": job, "state": "succeeded", "result": 7}


def test_wait_answers_as_soon_as_one_is_done(lone: Desk) -> None:
    jobs = [lone.call("Submit", "", 1, 1, JOB)["job"] for _ in range(3)]
    answers: list[Any] = []
    client = Client(lone.service)
    waiting = threading.Thread(target=lambda: answers.append(client.call("Wait", json.dumps(jobs), 60_000)))
    waiting.start()
    eventually(lambda: lone.bench.finished._events_by_job)
    complete(lone)
    waiting.join(20)
    assert [job["id"] for job in json.loads(answers[0]["jobs"])] == jobs[:1]


def test_wait_answers_with_no_more_than_fits(lone: Desk, monkeypatch: pytest.MonkeyPatch) -> None:
    """The results of 1,000 jobs could take hundreds of megabytes, so the client calls again for the remainder."""
    monkeypatch.setattr(queue_reads, "MAX_PAGE_BYTES", 100)
    jobs = [lone.call("Submit", "", 1, 1, JOB)["job"] for _ in range(10)]
    complete(lone, 10)
    waiting = list(jobs)
    answers = 0
    while waiting:
        done = [job["id"] for job in json.loads(lone.call("Wait", json.dumps(waiting), 60_000)["jobs"])]
        assert 1 <= len(done) <= 3
        waiting = [job for job in waiting if job not in done]
        answers += 1
    assert answers > 3


def test_wait_ends_with_nothing_when_its_time_is_over(lone: Desk) -> None:
    job = lone.call("Submit", "", 1, 1, JOB)["job"]
    assert lone.call("Wait", json.dumps([job]), 20) == {"jobs": "[]"}


def test_wait_for_a_job_that_is_not_there_is_told(lone: Desk) -> None:
    with named("not_found"):
        lone.call("Wait", json.dumps([ids.to_text(1024 * 999)]), 60_000)


def test_wait_is_over_when_its_client_is_gone(lone: Desk) -> None:
    job = lone.call("Submit", "", 1, 1, JOB)["job"]
    lone.client.alive = False
    assert lone.call("Wait", json.dumps([job]), 60_000) == {"jobs": "[]"}


# Peers


def context(**other: Any) -> MessageContext:
    fields: dict[str, Any] = {"id": "n2-1", "clock": 1, "wall_ms": 1, "sender": 2, "cluster": CLUSTER}
    return MessageContext(**{**fields, **other})


def append(desk: Desk, *, context: MessageContext, sender: int = 2) -> Any:
    message = AppendEntries(sender, 1, 1, LogPosition(1, 1), (), 1, 2)
    method, params = encode_request(message, context)
    return desk.call(method, *params)


def test_another_clusters_message_is_refused(follower: Desk) -> None:
    with named("wrong_cluster"):
        append(follower, context=context(cluster="other"))


def test_over_a_cut_link_nothing_is_taken(follower: Desk) -> None:
    with named("unauthorised"):
        follower.call("SetLinks", "[2]", True)
    follower.service._backend.links.allow_faults = True
    for wrong in ("{}", "[1]", '["2"]', "[true]"):
        with pytest.raises(BadArgument, match="other nodes' ids"):
            follower.call("SetLinks", wrong, True)
    assert follower.call("SetLinks", "[2,3]", True)["cut"] == "[2,3]"
    with named("cut_off"):
        append(follower, context=context())
    cut = {"cut": "[3]", "ways": "[[1,3,0,100],[3,1,0,100]]"}
    assert follower.call("SetLinks", "[2]", False) == cut
    with named("wrong_cluster"):  # the message passes the link again and is validated
        append(follower, context=context(cluster="other"))
    follower.bench.writer.flush()
    events = map(json.loads, follower.bench.writer.since(0, 10_000)[0])
    assert [event["cut"] for event in events if event["event"] == "links"] == [[2, 3], [3]]


def test_over_a_link_that_is_cut_one_way_the_other_way_passes(follower: Desk) -> None:
    follower.service._backend.links.allow_faults = True
    to = follower.call("SetLinks", "[2]", True, "to")
    assert to == {"cut": "[]", "ways": "[[1,2,0,100]]"}
    brought: list[Any] = []
    follower.service._backend.enqueue = brought.append  # type: ignore[method-assign]
    reply, origin = AppendEntriesReply(1, 2, 1, True, 1), MessageMetadata("n1-7", 1, 1)
    calls = follower.service.raft_methods
    _, params = encode_request(AppendEntries(2, 1, 1, LogPosition(1, 1), (), 1, 2), context())
    answer, start = calls.append_entries(*params)  # it is taken, and its answer kept back
    start()
    brought.pop().respond(reply, origin)
    with named("cut_off"):
        answer.result(0)
    assert brought == [MessageLost(reply, "n1-7", "cut off")]
    follower.call("SetLinks", "[2]", False, "to")
    answer, start = calls.append_entries(*params)
    start()
    brought.pop().respond(reply, origin)
    assert answer.result(0)["success"] is True
    follower.call("SetLinks", "[2]", True, "from")
    with named("cut_off"):
        calls.append_entries(*params)


@pytest.mark.parametrize(
    ("wrong", "why"),
    [
        (("up", 0, 0), "direction must be one of to, from, both, not 'up'"),
        (("to", -1, 0), "delay_ms must be 0 to 10000, not -1"),
        (("to", 10_001, 0), "delay_ms must be 0 to 10000, not 10001"),
        (("to", 0, 101), "loss must be 0 to 100, of a hundred messages, not 101"),
    ],
)
def test_wrong_faults_are_refused(follower: Desk, wrong: tuple[str, int, int], why: str) -> None:
    follower.service._backend.links.allow_faults = True
    with pytest.raises(BadArgument, match=why):
        follower.call("SetLinks", "[2]", False, *wrong)
    assert follower.call("SetLinks", "[]", True)["ways"] == "[]"


@pytest.mark.parametrize(("sender", "why"), [(1, "n1 is no peer of n1"), (0, "must be a node's id")])
def test_a_message_from_nobody_is_refused(follower: Desk, sender: int, why: str) -> None:
    with pytest.raises((Fault, BadArgument), match=why):
        append(follower, context=context(sender=sender), sender=sender)


# Inspection


def test_state_shows_one_moment_and_whether_anything_changed(lone: Desk) -> None:
    state = lone.call("State")
    assert (state["role"], state["last_applied"], state["cluster"]) == ("leader", 1, CLUSTER)
    assert state["changed"] is True
    assert lone.call("State", 10**9)["changed"] is False


def test_ping_answers_without_the_driver(lone: Desk) -> None:
    with lone.driver._loop_lock:
        assert lone.call("Ping")["role"] == "leader"


def test_events_are_given_in_bounded_pieces(lone: Desk, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(services, "MAX_PAGE_BYTES", 500)
    for _ in range(10):
        lone.call("Submit", "", 1, 1, JOB)
    lone.bench.writer.flush()
    since, pieces, seen = 0, 0, []
    while True:
        answer = lone.call("Events", since)
        events = json.loads(answer["events"])
        if not events or pieces > 200:
            break
        seen += [event["seq"] for event in events]
        since, pieces = answer["next"], pieces + 1
    assert seen == list(range(seen[0], seen[0] + len(seen)))
    assert pieces > 5
