"""The lab in Chromium. Loading Python is slow, so the tests share a page, and each begins by replacing the file."""

import re

import pytest

from glassraft.lab.grader import grade
from glassraft.lab.loading import SKELETON_PATH, load_source
from glassraft.site import build
from glassraft.site.__main__ import main
from tests.lab.variants import HEADER, REFERENCE
from tests.site.browsing import expect, go_to, locate, state, texts, wait_for
from tests.support.browser import open_page
from tests.support.site import serve_site

pytestmark = pytest.mark.thorough

SKELETON = SKELETON_PATH.read_text("utf-8")
KEY = "glassraft.lab.my_raft.py"
LOOPS_INSIDE_C = HEADER + "    def on_election_timeout(self):\n        sum(iter(int, 1))\n"
DISABLE_WATCHDOGS = "window.setInterval = () => 0"  # A slow computer would set them off. The last test covers them.
BLOCK_STORAGE = (
    "Object.defineProperty(window, 'localStorage', { get() { throw new DOMException('', 'SecurityError') } })"
)


@pytest.fixture(scope="module")
def page(chromium, site_url):
    with open_page(chromium, site_url, viewport={"width": 1360, "height": 860}) as page:
        page.add_init_script(DISABLE_WATCHDOGS)
        page.goto("#lab")
        expect(page.locator(".cm-content")).to_contain_text("class Raft")
        yield page


def press(page, name):
    page.get_by_role("button", name=name, exact=True).click()


def choose_from_file_menu(page, name):
    page.locator("#lab-file-menu summary").click()
    press(page, name)


def write(page, text):
    page.locator(".cm-content").focus()
    page.keyboard.press("Control+a")
    page.keyboard.insert_text(text)


def download(page):
    with page.expect_download() as started:
        choose_from_file_menu(page, "Download my_raft.py")
    assert started.value.suggested_filename == "my_raft.py"
    return started.value.path().read_text("utf-8")


def start_grading(page, stage=""):
    page.get_by_label("Stages to grade").select_option(stage)
    press(page, "Grade")


def wait_for_text_in_picture(page, text):
    wait_for(lambda: text in texts(page))


def skip_time_until(page, condition):
    wait_for(lambda: page.clock.run_for(5_000) or condition())


def test_planted_mistake_is_typed_graded_and_replayed(page):
    choose_from_file_menu(page, "Load the reference solution…")
    press(page, "Replace")
    condition = " and self.log[index].term == self.current_term"
    page.locator(".cm-content").press("Control+f")
    page.keyboard.type(condition)
    page.keyboard.press("Enter")
    page.keyboard.press("Escape")
    page.keyboard.type(" and True")
    source = download(page)
    assert source == REFERENCE.replace(condition, " and True")
    *_, report = grade(load_source(source), ["safety"])
    [failure] = report.failures

    start_grading(page, "safety")
    expect(page.locator("#lab-summary")).to_have_text(f"{failure.check} failed.")
    assert page.locator("#lab-rule").text_content() == f"Rule: {failure.rule} ({failure.section})"
    assert page.locator("#lab-explanation").text_content() == f"Problem: {failure.explanation}"
    assert page.get_by_label("Trace").text_content() == "\n".join(failure.trace)
    assert "glassraft" not in page.locator("#lab-results").text_content()
    expect(page.locator(".lab-failing-line")).to_have_text(failure.line_text)

    page.locator(".cm-content").press("Home")
    page.keyboard.insert_text("pass\n")
    expect(page.locator("#lab-outdated")).to_be_visible()
    press(page, f"Line {failure.line}")
    expect(page.locator(".lab-failing-line")).to_have_text(failure.line_text)

    press(page, "Replay")
    wait_for_text_in_picture(page, "Broken rule")
    expect(page.locator("#surface")).to_be_focused()
    expect(page.locator("#lab-picture-outdated")).to_be_visible()
    write(page, source)
    expect(page.locator("#lab-picture-outdated")).to_be_hidden()


def drop_on_pane(page, name, text, target="#lab-handout"):
    create = "([name, text]) => { const t = new DataTransfer(); t.items.add(new File([text], name)); return t; }"
    page.dispatch_event(target, "drop", {"dataTransfer": page.evaluate_handle(create, [name, text])})


