"""A script in a link is only data: it has a bounded size and cost, runs no code and reads no file."""

import base64
import random
import subprocess
import sys
import zlib
from contextlib import closing

import pytest

from glassraft.simulation.scenario import parse_transcript, split_by_cluster
from glassraft.simulation.scenario.interpreter import COMMANDS_IN_HELP_ORDER
from glassraft.site.app import script_limits
from glassraft.site.app.address import LinkError
from glassraft.site.app.places import ROOT
from glassraft.site.app.playground_links import decode_steps, encode_steps
from glassraft.site.app.script_limits import ALLOWED_COMMANDS, check_steps, create_playground
from tests.site.visitor import visit

STEPS = ["cluster 5 batch=1\nhold * -> *", "timeout n1", "flow", "propose n1 größe", "flow", "crash n1"]


def pack(data: bytes) -> str:
    return "1." + base64.urlsafe_b64encode(zlib.compress(data, 9)).decode().rstrip("=")


def test_every_truncation_is_detected():
    text = encode_steps(STEPS)
    assert decode_steps(text) == STEPS
    for length in range(2, len(text)):
        with pytest.raises(LinkError, match="cut off"):
            decode_steps(text[:length])


def test_changed_character_is_detected_or_harmless():
    text = encode_steps(STEPS)
    for position in range(len(text)):
        for character in "A_ %é":
            try:
                assert decode_steps(text[:position] + character + text[position + 1 :]) == STEPS
            except LinkError:
                continue


@pytest.mark.parametrize(
    ("text", "reason"),
    [
        (pack(b"#" * 5_000_000), "larger than the limit of 64,000 bytes"),
        (pack(b"cluster 3 \xff"), "damaged"),
        ("2.eNo", "has format 2, and this site reads format 1"),
        ("cluster 3", "damaged"),
    ],
    ids=["expands", "not UTF-8", "newer", "plain"],
)
def test_undecodable_script_is_explained(text, reason):
    with pytest.raises(LinkError, match=reason):
        decode_steps(text)


@pytest.mark.parametrize(
    ("script", "reason"),
    [
        ("", "no `cluster` command"),
        ("cluster 1000000", "1,000,000 nodes"),
        ("cluster 3 spare=7", "10 nodes"),
        ("cluster 3 spare=1 spare=1\u0660\u0660", "103 nodes"),
        ("cluster 3" + "; machine" * 7, "more than 9 nodes"),
        ("cluster 3; cluster 3", "2 `cluster` commands"),
        ("cluster 3 chunk=1", "snapshot chunks"),
        ("cluster 3 raft.core.APPLY_BATCH_ENTRIES=1", "changes the constant"),
        ("cluster 3; run 1e9", "seconds in `run`"),
        ("cluster 3; run 1_000", "seconds in `run`"),
        ("cluster 3; run 100; run -100; run nan; run 100", "200 seconds in `run`"),
        ("cluster 3; quiet\x0crun\t999 # hidden", "seconds in `run`"),
        ("cluster 3; wait 1e308", "seconds in `wait`"),
        ("cluster 3; rate n1 1e6; run 1", "as a clock rate"),
        ("cluster 1; given n1 follower term=999999999999; begin", "as an initial term or index"),
        ("cluster 1; given n1 follower base=999999999@1 commit=999999999; begin", "as an initial term or index"),
        ("cluster 1; given n1 follower log=1*20000,2*20000; begin", "initial log entries"),
        ("cluster 1; given n1 follower members=n1,n500; begin", "500 nodes"),
        ("cluster 1" + "; given n1 follower; begin" * 2, "2 `begin` commands"),
        ("cluster 3; hold * -> *; timeout n1" + "; duplicate" * 60, "more than 300 messages in flight"),
        pytest.param("cluster 3" + "; heal" * 1500, "1,501 lines", id="lines"),
        pytest.param("cluster 3; propose n1" + " a" * 600, "characters in one line", id="long line"),
        ("cluster 3; import os", "unknown command 'import'"),
        ("cluster 3 broken=os.system", "unknown broken rule"),
        ("cluster 3; crash n4", "there is no n4"),
        ("cluster 1; given n1 follower members=n1,n8; begin", "stops a node with KeyError"),
        pytest.param("cluster 3" + ("; propose n1" + " a" * 300) * 2, "600 jobs", id="jobs"),
    ],
)
def test_costly_or_invalid_script_is_rejected(script, reason):
    with pytest.raises(LinkError, match=reason):
        create_playground(script.split("; "))


