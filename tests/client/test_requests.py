"""Tests of the requests that the client sends, and of the arguments that it rejects before sending."""

import json
from collections.abc import Callable
from datetime import UTC, date, datetime, timedelta
from typing import Any

import pytest

from glassraft.client.client import JobQueue
from glassraft.errors import BadArgument
from glassraft.jobqueue import ids
from glassraft.rpc.xmlrpc_faults import Fault
from glassraft.tasks.wire_jobs import job_to_wire
from tests.client.fake_cluster import FakeCluster


def test_submit_sends_options_with_durations_in_milliseconds(cluster: FakeCluster, queue: JobQueue) -> None:
    job = queue.submit(
        "primes",
        1,
        "é\x00\ud800",
        kwargs={"a": [None, True]},
        queue="q",
        priority=5,
        delay=1.5,
        timeout=60,
        max_attempts=3,
        backoff={"base": 0.5, "factor": 2.5, "cap": 60},
        lease=10,
        at=None,
    )
    assert job == ids.format_job_id(ids.make_job_id(1, 0))
    assert [{name: value for name, value in each.items() if value is not None} for each in cluster.jobs] == [
        {
            "task": "primes",
            "args": [1, "é\x00\ud800"],
            "kwargs": {"a": [None, True]},
            "queue": "q",
            "priority": 5,
            "delay_ms": 1500,
            "timeout_ms": 60_000,
            "max_attempts": 3,
            "backoff": {"base_ms": 500, "factor": 2500, "cap_ms": 60_000},
            "lease_ms": 10_000,
        }
    ]


def test_submit_many_splits_jobs_into_several_commands(cluster: FakeCluster, queue: JobQueue) -> None:
    returned = queue.submit_many(("t", [number]) for number in range(2500))
    assert len(set(returned)) == 2500
    assert [job["args"] for job in cluster.jobs] == [[number] for number in range(2500)]
    assert [number for _, number, _ in cluster.commands] == [1, 2, 3]


@pytest.mark.thorough
def test_commands_stay_below_4_mib(cluster: FakeCluster, queue: JobQueue) -> None:
    """This holds even though nested JSON doubles quotes and XML expands markup up to five times."""
    queue.submit_many([("t", ['"<&>' * 20_000]) for _ in range(40)])
    assert len(cluster.jobs) == 40
    for method, params in cluster.calls:
        assert method == "SubmitMany"
        assert len(params[3]) < 4 * 1024 * 1024 / 2
    assert len(cluster.calls) >= 4


def test_submit_many_accepts_dicts_and_tuples(cluster: FakeCluster, queue: JobQueue) -> None:
    queue.submit_many([{"task": "a", "delay": 2}, ("b", [1]), ("c", [1], {"x": 2})])
    assert cluster.jobs == [
        {"task": "a", "delay_ms": 2000},
        {"task": "b", "args": [1]},
        {"task": "c", "args": [1], "kwargs": {"x": 2}},
    ]
    queue.submit("d", backoff={"delays": [0, 1.5]})
    assert cluster.jobs[-1]["backoff"] == {"delays_ms": [0, 1500]}
    assert queue.submit_many([]) == []


@pytest.mark.parametrize(
    ("job", "words"),
    [
        ({"task": "t", "colour": 1}, "unknown job option 'colour'; expected one of task, args"),
        ({"task": "t", "delay": -1}, "number of seconds"),
        ({"task": "t", "delay": "soon"}, "delay: a duration must be a number of seconds"),
        ({"task": "t", "delay": float("nan")}, "number of seconds"),
        ({"task": "t", "delay": True}, "number of seconds"),
        ({"task": "t", "args": [{1: 2}]}, "not a string"),
        ({"task": "t", "args": [float("nan")]}, "not a JSON value"),
        ({"task": "t", "args": [object()]}, "not a JSON value"),
        ({"task": "t", "args": [1, date(2026, 1, 2)]}, "task 't', argument 2: not a JSON value.* date "),
        ({"task": "t", "kwargs": {"day": date(2026, 1, 2)}}, "task 't', parameter 'day': not a JSON value"),
        ({"task": "t", "backoff": {"first": 1}}, "unknown backoff option 'first'"),
        ("primes", "a job must be a dict"),
        (("t",), "a job must be a dict"),
    ],
)
def test_invalid_job_spec_is_rejected_before_sending(
    cluster: FakeCluster, queue: JobQueue, job: Any, words: str
) -> None:
    with pytest.raises(BadArgument, match=words):
        queue.submit_many([("t", []), job])
    assert cluster.calls == []