@pytest.mark.lengthy
def test_dropped_file_is_opened_and_a_dropped_script_runs_on_it_until_it_is_edited(page):
    drop_on_pane(page, "my_raft.py", HEADER + "    def on_election_timeout(self): 1 / 0")
    press(page, "Replace")
    drop_on_pane(page, "playground.txt", "cluster 3\ntimeout n1")
    expect(page.locator(".lab-failing-line")).to_contain_text("1 / 0")
    expect(page.locator("#lab-picture-outdated")).to_be_hidden()
    write(page, REFERENCE)
    expect(page.locator("#lab-picture-outdated")).to_be_visible()
    assert page.locator(".lab-failing-line").count() == 0
    press(page, "Restart the playground")
    expect(page.locator("#lab-picture-outdated")).to_be_hidden()
    wait_for_text_in_picture(page, "invariants hold")


def open_script(page, source, *moves):
    """Drop a script on the editor, and wait until the playground has run it."""
    write(page, source)
    drop_on_pane(page, "playground.txt", "\n".join(["cluster 3", "hold * -> *", *moves]), ".cm-content")
    expect(page.get_by_role("button", name="New playground")).to_be_visible()
    expect(page.locator("#lab-picture-outdated")).to_be_hidden()


def has_leader(page):
    return any(line.startswith("n1") and "leader" in line for line in state(page)["nodes"])


@pytest.mark.lengthy
def test_moves_survive_a_restart_a_visit_elsewhere_a_replay_and_a_refused_replacement(page):
    open_script(page, REFERENCE.replace("self.votes.add(peer)", "pass"), "timeout n1", "flow")
    assert page.locator("#lab-confirmation").count() == 0
    assert not has_leader(page)
    write(page, REFERENCE)
    press(page, "Restart the playground")
    wait_for(lambda: has_leader(page))

    page.locator("#site-header").get_by_role("link", name="Lab").click()
    assert has_leader(page)
    go_to(page, "glossary")
    page.go_back()
    wait_for(lambda: has_leader(page))
    drop_on_pane(page, "playground.txt", "cluster 3\nexplode")
    expect(page.locator("#message")).to_contain_text("unknown command")
    press(page, "Close")
    write(page, "\nclass Raft(:")
    press(page, "Restart the playground")
    expect(page.locator(".lab-failing-line")).to_have_text("class Raft(:")
    expect(page.locator("#lab-picture-outdated")).to_be_visible()
    assert has_leader(page)

    write(page, SKELETON)
    start_grading(page)
    press(page, "Replay")
    wait_for_text_in_picture(page, "Broken rule")
    write(page, REFERENCE)
    press(page, "Playground")
    wait_for(lambda: has_leader(page))
    page.get_by_role("button", name="New playground").evaluate(
        "button => button.dispatchEvent(new MouseEvent('click', {detail: 2}))"  # The rest of a double click.
    )
    page.wait_for_timeout(500)
    assert has_leader(page)
    press(page, "New playground")
    wait_for(lambda: not has_leader(page))


def test_dropped_text_file_with_a_class_is_offered_as_code(page):
    drop_on_pane(page, "my_raft.txt", HEADER)
    press(page, "Replace")
    assert download(page) == HEADER


@pytest.mark.lengthy
def test_print_in_the_playground_leaves_the_trace_and_the_earlier_output_where_they_are(page):
    open_script(page, HEADER + "    def on_election_timeout(self): print('line\\n' * 30)", "timeout n1")
    start_grading(page)
    expect(page.get_by_label("Trace")).to_be_visible()
    output, report = page.get_by_label("Output in the playground"), page.locator("#lab-report")
    page.mouse.click(**locate(page, "timer", 2))
    expect(output).to_contain_text("n2")
    output.evaluate("element => element.scrollTop = 20")
    position = report.evaluate("element => (element.scrollTop = 1000, element.scrollTop)")
    page.mouse.click(**locate(page, "timer", 3))
    expect(output).to_contain_text("n3")
    assert report.evaluate("element => element.scrollTop") == position > 0
    assert output.evaluate("element => element.scrollTop") == 20


