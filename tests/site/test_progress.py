"""Progress in the browser has the desktop's format, and only its changes are sent to the page."""

import json

import pytest

from tests.site.visitor import visit


def test_lesson_resumes_from_a_desktop_progress_file():
    with visit("lesson=6", json.dumps({"lesson 6": {"step": 2, "done": False}}, indent=1)) as visitor:
        assert visitor.fragment == "lesson=6&step=3"


@pytest.mark.sampled(5)
@pytest.mark.parametrize(
    ("saved", "text"),
    [
        ({"lesson 4": {"step": 9}}, "n3 has the longest log"),
        ({"lesson 4": {"step": 3}}, "n1 committed a, but crashed"),  # The saved step is now in another lesson.
        ({"lesson 2": {"step": 12}}, "Recap:"),
        ({"lesson 2": {"step": 99}}, "Recap:"),
        ({"lesson 4": {"step": 5, "edition": 2}}, "n1 and then n2 were leaders"),
    ],
)
def test_lesson_resumes_at_the_saved_step_or_the_next_one_that_it_still_has(saved, text):
    with visit(next(iter(saved)).replace(" ", "="), json.dumps(saved)) as visitor:
        assert visitor.page.last("lesson")["content"]["text"].startswith(text)


def test_only_changed_fields_are_saved_so_that_another_tab_loses_nothing():
    with visit("lesson=1", json.dumps({"lesson 2": {"step": 4}})) as visitor:
        visitor.page.send("stored_progress", text=json.dumps({"lesson 1": {"step": 0, "done": True}}))
        visitor.press(" ")
        changes = visitor.page.received("save_progress")[0]["changes"]
        assert changes == {"lesson 1": {"step": 1, "edition": 2, "answers": {}}}
        assert visitor.app.router.progress.is_lesson_done("lesson 1")


def test_progress_lasts_for_the_tab_if_the_page_stores_nothing():
    with visit("lesson=1") as visitor:
        visitor.press(" ")
        visitor.page.send("stored_progress", text="{}")
        visitor.open("lesson=1")
        assert visitor.fragment == "lesson=1&step=2"


@pytest.mark.thorough
@pytest.mark.parametrize(
    "text",
    [
        "{",
        "[1]",
        "[" * 50_000,
        '{"lesson 1": 3, "quiz": {"best": "x"}, "language": {"chosen": []}, "rules": {"seen": 1}}',
        '{"lesson 1": {"step": 99999, "done": {}}}',
    ],
    ids=["torn", "array", "deep", "types", "step"],
)
def test_damaged_progress_does_not_stop_a_lesson(text):
    with visit("lessons", text) as visitor:
        visitor.open("lesson=1")
        visitor.press(" ")
        assert (visitor.message, visitor.page.last("route")["view"]) == ("", "lesson")
