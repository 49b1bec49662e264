"""Tests of `LocalWorkers`, with workers that only start a process in another group."""

import json
import os
import signal
import subprocess
import sys
from collections.abc import Iterator
from dataclasses import replace
from types import SimpleNamespace

import pytest

from glassraft.config import Config, WorkerSettings
from glassraft.config.model import MAX_LOCAL_WORKERS
from glassraft.supervisor import Supervisor, SupervisorError, process_tree
from tests.cluster.cluster_process import is_running
from tests.supervisor.fake_nodes import MakeSupervisor
from tests.support.live_cluster import eventually
from tests.support.scripts import ROOT

on_posix = pytest.mark.skipif(sys.platform == "win32", reason="Windows cannot pause a process")

WORKER = "import sys; print('worker', sys.argv[2], 'runs 2 jobs', flush=True); sys.stdin.read()"

WORKER_WITH_JOB_PROCESS = """
import os, subprocess, sys
job = subprocess.Popen(["sleep", "60"], start_new_session=True)
print(os.getpid(), job.pid, flush=True)
sys.stdin.read()
job.kill()
"""
"""Nothing but the supervisor ends this job process after its worker's death, or resumes it."""


@pytest.fixture
def config(config: Config) -> Config:
    config.make_folders()
    return replace(config, worker=WorkerSettings(count=2))


def read_events(config: Config, worker: str) -> list[tuple[str, str]]:
    events = map(json.loads, (config.folders.logs / "launcher.jsonl").read_text("utf-8").splitlines())
    return [(event["kind"], event["text"]) for event in events if event.get("worker") == worker]


def is_paused(pid: int) -> bool:
    return subprocess.run(["ps", "-o", "stat=", "-p", str(pid)], capture_output=True).stdout.strip().startswith(b"T")


def test_workers_are_reported_before_they_start_and_cannot_be_used_until_then(make_supervisor: MakeSupervisor) -> None:
    workers = make_supervisor().workers
    assert [change[:2] for change in workers.take_changes()] == [("w1", "starting"), ("w2", "starting")]
    assert workers.take_changes() == []
    assert workers.find_obstacle("start", "w1") == workers.find_obstacle_to_adding() == "the cluster is starting"
    assert workers.find_obstacle("kill", "elsewhere") == "this window did not start it"


def test_killed_worker_stays_dead_but_is_replaced_if_it_crashes_after_its_restart(
    make_supervisor: MakeSupervisor, config: Config, exits
) -> None:
    workers = make_supervisor(worker=WORKER).workers
    workers["w1"].first_delay_s = 0.01
    workers.start_all()
    process = workers["w1"].process
    assert process.wait_ready(20)
    workers.take_changes()
    workers.perform("kill", "w1")
    assert [(end.name, end.again_s) for end in exits.list] == [("w1", None)]
    with pytest.raises(SupervisorError, match="w1 is not running"):
        workers.perform("kill", "w1")
    workers.perform("start", "w1")
    assert process.wait_ready(20)
    crashed = process.pid
    os.kill(crashed, signal.SIGTERM)
    eventually(lambda: process.pid not in (None, crashed) and process.status == "running")
    statuses = [change.status for change in workers.take_changes() if change.name == "w1"]
    assert statuses == ["killed", "starting", "running", "exited", "starting", "running"]
    assert [kind for kind, _ in read_events(config, "w1")] == ["start", "kill", "start", "exit", "start"]
    assert read_events(config, "w2") == [("start", "")]


def test_recorded_exit_omits_the_output_of_tasks(make_supervisor: MakeSupervisor, config: Config, exits) -> None:
    make_supervisor(worker="raise SystemExit('a secret')").workers.start_all()
    eventually(lambda: any(end.name == "w1" for end in exits.list))
    assert read_events(config, "w1")[1] == ("exit", "exit status 1")


def test_added_worker_avoids_the_names_of_others_up_to_the_limit(
    make_supervisor: MakeSupervisor, config: Config, monkeypatch: pytest.MonkeyPatch
) -> None:
    assert MAX_LOCAL_WORKERS == 16  # as documented
    monkeypatch.setattr("glassraft.supervisor.local_workers.MAX_LOCAL_WORKERS", 3)
    workers = make_supervisor(worker=WORKER).workers
    workers.start_all()
    assert workers.add({"w1", "w3"}) == "w4"
    assert workers.log_path("w4") == config.folders.logs / "launcher-w4.log"
    assert workers.log_path("w3") is None
    with pytest.raises(SupervisorError, match="the limit is 3 workers"):
        workers.add()