@pytest.mark.lengthy
def test_rerun_replaces_the_replay_while_the_check_fails_and_closes_it_once_it_passes(page):
    write(page, SKELETON)
    start_grading(page)
    press(page, "Replay")
    wait_for_text_in_picture(page, "Broken rule")
    rerun = page.locator("#lab-picture-outdated button")
    write(page, "class Raft(:")
    rerun.click()
    expect(page.locator("#lab-summary")).to_have_text("The file cannot be loaded.")
    assert "Broken rule" in texts(page)
    write(page, HEADER + "    def on_election_timeout(self): 1 / 0")
    rerun.click()
    wait_for_text_in_picture(page, "ZeroDivisionError")
    expect(rerun).to_be_hidden()
    write(page, REFERENCE)
    rerun.click()
    expect(page.locator("#lab-summary")).to_have_text("elections/start-election passed.")
    expect(page.locator("#lab-handout")).to_be_visible()
    assert texts(page) == ""


@pytest.mark.lengthy
def test_errors_name_the_limits_of_the_browser_only_where_they_are_the_cause(page):
    expect(page.locator("#lab-footer")).to_contain_text("Python 3.14")
    endings = {
        "lazy import math": "needs Python 3.15, but your code runs on Python 3.14 here.",
        "[*each for each in []]": "needs Python 3.15, but your code runs on Python 3.14 here.",
        "{**each for each in []}": "needs Python 3.15, but your code runs on Python 3.14 here.",
        "a b": "invalid syntax",
        "breakpoint()": "A browser has no debugger, so use print().",
    }
    for source, ending in endings.items():
        write(page, source)
        start_grading(page)
        expect(page.locator("#lab-explanation")).to_have_text(re.compile(re.escape(ending) + "$"))


@pytest.mark.parametrize("unit", ["\t", "    "], ids=["tabs", "spaces"])
def test_enter_indents_as_the_file_does(page, unit):
    source = f'"""Notes:\n    one\n\ttwo\n"""\nclass Raft:\n{unit}def on_start(self):'
    write(page, source)
    page.keyboard.press("Enter")
    page.keyboard.type("pass")
    assert download(page) == f"{source}\n{unit * 2}pass"


@pytest.mark.lengthy
def test_unused_import_and_undefined_annotation_do_not_fail_a_correct_file(page):
    assert "request: RequestVote)" in REFERENCE
    write(page, "from turtle import position\n" + REFERENCE.replace("request: RequestVote)", "request: Undefined)"))
    start_grading(page, "elections")
    expect(page.locator("#lab-summary")).to_contain_text("passed")


@pytest.mark.lengthy
def test_endless_loop_is_stopped_by_the_button_and_the_next_run_works(page):
    write(page, LOOPS_INSIDE_C)
    start_grading(page)
    expect(page.locator("#lab-progress")).to_contain_text("elections/start-election")
    write(page, HEADER + "    def on_election_timeout(self):\n        print('<b>text</b>')\n        while True: pass\n")
    press(page, "Stop")
    expect(page.locator("#lab-summary")).to_have_text("Stopped.")
    page.locator(".cm-content").press("Control+Enter")
    expect(page.locator("#lab-explanation")).to_contain_text("seems to be in an endless loop")
    expect(page.locator(".lab-failing-line")).to_have_text("while True: pass")
    expect(page.get_by_label("Your code printed")).to_have_text("n1: <b>text</b>")


def test_tab_leaves_the_editor(page):
    write(page, "text")
    page.keyboard.press("Tab")
    expect(page.locator(".cm-content")).not_to_be_focused()
    assert download(page) == "text"


def test_file_is_replaced_only_after_a_confirmation(page):
    write(page, "mine")
    choose_from_file_menu(page, "Reset to the skeleton…")
    press(page, "Cancel")
    assert download(page) == "mine"
    choose_from_file_menu(page, "Reset to the skeleton…")
    press(page, "Replace")
    assert download(page) == SKELETON
    page.locator(".cm-content").press("Control+z")
    assert download(page) == "mine"


def test_text_file_is_opened_and_others_are_refused(page):
    def open_file(content):
        page.locator("#lab-file-menu input").set_input_files({"name": "a.py", "mimeType": "", "buffer": content})

    for content, reason in [(b"\xff\xfe#\0", "not UTF-8"), (b"#" * 500_001, "larger than 500 kB")]:
        open_file(content)
        expect(page.locator("#lab-file-notice")).to_contain_text(reason)
    open_file("\ufeff# §5\r\npass\r\n".encode())
    press(page, "Replace")
    assert download(page) == "# §5\npass\n"


