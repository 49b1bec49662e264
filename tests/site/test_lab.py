"""The lab's Python, with a stand-in for the page: grading, replays, the playground and the handout."""

import re
import sys
from dataclasses import asdict

import pytest

from glassraft.lab.commands.new import HANDOUT_PATH
from glassraft.lab.loading import SKELETON_PATH, SNAPSHOT_REFERENCE_PATH
from glassraft.lab.process_grading import grade_file
from glassraft.lab.verdict import ALL_STAGES, STAGES
from glassraft.site.app import lab_grading
from glassraft.site.app.lab_handout import parse_handout
from tests.lab.variants import HEADER, REFERENCE
from tests.support.fake_page import FakePage

SKELETON = SKELETON_PATH.read_text("utf-8")
SNAPSHOT_REFERENCE = SNAPSHOT_REFERENCE_PATH.read_text("utf-8")
COMMITS_OLD_TERMS = REFERENCE.replace(" and self.log[index].term == self.current_term", "")
PRINTS_AND_RAISES = HEADER + "    def on_election_timeout(self):\n        print('<b>timeout')\n        1 / 0\n"


@pytest.fixture
def grader(monkeypatch):
    monkeypatch.setattr(lab_grading, "DEFAULT_SEEDS", range(1))
    page = FakePage()
    page.bridge = lab_grading.start(page)
    return page


@pytest.fixture
def page():
    page = FakePage()
    page.router = page.start().router
    page.send("resize", width=720, height=760)
    page.send("address", fragment="lab")
    yield page
    page.router.close_window()


@pytest.mark.lengthy
@pytest.mark.parametrize(
    ("source", "check"),
    [(SKELETON, ""), (PRINTS_AND_RAISES, ""), ("class Raft(:", ""), ("", ""), (COMMITS_OLD_TERMS, "safety/figure-8")],
    ids=["skeleton", "exception", "syntax error", "empty", "one scenario"],
)
def test_failure_equals_the_desktops_with_buttons_for_its_commands(grader, tmp_path, monkeypatch, source, check):
    monkeypatch.chdir(tmp_path)
    (tmp_path / "my_raft.py").write_text(source, "utf-8")
    [failure] = grade_file("my_raft.py", checks=[check] if check else ()).failures
    expected = {**asdict(failure), "trace": list(failure.trace), "output": list(failure.output)}
    expected["can_replay"] = bool(expected.pop("replay_command"))
    expected["can_rerun"] = "--check" in expected.pop("rerun_command")
    grader.send("grade", source=source, check=check)
    assert grader.last("verdict")["failure"] == expected


def test_stages_after_a_failed_one_are_skipped(grader):
    grader.send("grade", source=SKELETON)
    assert grader.last("plan")["stages"] == list(STAGES)
    assert [stage["status"] for stage in grader.received("stage")] == ["failed", *["skipped"] * 4]


def test_snapshot_stage_is_planned_for_a_file_that_implements_it(grader):
    grader.send("grade", source="from glassraft.lab import SnapshotNode\nclass Raft(SnapshotNode): pass")
    assert grader.last("plan")["stages"] == list(ALL_STAGES)


def test_one_stage_reports_each_check_and_passes(grader):
    grader.send("grade", source=REFERENCE, stage="elections")
    _load, *progress = grader.received("progress")
    assert [each["done"] for each in progress] == list(range(progress[0]["total"]))
    assert grader.last("stage")["details"].endswith("1 seed")
    verdict = grader.messages[-1]
    assert (verdict["summary"], verdict["advice"]) == ("The elections stage passed.", None)


def test_watchdog_has_its_verdict_before_the_students_code_runs(grader):
    with pytest.raises(KeyboardInterrupt):
        grader.send("grade", source="raise KeyboardInterrupt")
    assert "stopped after 20 s" in grader.last("progress")["on_timeout"]["failure"]["explanation"]
    assert grader.last("progress")["on_exit"]["summary"] == "The file cannot be loaded."


@pytest.mark.thorough
def test_long_run_keeps_the_watchdog_quiet_and_is_left_to_the_desktop_to_replay(grader, monkeypatch):
    monkeypatch.setattr(lab_grading, "HEARTBEAT_INTERVAL_S", 0)
    grader.send("grade", source=REFERENCE, check="budget/idle-messages")
    assert len(grader.received("alive")) > 100
    monkeypatch.setattr(lab_grading, "MAX_REPLAY_CALLS", 3)
    grader.send("grade", source=COMMITS_OLD_TERMS, check="safety/figure-8")
    verdict = grader.last("verdict")
    assert not verdict["failure"]["can_replay"]
    assert verdict["advice"]["command"].endswith("lab replay my_raft.py safety/figure-8")


