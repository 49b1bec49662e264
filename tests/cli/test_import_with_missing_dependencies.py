"""The copy of an exported job keeps its dependencies. Otherwise only that job and its dependents are rejected."""

import json
from collections.abc import Callable, Iterator
from pathlib import Path
from typing import Any

import pytest

from glassraft import JobQueue, NoQuorum
from glassraft.cli import exit_codes

Run = Callable[..., tuple[int, str]]


@pytest.fixture
def queue(monkeypatch: pytest.MonkeyPatch) -> Iterator[JobQueue]:
    with JobQueue.embedded() as queue:
        monkeypatch.setattr(queue, "cluster_id", lambda: "one")
        yield queue


@pytest.fixture
def exported(queue: JobQueue) -> list[Any]:
    """Return a job whose dependency was purged, an unrelated chain of two jobs, and a dependent of the first job."""
    purged = queue.submit("extract")
    load = queue.submit("load", after=[purged])
    render = queue.submit("render")
    report = queue.submit("report", after=[load])
    mail = queue.submit("mail", after=[render])
    queue.cancel(purged)
    queue.wait([load, report], 30)
    queue.purge(purged)
    return [queue.get(each) for each in (load, render, report, mail)]


@pytest.fixture
def submit(run: Run, tmp_path: Path) -> Run:
    def submit(jobs: list[Any], *flags: object) -> tuple[int, str]:
        path = tmp_path / "jobs.jsonl"
        path.write_text("\n".join(map(json.dumps, jobs)))
        return run("submit", "--unchecked", "--done", "repeat", "--from", path, *flags)

    return submit


def list_copies(queue: JobQueue, originals: list[Any]) -> list[Any]:
    newest = max(job["id"] for job in originals)
    return [job for job in reversed(queue.list(full=True)["jobs"]) if job["id"] > newest]


def run_jobs(queue: JobQueue, *, failing: str) -> None:
    while claimed := queue.take("worker"):
        [job] = claimed
        if job["task"] == failing:
            queue.fail(job["id"], job["token"], "a bug", retry=False)
        else:
            queue.complete(job["id"], job["token"], 100)


def make_last_step(queue: JobQueue, *, is_after_batch: bool, failing: str = "total", **options: Any) -> Any:
    with queue.batch() as batch:
        parts = [batch.submit("part") for _ in range(2)]
    total = queue.submit("total", after=[batch] if is_after_batch else parts, **options)
    run_jobs(queue, failing=failing)
    return queue.get(total)


@pytest.mark.parametrize("is_after_batch", [False, True])
def test_copy_of_a_dead_last_step_depends_on_the_originals(is_after_batch: bool, submit: Run, queue: JobQueue) -> None:
    total = make_last_step(queue, is_after_batch=is_after_batch)
    assert submit([total])[0] == 0
    [copy] = list_copies(queue, [total])
    assert (copy["state"], copy["after"]) == ("ready", total["after"])


@pytest.mark.parametrize("is_after_batch", [False, True])
def test_last_step_of_another_cluster_is_rejected(is_after_batch: bool, submit: Run, queue: JobQueue) -> None:
    with JobQueue.embedded() as other:
        total = make_last_step(other, is_after_batch=is_after_batch)
    status, output = submit([total])
    assert status == exit_codes.REQUEST_REJECTED
    assert f":1: not submitted: this cluster lacks its dependency {total['after'][0]}" in output
    assert queue.list()["jobs"] == []


def test_last_step_is_rejected_if_it_would_not_wait_for_the_copies_of_its_batch(submit: Run, queue: JobQueue) -> None:
    total = make_last_step(queue, is_after_batch=True, failing="part", on_dependency="run")
    status, output = submit(queue.list(full=True)["jobs"])
    assert status == exit_codes.REQUEST_REJECTED
    assert "would not wait for the copies" in output
    assert [copy["task"] for copy in list_copies(queue, [total])] == ["part", "part"]


def test_only_the_job_and_its_dependents_are_rejected(exported: list[Any], submit: Run, queue: JobQueue) -> None:
    status, output = submit(exported[::-1])
    assert status == exit_codes.REQUEST_REJECTED
    assert f":4: not submitted: this cluster lacks its dependency {exported[0]['after'][0]}" in output
    assert ":2: not submitted: it depends on the job on line 4" in output
    assert "submitted 2 of 4 jobs" in output
    render, mail = list_copies(queue, exported)
    assert (render["task"], mail["task"], mail["after"]) == ("render", "mail", [render["id"]])


