"""Tests that the kinds of failure are recognised in the messages that workers really send."""

from unittest.mock import Mock

import pytest

from glassraft.jobqueue.failure_kinds import classify_failure
from glassraft.worker.core.attempt import AbortReason
from glassraft.worker.core.outcome_reports import build_outcome_report
from glassraft.worker.executors import child_processes, futures_and_dask


def test_report_of_a_timeout_is_recognised():
    attempt = Mock(abort_reason=AbortReason.TIMED_OUT, job={"id": "a100", "token": 1, "timeout_ms": 1500})
    done = Mock(ok=False, is_deliberate=False, result="", error="", traceback="", submit=None)
    assert classify_failure(build_outcome_report(attempt, done, 1.5).outcome.error) == "timeout"


def test_report_of_a_dead_process_is_recognised(monkeypatch):
    monkeypatch.setattr(child_processes, "describe_exit", lambda process: "signal 9")
    assert classify_failure(str(child_processes.build_process_died_error(Mock()))) == "crash"
    assert classify_failure(futures_and_dask.PROCESS_DIED_MESSAGE) == "crash"


@pytest.mark.parametrize("error", ["", "TimeoutError: timed out", "RuntimeError: the job's process died"])
def test_exception_has_no_kind(error):
    assert classify_failure(error) == ""
