"""Tests that every method can be called with plain `xmlrpc.client`, as it could be from any other language."""

import json
import xmlrpc.client

import pytest

from glassraft.rpc.xmlrpc_faults import Fault
from tests.cluster.stdlib_client import LEASE_MS, StdlibClient
from tests.conftest import MakeCluster

pytestmark = pytest.mark.thorough


def test_every_method_can_be_called(make_cluster: MakeCluster) -> None:
    with StdlibClient(make_cluster(3)) as client:
        call_job_methods(client)
        call_settings_methods(client)
        call_batch_and_bulk_methods(client)
        call_worker_methods(client)
        call_schedule_methods(client)
        call_declaration_methods(client)
        call_inspection_methods(client)
        call_raft_methods(client)
        call_membership_and_backup_methods(client)
        call_transfer_and_link_methods(client)
        for method in client.call("system.listMethods"):
            assert client.call("system.methodHelp", method)
            assert client.call("system.methodSignature", method)
        assert set(client.call("system.listMethods")) == client.called


def call_schedule_methods(client: StdlibClient) -> None:
    wanted = json.dumps({"cron": "0 3 * * *", "zone": "Europe/Berlin", "job": {"task": "t", "queue": "q"}})
    assert json.loads(client.call_in_session("SetSchedule", "nightly", wanted)["schedule"])["due_ms"]
    assert client.call_in_session("RunSchedule", "nightly")["event"] == "fired"
    assert [each["name"] for each in json.loads(client.call("ListSchedules", "", False)["schedules"])] == ["nightly"]
    assert json.loads(client.call("GetSchedule", "nightly", False)["schedule"])["history"][0]["event"] == "fired"
    assert client.call_in_session("DropSchedule", "nightly") == {}


def call_declaration_methods(client: StdlibClient) -> None:
    declared = json.dumps([["shop", "srv.shop", {"ship": {"queue": "mail"}}]])
    client.call("TellModules", "shipper", '["mail"]', "[]", 0.0, '{"life": "1"}', declared)
    listed = json.loads(client.call("ListDeclarations", "", False)["declarations"])
    assert listed == [{"task": "ship", "module": "shop", "queue": "mail"}]
    client.call("TellEnd", "shipper", "1")
    assert client.call_in_session("DropDeclaration", "ship", "mail") == {}


def call_job_methods(client: StdlibClient) -> None:
    first = client.call_in_session("Submit", '{"task": "primes", "args": [1, 10]}')["job"]
    many = json.loads(client.call_in_session("SubmitMany", '[{"task": "a"}, {"task": "b"}, {"task": "c"}]')["jobs"])
    leased = client.take(4)
    assert [job for job, _ in leased] == [first, *many]
    items = json.dumps([[job, token, 0.5, "half"] for job, token in leased])
    assert all(item["ok"] for item in json.loads(client.call("Extend", "w1", LEASE_MS, items)["jobs"]))
    assert client.call("Complete", *leased[0], "[2, 3, 5, 7]")["state"] == "succeeded"
    client.call("CompleteMany", json.dumps([[*leased[1], None]]))
    assert client.call("Fail", *leased[2], "it broke", "", False)["state"] == "dead"
    assert client.call("Release", *leased[3], 0)["state"] == "ready"
    assert json.loads(client.call("Get", first, False)["job"])["state"] == "succeeded"
    assert len(json.loads(client.call("List", "{}", False)["jobs"])) == 4
    assert json.loads(client.call("Stats", False)["stats"])
    assert client.call("Why", first)["conclusion"].startswith("No: it succeeded")
    done = json.loads(client.call("Wait", json.dumps([first, many[2]]), 1000)["jobs"])
    assert [job["id"] for job in done] == [first]
    for method, state in (("Cancel", "cancelled"), ("Retry", "ready"), ("Cancel", "cancelled")):
        [response] = json.loads(client.call_in_session(method, json.dumps([leased[3][0]]))["jobs"])
        assert response["state"] == state
    assert client.call_in_session("SetQueue", "q", '{"max_running": 3}')["settings"]
    changes = json.dumps([{"job": many[2], "priority": 1}])
    assert not json.loads(client.call_in_session("Update", changes)["jobs"])[0]["ok"]
    assert json.loads(client.call_in_session("Purge", json.dumps([leased[2][0]]))["jobs"])[0]["ok"]


def call_settings_methods(client: StdlibClient) -> None:
    assert json.loads(client.call("TaskStats")["stats"])["tasks"]
    assert json.loads(client.call("GetQueue", "q")["queue"])["settings"]["max_running"] == 3
    assert client.call_in_session("DropQueue", "q") == {}
    settings = json.loads(client.call_in_session("SetCluster", '{"max_queues": 50}')["settings"])
    assert settings["max_queues"] == 50
    assert json.loads(client.call("GetCluster")["cluster"])["settings"]["max_queues"] == 50


def call_batch_and_bulk_methods(client: StdlibClient) -> None:
    client.call_in_session("OpenBatch", "b")
    client.call_in_session("Submit", '{"task": "a", "queue": "idle", "batch": "b"}')
    assert json.loads(client.call_in_session("CloseBatch", "b")["counts"])["ready"] == 1
    assert json.loads(client.call("GetBatch", "b")["batch"])["jobs"] == 1
    assert [each["name"] for each in json.loads(client.call("ListBatches")["batches"])] == ["b"]
    batch = client.call_in_session("OpenMap", "m", "", "sum")["batch"]
    part = ('[{"task": "a", "queue": "mapped", "batch": "m"}]', batch, "", "sum", 0)
    assert client.call_in_session("SubmitToMap", *part)["jobs"] == client.call_in_session("SubmitToMap", *part)["jobs"]
    bulk = client.call_in_session("Cancel", '{"queue": "idle"}')["bulk"]
    assert json.loads(client.call("GetBulk", bulk)["bulk"])


