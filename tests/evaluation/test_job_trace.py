"""Tests of tracing a job through the event logs, with handwritten events and on a real cluster."""

import json

import pytest

from glassraft.client.client import JobQueue
from glassraft.evaluation import job_trace
from glassraft.evaluation.__main__ import main
from glassraft.supervisor.local_cluster import LocalCluster


def event(node, ts, what, **fields):
    return {"node": node, "ts": ts, "event": what, **fields}


def test_what_several_nodes_do_one_after_another_is_one_line():
    events = [
        event(1, 10.0, "append", entries=[[3, 1, "command", "Submit"], [4, 1, "command", "Take"]]),
        event(2, 10.001, "append", entries=[[3, 1, "command", "Submit"]]),
        event(1, 10.002, "commit", was=2, index=4),
        event(1, 10.003, "apply", first=3, last=3, jobs=[["a300", "", "ready"], ["a301", "", "ready"]]),
        event(1, 10.004, "answer", method="Submit", ms=4.0, outcome="ok", index=3),
        event(1, 10.005, "answer", method="Submit", ms=4.0, outcome="ok", index=5),
        event(2, 10.006, "apply", first=3, last=4, jobs=[["a300", "ready", "running"]]),
    ]
    told = [(line.nodes, line.text) for line in job_trace.trace_job(events, "A3OO")]
    assert told == [
        ([1, 2], "appended 3@1 Submit"),
        ([1], "committed 3"),
        ([1], "applied entry 3: (new) -> ready"),
        ([1], "answered Submit after 4.00 ms: ok"),
        ([2], "applied entries 3 to 4: ready -> running"),
    ]


@pytest.mark.thorough
def test_a_job_of_a_real_cluster_is_followed_to_its_end(capsys):
    with LocalCluster(3) as cluster:
        with JobQueue(cluster.config.path) as queue:
            job = queue.submit("measured", 1)
            [taken] = queue.take("w1", wait=10)
            queue.complete(taken["id"], taken["token"], None, ())
            queue.purge(job)
        cluster.stop()
        assert main(["job-trace", job, "--logs", str(cluster.log_directory)]) == 0
        told = capsys.readouterr().out
        steps = ["appended", "committed", "(new) -> ready", "ready -> running", "running -> succeeded", "(gone)"]
        places = [told.index(step) for step in steps]
        assert places == sorted(places)
        assert "answered Submit after" in told
        assert main(["job-trace", "c16j00", "--logs", str(cluster.log_directory)]) == 1
        # This ID belongs to the same entry, which submitted only one job.
        assert main(["job-trace", f"{job[:-1]}5", "--logs", str(cluster.log_directory)]) == 1


@pytest.mark.parametrize("job", ["nonsense", "a3"])
def test_what_is_no_id_is_refused(job, tmp_path, capsys):
    (tmp_path / "node-1.jsonl").write_text(json.dumps({"v": 1}) + "\n")
    assert main(["job-trace", job, "--logs", str(tmp_path)]) == 2
    assert "is not a job's id" in capsys.readouterr().err
