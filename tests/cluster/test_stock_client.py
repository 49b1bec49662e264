"""Tests that every method can be called with plain `xmlrpc.client`, as it could be from any other language."""

import json
import secrets
import xmlrpc.client
from typing import Any

import pytest

from glassraft.rpc.faults import Fault
from tests.conftest import MakeCluster
from tests.support.live_cluster import Cluster

LEASE_MS = 30_000


class Stock:
    """A `ServerProxy` for the leader that records which methods were called."""

    def __init__(self, cluster: Cluster) -> None:
        self.leader = cluster.leader()
        self.called: set[str] = set()
        self.address = cluster.config.node(self.leader.id)
        self._proxy = xmlrpc.client.ServerProxy(f"http://{self.address}/RPC2")
        self.session = secrets.token_hex(16)
        self.number = 0

    def __enter__(self) -> "Stock":
        return self

    def __exit__(self, *_: object) -> None:
        self._proxy("close")()

    def call(self, method: str, *params: Any) -> Any:
        self.called.add(method)
        return getattr(self._proxy, method)(*params)

    def numbered(self, method: str, *params: Any) -> Any:
        """Call a method with the session ID and the next request number."""
        self.number += 1
        return self.call(method, self.session, self.number, self.number, *params)

    def take(self, count: int) -> list[tuple[str, int]]:
        """Claim up to `count` jobs and return the ID and the fencing token of each."""
        answer = self.numbered("Take", "w1", '["default"]', count, LEASE_MS, 1000)
        return [(job["id"], job["token"]) for job in json.loads(answer["jobs"])]


def test_every_method_can_be_called(make_cluster: MakeCluster) -> None:
    with Stock(make_cluster(3)) as stock:
        the_queue(stock)
        queues(stock)
        batches_and_filters(stock)
        workers(stock)
        schedules(stock)
        for_watchers(stock)
        as_a_peer(stock)
        as_an_operator(stock)
        for_administrators(stock)
        for method in stock.call("system.listMethods"):
            assert stock.call("system.methodHelp", method)
            assert stock.call("system.methodSignature", method)
        assert set(stock.call("system.listMethods")) == stock.called


def schedules(stock: Stock) -> None:
    wanted = json.dumps({"cron": "0 3 * * *", "zone": "Europe/Berlin", "job": {"task": "t", "queue": "q"}})
    assert json.loads(stock.numbered("SetSchedule", "nightly", wanted)["schedule"])["due_ms"]
    assert stock.numbered("RunSchedule", "nightly")["event"] == "fired"
    assert [each["name"] for each in json.loads(stock.call("ListSchedules", "", False)["schedules"])] == ["nightly"]
    assert json.loads(stock.call("GetSchedule", "nightly", False)["schedule"])["history"][0]["event"] == "fired"
    assert stock.numbered("DropSchedule", "nightly") == {}


def the_queue(stock: Stock) -> None:
    first = stock.numbered("Submit", '{"task": "primes", "args": [1, 10]}')["job"]
    many = json.loads(stock.numbered("SubmitMany", '[{"task": "a"}, {"task": "b"}, {"task": "c"}]')["jobs"])
    leased = stock.take(4)
    assert [job for job, _ in leased] == [first, *many]
    items = json.dumps([[job, token, 0.5, "half"] for job, token in leased])
    assert all(item["ok"] for item in json.loads(stock.call("Extend", "w1", LEASE_MS, items)["jobs"]))
    assert stock.call("Complete", *leased[0], "[2, 3, 5, 7]")["state"] == "succeeded"
    stock.call("CompleteMany", json.dumps([[*leased[1], None]]))
    assert stock.call("Fail", *leased[2], "it broke", "", False)["state"] == "dead"
    assert stock.call("Release", *leased[3], 0)["state"] == "ready"
    assert json.loads(stock.call("Get", first, False)["job"])["state"] == "succeeded"
    assert len(json.loads(stock.call("List", "{}", False)["jobs"])) == 4
    assert json.loads(stock.call("Stats", False)["stats"])
    assert stock.call("Why", first)["conclusion"].startswith("No: it succeeded")
    done = json.loads(stock.call("Wait", json.dumps([first, many[2]]), 1000)["jobs"])
    assert [job["id"] for job in done] == [first]
    for method, state in (("Cancel", "cancelled"), ("Retry", "ready"), ("Cancel", "cancelled")):
        [answer] = json.loads(stock.numbered(method, json.dumps([leased[3][0]]))["jobs"])
        assert answer["state"] == state
    assert stock.numbered("SetQueue", "q", '{"max_running": 3}')["settings"]
    changes = json.dumps([{"job": many[2], "priority": 1}])
    assert not json.loads(stock.numbered("Update", changes)["jobs"])[0]["ok"]
    assert json.loads(stock.numbered("Purge", json.dumps([leased[2][0]]))["jobs"])[0]["ok"]


