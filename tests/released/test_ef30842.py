"""What users stored with the release ef30842 opens whole, and goes on.

The archive holds three nodes' data, their event files and an embedded queue, with what was told of every job, the
queues, the cluster and the schedules right before the stop. Its nodes serve at ports 27401 to 27403.
"""

import json
import tarfile
from pathlib import Path

import pytest

from glassraft import JobQueue
from glassraft.config import load
from glassraft.events.merge import read_all
from glassraft.events.replay import Fold
from tests.cluster.membership_changes import add_nodes
from tests.conftest import MakeCluster
from tests.released.stored_state import assert_all_there
from tests.support.live_cluster import Cluster, PortAllocator, eventually, reserve_released_block

pytestmark = pytest.mark.thorough

ARCHIVE = Path(__file__).with_name("ef30842.tar.xz")


@pytest.fixture
def stored(tmp_path: Path) -> Path:
    """A copy of what was stored."""
    with tarfile.open(ARCHIVE) as archive:
        archive.extractall(tmp_path, filter="data")
    return tmp_path / "ef30842"


@pytest.fixture
def its_ports():
    with reserve_released_block():
        yield


@pytest.mark.usefixtures("its_ports")
def test_a_cluster_s_files_open_whole_and_go_on(stored: Path, ports: PortAllocator) -> None:
    expected = json.loads((stored / "expected.json").read_text("utf-8"))
    cluster = Cluster(load(stored / "config.json"))
    try:
        cluster.start()
        cluster.leader()
        with JobQueue(stored / "config.json") as queue:
            assert_all_there(queue, expected)
            queue.set_queue("later", paused=False)
            job = queue.submit("double", 21, queue="later")
            assert queue.get(job.id)["state"] == "ready"
            assert job.id not in {old["id"] for old in expected["jobs"]}
            cluster.kill(cluster.leader().id)
            cluster.leader()
            assert queue.get(job.id)["state"] == "ready"
        add_nodes(cluster, ports, 4)  # whose queue is made from the log's first entry on, as the others' were
        assert len({state["digest"] for state in cluster.wait_until_caught_up().values()}) == 1
    finally:
        cluster.close()


@pytest.mark.usefixtures("its_ports")
def test_it_is_backed_up_and_goes_on_in_a_new_cluster(stored: Path, make_cluster: MakeCluster) -> None:
    expected = json.loads((stored / "expected.json").read_text("utf-8"))
    old = Cluster(load(stored / "config.json"))
    try:
        old.start()
        old.leader()
        with JobQueue(stored / "config.json") as queue:
            queue.backup(stored / "backup")
    finally:
        old.close()
    new = make_cluster(3, backup=stored / "backup")
    with JobQueue(new.config.path) as queue:
        told = [queue.get(job["id"]) for job in expected["jobs"]]
        assert [(job["task"], job["args"]) for job in told] == [(job["task"], job["args"]) for job in expected["jobs"]]
        eventually(lambda: queue.set_cluster(paused=0))  # once all have said that they know it
        assert queue.submit("double", 21).id > max(job["id"] for job in expected["jobs"])


def test_an_embedded_queue_opens_whole_and_goes_on(stored: Path) -> None:
    expected = json.loads((stored / "expected-embedded.json").read_text("utf-8"))
    with JobQueue.embedded(stored / "embedded.db") as queue:
        assert_all_there(queue, expected)
        assert queue.get(queue.submit("double", 21).id)["state"] == "ready"


def test_event_files_are_read_whole(stored: Path) -> None:
    """Every line is an event that folds; the fold ends as the nodes did."""
    lines = sum(len(file.read_text("utf-8").splitlines()) for file in (stored / "logs").iterdir())
    fold, count = Fold(), 0
    for count, event in enumerate(read_all(stored / "logs"), start=1):  # noqa: B007 - the last number counts
        fold.apply(event)
    assert count == lines
    assert sorted(fold.nodes) == [1, 2, 3]
    assert len({node.commit_index for node in fold.nodes.values()}) == 1
