"""Tests of the page in Chromium: while it loads, on a phone, by keyboard, and with the system's preferences.

`open_page` fails a test whose page requests anything from another host or writes an error to the console.
"""

import re
from itertools import cycle

import pytest

from glassraft.site.app.playground_links import encode_steps
from tests.site.browsing import expect, go_to, locate, state, texts, wait_for
from tests.support.browser import open_page

pytestmark = pytest.mark.thorough

PHONE = {"viewport": {"width": 390, "height": 664}, "has_touch": True, "is_mobile": True, "reduced_motion": "reduce"}
DESKTOP = {"viewport": {"width": 1360, "height": 860}, "reduced_motion": "reduce"}

TWO_FAILOVERS = "playground=" + encode_steps(
    ["cluster 5", "timeout n1", "crash n1", "timeout n2", "restart n1", "crash n2", "timeout n3"]
)

FIND_OVERFLOW = """() => [...document.querySelectorAll("html, main, #surface, #contents, #lesson-body")]
    .filter((each) => each.scrollWidth > each.clientWidth + 1 || each.clientWidth > screen.width)
    .map((each) => each.id || each.tagName)"""
CLUSTER_BACKGROUND = """() => {
    const canvas = document.querySelector("canvas[data-panel=cluster]");
    const pixel = new OffscreenCanvas(1, 1).getContext("2d");
    pixel.drawImage(canvas, -6, -Math.round(canvas.height / 2));
    return pixel.getImageData(0, 0, 1, 1).data.slice(0, 3).join(", ");
}"""

SET_HIDDEN = """(value) => {
    Object.defineProperty(document, "hidden", { value, configurable: true });
    document.dispatchEvent(new Event("visibilitychange"));
}"""


@pytest.fixture(scope="module")
def shared_phone(chromium, site_url):
    with open_page(chromium, site_url, **PHONE) as page:
        yield page


@pytest.fixture(scope="module")
def shared_desktop(chromium, site_url):
    with open_page(chromium, site_url, **DESKTOP) as page:
        yield page


@pytest.fixture
def phone(shared_phone):
    yield from lend(shared_phone, PHONE)


@pytest.fixture
def desktop(shared_desktop):
    yield from lend(shared_desktop, DESKTOP)


def lend(page, options):
    """Yield a shared page, and then restore its size. Between its tests it is hidden, so that it needs no CPU time."""
    page.evaluate(SET_HIDDEN, False)
    yield page
    page.evaluate(SET_HIDDEN, True)
    page.set_viewport_size(options["viewport"])


def change_motion_preference(page, preference):
    """Change the system's preference, and wait until the page has noticed."""
    page.evaluate("""window.changed = new Promise((resolve) =>
        matchMedia("(prefers-reduced-motion)").addEventListener("change", resolve)), null""")
    page.emulate_media(reduced_motion=preference)
    page.evaluate("window.changed.then(() => new Promise(requestAnimationFrame))")


def tab_to(page, locator):
    for _ in range(40):
        if locator.evaluate("(element) => element === document.activeElement"):
            return
        page.keyboard.press("Tab")
    pytest.fail(f"the Tab key does not reach {locator}")


def expect_introduction(page):
    expect(page.get_by_role("heading", level=1)).to_have_text("See how Raft works by breaking it")
    expect(page.get_by_role("img", name="A Raft cluster")).to_be_visible()
    assert page.locator("#first-picture img").evaluate("(image) => image.decode().then(() => image.naturalWidth)") > 0


@pytest.mark.lengthy
def test_text_picture_and_progress_bar_appear_before_python(chromium, site_url):
    with open_page(chromium, site_url, color_scheme="dark") as page:
        page.add_init_script("window.Worker = class { postMessage() {} }")  # Python never finishes loading.
        page.goto("")
        expect_introduction(page)
        assert page.locator("#first-picture img").evaluate("(image) => image.currentSrc").endswith("-dark.svg")
        expect(page.get_by_role("progressbar", name="Python")).to_be_visible()
        expect(page.locator("#unsupported")).to_be_hidden()
        page.get_by_role("link", name="Start the first lesson").click()
        expect(page.locator("#introduction")).to_be_hidden()
        expect(page.get_by_role("progressbar", name="Python")).to_be_in_viewport()
        page.go_back()
        expect_introduction(page)


