"""Tests of what the page shows as HTML, and of the layout and theme around it, without a browser."""

import re

import pytest

from glassraft.gui.drawing import layout
from glassraft.gui.drawing.shapes import Text
from glassraft.gui.pages.shared_page_drawing import HEADER_HEIGHT
from tests.support.fake_page import FakePage

PHONE, DESKTOP = (390, 440), (1360, 816)


class Visitor(FakePage):
    """A page that has opened an address at a given size."""

    def __init__(self, fragment, size=DESKTOP, *, reduced_motion=True):
        super().__init__()
        self.app = self.start()
        self.send("preferences", dark=False, reduced_motion=reduced_motion)
        self.resize(size)
        self.send("address", fragment=fragment)

    def resize(self, size):
        self.send("resize", width=size[0], height=size[1])

    @property
    def window(self):
        return self.app.router.window

    @property
    def lesson(self):
        return self.last("lesson")["content"]

    @property
    def contents(self):
        return self.last("contents")["page"]

    def act(self, action, **fields):
        self.send("lesson_action", action=action, **fields)

    def go_to_question(self):
        while not self.lesson["answers"]:
            self.act("next")

    def drawn_texts(self, panel):
        placed = self.app.surface.panels[panel]
        before = placed.display_list
        self.window.panels.request_redraw()
        self.run_frames(until=lambda: placed.display_list is not before)
        return [shape.text for shape in placed.display_list.shapes if isinstance(shape, Text)]


@pytest.fixture
def visit():
    visitors = []

    def open_address(*args, **options):
        visitors.append(Visitor(*args, **options))
        return visitors[-1]

    yield open_address
    for visitor in visitors:
        visitor.app.router.close_window()


def test_html_has_the_words_of_the_drawn_tab_at_every_step(visit):
    page = visit("lesson=1")
    window = page.window
    while not window.guide.is_finished:
        page.act("choose", choice=1)
        lesson = page.lesson
        window.view.lesson_text_placement = "drawn"
        panels = dict(window._render_panels(lambda text, font: 5.0 * len(text)))
        drawn = " ".join(each.text for each in panels[window.panels.boxes["tabs"]].shapes if isinstance(each, Text))
        texts = [lesson[key] for key in ("title", "progress", "text", "explanation", "next_label")]
        texts += [lesson["back_label"]] if lesson["step_index"] else []
        assert [text for text in (*texts, *(each["text"] for each in lesson["answers"])) if text not in drawn] == []
        page.act("next")
    assert page.lesson["next_label"] == "Next lesson"


@pytest.mark.thorough
@pytest.mark.sampled(2, others="lengthy")
@pytest.mark.parametrize("size", [PHONE, DESKTOP])
@pytest.mark.parametrize("fragment", ["", "lesson=1", "lesson=6&step=4", "playground"])
def test_hints_on_a_touch_screen_mention_neither_mouse_nor_keys(visit, fragment, size):
    page = visit(fragment, size)
    page.send("preferences", dark=False, reduced_motion=True, touch=True)
    texts = [text for panel in page.app.surface.panels for text in page.drawn_texts(panel)]
    assert "n1" in texts
    assert [text for text in texts if re.search(r"\b(click|press|point at)\b", text, re.IGNORECASE)] == []


@pytest.mark.parametrize(
    ("hint", "for_touch"),
    [
        ("click a node, or press ?", "tap a node"),
        ("Click the leader to kill it", "Tap the leader to kill it"),
        ("link n1-n2: click for delay, right-click to cut", "link n1-n2: tap for delay, long-press to cut"),
        ("too many messages to draw: press ↑ to zoom in", "too many messages to draw"),
        ("submitted count_click", "submitted count_click"),
    ],
)
def test_hint_is_reworded_only_for_a_touch_screen(visit, hint, for_touch):
    page, box = visit("playground"), layout.Box(0, 0, 100, 100)
    assert page.window._make_render_context(box).word_hint(hint) == hint
    page.send("preferences", dark=False, reduced_motion=True, touch=True)
    assert page.window._make_render_context(box).word_hint(hint) == for_touch


def test_answer_is_revealed_only_after_the_animation(visit):
    page = visit("lesson=1", reduced_motion=False)
    page.go_to_question()
    page.act("choose", choice=0)
    page.act("next")
    assert page.lesson["next_label"] == "Skip"
    assert {page.lesson["verdict"], page.lesson["explanation"], *(each["mark"] for each in page.lesson["answers"])} == {
        ""
    }
    page.act("next")
    assert [each["mark"] for each in page.lesson["answers"]].count("right") == 1
    assert page.lesson["explanation"]


