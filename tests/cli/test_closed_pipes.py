"""A closed pipe, as after `2>&1 | head -1`, neither ends a submission early nor changes the exit status of a wait."""

import sys
from contextlib import nullcontext
from pathlib import Path
from unittest.mock import Mock

import pytest

from glassraft import JobQueue, task
from glassraft.cli import exit_codes, main, options
from glassraft.cli.commands import inspect_jobs


@pytest.fixture
def queue(tmp_path, monkeypatch, tasks_as_before):
    task(name="step")(lambda text="": None)
    monkeypatch.chdir(tmp_path)
    monkeypatch.setattr(JobQueue, "cluster_id", Mock(return_value="one"))
    with JobQueue.embedded() as queue:
        monkeypatch.setattr(options, "open_queue", lambda _: nullcontext(queue))
        yield queue


@pytest.fixture
def run(queue, monkeypatch):
    """Return a function that runs a command, which must write to `stream`, and returns its status and the job count."""

    def run(command, stream="stderr"):
        pipe = Mock(write=Mock(side_effect=BrokenPipeError), isatty=lambda: False)
        with monkeypatch.context() as patched:
            patched.setattr(sys, stream, pipe)
            status = main(command.split())
        assert pipe.write.called
        return status, len(queue.list()["jobs"])

    return run


@pytest.mark.parametrize(
    ("name", "content"),
    [
        ("unknown-task.jsonl", b'{"task": "registered_elsewhere"}\n'),
        ("option-column.csv", b"task,key\nregistered_elsewhere,a\n"),
    ],
)
def test_file_is_submitted_after_a_notice(run, name, content):
    Path(name).write_bytes(content)
    assert run(f"submit --from {name} --unchecked") == (0, 1)


@pytest.mark.parametrize(
    ("command", "job_count"), [("submit step", 2), ("submit step --key a", 1), ("submit --from jobs.jsonl", 2)]
)
def test_wait_that_times_out_does_not_exit_with_0(run, queue, command, job_count, monkeypatch):
    monkeypatch.setattr(inspect_jobs, "SHOW_JOB_WAIT_REASON_AFTER_S", 0.01)
    queue.submit("step", key="a")
    Path("jobs.jsonl").write_text('{"task": "step", "key": "a"}\n{"task": "step"}\n')
    assert run(f"{command} --wait --within 0.05") == (exit_codes.JOB_NOT_FINISHED, job_count)


@pytest.mark.parametrize(
    ("command", "status"),
    [
        ("wait {failed}", exit_codes.JOB_FAILED),
        ("wait {failed} --json", exit_codes.JOB_FAILED),
        ("result {failed} --json", exit_codes.JOB_FAILED),
        ("wait {failed} {unfinished} --within 0.05", exit_codes.JOB_NOT_FINISHED),
        ("submit --from jobs.jsonl --wait --within 0.05 --json", exit_codes.JOB_NOT_FINISHED),
    ],
)
def test_wait_keeps_its_status_if_stdout_is_closed(run, queue, command, status):
    failed, unfinished = queue.submit("step"), queue.submit("step")
    failed.cancel()
    Path("jobs.jsonl").write_text('{"task": "step"}\n')
    assert run(command.format(failed=failed, unfinished=unfinished), "stdout")[0] == status


def test_rejected_file_does_not_exit_with_0(run):
    Path("jobs.jsonl").write_text("{")
    assert run("submit --from jobs.jsonl") == (2, 0)


def test_misspelt_option_does_not_exit_with_0(run):
    with pytest.raises(SystemExit, match="2"):
        run("submit step --misspelt")
