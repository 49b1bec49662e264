"""Tests of the catalogue of playable lessons and scenarios."""

from pathlib import Path

import pytest

import visualizer
from glassraft.errors import ConfigError
from glassraft.events import Fold, InvariantChecker, read_all
from glassraft.gui.event_sources.base import RecordedSource
from glassraft.gui.lesson_catalog import (
    BROKEN_RULES_CHAPTER,
    LESSONS_CHAPTER,
    PAPER_CHAPTER,
    Lesson,
    read_chapters,
    read_lessons,
)
from glassraft.gui.state.model import Model
from glassraft.simulation.scenario import Scenario, run_transcript, split_by_cluster
from tests.support.scripts import ROOT


def test_every_scenario_is_offered_and_a_chapter_has_it_once_with_a_title_of_its_own() -> None:
    found = read_chapters(ROOT)
    offered = {(lesson.file, lesson.part) for lessons in found.values() for lesson in lessons}
    files = [file for folder in ("paper", "classic") for file in (ROOT / "lessons" / folder).glob("*.txt")]
    assert offered == {(each.file, each.part) for file in files for each in read_lessons(file)}
    assert len(offered) > 50
    for lessons in found.values():
        assert len({lesson.title for lesson in lessons}) == len(lessons)
        assert max(len(lesson.title) for lesson in lessons) <= 125
    assert all(lesson.has_broken_rule for lesson in found[BROKEN_RULES_CHAPTER])
    assert not any(lesson.number or lesson.has_broken_rule for lesson in found[PAPER_CHAPTER])


def test_the_lessons_stand_in_order_without_a_gap() -> None:
    numbers = [lesson.number for lesson in read_chapters(ROOT)[LESSONS_CHAPTER]]
    assert numbers == sorted(numbers)
    assert set(numbers) == set(range(1, 24))


@pytest.mark.parametrize(
    ("number", "part", "file"),
    [
        (1, 1, "01_a_leader_is_elected"),
        (5, 2, "05_six_followers"),
        (6, 3, "06_an_old_entry_on_a_majority"),
        (13, 2, "13_the_bug_of_2015"),
        (15, 3, "15_four_are_no_better_than_three"),
        (21, 1, "21_deposed_and_yet_it_commits"),
    ],
)
def test_a_number_leads_to_its_lesson(number: int, part: int, file: str) -> None:
    assert visualizer.find_lesson(number, part).file.stem == file


@pytest.mark.parametrize(("number", "part", "why"), [(0, 1, "are 1 to 23"), (24, 1, "1 to 23"), (5, 3, "1 to 2")])
def test_a_number_without_a_lesson_is_told(number: int, part: int, why: str) -> None:
    with pytest.raises(ConfigError, match=why):
        visualizer.find_lesson(number, part)


def test_a_later_cluster_of_a_file_says_what_the_file_is_about(tmp_path: Path) -> None:
    file = tmp_path / "some.txt"
    file.write_text("# §5: one.\ncluster 3\n---\n\n# Two, and:\n# more\ncluster 5 broken=x\n", "utf-8")
    assert [tuple(lesson) for lesson in read_lessons(file)] == [
        ("§5: one.", file, 1, False),
        ("§5: Two, and", file, 2, True),
    ]


@pytest.mark.parametrize("encoding", ["utf-8-sig", "utf-16"])
def test_a_scenario_is_played_however_an_editor_saved_it(tmp_path: Path, encoding: str) -> None:
    file, titles = tmp_path / "mine.txt", []
    file.write_text("cluster 3\ntimeout n1\n", encoding)
    visualizer.run_scenario(file, 1, lambda folder, title, autoplay: titles.append(title))
    assert titles == ["mine"]


def test_a_file_that_cannot_be_read_keeps_no_other_from_being_played(tmp_path: Path) -> None:
    own = tmp_path / "lessons" / "own"
    own.mkdir(parents=True)
    (own / "24_mine.txt").write_text("# Lesson 24: Mine\ncluster 3\n")
    (own / "old.txt").write_bytes(b"# Le\xe7on")
    assert [lesson.file.name for lesson in read_chapters(tmp_path)[LESSONS_CHAPTER]] == ["24_mine.txt"]


def test_without_a_checkout_there_is_nothing(tmp_path: Path) -> None:
    assert read_chapters(tmp_path) == {}


@pytest.mark.parametrize(
    "lesson", read_chapters(ROOT)[BROKEN_RULES_CHAPTER], ids=lambda lesson: f"{lesson.file.stem}-{lesson.part}"
)
def test_the_window_sees_every_invariant_that_the_files_show_to_be_broken(lesson: Lesson, tmp_path: Path) -> None:
    run_transcript(split_by_cluster(lesson.file.read_text("utf-8"))[lesson.part - 1], Scenario(tmp_path))
    fold, invariants, source = Fold(), InvariantChecker(), RecordedSource(tmp_path)
    for event in read_all(tmp_path):
        fold.apply(event)
        invariants.take(event, fold.nodes[event["node"]])
    model, events = Model(source.ids), source.events()
    while not model.load_events(events):
        pass
    assert sorted(alarm.violated_invariant for alarm in model.violations) == sorted(invariants.broken)
