"""Tests that an option from a flag, a job file or an export is applied, or else reported."""

import json
import sys
import time
from collections.abc import Callable, Iterator
from pathlib import Path
from typing import Any

import pytest

from glassraft import JobQueue, task
from glassraft.cli.app import build_parser
from glassraft.jobqueue.commands.job_filters import FILTER_DESCRIPTIONS

Run = Callable[..., tuple[int, str]]
Submit = Callable[..., tuple[list[Any], str]]


def step(number: int = 0, seed: int = 0) -> None: ...


@pytest.fixture
def queue(tasks_as_before: None, monkeypatch: pytest.MonkeyPatch) -> Iterator[JobQueue]:
    task(name="step")(step)
    task(name="step_once", queue="payments", max_attempts=1, backoff={"base": 7})(step)
    with JobQueue.embedded() as queue:
        monkeypatch.setattr(queue, "cluster_id", lambda: "one")
        yield queue


@pytest.fixture
def submit(run: Run, queue: JobQueue, tmp_path: Path) -> Submit:
    """Return a function that submits a job file, and returns the new jobs and the warnings."""

    def submit(text: str, *flags: str) -> tuple[list[Any], str]:
        (tmp_path / "jobs.jsonl").write_text(text)
        status, output = run("submit", "--json", "--from", tmp_path / "jobs.jsonl", *flags)
        assert status == 0, output
        ids, end = json.JSONDecoder().raw_decode(output)
        return [queue.get(each) for each in ids], output[end:].strip()

    return submit


@pytest.mark.parametrize("command", ["cancel", "retry", "purge"])
@pytest.mark.parametrize("flags", ["--tag a --tag b", "--state dead --state ready", "--older 7d --older-than 0"])
def test_filter_with_two_values_is_rejected(command: str, flags: str, capsys: pytest.CaptureFixture[str]) -> None:
    with pytest.raises(SystemExit, match="2"):
        build_parser(command).parse_args([command, *flags.split()])
    assert "only one value" in capsys.readouterr().err


@pytest.mark.parametrize("flag", [*FILTER_DESCRIPTIONS, "newer-than", "older-than"])
def test_empty_filter_from_an_unset_variable_is_rejected(run: Run, queue: JobQueue, flag: str) -> None:
    job = queue.submit("step")
    other_filter = ("--queue", "default") if flag == "task" else ("--task", "step")
    with pytest.raises(SystemExit, match=r"^[1-9]"):
        sys.exit(run("cancel", *other_filter, f"--{flag}", "")[0])
    assert job.state == "ready"


def test_harmless_repetition_is_accepted(run: Run, queue: JobQueue) -> None:
    job = queue.submit("step", tags=["b"])
    assert job in run("list", "--tag", "a", "--tag", "b")[1]
    assert run("cancel", "--tag", "b", "--tag", "b") == (0, "1 job cancelled or asked to stop\n")


@pytest.mark.parametrize(
    ("line", "warning"),
    [
        ("submit step --skip 0", "--skip has no effect without --from"),
        ("submit step --csv-decimal comma", "--csv-decimal has no effect without --from"),
        ("submit step --within 5", "--within has no effect without --wait"),
        ("cancel {} --detach", "--detach has no effect with job IDs"),
        ("export --tag a --tag b", "only the last --tag applies"),
    ],
)
def test_flag_without_effect_causes_a_warning(line: str, warning: str, run: Run, queue: JobQueue) -> None:
    status, output = run(*line.format(queue.submit("step")).split())
    assert (status, output.count(warning)) == (0, 1)


def test_null_counts_as_omitted(submit: Submit) -> None:
    line = {"task": "step_once", "queue": None, "max_attempts": None, "at": None, "backoff": {"base": None}}
    [job], _ = submit(json.dumps(line | {"on_dead": line}), "--delay", "1h")
    assert (job["queue"], job["max_attempts"], job["backoff_base_ms"]) == ("payments", 1, 7_000)
    assert (job["state"], job["on_dead"]["max_attempts"]) == ("scheduled", 1)


def test_kwargs_flag_supplies_the_arguments_that_a_job_lacks(submit: Submit) -> None:
    lines = [{"task": "step", "kwargs": each} for each in (None, {"number": 1}, {"seed": None})]
    jobs, warnings = submit(json.dumps(lines), "--kwargs", '{"seed": 7}')
    assert [job["kwargs"] for job in jobs] == [{"seed": 7}, {"seed": 7, "number": 1}, {"seed": None}]
    assert not warnings


