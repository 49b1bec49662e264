"""Tests of the guards against mistakes in adding a queue RPC."""

from types import SimpleNamespace

import pytest

from glassraft.jobqueue.machine.state_machine import SUPPORTED_COMMANDS
from glassraft.service.queue_write_rpcs import QueueWriteRpcHandlers
from glassraft.service.rpc_names import collect_rpc_handlers, rpc_name
from glassraft.service.rpc_response_builders import build_default_response


class Jobs:
    @rpc_name("Get")
    def get_job(self):
        return "job"

    def helper(self):
        return "not an RPC"


class Values:
    @rpc_name("Get")
    def get_value(self):
        return "value"


def test_only_named_methods_are_collected():
    assert {name: handler() for name, handler in collect_rpc_handlers(Jobs()).items()} == {"Get": "job"}


def test_duplicate_name_is_rejected():
    with pytest.raises(ValueError, match=r"Values\.get_value and Jobs\.get_job are both named 'Get'"):
        collect_rpc_handlers(Jobs(), Values())


def test_operation_without_a_handler_is_not_proposed():
    backend = SimpleNamespace(queue=SimpleNamespace(machine=SimpleNamespace(capabilities=SUPPORTED_COMMANDS)))
    with pytest.raises(LookupError, match="'Typo' is not in COMMAND_HANDLERS_BY_VERSION"):
        QueueWriteRpcHandlers(backend)._propose_command("Typo", "{}", build_default_response)