@pytest.mark.lengthy
def test_version_of_another_tab_is_overwritten_only_on_request(page):
    other = page.context.new_page()
    other.goto("docs/")
    other.evaluate("key => localStorage.setItem(key, 'theirs')", KEY)
    expect(page.locator("#lab-storage-notice")).to_contain_text("Another tab")
    write(page, "mine")
    assert page.evaluate("key => localStorage.getItem(key)", KEY) == "theirs"
    press(page, "Keep this version")
    other.wait_for_function("key => localStorage.getItem(key) === 'mine'", arg=KEY)
    other.evaluate("key => localStorage.setItem(key, 'theirs again')", KEY)
    press(page, "Load the other version")
    other.close()
    assert download(page) == "theirs again"
    expect(page.locator("#lab-storage-notice")).to_be_hidden()


def test_full_storage_is_reported_until_there_is_room(page):
    write(page, "#")
    page.evaluate("""() => {
        for (let size = 1 << 22; size; size >>= 1) {
            try { localStorage.setItem(size, "x".repeat(size)); } catch {}
        }
    }""")
    page.keyboard.insert_text("x" * 200)
    expect(page.locator("#lab-storage-notice")).to_contain_text("storage is full")
    page.evaluate("localStorage.clear()")
    page.keyboard.type("!")
    expect(page.locator("#lab-saved")).to_contain_text("Saved in this browser")


@pytest.mark.lengthy
def test_file_survives_a_reload_and_is_not_run(page):
    write(page, "print('§ saved')\nsum(iter(int, 1))")
    page.wait_for_function("key => localStorage.getItem(key)?.includes('§ saved')", arg=KEY)
    workers = []
    page.on("worker", lambda worker: workers.append(worker.url.rpartition("/")[2]))
    page.reload()
    expect(page.locator("#lab-handout")).to_contain_text("Stage 5")
    assert download(page) == "print('§ saved')\nsum(iter(int, 1))"
    state(page)  # The picture's worker responds.
    assert workers == ["python_worker.js"]


@pytest.mark.lengthy
@pytest.mark.usefixtures("site_directory")  # It skips the test if Node.js is missing.
def test_site_without_solutions_neither_offers_nor_imports_them(chromium, tmp_path, monkeypatch):
    sources = ("glassraft/lab/reference.py", "tests/lab/solution_styles.py", "glassraft/lab/interface.py")
    monkeypatch.setattr(build, "build_documentation", lambda: {f"source/{name}.html": b"code" for name in sources})
    assert main(["build", str(tmp_path), "--no-pictures", "--no-solutions"]) == 0
    assert [path.name for path in tmp_path.rglob("*.py.html") if path.read_bytes() == b"code"] == ["interface.py.html"]
    with serve_site(tmp_path) as server, open_page(chromium, server.url) as page:
        page.add_init_script(DISABLE_WATCHDOGS)
        page.goto("#lab")
        expect(page.locator(".cm-content")).to_contain_text("class Raft")
        assert "solution" not in page.locator("#lab-file-menu").text_content()
        for module in ("glassraft.lab.reference", "glassraft.lab.reference_snapshots"):
            write(page, f"from {module} import Raft")
            start_grading(page)
            expect(page.locator("#lab-explanation")).to_contain_text(f"No module named '{module}'")
        write(page, REFERENCE)
        start_grading(page, "budget")
        expect(page.locator("#lab-summary")).to_have_text("The budget stage passed.")
        press(page, "Playground")
        wait_for_text_in_picture(page, "History")


@pytest.mark.lengthy
def test_hangs_are_survived_even_if_storage_is_blocked(chromium, site_url):
    with open_page(chromium, site_url, viewport={"width": 1360, "height": 860}) as page:
        page.add_init_script(BLOCK_STORAGE)
        page.clock.install()
        page.goto("#lab")
        write(page, LOOPS_INSIDE_C)
        expect(page.locator("#lab-storage-notice")).to_contain_text("storage is blocked")

        start_grading(page)
        expect(page.locator("#lab-progress")).to_contain_text("elections/start-election")
        skip_time_until(page, page.locator("#lab-progress").is_hidden)
        expect(page.locator("#lab-explanation")).to_contain_text("stopped after 20 s")
        expect(page.locator("#lab-stages li").first).to_have_text(re.compile("elections.*failed"))

        press(page, "Playground")
        wait_for_text_in_picture(page, "History")
        page.mouse.click(**locate(page, "timer", 1))
        skip_time_until(page, page.locator("#lab-hang-notice").is_visible)
        with page.expect_event("load"):
            press(page, "Restart Python")
        assert download(page) == LOOPS_INSIDE_C
        state(page)