@pytest.mark.parametrize("flags", ["--tag b", "--delay 5", "--unique-for 5", '--kwargs {"seed":7}'])
def test_flag_that_applies_to_no_job_causes_a_warning(flags: str, submit: Submit) -> None:
    _, warnings = submit('{"task": "step", "tags": ["a"], "at_ms": 1, "kwargs": {"seed": 1}}', *flags.split())
    assert f"{flags.split()[0]} has no effect" in warnings


def test_kwargs_flag_does_not_repeat_a_positional_argument(submit: Submit) -> None:
    lines = [{"task": "step", "args": [1, 2]}, {"task": "step", "args": [1]}]
    jobs, warnings = submit(json.dumps(lines), "--kwargs", '{"seed": 7}')
    assert ([job["kwargs"] for job in jobs], warnings) == ([{}, {"seed": 7}], "")
    assert "--kwargs has no effect" in submit(json.dumps(lines[0]), "--kwargs", '{"seed": 7}')[1]


@pytest.mark.parametrize("backoff", [{"factor": 1.5}, {"factor": 1.5, "base": 2}])
def test_copy_keeps_its_backoff_and_that_of_its_handler(
    backoff: Any, submit: Submit, run: Run, queue: JobQueue
) -> None:
    original = queue.submit("step", backoff=backoff, on_dead={"task": "step", "backoff": backoff})
    [copy], _ = submit(run("export", "--full")[1])
    assert copy["backoff_factor"] == 1_500
    assert copy["on_dead"] == queue.get(original)["on_dead"]


def test_flags_supply_the_options_that_an_export_lacks(submit: Submit, run: Run, queue: JobQueue) -> None:
    queue.submit("step", queue="mail")
    other = queue.submit("step")
    exported = run("export", "--full", "--queue", "mail")[1]
    [job], warnings = submit(exported, "--delay", "1h", "--tag", "replay", "--queue", "held", "--after", other)
    assert (job["delay_ms"], job["tags"], job["queue"], job["after"]) == (3_600_000, ["replay"], "mail", [other])
    assert warnings == "warning: --queue has no effect, because the file's own values take precedence"


@pytest.mark.sampled(3)
@pytest.mark.parametrize("is_cancelled", [False, True])
@pytest.mark.parametrize("option", ["at", "delay"])
def test_copy_keeps_its_dependencies_and_start(
    option: str, is_cancelled: bool, submit: Submit, run: Run, queue: JobQueue
) -> None:
    start = {option: 3_600 + (time.time() if option == "at" else 0)}
    original = queue.submit("step", after=[queue.submit("step")], on_dependency="run", **start)
    if is_cancelled:
        queue.cancel(original)
    (first, last), warnings = submit(run("export", "--full")[1], "--done", "repeat")
    assert (last["state"], last["after"], last["on_dependency"], warnings) == ("waiting", [first["id"]], "run", "")
    assert last[f"{option}_ms"] == queue.get(original)[f"{option}_ms"]


def test_copy_waits_for_an_unmet_dependency_outside_the_file(submit: Submit, run: Run, queue: JobQueue) -> None:
    first = queue.submit("step")
    queue.cancel(queue.submit("step", after=[first]))
    [copy], warnings = submit(run("export", "--full", "--state", "cancelled")[1])
    assert (copy["state"], copy["after"], warnings) == ("waiting", [first], "")


def test_met_dependency_refers_to_its_copy_or_else_to_the_original(submit: Submit, run: Run, queue: JobQueue) -> None:
    original = queue.submit("step")
    queue.submit("step", after=[original])
    while claimed := queue.take("worker"):
        queue.complete_many((job["id"], job["token"], None) for job in claimed)
    exported = run("export", "--full")[1]
    (first, last), _ = submit(exported)
    assert last["after"] == [first["id"]]
    [alone], warnings = submit(exported.splitlines()[0])
    assert (alone["state"], alone["after"], warnings) == ("ready", [original], "")


def test_truncated_list_of_batches_is_reported(run: Run, queue: JobQueue) -> None:
    for number in range(50):
        queue.batch(f"b{number}")
    assert "newest" not in run("batches", "list")[1]
    queue.batch("last")
    assert "only the newest 50 batches" in run("batches", "list")[1]


@pytest.mark.parametrize(("duration", "shown"), [("30d", "30 d"), ("30d1s", "2592001 s")])
def test_long_duration_of_a_schedule_is_shown_exactly(duration: str, shown: str, run: Run) -> None:
    run("schedules", "add", "monthly", "step", "--every", duration, "--retention", duration)
    assert run("schedules", "show", "monthly")[1].count(shown) == 2
