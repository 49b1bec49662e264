"""Tests of the responses to a command that a user has added, and of its record in the event log."""

import json

import pytest

from glassraft.jobqueue.machine.state_machine import COMMAND_HANDLERS
from glassraft.jobqueue.machine.store import Rejection
from glassraft.replica.custom_commands import BUILT_IN_OPERATIONS, MAX_LOGGED_CHARS
from glassraft.rpc.xmlrpc_faults import Fault
from glassraft.service.queue_write_rpcs import QueueWriteRpcHandlers
from glassraft.service.rpc_response_builders import build_default_response
from tests.service.service_harness import JOB


@pytest.fixture
def call(single_node, monkeypatch):
    """A function that commits the custom command `Lock`, whose handler returns `result`."""

    def call(result, **arguments):
        monkeypatch.setitem(COMMAND_HANDLERS, "Lock", lambda store, arguments: result)
        handlers = QueueWriteRpcHandlers(single_node.service._backend)
        single_node.client.methods["Lock"] = handlers._propose_command
        return single_node.call("Lock", "Lock", json.dumps(arguments), build_default_response)

    return call


def read_events(harness):
    harness.driver.stop()
    harness.bench.writer.flush()
    return [json.loads(line) for line in harness.bench.writer.since(0, 10_000)[0]]


def test_every_operation_of_the_product_is_listed_as_built_in():
    assert set(COMMAND_HANDLERS) == BUILT_IN_OPERATIONS, (
        "the logs show the arguments of an operation that is not listed"
    )


def test_rejection_with_an_undocumented_name_reaches_the_caller(call):
    with pytest.raises(Fault, match="the lock is held") as raised:
        call(Rejection("locked", "the lock is held", {"name": "door"}))
    assert (raised.value.name, raised.value.detail) == ("rejected", {"name": "door", "rejection": "locked"})


def test_rejection_with_a_documented_name_keeps_its_code(call):
    with pytest.raises(Fault) as raised:
        call(Rejection("not_found", "there is no such lock", {}))
    assert (raised.value.name, raised.value.detail) == ("not_found", {})


@pytest.mark.parametrize("value", [None, 2**64, "\x1b", {1}, [b"nested"]])
def test_response_that_cannot_be_sent_is_named_and_reported_as_applied(call, value):
    with pytest.raises(Fault, match=r"the command was applied as entry \d+") as raised:
        call({"old": value})
    assert repr({"old": value}) in raised.value.message


def test_response_may_use_the_key_jobs(call):
    assert call({"jobs": 3}) == {"jobs": 3}


def test_event_has_the_shortened_arguments_and_the_outcome(call, single_node):
    call({"token": 7}, owner="x" * 10_000)
    call({"factorial": 1}, owner="Ada")
    with pytest.raises(Fault):
        call({"factorial": 10**5000})  # Python refuses to format this number.
    with pytest.raises(Fault):
        call(Rejection("locked", "Ada has it", {}), owner="Bob")
    long, _, _, lost = (event for event in read_events(single_node) if event["event"] == "command")
    assert len(long["arguments"]) <= MAX_LOGGED_CHARS
    assert (long["op"], long["outcome"], long["rejected"]) == ("Lock", "{'token': 7}", False)
    assert (lost["arguments"], lost["outcome"], lost["rejected"]) == ("{'owner': 'Bob'}", "locked: Ada has it", True)


def test_built_in_command_has_no_such_event(single_node):
    single_node.call("Submit", "", 0, 0, JOB)
    names = {event["event"] for event in read_events(single_node)}
    assert "apply" in names
    assert "command" not in names