def test_repeated_command_submits_nothing_more(exported: list[Any], submit: Run, queue: JobQueue) -> None:
    assert [submit(exported)[0], submit(exported)[0]] == [exit_codes.REQUEST_REJECTED] * 2
    assert len(list_copies(queue, exported)) == 2


def test_resumed_submission_lists_the_same_jobs(
    exported: list[Any], submit: Run, queue: JobQueue, monkeypatch: pytest.MonkeyPatch
) -> None:
    submit_command = queue.submit_command

    def fail_for_mail(jobs: str, *session: Any) -> Any:
        if "mail" in jobs:
            raise NoQuorum("no leader")
        return submit_command(jobs, *session)

    with monkeypatch.context() as patched:
        patched.setattr(queue, "submit_command", fail_for_mail)
        assert "use --skip 3" in submit(exported)[1]
    status, output = submit(exported)
    assert (status, output.count("not submitted")) == (exit_codes.REQUEST_REJECTED, 2)
    render, mail = list_copies(queue, exported)
    assert mail["after"] == [render["id"]]


def test_job_is_accepted_once_the_dependency_is_removed(exported: list[Any], submit: Run) -> None:
    assert submit(exported[:1])[0] == exit_codes.REQUEST_REJECTED
    exported[0]["after"] = []
    assert submit(exported[:1])[0] == 0


def test_skipped_job_is_not_checked(exported: list[Any], submit: Run) -> None:
    assert submit(exported[:2], "--skip", 1)[0] == 0


@pytest.mark.parametrize(
    ("outcome", "policy", "is_accepted"),
    [
        ("empty", "cancel", True),
        ("failed", "run", True),
        ("succeeded", "cancel", False),
        ("partly_succeeded", "run", False),
    ],
)
def test_deleted_dependency_is_dropped_only_if_it_had_no_result(
    outcome: str, policy: str, is_accepted: bool, exported: list[Any], submit: Run
) -> None:
    exported[0] |= {"deleted_dependencies": {exported[0]["after"][0]: outcome}, "on_dependency": policy}
    assert (submit(exported)[0] == 0) == is_accepted


def export_keyed_chain(queue: JobQueue) -> list[Any]:
    """Run a chain of three jobs, whose second still holds its key, and an unrelated job. Return their export."""
    charge = {"task": "charge", "after": [0], "key": "order 7", "unique_for": "30d"}
    jobs = queue.submit_many([{"task": "prepare"}, charge, {"task": "mail", "after": [1]}, {"task": "other"}])
    run_jobs(queue, failing="")
    return [queue.get(job) for job in jobs]


def test_step_whose_original_holds_its_key_counts_as_existing(submit: Run, queue: JobQueue) -> None:
    originals = export_keyed_chain(queue)
    status, output = submit(originals)
    assert status == 0
    assert "1 of the jobs already existed" in output
    copies = [(job["task"], job.get("after")) for job in list_copies(queue, originals)]
    assert copies == [("prepare", None), ("mail", [originals[1]["id"]]), ("other", None)]


def test_step_whose_key_is_held_for_other_work_is_rejected_with_its_dependents(submit: Run, queue: JobQueue) -> None:
    originals = export_keyed_chain(queue)
    originals[1]["task"] = "refund"
    status, output = submit(originals)
    assert status == exit_codes.REQUEST_REJECTED
    assert ":2: not submitted: the key 'order 7'" in output
    assert ":3: not submitted: it depends on the job on line 2" in output
    assert "submitted 2 of 4 jobs" in submit(originals)[1]
    assert [job["task"] for job in list_copies(queue, originals)] == ["prepare", "other"]


def test_dependent_of_a_purged_key_holder_is_rejected(submit: Run, queue: JobQueue) -> None:
    originals = export_keyed_chain(queue)
    queue.purge(originals[1]["id"])
    status, output = submit(originals)
    assert status == exit_codes.REQUEST_REJECTED
    assert ":3: not submitted" in output
    assert [job["task"] for job in list_copies(queue, originals)] == ["prepare", "other"]


def test_held_key_stops_an_import_that_asks_to_refuse_it(submit: Run, queue: JobQueue) -> None:
    originals = export_keyed_chain(queue)
    originals[1]["on_conflict"] = "refuse"
    assert submit(originals)[0] == exit_codes.REQUEST_REJECTED
    assert list_copies(queue, originals) == []