HOLD_BACK_PYTHON = """const RealWorker = Worker;
window.Worker = class {
    constructor(...options) { window.startPython = () => Object.assign(this.real = new RealWorker(...options), this); }
    postMessage(message) { this.real.postMessage(message); }
};"""


@pytest.mark.lengthy
@pytest.mark.parametrize(
    ("options", "fragment", "picture"),
    [
        ({"viewport": {"width": 1366, "height": 768}}, "lesson=1", "1-1.svg"),
        ({**PHONE, "color_scheme": "dark"}, "lesson=1&step=2&lang=Deutsch&embed", "1-2-narrow-dark.svg"),
    ],
)
def test_linked_lesson_is_shown_in_its_final_place_before_python(chromium, site_url, options, fragment, picture):
    with open_page(chromium, site_url, **options) as page:
        page.add_init_script(HOLD_BACK_PYTHON)
        page.goto(f"#{fragment}")
        lesson, still = page.locator("#lesson"), page.locator("#lesson-picture")
        expect(lesson).to_be_visible()
        assert still.evaluate("(image) => image.decode().then(() => image.currentSrc)").endswith(picture)
        expect(page.get_by_role("progressbar", name="Python")).to_be_in_viewport()
        expect(page.locator("#lesson-next")).to_be_disabled()
        before = lesson.inner_text(), lesson.bounding_box()
        page.evaluate("void startPython()")
        state(page)
        assert (lesson.inner_text(), lesson.bounding_box()) == before
        expect(still).to_have_count(0)
        expect(page.locator("#lesson-next")).to_be_enabled()


@pytest.mark.lengthy
def test_still_lesson_follows_the_saved_progress_and_disappears_for_other_links(chromium, site_url):
    with open_page(chromium, site_url) as page:
        page.add_init_script(HOLD_BACK_PYTHON + """localStorage["glassraft.progress"] = '{"lesson 1": {"step": 2}}';""")
        page.goto("")
        for fragment in ("lesson=1&step=99", "lesson=999", "lesson=", "playground"):
            page.evaluate("location.hash = 'lesson=1'")
            expect(page.locator("#lesson-progress")).to_be_visible()
            expect(page.locator("#lesson")).to_have_attribute("data-step", "3")
            page.evaluate("(fragment) => location.hash = fragment", fragment)
            expect(page.locator("#lesson")).to_be_hidden()
            expect(page.locator("#lesson-picture")).to_have_count(0)


def test_page_without_javascript_says_so(chromium, site_url):
    with open_page(chromium, site_url, java_script_enabled=False) as page:
        page.goto("#lesson=6")
        expect(page.locator("noscript p")).to_be_visible()
        expect(page.get_by_role("heading", level=1)).to_be_visible()
        expect(page.get_by_role("progressbar")).to_be_hidden()


@pytest.mark.lengthy
def test_page_without_webassembly_says_so(chromium, site_url):
    with open_page(chromium, site_url) as page:
        page.add_init_script("delete window.WebAssembly; window.Worker = class { postMessage() {} }")
        page.goto("")
        expect_introduction(page)
        expect(page.get_by_text("need WebAssembly")).to_be_in_viewport()
        expect(page.get_by_role("progressbar")).to_be_hidden()


@pytest.mark.lengthy
def test_job_is_submitted_by_keyboard_on_the_landing_page(desktop):
    go_to(desktop, "")
    tab_to(desktop, desktop.get_by_role("button", name="Submit a job"))
    desktop.keyboard.press("Enter")
    expect(desktop.locator("#picture-text")).to_contain_text("Step 4, done")
    wait_for(lambda: "job 2" in texts(desktop, "queue"))


@pytest.mark.lengthy
def test_submission_brings_its_steps_into_view_on_a_phone(phone):
    go_to(phone, "")
    phone.get_by_role("button", name="Submit a job").tap()
    for panel in ("tabs", "cluster"):
        expect(phone.locator(f"canvas[data-panel={panel}]")).to_be_in_viewport(ratio=0.99)


@pytest.mark.lengthy
def test_playground_shows_its_controls_and_its_instruction_on_the_first_screen_of_a_phone(phone):
    go_to(phone, "glossary")
    change_motion_preference(phone, "no-preference")
    try:
        go_to(phone, "playground")
        wait_for(lambda: "Tap “Submit a job”" in texts(phone, "tabs"))
        controls, summary = (phone.locator(f"canvas[data-panel={name}]").bounding_box() for name in ("time", "tabs"))
    finally:
        change_motion_preference(phone, "reduce")
    assert controls["y"] < summary["y"] < PHONE["viewport"]["height"] - 100


