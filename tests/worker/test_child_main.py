"""Tests of a job process at its start, and after its worker has died."""

import subprocess
import sys

import pytest

from glassraft.worker.executors import child_main, child_processes
from glassraft.worker.executors.base import JobProcessSetup, PickledSetup
from glassraft.worker.executors.job_status_shared_memory import SharedJobState
from tests.support.scripts import ROOT

REPORT_TO_DEAD_WORKER = """
import multiprocessing, subprocess
from unittest.mock import Mock
from glassraft.worker.executors.child_main import _AsyncJobChildLoop

subprocess.Popen("sleep 20; echo survived", shell=True)
connection, worker_end = multiprocessing.Pipe()
worker_end.close()
_AsyncJobChildLoop(connection, [], Mock())._send_to_worker("done")
"""


@pytest.mark.skipif(sys.platform == "win32", reason="Windows has no process groups")
def test_subprocesses_are_killed_if_a_failed_report_is_the_first_sign_of_the_workers_death():
    command = [sys.executable, "-c", REPORT_TO_DEAD_WORKER]
    result = subprocess.run(command, cwd=ROOT, start_new_session=True, capture_output=True, text=True)
    assert (result.stdout, result.stderr) == ("", "")


@pytest.mark.parametrize("serve", [child_main.serve_sync_jobs, child_main.serve_async_jobs])
def test_first_message_is_not_empty_because_wine_could_lose_it(serve):
    process, connection = child_processes._start(serve, (SharedJobState(), PickledSetup(JobProcessSetup(()))))
    try:
        assert connection.recv_bytes()
    finally:
        child_processes.stop_process(process, connection)
