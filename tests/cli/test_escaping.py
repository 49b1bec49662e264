"""Tests that human-readable output escapes control characters in a job's arguments, result and error."""

import json
from collections.abc import Callable, Iterator

import pytest

from glassraft import JobQueue
from glassraft.cli.format import output
from tests.support import sample_tasks

TEXT = "Łódź\x1b[2J\u202e\rx\nc16j00  succeeded  7"
IN_LINE = r"Łódź\x1b[2J\u202e\rx\nc16j00  succeeded  7"

Run = Callable[..., tuple[int, str]]


@pytest.fixture
def queue() -> Iterator[JobQueue]:
    with JobQueue.inline() as made:
        yield made


def test_a_text_forges_no_row(run: Run, queue: JobQueue) -> None:
    job = queue.submit(sample_tasks.double, TEXT)
    assert run("wait", job) == (0, f"{job}  succeeded  {IN_LINE * 2}\n")
    assert [line.split()[0] for line in run("list")[1].splitlines()] == ["ID", job]
    shown = run("show", job)[1]
    assert "\x1b" not in shown
    assert not [line for line in shown.splitlines() if line.startswith("c16j00")]


def test_a_job_that_is_named_twice_is_one(run: Run, queue: JobQueue) -> None:
    job = queue.submit(sample_tasks.double, 1)
    assert run("wait", job, job.upper()) == (0, f"{job}  succeeded  2\n")


def test_a_dead_job_is_told_in_one_line(run: Run, queue: JobQueue) -> None:
    job = queue.submit(sample_tasks.fails.name, TEXT, max_attempts=1)
    assert run("result", job) == (1, f"jobs.py: job {job} is dead: ValueError: {IN_LINE}\n")


def test_a_list_shows_characters_as_people_write_them(run: Run, queue: JobQueue) -> None:
    queue.submit(sample_tasks.double, 'Ł👩 \\u0141 "é"')
    assert r'double("Ł👩 \\u0141 \"é\"")' in run("list")[1]


def test_a_result_is_exact_for_programs_and_safe_for_people(
    run: Run, queue: JobQueue, monkeypatch: pytest.MonkeyPatch
) -> None:
    job = queue.submit(sample_tasks.double, TEXT)
    assert run("result", job) == (0, f"{TEXT * 2}\n")
    assert json.loads(run("result", job, "--json")[1])["result"] == TEXT * 2
    monkeypatch.setattr(output, "is_terminal", lambda: True)
    shown = r"Łódź\x1b[2J\u202e\rx" + "\nc16j00  succeeded  7"
    assert run("result", job) == (0, f"{shown * 2}\n")


def test_what_is_looked_at_again_and_again_fits_the_terminal(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr("shutil.get_terminal_size", lambda: (10, 5))
    assert output.crop_to_terminal("a long line of text\nb\nc\nd\ne\n") == "a long ...\nb\nc"