def test_wheel_over_the_summary_scrolls_the_landing_page(desktop):
    go_to(desktop, "")
    desktop.locator("canvas[data-panel=tabs]").hover()
    desktop.mouse.wheel(0, 100)
    desktop.wait_for_function("() => scrollY > 0")


def test_landing_page_has_room_for_all_its_panels(phone, desktop):
    for page in (phone, desktop):
        go_to(page, "")
        assert state(page)["panels"].keys() == {"cluster", "tabs", "queue", "logs"}
        assert page.locator("#surface").evaluate("(surface) => surface.scrollHeight === surface.clientHeight")


@pytest.mark.lengthy
def test_lesson_is_completed_by_touch_on_a_phone(phone):
    go_to(phone, "")
    phone.get_by_role("link", name="Start the first lesson").tap()
    forward, answers, questions = phone.locator("#lesson-next"), phone.locator(".answer"), 0
    expect(phone.get_by_role("heading", level=1)).to_have_text("The problem that Raft solves")
    state(phone)
    tap_xs = cycle((8, 78))  # Two quick taps in one place would be a double tap, which advances only once.
    while forward.inner_text() != "Next lesson":
        is_question = answers.count() > 0 and forward.inner_text() == "Run this step"
        if is_question:
            answers.last.tap()
            expect(answers.last).to_have_attribute("aria-pressed", "true")
        expect(forward).to_be_in_viewport(ratio=1)
        before = phone.locator("#lesson").text_content()
        forward.tap(position={"x": next(tap_xs), "y": 15})
        expect(phone.locator("#lesson")).not_to_have_text(before)  # The click follows some time after the tap.
        state(phone)
        if is_question:
            questions += 1
            expect(phone.locator("#lesson-verdict")).to_have_text(re.compile("right"))
            expect(phone.locator("#lesson-verdict")).to_be_in_viewport()
        _title, _, text = phone.locator("#lesson-body").inner_text().partition("\n")
        panel = "logs" if re.search(r"\b(log|entry|no-op)\b", text) else "cluster"
        expect(phone.locator(f"canvas[data-panel={panel}]")).to_be_in_viewport(ratio=0.85)
        assert phone.evaluate(FIND_OVERFLOW) == []
    expect(phone.locator("#lesson-text")).to_contain_text(f"out of {questions}")
    phone.get_by_role("navigation").get_by_role("link", name="Lessons").tap()
    expect(phone.get_by_role("link", name=re.compile("^1 The problem that Raft solves"))).to_contain_text("done")


def test_node_is_killed_by_touch_in_a_lesson(phone):
    go_to(phone, "lesson=3")
    phone.touchscreen.tap(**locate(phone, "node", 2))
    phone.get_by_role("menuitem", name=re.compile("^Kill")).first.tap()
    expect(phone.locator("#picture-text")).to_contain_text("n2 is killed.")
    state(phone)
    phone.get_by_role("button", name="Back to the lesson").tap()
    expect(phone.locator("#picture-text")).not_to_contain_text("killed")


def test_next_window_starts_at_the_top_of_the_column(phone):
    go_to(phone, "lesson=6&step=4")
    phone.locator("canvas[data-panel=logs]").evaluate("(logs) => logs.scrollIntoView()")
    expect(phone.locator("canvas[data-panel=cluster]")).not_to_be_in_viewport(ratio=0.85)
    go_to(phone, "playground")
    expect(phone.locator("canvas[data-panel=header]")).to_be_in_viewport(ratio=1)


@pytest.mark.parametrize(
    "fragment", ["", "lessons", "glossary", "rules", "plan", "search=commit", "quiz", "playground"]
)
def test_nothing_overflows_sideways_on_a_phone(phone, fragment):
    go_to(phone, fragment)
    assert phone.evaluate(FIND_OVERFLOW) == []


