"""Tests of the ranking of lesson steps."""

from pathlib import Path

import pytest

from glassraft.learning.course import Lesson, read_lessons_by_id
from glassraft.learning.lesson import AnswerChoice, LessonPart, LessonStep, parse_lesson_part
from glassraft.learning.search import MAX_MATCHES, LessonIndex
from glassraft.learning.translations import Translator


def make_lesson(id, position, title, section, *texts):
    steps = [LessonStep(text, choices=[AnswerChoice("It retries indefinitely")]) for text in texts]
    return Lesson(
        id, title, section, [LessonPart(f"Lesson {id}: {title}", ["cluster 3"], [step]) for step in steps], position
    )


INDEX = LessonIndex(
    [
        make_lesson(17, 3, "Sessions", "§8", "A client retries. The leader has a snapshot.", "Die Wahl läuft."),
        make_lesson(6, 2, "Old entries", "Figure 8", "n1 is the leader.", "The leader raises commitIndex."),
        make_lesson(11, 1, "Snapshots", "§7", "The leader sends a snapshot.", "PreVote is off on three nodes."),
    ]
)


def find(query):
    return [(match.lesson.number, match.step) for match in INDEX.search(query)]


@pytest.mark.parametrize(
    ("query", "found"),
    [
        ("", [(11, None), (6, None), (17, None)]),
        ("2", [(6, None)]),
        ("Lesson 3", [(17, None)]),
        ("99", []),
        ("indefinitely", []),
        ("(*[\\", []),
        ("what is the zebra", []),
    ],
)
def test_number_finds_a_lesson_and_unknown_words_find_nothing(query, found):
    assert find(query) == found


@pytest.mark.parametrize(
    ("queries", "best"),
    [
        (["commitIndex", "commitindex", "commit index", "committed", "commi"], (6, 1)),
        (["PreVote", "pre-vote", "prevote", "voting", "odd number of servers"], (11, 1)),
        (["retry", "retried", "why does the leader let a zebra retry"], (17, 0)),
        (["figure 8", "old entry"], (6, 0)),
        (["snapshot", "snap"], (11, 0)),
        (["läuft", "WAHL"], (17, 1)),
    ],
)
def test_step_with_the_rarest_words_comes_first_however_they_are_written(queries, best):
    assert {query: find(query)[0] for query in queries} == dict.fromkeys(queries, best)


def test_excerpt_is_the_sentence_that_matches_best():
    assert INDEX.search("session snapshot")[0].excerpt == "The leader has a snapshot."


def test_number_of_results_is_limited():
    index = LessonIndex([make_lesson(1, 1, "Votes", "", *["A node votes."] * 50)])
    assert [match.step for match in index.search("vote")] == list(range(MAX_MATCHES))


def test_course_without_text_finds_nothing():
    assert LessonIndex([]).search("vote") == LessonIndex([make_lesson(1, 1, "T", "", "")]).search("vote") == []


def test_search_question_finds_its_step_in_translation_and_is_not_part_of_its_text():
    part = parse_lesson_part(["# T", "cluster 3", "# n1 is first.", "# / Who wins?", "timeout n1"])
    part = Translator({"Who wins?": "Wer gewinnt?"}).translate_lesson_part(part)
    [match] = LessonIndex([Lesson(1, "T", "", [part])]).search("gewinnt")
    assert (match.step, match.excerpt, part.steps[0].text) == (0, "Wer gewinnt?", "n1 is first.")


@pytest.mark.thorough
def test_four_in_five_questions_of_learners_are_answered_by_the_first_three_results():
    index = LessonIndex(read_lessons_by_id(Path(__file__).parents[2] / "lessons").values())
    lines = Path(__file__).with_name("learner_questions.txt").read_text("utf-8").splitlines()
    questions = [line.split(" | ") for line in lines if line and not line.startswith("#")]
    missed = [
        phrase
        for phrase, steps, _ in questions
        if not any(f"{match.lesson.number}.{match.step + 1}" in steps.split() for match in index.search(phrase)[:3])
    ]
    assert len(missed) <= len(questions) / 5, missed