def call_worker_methods(client: StdlibClient) -> None:
    [seen] = json.loads(client.call("ListWorkers")["workers"])
    assert seen["worker"] == "w1"
    assert client.call("QuietWorker", "w1", True)
    assert client.call("QuietWorker", "w1", False)
    assert client.call("TellTasks", "w1", '["a", "b"]', "default", "c") == {"others": False, "at_once": True}
    assert client.call("TellProblem", "w1", '["default"]', "", "{}") == {"worker": "w1"}
    assert client.call("TellModules", "w1", '["default"]', '[["m", "srv.m", ["a"]]]', 0.0, "{}") == {"worker": "w1"}
    assert client.call("TellEnd", "w1", "") == {"worker": "w1"}
    for method, more in (("FailMany", ["it broke", "", False]), ("ReleaseMany", [0])):
        [response] = json.loads(client.call(method, json.dumps([["c16j00", 1, *more]]))["jobs"])
        assert response["ok"] is False


def call_inspection_methods(client: StdlibClient) -> None:
    assert client.call("Ping")["id"] == client.leader.id
    assert client.call("State", 0)["role"] == "leader"
    events = client.call("Events", 0)
    assert json.loads(events["events"])
    assert events["next"] > 0
    assert "Submit" in [operation for _, _, operation, _, _ in json.loads(client.call("Entries")["entries"])]
    assert client.call("Scrub", 0)["result"] in ("running", "clean")


def call_membership_and_backup_methods(client: StdlibClient) -> None:
    """Call the membership and backup methods. The membership changes are invalid, so they have no effect."""
    for method, params, fault_name in (
        ("AddServer", (client.leader.id, "127.0.0.1", 1), "already_member"),
        ("AddServer", (9, client.address.host, client.address.port), "bad_argument"),
        ("RemoveServer", (9,), "not_member"),
        ("Retire", ("another", "127.0.0.1:1"), "wrong_cluster"),
        ("Rejoin", ("another", 1, "token", "status"), "wrong_cluster"),
        ("ConfirmRepair", ("another", 1, "token", "remove"), "wrong_state"),
        ("ReadBackup", ("none", 0), "not_found"),
    ):
        with pytest.raises(xmlrpc.client.Fault) as caught:
            client.call(method, *params)
        assert caught.value.faultCode == Fault.named(fault_name, "").code
    backup = client.call("MakeBackup")["backup"]
    assert client.call("ReadBackup", backup, 0)


def call_raft_methods(client: StdlibClient) -> None:
    """Call the Raft methods with term 0, which is always stale, so that they have no effect."""
    state = client.call("State", 0)
    sender = client.leader.id % 3 + 1
    context = {"id": f"n{sender}-1", "clock": 1, "wallMs": 1, "sender": sender, "round": 1}
    context["cluster"] = state["cluster"]
    assert client.call("RequestVote", 0, sender, 0, 0, context)["voteGranted"] is False
    assert client.call("AppendEntries", 0, sender, 0, 0, "[]", 0, context)["success"] is False
    configuration = '{"learners":[],"voters":[1,2,3]}'
    metadata = {"snapshot": "s", "size": 1, "sha256": "0" * 64, "configuration": configuration, "configurationIndex": 0}
    chunk = (0, sender, 1, 1, 0, xmlrpc.client.Binary(b"x"), True, context | metadata)
    assert client.call("InstallSnapshot", *chunk)["installed"] is False
    assert client.call("TimeoutNow", 0, sender, context)["term"] == state["term"]
    assert set(client.call("Founders")["members"]) == {"1", "2", "3"}
    assert client.call("State", 0)["role"] == "leader"


def call_transfer_and_link_methods(client: StdlibClient) -> None:
    target = client.leader.id % 3 + 1
    response = client.call("TransferLeadership", target)
    assert response["leader_id"] == target
    assert response["term"] > client.leader.term
    with pytest.raises(xmlrpc.client.Fault, match="does not allow faults"):
        client.call("SetLinks", "[]", True)
    with pytest.raises(xmlrpc.client.Fault, match="does not allow faults"):
        client.call("SubmitSlowly", "", 1, 1, '{"task": "nap"}', response["term"])
    with pytest.raises(xmlrpc.client.Fault, match="does not allow faults"):
        client.call("HoldSubmission", response["term"], 1, True)


INVALID_CALLS = [
    ("Nonsense", (), "unknown_method"),
    ("Get", ("no id", False), "bad_argument"),
    ("Submit", ("", 1, 1, '{"task": 5}'), "bad_argument"),
    ("Submit", ("", 1), "bad_argument"),
    ("Ping", ("too", "many"), "bad_argument"),
]


@pytest.mark.lengthy
def test_invalid_call_returns_expected_fault_code(make_cluster: MakeCluster) -> None:
    with StdlibClient(make_cluster(1)) as client:
        for method, params, fault in INVALID_CALLS:
            with pytest.raises(xmlrpc.client.Fault) as caught:
                client.call(method, *params)
            assert caught.value.faultCode == Fault.named(fault, "").code, (method, params)
            assert client.call("Ping")["id"] == 1
