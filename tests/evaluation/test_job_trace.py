"""Tests of tracing a job through the event logs, with handwritten events and on a real cluster."""

import json

import pytest

from glassraft.client.client import JobQueue
from glassraft.evaluation import job_trace
from glassraft.evaluation.__main__ import main
from glassraft.supervisor.local_cluster import LocalCluster


def make_event(node, ts, name, **fields):
    return {"node": node, "ts": ts, "event": name, **fields}


def test_same_step_on_several_nodes_is_merged_into_one_line():
    events = [
        make_event(1, 10.0, "append", entries=[[3, 1, "command", "Submit"], [4, 1, "command", "Take"]]),
        make_event(2, 10.001, "append", entries=[[3, 1, "command", "Submit"]]),
        make_event(1, 10.002, "commit", was=2, index=4),
        make_event(1, 10.003, "apply", first=3, last=3, jobs=[["a300", "", "ready"], ["a301", "", "ready"]]),
        make_event(1, 10.004, "answer", method="Submit", ms=4.0, outcome="ok", index=3),
        make_event(1, 10.005, "answer", method="Submit", ms=4.0, outcome="ok", index=5),
        make_event(2, 10.006, "apply", first=3, last=4, jobs=[["a300", "ready", "running"]]),
    ]
    lines = [(line.nodes, line.text) for line in job_trace.trace_job(events, "A3OO")]
    assert lines == [
        ([1, 2], "appended 3@1 Submit"),
        ([1], "committed 3"),
        ([1], "applied entry 3: (new) -> ready"),
        ([1], "responded to Submit after 4.00 ms: ok"),
        ([2], "applied entries 3 to 4: ready -> running"),
    ]


@pytest.mark.lengthy
def test_job_on_real_cluster_is_traced_from_submit_to_purge(capsys):
    with LocalCluster(3) as cluster:
        with JobQueue(cluster.config.path) as queue:
            job = queue.submit("measured", 1)
            [taken] = queue.take("w1", wait=10)
            queue.complete(taken["id"], taken["token"], None, ())
            queue.purge(job)
        cluster.stop()
        assert main(["job-trace", job, "--logs", str(cluster.event_log_directory)]) == 0
        output = capsys.readouterr().out
        steps = ["appended", "committed", "(new) -> ready", "ready -> running", "running -> succeeded", "(gone)"]
        positions = [output.index(step) for step in steps]
        assert positions == sorted(positions)
        assert "responded to Submit after" in output
        assert main(["job-trace", "c16j00", "--logs", str(cluster.event_log_directory)]) == 1
        # This ID belongs to the same entry, which submitted only one job.
        assert main(["job-trace", f"{job[:-1]}5", "--logs", str(cluster.event_log_directory)]) == 1


@pytest.mark.parametrize("job", ["nonsense", "a3"])
def test_invalid_job_id_is_rejected(job, tmp_path, capsys):
    (tmp_path / "node-1.jsonl").write_text(json.dumps({"v": 1}) + "\n")
    assert main(["job-trace", job, "--logs", str(tmp_path)]) == 2
    assert "is not a job ID" in capsys.readouterr().err
