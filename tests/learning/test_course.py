"""Tests of the course: how lesson files are loaded, and that every lesson runs and answers its own questions."""

import re
from collections.abc import Sequence
from functools import cache
from pathlib import Path

import pytest

from glassraft.learning.__main__ import find_overlong_texts, main
from glassraft.learning.course import (
    UNLISTED_LESSONS_CHAPTER_TITLE,
    find_invalid_lesson_files,
    read_course,
    read_lesson,
    read_lessons_by_id,
)
from glassraft.learning.lesson import RECAP_PREFIX, LessonError, LessonStep
from glassraft.learning.lesson_runner_base import LessonRunner
from glassraft.learning.playground_runner import PlaygroundLessonRunner
from glassraft.learning.translations import iter_lesson_part_texts, load_translators

LESSONS = Path(__file__).parents[2] / "lessons"
FILES = sorted((LESSONS / "classic").glob("*.txt"))


@cache
def run_lesson(file: Path, guess: int) -> Sequence[tuple[LessonStep, int]]:
    """Run a lesson, always selecting choice `guess` (-1 is the last). Return each question and its correct choice."""
    runner, found = PlaygroundLessonRunner(read_lesson(file).parts), []
    try:
        while not runner.is_finished:
            choices = runner.current_step.choices
            if choices and not runner.has_step_run:
                runner.select_choice(guess % len(choices))
            before = runner.step_index, runner.has_step_run
            problems = [step.error for step in runner.playground.current.path_from_root if step.error]
            assert not problems, before
            runner.run_step_or_go_to_next()
            if choices and runner.has_step_run:
                assert runner.correct_choice_index is not None, (
                    f"the run gives no answer to: {runner.current_step.text}"
                )
                found.append((runner.current_step, runner.correct_choice_index))
    finally:
        runner.close()
    return found


@pytest.mark.thorough
@pytest.mark.sampled(8, others="lengthy")
@pytest.mark.parametrize("guess", [0, -1])
@pytest.mark.parametrize("file", FILES, ids=lambda file: file.stem)
def test_every_lesson_runs_to_end_for_first_and_last_choice(file: Path, guess: int) -> None:
    run_lesson(file, guess)


@pytest.mark.parametrize("file", FILES, ids=lambda file: file.stem)
def test_lesson_texts_and_choice_counts_are_within_limits(file: Path) -> None:
    lesson = read_lesson(file)
    assert list(find_overlong_texts(lesson)) == []
    assert {len(step.choices) for part in lesson.parts for step in part.steps} <= {0, 2, 3, 4}


@pytest.mark.parametrize(
    "file", [*FILES, *sorted((LESSONS / "live").glob("*.txt"))], ids=lambda file: f"{file.parent.name}-{file.stem}"
)
def test_lesson_ends_with_a_short_recap(file: Path) -> None:
    recap = read_lesson(file).parts[-1].steps[-1]
    assert recap.text.startswith(RECAP_PREFIX)
    assert len(recap.text.split()) <= 35


def test_recap_has_the_title_of_the_lesson_and_not_of_its_last_part() -> None:
    runner = LessonRunner(read_lessons_by_id(LESSONS)[84].parts)
    runner.step_index = runner.step_count - 2
    assert runner.title == "With the rule broken"
    runner.step_index += 1
    assert runner.title == runner.parts[0].title


def test_first_lesson_takes_three_minutes_and_has_no_field_names() -> None:
    lesson = read_course(LESSONS)[0].lessons[0]
    assert lesson.estimated_minutes == 3
    assert [text for text in iter_lesson_part_texts(lesson.parts) if re.search("[a-z][A-Z]", text)] == []


@pytest.mark.parametrize("encoding", ["utf-8-sig", "utf-16"])
def test_course_files_with_byte_order_mark_are_read(tmp_path, encoding):
    (tmp_path / "own").mkdir()
    (tmp_path / "languages").mkdir()
    (tmp_path / "own" / "24.txt").write_text("# Lesson 24: T\ncluster 3\n", encoding)
    (tmp_path / "contents.txt").write_text("Mine: 24\n", encoding)
    (tmp_path / "languages" / "latin.txt").write_text("T\n= Titulus\n", encoding)
    [chapter] = read_course(tmp_path)
    assert (chapter.title, [lesson.title for lesson in chapter.lessons]) == ("Mine", ["T"])
    assert load_translators(tmp_path)[1]("T") == "Titulus"


