"""Lessons whose answers quote the transcripts of release 56c858f still mark the same choices as correct.

`56c858f_lessons.tar.xz` must never be regenerated. It has that release's simulated lessons with their transcripts,
and `correct_choices.json`, which lists the choice that the release marked as correct for each question.
"""

import json
from contextlib import closing
from pathlib import Path

import pytest

from glassraft.learning.__main__ import run_remaining_lesson_steps
from glassraft.learning.course import read_lesson_parts
from glassraft.learning.playground_runner import PlaygroundLessonRunner
from glassraft.simulation.scenario import TranscriptBlock, parse_transcript, run_transcript, to_current_wording
from tests.raft.cluster import run_scenario
from tests.released.archives import extract

pytestmark = pytest.mark.thorough


@pytest.fixture(scope="module")
def lessons(tmp_path_factory: pytest.TempPathFactory) -> Path:
    return extract("56c858f_lessons.tar.xz", tmp_path_factory.mktemp("lessons"))


def output_lines(blocks: list[TranscriptBlock]) -> list[str]:
    return [line for block in blocks for line in block.outcome]


def test_released_lessons_mark_the_same_choices_as_correct(lessons: Path) -> None:
    for name, expected in json.loads((lessons / "correct_choices.json").read_text("utf-8")).items():
        with closing(PlaygroundLessonRunner(read_lesson_parts(lessons / name))) as runner:
            found = [result.correct_choice for result in run_remaining_lesson_steps(runner) if result.step.choices]
        assert found == expected, name


@pytest.mark.parametrize("directory", ["classic", "paper", "quiz", "rules"])
def test_every_released_line_translates_to_the_line_that_is_printed_now(lessons: Path, directory: str) -> None:
    files = sorted((lessons / directory).glob("*.txt"))
    assert files
    for file in files:
        text = file.read_text("utf-8")
        released, current = output_lines(parse_transcript(text)), output_lines(run_transcript(text))
        assert [to_current_wording(line) for line in released] == current, file.name
        assert [to_current_wording(line) for line in current] == current, file.name


@pytest.mark.parametrize(
    ("released", "current"),
    [
        ("InstallSnapshot last=6@1, from its start", "InstallSnapshot last=6@1, first chunk"),
        ("InstallSnapshot last=6@1, going on, held", "InstallSnapshot last=6@1, next chunk, held"),
        ("InstallSnapshot last=6@1, going on to its end term=2", "InstallSnapshot last=6@1, last chunk term=2"),
        ("has the snapshot", "ok, snapshot installed"),
        ("vote refused, has forgotten whom it heard, term=1, waits", "vote denied, just restarted, term=1, queued"),
    ],
)
def test_messages_that_no_released_lesson_prints_are_translated(released: str, current: str) -> None:
    assert to_current_wording(f"n1 -> n2 {released}") == f"n1 -> n2 {current}"


@pytest.mark.parametrize(
    "ending", ["take w1 n1; release; heartbeat n1; complete w1 n1", "release; heartbeat n1; crash w1"]
)
def test_script_of_0_11_plays_although_a_crashed_worker_awaits_a_claim(ending: str) -> None:
    start = "cluster 3 leader=n1; propose n1 a; propose n1 b; take w1 n1; hold n1 -> *; take w1 n1; crash w1"
    assert run_scenario(*f"{start}; {ending}".split("; ")).nodes[1].server.commit_index >= 5
