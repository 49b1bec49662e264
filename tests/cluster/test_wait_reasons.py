"""Tests of the `why` command against a real cluster."""

import json
import sys

import pytest

from glassraft import JobQueue
from glassraft.cli import main
from tests.conftest import MakeCluster

UNUSUAL_QUEUE_NAME = "letters & <bills> ẞ"


@pytest.mark.thorough
def test_why_explains_job_blocked_by_max_running(
    make_cluster: MakeCluster, capsys: pytest.CaptureFixture[str], monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(sys, "argv", ["jobs.py"])
    cluster = make_cluster(1)

    def why(job: str, *options: str) -> tuple[int, str]:
        status = main(["why", job, "--config", str(cluster.config.path), *options])
        output = capsys.readouterr()
        return status, output.out + output.err

    with JobQueue(cluster.config.path) as queue:
        queue.set_queue(UNUSUAL_QUEUE_NAME, max_running=1)
        first, second = queue.submit_many([{"task": "t", "queue": UNUSUAL_QUEUE_NAME}] * 2)
        queue.take("w1", [UNUSUAL_QUEUE_NAME], 1, lease=60, wait=0)
    status, text = why(second)
    lines = [" ".join(line.split()) for line in text.splitlines()]
    assert (status, lines[0]) == (0, f"Why is job {second} waiting?")
    assert "x not met: its queue is below the concurrency limit 1 of 1 running" in lines
    assert lines[-1] == (
        f"Queue {UNUSUAL_QUEUE_NAME!r} has reached its concurrency limit (1 of 1 running): a job must finish first."
    )
    response = json.loads(why(first, "--json")[1])
    assert response["conclusion"].startswith("No: w1 claimed it")
    assert [each["holds"] for each in response["conditions"]] == [True] * 3
    status, text = why("c16j00")
    assert (status, text.count("\n")) == (2, 1)
    assert text.endswith("so it may belong to another cluster\n")