def test_animation_is_not_skipped_after_a_long_gap_between_frames(visit):
    """A gap arises while the tab is hidden, and while a slow device simulates the step."""
    page = visit("lesson=1&step=2", reduced_motion=False)
    page.act("next")
    page.window._advanced_at -= 3600
    page.window._advance_playback()
    assert page.window.playback.is_playing


def test_verdict_says_whether_the_chosen_answer_is_right(visit):
    page = visit("lesson=1")
    page.go_to_question()
    page.act("next")
    (right,) = page.lesson["answers"]
    assert page.lesson["verdict"] == f"The right answer is {right['letter']}."
    page = visit("lesson=1")
    page.go_to_question()
    page.act("choose", choice=right["choice"])
    page.act("next")
    assert page.lesson["verdict"] == "That is right."


def test_text_lies_over_its_tab_until_another_is_selected_and_moves_aside_on_a_phone(visit):
    page = visit("lesson=1")
    x0, y0, x1, y1 = page.last("lesson_place")["box"]
    assert page.window.panels.boxes["tabs"].contains(x0, y0)
    assert page.window.panels.boxes["tabs"].contains(x1, y1)
    assert "Back" not in page.drawn_texts("tabs")
    page.window.cycle_tab(1)
    page.run_frames(until=lambda: page.window.view.shows_details)
    assert page.last("lesson_place")["is_covered"]
    page.resize(PHONE)
    assert page.last("lesson_place") == {"kind": "lesson_place", "box": None, "is_covered": False}
    assert "Lesson" not in page.drawn_texts("tabs")


def test_unchanged_content_is_not_sent_again(visit):
    page = visit("lesson=1")
    page.drawn_texts("cluster")
    assert len(page.received("lesson")) == len(page.received("picture_text")) == 1


@pytest.mark.thorough
def test_leaving_a_lesson_hides_it_and_a_late_click_does_nothing(visit):
    page = visit("lesson=1")
    page.act("next")
    page.act("next")
    page.send("address", fragment="lessons")
    page.act("next")
    assert page.lesson is None
    cards = {card["href"]: card for chapter in page.contents["chapters"] for card in chapter["lessons"]}
    assert (cards["#lesson=1"]["state"], cards["#lesson=2"]["state"]) == ("resume", "")


@pytest.mark.thorough
def test_language_is_declared_for_the_contents_and_the_lesson(visit):
    page = visit("lessons")
    assert page.contents["language"] == "en"
    page.send("contents_action", target=["language", "Deutsch"])
    assert page.contents["language"] == "de"
    page.send("address", fragment="lesson=1")
    assert (page.lesson["language"], page.lesson["back_label"], page.contents) == ("de", "Zurück", None)


@pytest.mark.sampled(4)
@pytest.mark.parametrize("name", ["rules", "paper", "glossary", "plan"])
def test_each_page_of_the_course_is_html(visit, name):
    page = visit("lessons")
    page.send("contents_action", target=[name])
    assert page.contents["name"] == name
    assert all(group["rows"] or group["description"] for group in page.contents["groups"])


@pytest.mark.thorough
def test_search_follows_the_field(visit):
    page = visit("lessons")
    page.send("contents_search", query="<marquee>")
    assert page.contents["groups"][0]["description"].startswith("Nothing matches")
    page.send("contents_search", query="7")
    assert [row["href"] for row in page.contents["groups"][-1]["rows"]] == ["#lesson=17"]
    page.send("contents_search", query="odd number of nodes")
    assert page.contents["groups"][-1]["rows"][0]["href"] == "#lesson=15&step=8"
    page.send("contents_search", query="")
    assert (page.contents["name"], len(page.contents["chapters"])) == ("home", 5)


def test_course_page_is_numbered_in_order_and_offers_nothing_that_needs_processes(visit):
    contents = visit("lessons").contents
    cards = [card for chapter in contents["chapters"] for card in chapter["lessons"]]
    assert [card["number"] for card in cards] == [*range(1, len(cards) + 1)]
    assert (cards[1]["href"], contents["start"]) == ("#lesson=1", {"label": "Start lesson 1", "href": "#lesson=86"})
    assert not re.search(r"\blive\b|My cluster", str(contents))


def test_teaching_plan_has_the_numbers_of_the_cards(visit):
    buttons = [button for group in visit("plan").contents["groups"] for button in group["buttons"]]
    assert [(button["label"], button["href"]) for button in buttons[1::3]] == [
        ("Lesson 3, first part", "#lesson=3"),
        ("Lesson 9, first part", "#lesson=6"),
    ]


@pytest.mark.sampled(2)
@pytest.mark.parametrize(("language", "text"), [("English", "Lesson 9 shows why"), ("Deutsch", "Lektion 9 zeigt")])
def test_reference_to_another_lesson_has_the_number_of_its_card(visit, language, text):
    assert text in visit(f"lesson=1&step=5&result&lang={language}").lesson["explanation"]


