"""Tests of the commands with the job names that the window shows."""

import pytest

from glassraft import JobQueue
from glassraft.events import ReplayedNode
from glassraft.jobqueue.ids import format_job_id
from glassraft.narration.node_and_job_wording import parse_job_name, shorten_job_id

CLUSTER_ID = "5-seed-embedded"


@pytest.fixture
def queue(monkeypatch):
    """Yield an embedded queue that has a cluster ID."""
    monkeypatch.setattr("glassraft.embedded.queue_file.new_cluster_id", lambda name: CLUSTER_ID)
    monkeypatch.setattr(JobQueue, "cluster_id", lambda self: CLUSTER_ID)
    with JobQueue.embedded() as queue:
        yield queue


def name_of(job, cluster_id=CLUSTER_ID):
    return shorten_job_id(job, ReplayedNode(1, log=[[1, 99, 1]], cluster_id=cluster_id))


@pytest.mark.sampled(3)
@pytest.mark.parametrize("command", ["show", "wait", "result"])
def test_reading_command_prints_the_same_for_name_and_id(queue, run, command):
    jobs = queue.submit_many([("pi", [number]) for number in range(11)])
    for job in queue.take("w", count=11):
        queue.complete(job["id"], job["token"], job["args"])
    for job in (jobs[0], jobs[1], jobs[10]):  # 7.1 and 7.10 are different jobs.
        status, output = run(command, name_of(job), "--json")
        assert (status, output) == run(command, job, "--json")
        assert job in output


def test_show_prints_the_name_below_the_id(queue, run):
    job = queue.submit("pi")
    heading, name, *_ = run("show", job)[1].splitlines()
    assert heading.startswith(job)
    assert name.split() == ["name", "job", name_of(job)]


def test_why_accepts_a_name(queue, run):
    job = queue.submit("pi")
    assert f"Why is job {job} waiting?" in run("why", name_of(job))[1]


@pytest.mark.parametrize("command", [["cancel"], ["retry"], ["purge"], ["update", "--priority", "5"]])
def test_changing_command_rejects_a_name_and_prints_the_id(queue, run, command):
    job = queue.submit("pi")
    before = queue.get(job)
    status, output = run(*command, name_of(job))
    assert status == 2
    assert output.endswith(f"in this cluster, that is {job}\n")
    assert queue.get(job) == before


@pytest.mark.parametrize("name", ["77", "1.5", "9" * 15])
def test_unknown_name_is_reported_as_it_was_typed(queue, run, name):
    queue.submit("pi")
    status, output = run("show", name)
    assert status == 2
    assert f"there is no job {name}:" in output


@pytest.mark.parametrize("text", ["0", "07", "7.", "7.1024", "7.1.1", "\u0667", "9" * 16])
def test_malformed_name_is_rejected(run, text):
    status, output = run("show", text)
    assert status == 2
    assert "is not a job ID" in output


@pytest.mark.parametrize("cluster_id", ["glassraft", CLUSTER_ID, "4.8000000000abc-restored"])
@pytest.mark.parametrize("name", ["1", "7.2", "99.1023"])
def test_name_survives_the_round_trip_in_every_kind_of_cluster(cluster_id, name):
    assert name_of(format_job_id(parse_job_name(name, cluster_id)), cluster_id) == name
