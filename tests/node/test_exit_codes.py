"""Tests of the exit status and the error output that node.py produces for each kind of error."""

import sqlite3

import pytest

import node
from glassraft.errors import ConfigError, GlassraftError
from glassraft.raft.assertions import InvariantViolation
from glassraft.replica.digests import StateMachineDiverged
from glassraft.rpc.sockets import AddressInUse, AddressNotAvailable
from glassraft.storage.identity import DamagedFile, DiskFailed, FileInUse, WrongFile


@pytest.mark.parametrize(
    ("error", "status"),
    [
        (AddressInUse("port 1 is in use"), 3),
        (AddressNotAvailable("its name is not known yet"), 3),
        (ConfigError("the folder in use is not one"), 2),
        (WrongFile("another's"), 2),
        (DamagedFile("damaged"), 2),
        (FileInUse("open elsewhere"), 2),
        (DiskFailed("full"), 4),
    ],
)
def test_a_node_that_cannot_start(error: GlassraftError, status: int) -> None:
    assert node.exit_status_for(error) == status


@pytest.mark.parametrize(
    ("error", "status", "has_traceback"),
    [
        (DiskFailed("full"), 4, False),
        (DamagedFile("damaged"), 4, False),
        (sqlite3.OperationalError("disk I/O error"), 4, False),
        (StateMachineDiverged("after index 5"), 70, False),
        (InvariantViolation("two leaders"), 70, True),
        (KeyError("a bug"), 70, True),
    ],
)
def test_a_node_that_cannot_go_on(
    error: BaseException, status: int, has_traceback: bool, capsys: pytest.CaptureFixture[str]
) -> None:
    ending = node.ShutdownRequest()
    broken = node.Node.__new__(node.Node)
    broken.shutdown = ending
    broken._on_failure(error)
    assert ending.requested.is_set()
    assert ending.status == status
    assert str(error) in ending.reason
    assert (type(error).__name__ in capsys.readouterr().err) == has_traceback


def test_the_first_reason_stands() -> None:
    ending = node.ShutdownRequest()
    ending.request(4, "the disk failed")
    ending.request(0, "stopped by SIGTERM")
    assert (ending.status, ending.reason) == (4, "the disk failed")