def queues(stock: Stock) -> None:
    assert json.loads(stock.call("GetQueue", "q")["queue"])["settings"]["max_running"] == 3
    assert stock.numbered("DropQueue", "q") == {}
    settings = json.loads(stock.numbered("SetCluster", '{"max_queues": 50}')["settings"])
    assert settings["max_queues"] == 50
    assert json.loads(stock.call("GetCluster")["cluster"])["settings"]["max_queues"] == 50


def batches_and_filters(stock: Stock) -> None:
    stock.numbered("OpenBatch", "b")
    stock.numbered("Submit", '{"task": "a", "queue": "idle", "batch": "b"}')
    assert json.loads(stock.numbered("CloseBatch", "b")["counts"])["ready"] == 1
    assert json.loads(stock.call("GetBatch", "b")["batch"])["jobs"] == 1
    assert [each["name"] for each in json.loads(stock.call("ListBatches")["batches"])] == ["b"]
    bulk = stock.numbered("Cancel", '{"queue": "idle"}')["bulk"]
    assert json.loads(stock.call("GetBulk", bulk)["bulk"])


def workers(stock: Stock) -> None:
    [seen] = json.loads(stock.call("ListWorkers")["workers"])
    assert seen["worker"] == "w1"
    assert stock.call("QuietWorker", "w1", True)
    assert stock.call("QuietWorker", "w1", False)
    assert stock.call("TellTasks", "w1", '["a", "b"]', "default", "c") == {"others": False, "at_once": True}
    assert stock.call("TellEnd", "w1", "") == {"worker": "w1"}
    for method, more in (("FailMany", ["it broke", "", False]), ("ReleaseMany", [0])):
        [answer] = json.loads(stock.call(method, json.dumps([["c16j00", 1, *more]]))["jobs"])
        assert answer["ok"] is False


def for_watchers(stock: Stock) -> None:
    assert stock.call("Ping")["id"] == stock.leader.id
    assert stock.call("State", 0)["role"] == "leader"
    events = stock.call("Events", 0)
    assert json.loads(events["events"])
    assert events["next"] > 0


def as_an_operator(stock: Stock) -> None:
    """Call the membership and backup methods. The membership changes are invalid, so they have no effect."""
    for method, params, refused in (
        ("AddServer", (stock.leader.id, "127.0.0.1", 1), "already_member"),
        ("AddServer", (9, stock.address.host, stock.address.port), "bad_argument"),
        ("RemoveServer", (9,), "not_member"),
        ("Retire", ("another", "127.0.0.1:1"), "wrong_cluster"),
        ("ReadBackup", ("none", 0), "not_found"),
    ):
        with pytest.raises(xmlrpc.client.Fault) as caught:
            stock.call(method, *params)
        assert caught.value.faultCode == Fault.named(refused, "").code
    backup = stock.call("MakeBackup")["backup"]
    assert stock.call("ReadBackup", backup, 0)


def as_a_peer(stock: Stock) -> None:
    """Call the Raft methods with term 0, which is always stale, so that they have no effect."""
    state = stock.call("State", 0)
    sender = stock.leader.id % 3 + 1
    context = {"id": f"n{sender}-1", "clock": 1, "wallMs": 1, "sender": sender, "round": 1}
    context["cluster"] = state["cluster"]
    assert stock.call("RequestVote", 0, sender, 0, 0, context)["voteGranted"] is False
    assert stock.call("AppendEntries", 0, sender, 0, 0, "[]", 0, context)["success"] is False
    configuration = '{"learners":[],"voters":[1,2,3]}'
    whole = {"snapshot": "s", "size": 1, "sha256": "0" * 64, "configuration": configuration, "configurationIndex": 0}
    chunk = (0, sender, 1, 1, 0, xmlrpc.client.Binary(b"x"), True, context | whole)
    assert stock.call("InstallSnapshot", *chunk)["installed"] is False
    assert stock.call("TimeoutNow", 0, sender, context)["term"] == state["term"]
    assert set(stock.call("Founders")["members"]) == {"1", "2", "3"}
    assert stock.call("State", 0)["role"] == "leader"


def for_administrators(stock: Stock) -> None:
    target = stock.leader.id % 3 + 1
    answer = stock.call("TransferLeadership", target)
    assert answer["leader_id"] == target
    assert answer["term"] > stock.leader.term
    with pytest.raises(xmlrpc.client.Fault, match="does not allow faults"):
        stock.call("SetLinks", "[]", True)


@pytest.mark.parametrize(
    ("method", "params", "fault"),
    [
        ("Nonsense", (), "unknown_method"),
        ("Get", ("no id", False), "bad_argument"),
        ("Submit", ("", 1, 1, '{"task": 5}'), "bad_argument"),
        ("Submit", ("", 1), "bad_argument"),
        ("Ping", ("too", "many"), "bad_argument"),
    ],
)
def test_what_is_wrong_is_a_fault_with_its_code(
    make_cluster: MakeCluster, method: str, params: tuple[Any, ...], fault: str
) -> None:
    with Stock(make_cluster(1)) as stock:
        with pytest.raises(xmlrpc.client.Fault) as caught:
            stock.call(method, *params)
        assert caught.value.faultCode == Fault.named(fault, "").code
        assert stock.call("Ping")["id"] == 1