def test_released_link_selects_the_same_answer(visit):
    answers = visit("lesson=6&step=2&answer=b").lesson["answers"]
    assert [answer["text"] for answer in answers if answer["is_chosen"]] == ["n3 and n4, but not n2"]
    assert [answer["letter"] for answer in answers] == ["A", "B", "C"]


@pytest.mark.sampled(3)
@pytest.mark.parametrize("rule", ["votes-twice", "half-is-a-majority", "votes-counted-twice"])
def test_both_clusters_of_a_broken_rule_fit_above_the_text_on_a_phone(visit, rule):
    page = visit(f"rule={rule}", (390, 544))  # The space above the text on a screen of 390 x 844.
    shapes = page.app.surface.panels["body"].display_list.shapes
    bottoms = [shape.y1 for shape in shapes if re.fullmatch(r"cluster \d.frame", shape.key)]
    assert len(bottoms) == 2
    assert max(bottoms) <= 544 - HEADER_HEIGHT


def test_broken_rule_has_its_commentary_as_html(visit):
    page = visit("lessons", PHONE)
    page.send("contents_action", target=page.contents["groups"][0]["rows"][0]["target"])
    assert page.contents is None
    while page.lesson["next_label"] != "Another rule":
        page.act("next")
    assert page.lesson["violation"].startswith("The runs diverge here.")
    assert "Another rule" not in [getattr(each, "text", "") for each in page.app.surface.panels["body"].display_list[0]]
    assert page.last("picture_text")["lines"][0] == "With the rule broken:"


@pytest.mark.sampled(2)
@pytest.mark.parametrize("reduced_motion", [False, True])
def test_open_comparison_follows_a_change_of_reduced_motion(visit, reduced_motion):
    page = visit("rules", reduced_motion=not reduced_motion)
    page.send("contents_action", target=page.contents["groups"][0]["rows"][0]["target"])
    page.send("preferences", dark=False, reduced_motion=reduced_motion)
    page.act("next")
    assert (page.lesson["next_label"] == "Skip") != reduced_motion


def test_picture_is_described_in_words(visit):
    page = visit("playground")
    page.window.run_commands("timeout n1", "flow", "crash n2", "cut n3")
    page.run_frames(until=lambda: "cannot reach" in page.last("picture_text")["lines"][0])
    leader, crashed, *_ = page.last("picture_text")["lines"]
    assert leader == "n1 is a leader in term 1. Log: entry 1 of term 1. Commit index: 1. It cannot reach n3."
    assert crashed.startswith("n2 is killed.")


@pytest.mark.thorough
@pytest.mark.parametrize(
    ("tab", "line"),
    [
        ("script", "timeout n1"),
        ("story", "0.260 n1 times out and becomes a candidate in term 1 §5.2"),
        ("jobs", "0 ready"),
        ("node", "currentTerm 1"),
        ("rules", "Grant the vote only if votedFor is empty or equals candidateId: one vote per term."),
    ],
)
def test_selected_tab_is_sent_as_lines_of_text(visit, tab, line):
    page = visit("playground=3")
    page.window.run_commands("timeout n1", "flow")
    page.send("key", key="z")
    page.send("select_tab", name=tab)
    page.drawn_texts("tabs")
    assert page.last("tab_text")["selected"] == tab
    assert any(each.startswith(line) for each in page.last("tab_text")["lines"])
    page.send("address", fragment="lessons")
    page.send("select_tab", name=tab)
    assert page.last("tab_text")["tabs"] == []


def test_lesson_tab_is_not_offered_if_the_text_is_beside_the_panels(visit):
    page = visit("lesson=1", PHONE)
    page.send("key", key="z")
    page.drawn_texts("tabs")
    assert "lesson" not in dict(page.last("tab_text")["tabs"])
    assert page.last("tab_text")["selected"] == "story"


@pytest.mark.parametrize("fragment", ["", "lesson=1", "lessons"])
def test_window_follows_a_change_of_the_system_theme(visit, fragment):
    page = visit(fragment)
    page.send("preferences", dark=True, reduced_motion=True)
    assert page.window.theme.name == "dark"
    assert not page.received("theme")


def test_page_follows_a_theme_that_was_switched_by_key(visit):
    page = visit("playground")
    page.send("key", key="d")
    assert page.last("theme")["override"] == "dark"
    page.send("preferences", dark=False, reduced_motion=False)
    assert page.window.theme.name == "dark"