def test_unlisted_lessons_go_in_extra_chapter(tmp_path):
    for directory, number in (("classic", 1), ("classic", 2), ("own", 30)):
        (tmp_path / directory).mkdir(exist_ok=True)
        (tmp_path / directory / f"{number}.txt").write_text(f"# Lesson {number}, §5: T {number}\ncluster 3\n", "utf-8")
    (tmp_path / "contents.txt").write_text("# How it is read\nFirst: the hour: 2 1 7\n")
    chapters = [(each.title, [lesson.title for lesson in each.lessons]) for each in read_course(tmp_path)]
    assert chapters == [("First: the hour", ["T 2", "T 1"]), (UNLISTED_LESSONS_CHAPTER_TITLE, ["T 30"])]


def test_lessons_are_numbered_in_course_order_with_unlisted_ones_last(tmp_path):
    (tmp_path / "own").mkdir()
    for id in (1, 2, 30, 100):
        (tmp_path / "own" / f"{id}.txt").write_text(f"# Lesson {id}: T\ncluster 3\n")
    (tmp_path / "contents.txt").write_text("First: 2 7 2\nSecond: 1\n")
    positions = {id: lesson.position for id, lesson in read_lessons_by_id(tmp_path).items()}
    assert positions == {2: 1, 1: 2, 30: 3, 100: 4}


def test_lesson_with_duplicate_number_is_skipped(tmp_path, capsys):
    files = {"classic/04_ours.txt": 4, "own/04_mine.txt": 4, "own/30_a.txt": 30, "own/30_b.txt": 30}
    for name, number in files.items():
        (tmp_path / name).parent.mkdir(exist_ok=True)
        (tmp_path / name).write_text(f"# Lesson {number}: {name}\ncluster 3\n\n# So.\ntimeout n1\n")
    (tmp_path / "contents.txt").write_text("First: 4\n")
    chapters = [[lesson.title for lesson in each.lessons] for each in read_course(tmp_path)]
    assert chapters == [["classic/04_ours.txt"], ["own/30_a.txt"]]
    reasons = {
        "own/04_mine.txt": "04_mine.txt is skipped: 04_ours.txt already has the ID 4",
        "own/30_b.txt": "30_b.txt is skipped: 30_a.txt already has the ID 30",
    }
    assert find_invalid_lesson_files(tmp_path) == {tmp_path / name: reason for name, reason in reasons.items()}
    (tmp_path / "own" / "31_draft.txt").write_text("no lesson yet")
    for name in files:
        assert main([str(tmp_path / name)]) == (name in reasons)
        assert capsys.readouterr().err.strip() == reasons.get(name, "")


def test_invalid_files_are_skipped_without_hiding_other_lessons(tmp_path):
    (tmp_path / "own").mkdir()
    (tmp_path / "own" / "30_a.txt").write_text("# Lesson 30: A\ncluster 3\n\n# Who?\ntimeout n1\n")
    (tmp_path / "own" / "notes.txt").write_text("what to say first")
    (tmp_path / "own" / "old.txt").write_bytes(b"# Le\xe7on")
    assert [lesson.title for chapter in read_course(tmp_path) for lesson in chapter.lessons] == ["A"]
    notes, old = sorted(find_invalid_lesson_files(tmp_path).values())
    assert notes.startswith("skipped: notes.txt: a lesson must begin with its title")
    assert old.startswith("skipped: old.txt:1: not valid UTF-8")


@pytest.mark.parametrize(
    ("written", "why"),
    [
        (b"# Elections\ncluster 3\n", "must have this form: # Lesson 24"),
        (b"cluster 3\n", "must begin with its title"),
        (b"", "must have this form"),
        (b"# Le\xe7on", "not valid UTF-8"),
    ],
)
def test_invalid_lesson_file_raises_lesson_error(tmp_path, written, why):
    file = tmp_path / "mine.txt"
    file.write_bytes(written)
    with pytest.raises(LessonError, match=rf"mine\.txt:.*{why}"):
        read_lesson(file)


FIGURE_2_NAMES = """
    currentTerm votedFor log commitIndex lastApplied nextIndex matchIndex follower candidate leader
    AppendEntries leaderId prevLogIndex prevLogTerm entries leaderCommit success
    RequestVote candidateId lastLogIndex lastLogTerm voteGranted
""".split()  # noqa: SIM905


def test_first_chapter_uses_every_name_in_figure_2():
    steps = [step for lesson in read_course(LESSONS)[0].lessons for part in lesson.parts for step in part.steps]
    words = set(re.findall(r"\w+", " ".join(f"{step.text} {step.explanation}" for step in steps)))
    assert [name for name in FIGURE_2_NAMES if name not in words] == []