def test_breakpoint_is_explained_although_there_is_no_debugger(grader, monkeypatch):
    monkeypatch.setitem(sys.modules, "pdb", None)
    grader.send("grade", source=HEADER + "    def on_start(self): breakpoint()")
    assert "waits for keyboard input" in grader.last("verdict")["failure"]["explanation"]


def test_worker_is_replaced_after_it_ran_out_of_memory(grader):
    grader.send("grade", source="raise MemoryError")
    assert grader.last("verdict")["needs_new_worker"]


@pytest.mark.lengthy
def test_replay_opens_at_the_failing_step_and_keeps_the_address(grader, page):
    grader.send("record", source=COMMITS_OLD_TERMS, check="safety/figure-8")
    page.send("lab_replay", files=grader.last("recording")["files"], check="safety/figure-8", source=COMMITS_OLD_TERMS)
    window = page.router.window
    page.run_frames(lambda: window.model.verdict)
    assert (window.model.verdict.check, window.playback.is_showing_present) == ("safety/figure-8", True)
    assert page.last("lab_opened")["title"] == "Replay of safety/figure-8"
    assert page.last("route")["fragment"] == "lab"


def test_playground_sends_the_output_and_marks_the_failing_line_until_it_is_undone(page):
    page.send("lab_playground", source=PRINTS_AND_RAISES, nodes=5)
    assert len(page.router.window.model.node_ids) == 5
    page.router.window.run_commands("timeout n1")
    page.run_frames(lambda: page.last("lab_line")["line"] == 5)
    assert page.last("lab_output")["text"].startswith("n1: <b>timeout\nmy_raft.py, line 5: ZeroDivisionError")
    page.router.window.undo()
    page.run_frames(lambda: page.last("lab_line")["line"] is None)
    assert page.last("route")["fragment"] == "lab"


def test_error_during_play_marks_its_line(page):
    page.send("lab_playground", source=PRINTS_AND_RAISES, script="cluster 3\nplay 0.5")
    page.router.window.clock.speed = 4
    page.send("key", key="u")
    page.run_frames(lambda: page.router.window.model.verdict)
    assert page.last("lab_line")["line"] == 5


def test_link_is_refused_while_the_students_playground_is_open(page):
    page.send("lab_playground", source=REFERENCE, nodes=3)
    assert "save them as a script" in page.last("route")["link_problem"]
    page.send("address", fragment="playground")
    assert page.last("route")["link_problem"] == ""


def test_saved_script_opens_with_the_students_file_and_only_in_the_lab(page):
    page.send("lab_playground", source=REFERENCE, nodes=4)
    page.router.window.run_commands("timeout n1")
    page.send("key", key="w")
    saved = {"names": ["playground.txt"], "contents": [page.last("download")["base64"]]}
    page.send("run_files", **saved)
    page.send("lab_playground", source=PRINTS_AND_RAISES, nodes=3, script=page.last("lab_script")["script"])
    assert (len(page.router.window.model.node_ids), page.last("lab_line")["line"]) == (4, 5)
    page.send("address", fragment="lessons")
    page.send("run_files", **saved)
    assert "saved from the lab's playground" in page.last("message")["text"]
    assert page.last("route")["fragment"] == "lessons"


@pytest.mark.parametrize("body", ["    def on_start(self): 1 / 0", "    def on_start(self) pass"])
def test_playground_that_cannot_start_reports_the_line(page, body):
    stdout = sys.stdout
    page.send("lab_playground", source=HEADER + body, nodes=3)
    text = page.last("lab_output")["text"]
    assert (text.count("my_raft.py, line 3: "), text.splitlines()[-1]) == (1, "The playground cannot start.")
    assert (page.last("lab_refused")["line"], page.router.window, sys.stdout) == (3, None, stdout)


def make_moves(page, source, *lines):
    page.send("lab_playground", source=source, nodes=3)
    for line in lines:
        page.router.window.run_commands(line)
    page.send("tick")


def list_moves(page):
    return page.router.window.playground.script_lines()[2:]


def shown_text(page):
    window, count = page.router.window, page.router.window.frame_count
    page.run_frames(lambda: window.frame_count > count + 1)
    page.send("inspect", id=1)
    return " ".join(text for panel in page.last("inspection")["panels"].values() for text in panel["texts"])


def test_restart_repeats_the_moves_on_the_new_code(page):
    make_moves(page, PRINTS_AND_RAISES, "crash n3", "timeout n1")
    page.send("lab_playground", source=REFERENCE, nodes=3, keeps_moves=True)
    model = page.router.window.model
    assert (list_moves(page), model.node(1).role, model.verdict) == (["crash n3", "timeout n1"], "candidate", None)
    page.send("lab_playground", source=REFERENCE, nodes=3)
    assert list_moves(page) == []