def test_no_worker_starts_once_the_cluster_is_stopping(make_supervisor: MakeSupervisor) -> None:
    supervisor = make_supervisor()
    supervisor.stop_all()
    supervisor.workers.start_all()
    with pytest.raises(SupervisorError, match="the cluster is stopping"):
        supervisor.workers.perform("start", "w1")
    assert not supervisor.workers["w1"].process.alive


@pytest.fixture
def busy(make_supervisor: MakeSupervisor) -> Iterator[tuple[Supervisor, list[int], list[int]]]:
    """A supervisor, with the IDs of the worker's process and the job process of w1 and of w2."""
    pids: dict[str, list[int]] = {}
    supervisor = make_supervisor(
        worker=WORKER_WITH_JOB_PROCESS, on_line=lambda name, line: pids.setdefault(name, [*map(int, line.split())])
    )
    supervisor.workers.start_all()
    eventually(lambda: len(pids) == 2)
    yield supervisor, pids["w1"], pids["w2"]
    for name in pids:
        supervisor.workers[name].kill(as_host_failure=True)


@on_posix
def test_stopping_the_cluster_spares_a_process_that_a_task_has_detached(busy) -> None:
    supervisor, first, second = busy
    supervisor.kill_all()
    for _, detached in (first, second):
        assert is_running(detached)
        os.kill(detached, signal.SIGKILL)


@on_posix
def test_pause_resume_and_kill_reach_the_job_processes_of_one_worker(busy, config: Config) -> None:
    supervisor, first, second = busy
    supervisor.workers.perform("pause", "w1")
    eventually(lambda: all(map(is_paused, first)))
    assert not any(map(is_paused, second))
    supervisor.workers.perform("resume", "w1")
    eventually(lambda: not any(map(is_paused, first)))
    supervisor.workers.perform("kill", "w1")
    eventually(lambda: not any(map(is_running, first)))
    assert all(map(is_running, second))
    assert [kind for kind, _ in read_events(config, "w1")] == ["start", "pause", "resume", "kill"]


@on_posix
@pytest.mark.thorough
@pytest.mark.parametrize("is_from_outside", [False, True])
def test_job_processes_die_with_a_paused_worker(busy, is_from_outside: bool) -> None:
    supervisor, first, _ = busy
    supervisor.workers["w1"].disable_restarts()
    supervisor.workers.perform("pause", "w1")
    if is_from_outside:
        os.kill(first[0], signal.SIGKILL)
    else:
        supervisor.workers.perform("kill", "w1")
    eventually(lambda: not any(map(is_running, first)))


LAUNCHER = """
import os, signal, sys, threading
from pathlib import Path
from glassraft.config import parse
from glassraft.supervisor import Supervisor

def pause_and_die(name, line):
    print(line, flush=True)
    supervisor.workers.perform("pause", name)
    os.kill(os.getpid(), signal.SIGKILL)

config = parse('{"nodes": [{"id": 1, "host": "127.0.0.1", "port": 1}], "log_events": false}', Path("config.json"))
supervisor = Supervisor(config, worker_command=[sys.executable, "-c", sys.argv[1]], on_line=pause_and_die)
supervisor.workers.start_all()
threading.Event().wait()
"""


@on_posix
@pytest.mark.thorough
def test_paused_worker_and_its_job_process_die_with_a_killed_launcher() -> None:
    command = [sys.executable, "-c", LAUNCHER, WORKER_WITH_JOB_PROCESS]
    launcher = subprocess.run(command, cwd=ROOT, capture_output=True, timeout=30)
    assert launcher.returncode == -signal.SIGKILL
    worker, job = map(int, launcher.stdout.split())
    eventually(lambda: not is_running(worker) and not is_running(job))


@on_posix
def test_ps_lists_a_process_with_its_parent_and_group(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(process_tree, "sys", SimpleNamespace(platform="darwin"))
    assert (os.getpid(), os.getppid(), os.getpgrp()) in process_tree._list_processes()