def test_lesson_is_completed_by_keyboard_alone(desktop):
    go_to(desktop, "")
    tab_to(desktop, desktop.get_by_role("navigation").get_by_role("link", name="Lessons"))
    desktop.keyboard.press("Enter")
    expect(desktop.get_by_role("heading", name="Learn Raft")).to_be_focused()
    tab_to(desktop, desktop.get_by_role("link", name=re.compile("^2 Leader election")))
    desktop.keyboard.press("Enter")
    expect(desktop.get_by_role("heading", name="Leader election")).to_be_focused()
    forward, answers = desktop.locator("#lesson-next"), desktop.locator(".answer")
    while forward.inner_text() != "Next lesson":
        if answers.count() and forward.inner_text() == "Run this step":
            tab_to(desktop, answers.first)
            desktop.keyboard.press("Space")
            expect(answers.first).to_have_attribute("aria-pressed", "true")
            expect(answers.first).to_be_focused()
            desktop.keyboard.press("b")
            expect(answers.nth(1)).to_have_attribute("aria-pressed", "true")
        desktop.keyboard.press("ArrowRight")
        state(desktop)
        expect(desktop.locator("#lesson :focus")).to_have_count(1)
    tab_to(desktop, forward)
    desktop.keyboard.press("Enter")
    expect(desktop.get_by_role("heading", level=1)).to_have_text("Log replication")


@pytest.mark.lengthy
@pytest.mark.parametrize("focused", ["#lesson-title", "#lesson-next", "#surface"])
def test_page_keys_change_the_step_wherever_the_focus_is(desktop, focused):
    go_to(desktop, "lesson=3&step=1")
    desktop.locator(focused).press("PageDown")
    expect(desktop.locator("#lesson")).to_have_attribute("data-step", "2")
    desktop.locator(focused).press("PageUp")
    expect(desktop.locator("#lesson")).to_have_attribute("data-step", "1")


@pytest.mark.lengthy
def test_search_keeps_the_focus_and_enter_opens_the_first_result(desktop):
    go_to(desktop, "lessons")
    desktop.get_by_role("searchbox").press_sequentially("figure 8")
    expect(desktop.locator("a.row").first).to_contain_text("Figure 8")
    expect(desktop.get_by_role("searchbox")).to_have_value("figure 8")
    desktop.keyboard.press("Enter")
    expect(desktop.locator("#lesson-title")).to_contain_text("Figure 8")


@pytest.mark.lengthy
def test_search_result_opens_its_step(desktop):
    go_to(desktop, "search=odd%20number%20of%20nodes")
    desktop.get_by_role("searchbox").press("Enter")
    expect(desktop.locator("#lesson-text")).to_contain_text("Two of them crash")


def test_lesson_text_can_be_selected_and_the_picture_has_a_description(desktop):
    go_to(desktop, "lesson=6&step=3")
    desktop.locator("#lesson-text").click(click_count=3)
    assert desktop.evaluate("getSelection().toString()").strip() == desktop.locator("#lesson-text").inner_text()
    picture = desktop.get_by_role("group", name="Picture of the cluster")
    expect(picture).to_have_accessible_description(re.compile(r"n1 is .* Log: entry 1 of term 1"))


def test_another_tab_is_chosen_by_keyboard_and_has_its_text_in_the_page(desktop):
    go_to(desktop, "lesson=6&step=3")
    desktop.keyboard.press("z")  # Only the detailed view has tabs.
    choice = desktop.get_by_role("combobox", name="Selected tab")
    tab_to(desktop, choice)
    desktop.keyboard.press("ArrowDown")
    expect(desktop.get_by_role("region", name="Text of the selected tab")).to_contain_text("timeout n5")
    expect(choice).to_have_value("script")
    expect(choice).to_be_focused()
    desktop.locator("#surface").press("z")
    expect(choice).to_be_hidden()


def test_dark_mode_follows_the_system_while_a_lesson_is_open(desktop):
    go_to(desktop, "lesson=6&step=3")
    for scheme, colour in (("dark", "26, 32, 41"), ("light", "255, 255, 255")):
        desktop.emulate_media(color_scheme=scheme)
        expect(desktop.locator("#lesson")).to_have_css("background-color", f"rgb({colour})")
        desktop.wait_for_function(f"(colour) => ({CLUSTER_BACKGROUND})() === colour", arg=colour)