@pytest.mark.parametrize(
    ("limit", "value", "reason"),
    [("MAX_TRANSCRIPT_LINES", 200, "messages and state changes"), ("MAX_REPLAY_S", -1, "runs")],
)
def test_script_is_stopped_within_a_command_even_if_it_is_quiet(monkeypatch, limit, value, reason):
    monkeypatch.setattr(script_limits, limit, value)
    with pytest.raises(LinkError, match=reason):
        create_playground(["cluster 9 leader=n1", "quiet", "run 120"])


@pytest.mark.thorough
def test_limits_apply_to_the_moves_in_a_lesson_but_not_to_later_clicks():
    with visit(f"lesson=6&moves={encode_steps(['machine'] * 5)}") as visitor:
        assert "more than 9 nodes" in visitor.message
        visitor.open(f"lesson=6&moves={encode_steps(['machine'])}")
        assert (visitor.message, visitor.window.playground.watch) == ("", None)


def test_goal_may_have_a_comment():
    with visit("playground=" + encode_steps(["cluster 3\ngoal broken 3 # Try it."])) as visitor:
        visitor.page.run_frames(lambda: visitor.window.frame_count)


def test_every_scenario_command_has_been_reviewed_for_links():
    assert set(COMMANDS_IN_HELP_ORDER) == ALLOWED_COMMANDS


def test_bundled_scripts_are_within_the_limits():
    for directory in ("classic", "paper", "quiz"):
        for file in (ROOT / "lessons" / directory).glob("*.txt"):
            for script in split_by_cluster(file.read_text(encoding="utf-8")):
                check_steps(line for block in parse_transcript(script) for line in block.lines)


AUDIT_PROGRAM = """
import sys, tempfile
from glassraft.simulation.scenario.interpreter import COMMANDS_IN_HELP_ORDER as commands
from glassraft.site.app.address import LinkError
from glassraft.site.app.script_limits import create_playground

tempfile.tempdir, bait = sys.argv[1:]
PREPARATION = "cluster 3 leader=n1 spare=1; submit c1 n1 a; take w1 n1; post c1 b; copy n1; hold * -> *; heartbeat n1"

def run_examples(replacements):
    for command in commands.values():
        for usage in command.usage:
            words = usage.replace("[OPTION=VALUE ...]", "").replace("[", "").replace("]", "").split()
            lines = [words] + [
                [*words[:index], "".join(words[index].rpartition("=")[:2]) + text, *words[index + 1 :]]
                for index in range(1, len(words))
                for text in replacements
            ]
            for line in lines:
                try:
                    create_playground([*PREPARATION.split("; ")[: 9 * (words[0] != "cluster")], " ".join(line)]).close()
                except LinkError:
                    pass

def audit(event, arguments):
    is_code = event in ("exec", "compile", "import", "pickle.find_class", "marshal.loads", "os.system")
    is_outside = event.startswith(("subprocess", "socket", "ctypes"))
    path = str(arguments[0]) if event in ("open", "sqlite3.connect") else ""
    if is_code or is_outside or ("/" in path and not path.startswith(tempfile.tempdir)):
        print(event, arguments)

run_examples([])  # The modules that are imported on first use are not the link's doing.
sys.addaudithook(audit)
run_examples([bait, "__import__('os').getpid()"])
"""


@pytest.mark.lengthy
def test_no_command_runs_code_or_opens_a_file_whatever_its_arguments(tmp_path):
    (tmp_path / "events").mkdir()
    (tmp_path / "bait.py").write_text("print('executed')")
    command = [sys.executable, "-c", AUDIT_PROGRAM, tmp_path / "events", tmp_path / "bait.py"]
    result = subprocess.run(command, capture_output=True, text=True, cwd=ROOT)
    assert (result.returncode, result.stdout, result.stderr) == (0, "", "")


@pytest.mark.lengthy
def test_random_scripts_are_drawn_or_rejected_with_a_message():
    usages = [
        usage.replace("[OPTION=VALUE ...]", "").replace("[", "").replace("]", "").replace("run 5", "run 1")
        for command in COMMANDS_IN_HELP_ORDER.values()
        for usage in command.usage
    ]
    with visit() as visitor:
        for seed in range(5):
            choose, steps = random.Random(seed).choice, ["cluster 4 leader=n1"]
            for _ in range(15):
                steps.append(" ".join(f"n{choose('1234')}" if w == "n1" else w for w in choose(usages).split()))
                try:
                    with closing(create_playground(steps)):
                        pass
                except LinkError:
                    steps.pop()
            visitor.open(f"playground={encode_steps(steps)}")
            visitor.page.run_frames(lambda: visitor.window.frame_count)
            assert visitor.message == ""


def test_fault_on_a_link_from_a_node_to_itself_is_drawn():
    with visit(f"playground={encode_steps(['cluster 3 leader=n1', 'cut n2 -> n2'])}") as visitor:
        assert not visitor.message