def test_take_sends_given_and_default_parameters(cluster: FakeCluster, queue: JobQueue) -> None:
    queue.take("w1", ["a", "b"], 5, lease=2.5, wait=0.01)
    method, params = cluster.calls[0]
    assert (method, params[3:8]) == ("Take", ("w1", '["a","b"]', 5, 2500, 10))
    queue.take("w1")
    assert cluster.calls[-1][1][3:8] == ("w1", '["default"]', 1, 30_000, 0)


def test_worker_methods_send_expected_parameters(cluster: FakeCluster, queue: JobQueue) -> None:
    queue.stats()
    cluster.calls.clear()
    assert queue.extend("w", [("a", 1), ("b", 2, 0.5, "half")], lease=10) == [
        "w",
        10_000,
        '[["a",1],["b",2,0.5,"half"]]',
        "{}",
    ]
    assert queue.complete("a", 1, {"x": None}) == "told"
    assert queue.complete_many([("a", 1, "r")], run_times=[0.5]) == [{"ok": True, "state": "told"}]
    assert queue.fail("a", 1, "E", "T", retry=False) == "told"
    assert queue.release("a", 1, 0.5, "why") == "told"
    assert cluster.calls[1:] == [
        ("CompleteMany", ('[["a",1,{"x":null}]]', "null", "null")),
        ("CompleteMany", ('[["a",1,"r"]]', "[500]", "null")),
        ("FailMany", ('[["a",1,"E","T",false]]', "null", "null")),
        ("ReleaseMany", ('[["a",1,500,"why"]]', "null", "null")),
    ]


def test_fail_escapes_control_characters(cluster: FakeCluster, queue: JobQueue) -> None:
    """ANSI colour codes in a traceback must not prevent the failure from being reported."""
    queue.fail("a", 1, "\x1b[31mred\x1b[0m\ud800", "line\r\n\x00")
    assert json.loads(cluster.calls[0][1][0])[0][2:4] == ["\\x1b[31mred\\x1b[0m\\ud800", "line\r\n\\x00"]


def test_jobs_with_positional_dependencies_must_fit_into_one_command(cluster: FakeCluster, queue: JobQueue) -> None:
    chain = [{"task": "t"}, {"task": "t", "after": [0]}]
    assert len(queue.submit_many(chain)) == 2
    with pytest.raises(BadArgument, match="must fit into one command"):
        queue.submit_many([*chain, *[{"task": "t"}] * 1_000])


@pytest.mark.parametrize("method", ["cancel", "retry", "purge"])
def test_cancel_retry_and_purge_handle_single_missing_and_many_jobs(
    cluster: FakeCluster, queue: JobQueue, method: str
) -> None:
    assert getattr(queue, method)("c16j00") == (None if method == "purge" else "cancelled")
    with pytest.raises(Fault, match="no job") as raised:
        getattr(queue, method)("missing")
    assert raised.value.name == "not_found"
    many = [ids.format_job_id(ids.make_job_id(7, n)) for n in range(1_023)]
    assert [response["job"] for response in getattr(queue, f"{method}_many")(many)] == many
    assert [number for _, number, _ in cluster.commands] == [1, 2, 3, 4]


def test_update_sends_delay_in_milliseconds(cluster: FakeCluster, queue: JobQueue) -> None:
    assert queue.update("c16j00", priority=3, delay=1.5, args=(1,)) == "cancelled"
    sent = json.loads(cluster.calls[-1][1][3])
    assert sent == [{"job": "c16j00", "priority": 3, "delay_ms": 1_500, "args": [1]}]


def test_set_queue_sends_rate_in_milliseconds(cluster: FakeCluster, queue: JobQueue) -> None:
    wanted = {"paused": False, "max_running": None, "rate": [100, 60_000]}
    assert queue.set_queue("q", paused=False, max_running=None, rate=(100, 60)) == wanted


