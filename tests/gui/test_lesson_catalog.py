"""Tests of the catalogue of playable lessons and scenarios."""

from pathlib import Path

import pytest

import visualizer
from glassraft.errors import ConfigError
from glassraft.events import Fold, InvariantChecker, read_all
from glassraft.gui.event_sources.base import RecordedEventSource
from glassraft.gui.lesson_catalog import (
    BROKEN_RULES_CHAPTER_TITLE,
    LESSONS_CHAPTER_TITLE,
    RAFT_PAPER_CHAPTER_TITLE,
    CatalogEntry,
    read_chapters,
    read_lessons,
)
from glassraft.gui.model.cluster_model import ClusterModel
from glassraft.simulation.scenario import Scenario, run_transcript, split_by_cluster
from tests.support.scripts import ROOT


def test_catalog_lists_every_scenario_with_unique_title_per_chapter() -> None:
    found = read_chapters(ROOT)
    offered = {(lesson.file, lesson.part) for lessons in found.values() for lesson in lessons}
    files = [file for directory in ("paper", "classic") for file in (ROOT / "lessons" / directory).glob("*.txt")]
    assert offered == {(each.file, each.part) for file in files for each in read_lessons(file)}
    assert len(offered) > 50
    for lessons in found.values():
        assert len({lesson.title for lesson in lessons}) == len(lessons)
        assert max(len(lesson.title) for lesson in lessons) <= 125
    assert all(lesson.has_broken_rule for lesson in found[BROKEN_RULES_CHAPTER_TITLE])
    assert not any(lesson.lesson_number or lesson.has_broken_rule for lesson in found[RAFT_PAPER_CHAPTER_TITLE])


def test_lesson_numbers_are_sorted_and_leave_room_for_users() -> None:
    numbers = [lesson.lesson_number for lesson in read_chapters(ROOT)[LESSONS_CHAPTER_TITLE]]
    assert numbers == sorted(numbers)
    assert set(numbers) == {*range(1, 24), *range(81, 89)}  # users number their own lessons from 24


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
def test_find_lesson_returns_file_for_number(number: int, part: int, file: str) -> None:
    assert visualizer.find_lesson(number, part).file.stem == file


@pytest.mark.parametrize(
    ("number", "part", "why"), [(0, 1, "1 to 23, 81 to 88"), (24, 1, "1 to 23, 81 to 88"), (5, 3, "1 to 2")]
)
def test_unknown_lesson_or_part_raises_config_error(number: int, part: int, why: str) -> None:
    with pytest.raises(ConfigError, match=why):
        visualizer.find_lesson(number, part)


def test_title_of_later_part_inherits_prefix_of_first_title(tmp_path: Path) -> None:
    file = tmp_path / "some.txt"
    file.write_text("# §5: one.\ncluster 3\n---\n\n# Two, and:\n# more\ncluster 5 broken=x\n", "utf-8")
    assert [tuple(lesson) for lesson in read_lessons(file)] == [
        ("§5: one.", file, 1, False),
        ("§5: Two, and", file, 2, True),
    ]


@pytest.mark.parametrize("encoding", ["utf-8-sig", "utf-16"])
def test_scenario_with_byte_order_mark_is_played(tmp_path: Path, encoding: str) -> None:
    file, titles = tmp_path / "mine.txt", []
    file.write_text("cluster 3\ntimeout n1\n", encoding)
    visualizer.run_scenario(file, 1, lambda directory, title, autoplay: titles.append(title))
    assert titles == ["mine"]


def test_unreadable_file_is_skipped(tmp_path: Path) -> None:
    own = tmp_path / "lessons" / "own"
    own.mkdir(parents=True)
    (own / "24_mine.txt").write_text("# Lesson 24: Mine\ncluster 3\n")
    (own / "old.txt").write_bytes(b"# Le\xe7on")
    assert [lesson.file.name for lesson in read_chapters(tmp_path)[LESSONS_CHAPTER_TITLE]] == ["24_mine.txt"]


def test_catalog_is_empty_without_lessons_directory(tmp_path: Path) -> None:
    assert read_chapters(tmp_path) == {}


@pytest.mark.sampled(5)
@pytest.mark.parametrize(
    "lesson", read_chapters(ROOT)[BROKEN_RULES_CHAPTER_TITLE], ids=lambda lesson: f"{lesson.file.stem}-{lesson.part}"
)
def test_model_finds_same_violations_as_invariant_checker(lesson: CatalogEntry, tmp_path: Path) -> None:
    run_transcript(split_by_cluster(lesson.file.read_text("utf-8"))[lesson.part - 1], Scenario(tmp_path))
    fold, invariants, source = Fold(), InvariantChecker(), RecordedEventSource(tmp_path)
    for event in read_all(tmp_path):
        fold.apply(event)
        invariants.take(event, fold.nodes[event["node"]])
    model, events = ClusterModel(source.ids), source.events()
    while not model.load_recorded_events(events):
        pass
    assert sorted(violation.violated_invariant for violation in model.violations) == sorted(invariants.broken)
