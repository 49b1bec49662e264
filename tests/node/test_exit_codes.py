"""Tests of the exit status and the error output that node.py produces for each kind of error."""

import sqlite3

import pytest

import node
from glassraft.errors import ConfigError, GlassraftError
from glassraft.node.shutdown import exit_status_for, shut_down_after_failure
from glassraft.raft.assertions import InvariantViolation
from glassraft.replica.disk_damage import CommittedEntriesLost
from glassraft.replica.state_divergence_check import StateMachineDiverged
from glassraft.rpc.sockets import AddressInUse, AddressNotAvailable
from glassraft.storage.node_identity import DamagedFile, DiskFailed, FileInUse, MissingOrMismatchedFile


@pytest.mark.parametrize(
    ("error", "status"),
    [
        (AddressInUse("port 1 is in use"), 3),
        (AddressNotAvailable("its name is not known yet"), 3),
        (ConfigError("the folder in use is not one"), 2),
        (MissingOrMismatchedFile("another's"), 2),
        (DamagedFile("damaged"), 2),
        (FileInUse("open elsewhere"), 2),
        (DiskFailed("full"), 4),
    ],
)
def test_startup_error_maps_to_exit_status(error: GlassraftError, status: int) -> None:
    assert exit_status_for(error) == status


@pytest.mark.parametrize(
    ("error", "status", "has_traceback"),
    [
        (DiskFailed("full"), 4, False),
        (DamagedFile("damaged"), 4, False),
        (sqlite3.OperationalError("disk I/O error"), 4, False),
        (StateMachineDiverged("after index 5"), 70, False),
        (CommittedEntriesLost("keep these files"), 70, False),
        (InvariantViolation("two leaders"), 70, True),
        (KeyError("a bug"), 70, True),
    ],
)
def test_runtime_failure_requests_shutdown_with_status_and_reason(
    error: BaseException, status: int, has_traceback: bool, capsys: pytest.CaptureFixture[str]
) -> None:
    shutdown = node.ShutdownRequest()
    shut_down_after_failure(shutdown, error)
    assert shutdown.requested.is_set()
    assert shutdown.status == status
    assert str(error) in shutdown.reason
    assert (type(error).__name__ in capsys.readouterr().err) == has_traceback


def test_first_shutdown_request_wins() -> None:
    shutdown = node.ShutdownRequest()
    shutdown.request_shutdown(4, "the disk failed")
    shutdown.request_shutdown(0, "stopped by SIGTERM")
    assert (shutdown.status, shutdown.reason) == (4, "the disk failed")


def test_divergence_is_reported_with_its_advice_and_no_source_line():
    shutdown = node.ShutdownRequest()
    shut_down_after_failure(shutdown, StateMachineDiverged("advice"))
    assert (shutdown.status, shutdown.reason) == (70, "advice")