def test_set_schedule_sends_durations_in_milliseconds(cluster: FakeCluster, queue: JobQueue) -> None:
    response = queue.schedules.set(
        "s", "report", 1, kwargs={"a": 2}, cron="0 3 * * *", zone="Asia/Tokyo", overlap="allow", delay=2.5
    )
    assert response == {"version": 7, "due_ms": 8}
    job = {"args": [1], "delay_ms": 2_500, "kwargs": {"a": 2}, "task": "report"}
    name, wanted = cluster.calls[-1][1][3:]
    expected = {"cron": "0 3 * * *", "zone": "Asia/Tokyo", "overlap": "allow", "job": job}
    assert (name, json.loads(wanted)) == ("s", expected)
    queue.schedules.set("s", "ping", every=1.5, catch_up="none")
    assert json.loads(cluster.calls[-1][1][4])["every_ms"] == 1_500


def test_schedules_are_run_listed_and_dropped(cluster: FakeCluster, queue: JobQueue) -> None:
    assert queue.schedules.run("s") == {"event": "skipped", "job": "", "reason": "busy"}
    queue.schedules.drop("s")
    assert cluster.calls[-1][1][3:] == ("s",)
    assert [each["name"] for each in queue.schedules.list()] == ["a", "b"]
    assert queue.schedules.get("a")["name"] == "a"
    with pytest.raises(Fault, match="no schedule"):
        queue.schedules.get("missing")


def test_retry_sends_number_of_attempts(cluster: FakeCluster, queue: JobQueue) -> None:
    queue.retry("c16j00", attempts=3)
    assert cluster.calls[-1][1][3:] == ('["c16j00"]', 3, True)


def test_client_reads_node_addresses_from_config_file(cluster: FakeCluster, tmp_path: Any) -> None:
    path = tmp_path / "config.json"
    nodes = [{"id": n + 1, "host": host, "port": port} for n, (host, port) in enumerate(cluster.addresses)]
    path.write_text(json.dumps({"nodes": nodes}))
    for queue in (JobQueue.from_config(path), JobQueue(path), JobQueue(str(path), timeout_s=5)):
        with queue:
            queue.submit("t")
    assert len(cluster.jobs) == 3


@pytest.mark.parametrize(
    ("call", "match"),
    [
        (lambda queue: queue.submit(print, 1), "is not a task: decorate the function with @task"),
        (lambda queue: queue.submit("t", backoff=5), "backoff must be a dict"),
        (lambda queue: queue.submit("t", at=timedelta(hours=1)), "or a datetime, not datetime.timedelta"),
        (lambda queue: queue.submit("t", delay=datetime.now()), "or a timedelta, not datetime.datetime"),
        (
            lambda queue: queue.submit("t", at=datetime.min),
            "at: 0001-01-01 00:00:00 cannot be converted to a timestamp",
        ),
        (lambda queue: queue.set_queue("mail", rate="100/60"), r"rate must be \(starts, seconds\)"),
        (lambda queue: JobQueue([("n1", "7401")]), "a node's address must be"),
    ],
)
def test_argument_of_wrong_type_is_rejected_with_expected_type(
    queue: JobQueue, call: Callable[[JobQueue], object], match: str
) -> None:
    with pytest.raises(BadArgument, match=match):
        call(queue)


def test_timedelta_and_datetime_are_converted_to_milliseconds() -> None:
    deadline = datetime(2026, 12, 24, 18, tzinfo=UTC)
    wire = job_to_wire({"task": "t", "delay": timedelta(minutes=2), "deadline": deadline})
    assert (wire["delay_ms"], wire["deadline_ms"]) == (120_000, 1_798_135_200_000)


@pytest.mark.parametrize(
    "nodes", ["n1:7401,n2:7402", ["n1:7401", "n2:7402"], [("n1", 7401), ("n2", 7402)], [["n1", 7401], "n2:7402"]]
)
def test_nodes_are_accepted_as_string_list_or_environment_variable(nodes: Any, monkeypatch: pytest.MonkeyPatch) -> None:
    expected = (("n1", 7401), ("n2", 7402))
    assert JobQueue(nodes).nodes == expected
    monkeypatch.setenv("GLASSRAFT_CLUSTER", "n1:7401,n2:7402")
    assert JobQueue().nodes == expected


@pytest.mark.parametrize("wanted", [{"since": 20280101}, {"before": 202001011200}])
def test_bulk_operation_rejects_a_date_written_as_an_integer(wanted: dict[str, int]) -> None:
    """As seconds since 1970, either bound would select every job."""
    with JobQueue.embedded() as queue:
        job = queue.submit("task")
        with pytest.raises(BadArgument, match="would be read as seconds since 1970"):
            queue.cancel_where(**wanted)
        assert job.state == "ready"
