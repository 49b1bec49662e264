"""Tests of changing the cluster settings of a real node, through the client and the command line."""

import json

import pytest

from glassraft import Fault
from glassraft.cli import main
from glassraft.client.client import JobQueue
from glassraft.jobqueue.machine.state_machine_versions import LATEST_STATE_MACHINE_VERSION
from tests.conftest import MakeCluster


@pytest.mark.thorough
def test_payload_limit_follows_cluster_setting(make_cluster: MakeCluster) -> None:
    cluster = make_cluster(1)
    with JobQueue(str(cluster.config.path)) as queue:
        large = "x" * 300_000
        with pytest.raises(Fault, match=r"args is 300,004 bytes of JSON; the limit is 262,144: store large") as caught:
            queue.submit("t", large)
        assert caught.value.name == "too_large"
        assert queue.set_cluster(payload_bytes=400_000)["payload_bytes"] == 400_000
        job = queue.submit("t", large)
        [taken] = queue.take("w")
        assert queue.complete(taken["id"], taken["token"], large) == "succeeded"
        assert queue.result(job) == large
        queue.set_cluster(payload_bytes=None)
        with pytest.raises(Fault, match="args is 300,004"):
            queue.submit("t", large)


@pytest.mark.lengthy
def test_cli_sets_shows_and_validates_cluster_settings(
    make_cluster: MakeCluster, capsys: pytest.CaptureFixture[str]
) -> None:
    config_args = ("--config", str(make_cluster(1).config.path))
    assert main(["cluster", "set", "max_bytes=20GiB", "unknown_task_for=12h", "max_queues=50", *config_args]) == 0
    shown = {line.split()[0]: line.split()[1:3] for line in capsys.readouterr().out.splitlines()}
    assert shown["max_bytes"] == ["20", "GiB"]
    assert shown["unknown_task_for"] == ["12", "h"]
    assert shown["max_queues"] == ["50", "maximum"]
    assert main(["cluster", "set", "max_queues=default", *config_args]) == 0
    capsys.readouterr()
    assert main(["cluster", "--json", *config_args]) == 0
    found = json.loads(capsys.readouterr().out)
    assert found["settings"]["max_queues"] == 10_000
    assert found["settings"]["unknown_task_for"] == 12 * 3_600
    assert found["machine_version"] == LATEST_STATE_MACHINE_VERSION
    assert found["nodes"]["1"] == {
        "machine": LATEST_STATE_MACHINE_VERSION,
        "shortage": "",
        "clock_ahead_ms": 0,
        "repair": "",
    }
    assert main(["cluster", "show", *config_args]) == 0
    assert (
        f"n1    +0.000 s    enough      version {LATEST_STATE_MACHINE_VERSION}" in capsys.readouterr().out.splitlines()
    )
    for wrong in ("max_queues", "max_queues=many", "max_queues=1GiB", "max_bytes=1", "colour=1"):
        assert main(["cluster", "set", wrong, *config_args]) == 2
        assert capsys.readouterr().err.count("\n") == 1


@pytest.mark.lengthy
def test_job_with_unknown_task_dies_after_time_limit(make_cluster: MakeCluster) -> None:
    with JobQueue(str(make_cluster(1).config.path)) as queue:
        queue.set_cluster(unknown_task_for=1)
        job = queue.submit("unheard_of")
        for delay in (1.1, 0.0):
            [taken] = queue.take("w", wait=10)
            state = queue.release(taken["id"], taken["token"], delay, "no such task", task_is_unknown=True)
        assert (state, job.refresh()["error"]) == ("dead", "no worker knows task unheard_of")