@pytest.mark.parametrize("fragments", [["lab"], ["glossary", "lab"]])
def test_playground_is_still_there_on_returning_to_the_lab(page, fragments):
    make_moves(page, PRINTS_AND_RAISES, "crash n3")
    for fragment in fragments:
        page.send("address", fragment=fragment)
    page.router.window.run_commands("timeout n1")
    page.run_frames(lambda: page.last("lab_line")["line"] == 5)
    assert list_moves(page) == ["crash n3", "timeout n1"]
    assert page.last("lab_output")["text"].startswith("n1: <b>timeout")
    assert "save them as a script" in page.last("route")["link_problem"]


@pytest.mark.parametrize(
    "request_fields",
    [
        {"script": "cluster 3\nexplode"},
        {"script": "timeout n1"},
        {"script": "cluster 3 pre_vote=on"},
        {"source": "class Raft(:", "keeps_moves": True},
        {"source": HEADER + "    def on_start(self): 1 / 0"},
    ],
    ids=["unknown command", "no cluster", "extension", "syntax error", "exception"],
)
def test_playground_stays_open_if_its_replacement_does_not_start(page, request_fields):
    make_moves(page, PRINTS_AND_RAISES, "crash n3")
    page.send("lab_playground", **{"source": REFERENCE, "nodes": 3, **request_fields})
    assert page.received("message") or page.received("lab_refused")
    assert not page.received("lab_closed")
    page.router.window.run_commands("timeout n1")
    page.send("tick")
    assert list_moves(page) == ["crash n3", "timeout n1"]
    assert page.last("lab_output")["text"].startswith("n1: <b>timeout")


@pytest.fixture
def replay(grader):
    grader.send("record", source=SKELETON, check="elections/start-election")
    return {"files": grader.last("recording")["files"], "check": "elections/start-election", "source": SKELETON}


def test_replay_returns_with_the_lab_until_it_is_closed_and_leaves_the_moves(page, replay):
    make_moves(page, REFERENCE, "timeout n1")
    page.send("lab_replay", **replay)
    page.send("address", fragment="lab")
    assert "Broken rule" in shown_text(page)
    page.send("lab_close_replay")
    assert page.router.window is None
    page.send("lab_playground", source=REFERENCE, nodes=3, keeps_moves=True)
    page.send("lab_close_replay")
    assert list_moves(page) == ["timeout n1"]


def test_pictures_suggest_no_commands_of_the_desktop(page, replay):
    page.send("lab_replay", **replay)
    shown_text(page)
    page.router.window.view.tab = "jobs"
    page.send("key", key="t")
    in_replay = shown_text(page)
    make_moves(page, REFERENCE)
    page.send("key", key="w")
    text = in_replay + shown_text(page)
    assert [hint for hint in ("press Playground", "no jobs yet", "saved playground.txt") if hint not in text] == []
    assert not re.search("python |glassraft ", text)


def test_leaving_the_lab_closes_its_picture_and_opens_no_other(page):
    stdout = sys.stdout
    page.send("lab_playground", source=REFERENCE, nodes=3)
    page.send("address", fragment="playground")
    window = page.router.window
    assert page.received("lab_closed")
    assert sys.stdout is stdout
    page.send("lab_playground", source=REFERENCE, nodes=3)
    page.send("lab_replay", files={}, check="safety/figure-8")
    assert page.router.window is window
    page.send("address", fragment="lab")
    assert page.last("title")["title"] == "Glassraft: lab"


def test_materials_are_the_files_that_the_desktop_writes(page):
    page.send("lab_materials")
    materials = page.last("lab_materials")
    assert (materials["skeleton"], *materials["solutions"].values()) == (SKELETON, REFERENCE, SNAPSHOT_REFERENCE)


def walk(element):
    """Yield the tag and the text of every piece of text in an element of the handout."""
    for child in element[1:]:
        yield from [(element[0], child)] if isinstance(child, str) else walk(child)


def test_handout_has_a_button_per_stage_and_no_commands_of_the_lab():
    pieces = list(walk(["article", *parse_handout(HANDOUT_PATH.read_text("utf-8"))]))
    assert [text for tag, text in pieces if tag == "grade"] == list(ALL_STAGES)
    assert [text for _, text in pieces if re.search(r"glassraft.lab (new|test|replay|playground)", text)] == []


def test_handout_uses_only_markdown_that_the_page_can_show():
    pieces = walk(["article", *parse_handout(HANDOUT_PATH.read_text("utf-8"))])
    markup = re.compile(r"[`*|]|<!--|\]\(|^#| - ")
    assert [text for tag, text in pieces if tag not in ("code", "pre") and markup.search(text)] == []