@pytest.mark.lengthy
def test_lesson_grows_on_a_projector_and_follows_the_zoom_of_the_browser(desktop):
    desktop.set_viewport_size({"width": 1920, "height": 1080})
    go_to(desktop, "lesson=6&step=5")
    text, tabs = desktop.locator("#lesson-text"), desktop.locator("canvas[data-panel=tabs]")
    expect(text).to_have_css("font-size", "27px")
    assert desktop.locator("#lesson").bounding_box() == pytest.approx(tabs.bounding_box(), abs=10)
    desktop.mouse.click(**locate(desktop, "node", 2))
    expect(desktop.get_by_role("menuitem", name="Kill n2").first).to_have_css("font-size", "19.5px")
    zoomed_out = {"width": 3840, "height": 2160, "deviceScaleFactor": 0.5, "mobile": False}
    session = desktop.context.new_cdp_session(desktop)
    session.send("Emulation.setDeviceMetricsOverride", zoomed_out)
    try:
        desktop.wait_for_function("() => document.querySelector('canvas[data-panel=header]').offsetWidth > 3000")
        expect(text).to_have_css("font-size", "27px")
    finally:
        session.detach()


def test_first_step_has_no_back_button(desktop):
    go_to(desktop, "lesson=1&step=2")
    desktop.locator("#lesson-back").press("Enter")
    expect(desktop.locator("#lesson")).to_have_attribute("data-step", "1")
    expect(desktop.locator("#lesson-back")).to_be_hidden()
    expect(desktop.locator("#lesson-next")).to_be_focused()


def test_lab_opens_at_the_code_on_a_laptop_and_asks_once_for_persistent_storage(desktop):
    desktop.set_viewport_size({"width": 1366, "height": 768})
    go_to(desktop, "glossary")
    desktop.evaluate("() => { window.requests = 0; navigator.storage.persist = async () => ++window.requests; }")
    go_to(desktop, "lab")
    expect(desktop.locator(".cm-line", has_text="def on_election_timeout")).to_be_in_viewport()
    desktop.locator(".cm-content").press_sequentially("ab")
    expect(desktop.locator("#lab-saved")).to_contain_text("may delete it")
    assert desktop.evaluate("window.requests") == 1


def test_all_events_are_opened_by_keyboard_and_announced(desktop):
    go_to(desktop, TWO_FAILOVERS)
    button = desktop.get_by_role("button", name="All events")
    desktop.focus("#surface")
    desktop.keyboard.press("Tab")
    desktop.keyboard.press("Enter")
    expect(button).to_have_attribute("aria-expanded", "true")
    expect(desktop.locator("#picture-notice")).to_contain_text("Action: n1 was killed. n2 was elected")
    desktop.keyboard.press("Escape")
    expect(button).to_have_attribute("aria-expanded", "false")
    expect(button).to_be_focused()
    go_to(desktop, "")
    expect(button).to_be_hidden()


def test_all_events_are_opened_and_closed_by_touch_on_a_phone(phone):
    phone.set_viewport_size({"width": 375, "height": 667})
    go_to(phone, TWO_FAILOVERS)
    phone.locator("canvas[data-panel=tabs]").scroll_into_view_if_needed()
    phone.touchscreen.tap(**locate(phone, "all events"))
    card = phone.locator("canvas[data-panel=overlay]")
    expect(card).to_be_in_viewport(ratio=0.99)
    assert "n1 was killed." in texts(phone, "overlay")
    phone.touchscreen.tap(**locate(phone, "close"))
    expect(card).to_have_count(0)


def test_click_that_ends_the_opening_tap_chooses_no_menu_item(phone):
    go_to(phone, "lesson=1&step=1")
    phone.touchscreen.tap(**locate(phone, "node", 1))
    # Older iOS reports the click of a tap as that of a mouse.
    click = "(item) => item.dispatchEvent(new PointerEvent('click', {detail: 1, pointerType: 'mouse'}))"
    phone.get_by_role("menuitem").first.evaluate(click)
    expect(phone.get_by_role("menu")).to_be_visible()
    phone.get_by_role("menuitem").first.press("Enter")
    expect(phone.get_by_role("menu")).to_have_count(0)


@pytest.mark.lengthy
def test_reduced_motion_follows_the_system_while_a_lesson_is_open(desktop):
    go_to(desktop, "lesson=1&step=2")
    forward = desktop.locator("#lesson-next")
    forward.evaluate("""(button) => new MutationObserver(() => window.labels.push(button.textContent))
        .observe(button, {childList: true})""")
    for preference, is_animated in (("no-preference", True), ("reduce", False)):
        desktop.evaluate("window.labels = []")
        change_motion_preference(desktop, preference)
        expect(forward).to_have_text("Run this step")
        forward.click()
        expect(forward).to_have_text("Continue")
        assert ("Skip" in desktop.evaluate("window.labels")) == is_animated
        desktop.get_by_role("button", name="Back", exact=True).click()