@pytest.mark.thorough
@pytest.mark.sampled(2, others="lengthy")
@pytest.mark.parametrize("keys", ["", "z"], ids=["simple", "details"])
@pytest.mark.parametrize("fragment", ["lesson=1", "lesson=6", "playground", "game=1"])
def test_no_text_leaves_its_panel_on_a_phone(visit, fragment, keys):
    page = visit(fragment, PHONE)
    for key in keys:
        page.send("key", key=key)
    for name in page.window.panels.boxes:
        page.drawn_texts(name)
        panel = page.app.surface.panels[name]
        assert panel.box.x1 <= PHONE[0]
        for shape in panel.display_list.shapes:
            if isinstance(shape, Text):
                width = min(page.app.surface.measure_text_width(shape.text, shape.font), shape.max_width or PHONE[0])
                left = shape.x - width * {"w": 0, "center": 0.5, "e": 1}[shape.anchor]
                assert 0 <= left <= panel.box.width - width, f"{name}: {shape.text}"


def test_choice_of_details_is_saved_and_applies_to_the_next_window(visit):
    page = visit("playground")
    assert not page.window.view.shows_details
    page.send("key", key="z")
    assert page.last("save_progress")["changes"] == {"view": {"chosen": "details"}}
    page.send("address", fragment="playground=3")
    assert page.window.view.shows_details


def test_lesson_neither_follows_nor_changes_the_choice_of_details(visit):
    page = visit("playground")
    page.send("key", key="z")
    page.send("address", fragment="lesson=86")
    assert page.window.shows_queues
    page.send("key", key="z")
    assert page.window.view.shows_details
    page.send("key", key="z")
    page.send("address", fragment="playground")
    assert page.window.view.shows_details


@pytest.mark.parametrize("is_lesson", [False, True])
@pytest.mark.parametrize("nodes", [1, 3, 5, 9])
@pytest.mark.parametrize("size", [(320, 300), PHONE, (768, 1000), (859, 600), (860, 400), (1009, 600)])
def test_panels_of_a_page_fit_its_width_and_do_not_overlap(size, nodes, is_lesson):
    boxes = layout.layout_page_panels(*size, nodes, is_lesson=is_lesson)
    assert layout.is_one_column(boxes) == (size[0] < 860)
    panels = list((boxes if is_lesson else layout.extend_header(boxes, 90)).values())
    for i, box in enumerate(panels):
        assert 0 <= box.x0 < box.x1 <= size[0]
        assert 0 <= box.y0 < box.y1
        assert all(box.x1 <= b.x0 or b.x1 <= box.x0 or box.y1 <= b.y0 or b.y1 <= box.y0 for b in panels[:i])


def test_toolbar_comes_first_on_a_phone_so_that_the_text_of_a_lesson_never_covers_it():
    assert layout.layout_page_panels(*PHONE, 5, is_lesson=True)["header"].y0 == 0


@pytest.mark.parametrize(
    ("size", "browser_zoom", "zoom"),
    [
        ((1366, 616), 1, 1),
        ((1920, 1036), 1, 1.5),
        ((3840, 2116), 1, 3),
        ((1920, 500), 1, 1),
        ((1536, 820), 1.25, 1.5),
        ((2560, 1396), 0.75, 1.5),
        ((768, 388), 2.5, 1),
    ],
)
def test_picture_grows_with_the_page_without_undoing_the_zoom_of_the_browser(visit, size, browser_zoom, zoom):
    page = visit("playground")
    page.send("resize", width=size[0], height=size[1], browser_zoom=browser_zoom)
    assert page.last("paint")["scale"] == zoom
    assert page.window.panels.boxes["header"].width * zoom == pytest.approx(size[0])


@pytest.mark.thorough
def test_phone_shows_the_logs_if_a_step_asks_about_them_and_otherwise_the_cluster(visit):
    assert visit("lesson=6&step=5", PHONE).lesson["panel"] == "logs"
    assert visit("lesson=2&step=2", PHONE).lesson["panel"] == "cluster"


@pytest.mark.thorough
@pytest.mark.parametrize("rule", ["votes-twice", "half-is-a-majority", "votes-counted-twice"])
def test_clusters_and_logs_of_a_broken_rule_fit_beside_the_text_on_a_laptop(visit, rule):
    page = visit(f"rule={rule}", (1366, 616))
    frames = {each.key: each for each in page.app.surface.panels["body"].display_list.shapes if " frame" in each.key}
    assert frames["cluster 0 frame"].y1 - frames["cluster 0 frame"].y0 >= 300
    assert frames["logs 1 frame"].y1 <= 616 - HEADER_HEIGHT
    assert frames["logs 1 frame"].x1 < page.last("lesson_place")["box"][0]


def test_wide_page_has_the_desktop_layout():
    size = layout.DEFAULT_WINDOW_SIZE
    assert layout.layout_page_panels(*size, 5) == layout.layout_panels(*size, 5)
    assert layout.layout_page_panels(*size, 5, is_lesson=True) == layout.layout_lesson_panels(*size, 5)
