"""The window's experiments with workers, on real processes: a kill, two payments, a retry, and fencing."""

import sys
from collections.abc import Iterator
from contextlib import closing

import pytest

from glassraft.client.client import JobQueue
from glassraft.events import read_all, records
from glassraft.gui.controllers.base import LauncherControls, SampleJobControls, WorkerControls
from glassraft.gui.controllers.node_processes import NodeProcessControls
from glassraft.gui.controllers.sample_jobs import JOB_BY_KIND
from glassraft.gui.event_sources.base import RecordedEventSource, WorkerStatus
from glassraft.gui.event_sources.live_cluster import LiveClusterEventSource
from glassraft.narration.node_and_job_wording import name_job
from tests.cluster.cluster_process import descendants, is_running
from tests.conftest import MakeCluster
from tests.support.live_cluster import Cluster, eventually

pytestmark = [pytest.mark.lengthy, pytest.mark.skipif(sys.platform != "linux", reason="looks for processes in /proc")]

Lecture = tuple[Cluster, NodeProcessControls, JobQueue]


@pytest.fixture
def lecture(make_cluster: MakeCluster) -> Iterator[Lecture]:
    cluster = make_cluster(3, worker={"count": 2}, heartbeat_ms=100, election_timeout_ms=(1_500, 2_500))
    cluster.supervisor.workers.start_all()
    cluster.leader()
    with JobQueue(cluster.config.path) as queue, closing(NodeProcessControls(cluster.supervisor)) as controls:
        assert all(isinstance(controls, kind) for kind in (LauncherControls, SampleJobControls, WorkerControls))
        eventually(lambda: len(queue.workers.list()) == 2, 30)
        yield cluster, controls, queue


def submit(queue: JobQueue, kind: str, *args: object) -> str:
    """Submit one of the menu's jobs, with a lease that saves the test time."""
    [job] = queue.submit_many([{**JOB_BY_KIND[kind], "args": args, "lease_ms": 4_000}])
    return job.id


def wait_for_note(queue: JobQueue, job: str, note: str, attempt: int):
    def find():
        details = queue.get(job)
        return (details["state"], details["attempt"], details.get("note")) == ("running", attempt, note) and details

    return eventually(find, 30)


def read_recorded(cluster: Cluster, kind: type) -> list:
    return [event for event in RecordedEventSource(cluster.config.folders.logs).events() if isinstance(event, kind)]


def test_killed_workers_jobs_move_and_only_the_idempotent_one_pays_once(lecture: Lecture) -> None:
    cluster, controls, queue = lecture
    controls.perform_worker_operation("kill", "w2")  # Its long poll must claim nothing.
    plain, idempotent = submit(queue, "payment"), submit(queue, "idempotent_payment")
    for job in (plain, idempotent):
        assert wait_for_note(queue, job, "demo ledger: payments=1", attempt=1)["worker"] == "w1"
    controls.perform_worker_operation("restart", "w2")
    job_processes = descendants(cluster.supervisor.workers["w1"].process.pid)
    controls.perform_worker_operation("kill", "w1")
    eventually(lambda: not any(map(is_running, job_processes)))
    assert wait_for_note(queue, plain, "demo ledger: payments=2", attempt=2)["worker"] == "w2"
    assert wait_for_note(queue, idempotent, "demo ledger: payments=1 skipped=1", attempt=2)["worker"] == "w2"
    assert controls.can_perform_worker_operation("kill", "w1") == (False, "w1 is not running")
    assert {change.name: change.state for change in controls.take_worker_changes()} == {"w1": "killed", "w2": "running"}
    assert [(event.worker, event.kind) for event in read_recorded(cluster, records.WorkerProcess)] == [
        ("w1", "start"),
        ("w2", "start"),
        ("w2", "kill"),
        ("w2", "start"),
        ("w1", "kill"),
    ]


def test_resumed_worker_is_fenced_off_and_a_failing_job_then_succeeds(lecture: Lecture) -> None:
    cluster, controls, queue = lecture
    job = submit(queue, "payment")
    first = wait_for_note(queue, job, "demo ledger: payments=1", attempt=1)
    worker, token = first["worker"], first["history"][-1]["token"]
    controls.perform_worker_operation("pause", worker)
    assert wait_for_note(queue, job, "demo ledger: payments=2", attempt=2)["worker"] != worker
    controls.perform_worker_operation("resume", worker)
    rejection = f"rejects {worker}'s renewal of job {name_job(job, queue.cluster_id())}: token {token} is stale"
    eventually(lambda: rejection in controls.worker_log_path(worker).read_text("utf-8"))
    eventually(lambda: any(each["event"] == "rejected" for each in read_all(cluster.config.folders.logs)))
    assert queue.result(submit(queue, "failing", 2, 0), 30) == "succeeded in attempt 3"

    assert controls.add_worker() == "w3 was started"
    source, names = LiveClusterEventSource(cluster.config.nodes), set()
    source.start()
    try:
        eventually(
            lambda: (
                names.update(each.name for each in source.take_pending_updates() if isinstance(each, WorkerStatus))
                or names == {"w1", "w2", "w3"}
            ),
            30,
        )
    finally:
        source.stop()
