"""Tests that follow docs/how-to/debugging.md at a terminal, in a copy of the checkout that has its breakpoints."""

import json
import re
import shlex
import shutil
import signal
import sys

import pytest

from tests.support.examples import find_examples
from tests.support.live_cluster import write_config
from tests.support.scripts import ROOT
from tests.support.terminal_program import run_on_terminal

pytestmark = [
    pytest.mark.thorough,
    pytest.mark.skipif(sys.platform == "win32", reason="Windows has no pseudo-terminals"),
]

PAGE = ROOT / "docs" / "how-to" / "debugging.md"
PROMPT = "(Pdb) "


def documented(start):
    """Return the arguments of Python in the page's command that begins with `start`."""
    [command] = re.findall(rf"^ +python ({re.escape(start)}.*)$", PAGE.read_text("utf-8"), re.MULTILINE)
    return shlex.split(command)


def add_breakpoint(file, function):
    source, count = re.subn(rf"(def {function}\(.*\n.*\n)", r"\1    breakpoint()\n", file.read_text("utf-8"))
    assert count == 1
    file.write_text(source, "utf-8")


def read_advised_arguments(program):
    program.read_until("run this in a terminal: ")
    return shlex.split(program.read_until("\n"))[1:]


@pytest.fixture(scope="module")
def edited_checkout(tmp_path_factory):
    copy = tmp_path_factory.mktemp("checkout")
    for directory in ("glassraft", "lessons"):
        shutil.copytree(ROOT / directory, copy / directory)
    for script in ("cluster.py", "jobs.py", "node.py", "visualizer.py", "pyproject.toml"):
        shutil.copy(ROOT / script, copy)
    add_breakpoint(copy / "glassraft" / "raft" / "election.py", "on_request_vote")
    add_breakpoint(copy / "jobs.py", "primes")
    return copy


@pytest.fixture
def checkout(edited_checkout):
    yield edited_checkout
    shutil.rmtree(edited_checkout / "data", ignore_errors=True)


@pytest.fixture
def solution(checkout):
    """The reference solution with a breakpoint in `on_election_timeout`, at the path that the page uses."""
    file = checkout / "lab" / "my_raft.py"
    file.parent.mkdir(exist_ok=True)
    shutil.copy(ROOT / "glassraft" / "lab" / "reference.py", file)
    source, count = re.subn(r"(def on_election_timeout\(.*\n)", r"\1        breakpoint()\n", file.read_text("utf-8"))
    assert count == 1
    file.write_text(source, "utf-8")
    return file


def test_single_check_of_the_lab_stops_at_its_breakpoint(checkout, solution):
    with run_on_terminal(*documented("-m glassraft.lab test"), directory=checkout) as program:
        assert "on_election_timeout" in program.read_until(PROMPT)
        program.type("print('role', self.role)")
        assert "role follower" in program.read_until(PROMPT)
        program.type("c")
        program.read_until("elections/start-election passed")
        assert program.wait() == 0


def test_verdict_after_a_breakpoint_blames_no_helper_that_ran_before_it(checkout, solution):
    source, count = re.subn(r"may_vote = .*", "breakpoint(); may_vote = True", solution.read_text("utf-8"))
    assert count == 1
    solution.write_text(source, "utf-8")
    arguments = "-m", "glassraft.lab", "test", solution, "--check", "elections/vote-once"
    with run_on_terminal(*arguments, directory=checkout) as program:
        for _ in range(2):
            program.read_until(PROMPT)
            program.type("c")
        assert program.wait() == 1
        assert "def on_request_vote" in program.text.rpartition(PROMPT)[2]


def test_quitting_a_scenario_of_the_lab_skips_its_other_breakpoints(checkout, solution):
    arguments = "-m", "glassraft.lab", "test", solution, "--check", "elections/seed-1"
    with run_on_terminal(*arguments, directory=checkout) as program:
        program.read_until(PROMPT)
        program.type("q")
        assert program.wait() == 0
        assert program.text.count(PROMPT) == 1
        assert "elections/seed-1 passed" in program.text


@pytest.mark.parametrize("options", [("--stage", "elections"), ("--check", "elections/start-election", "--json")])
def test_other_grading_fails_at_a_breakpoint_even_in_a_terminal(checkout, solution, options):
    with run_on_terminal("-m", "glassraft.lab", "test", solution, *options, directory=checkout) as program:
        assert program.wait() == 1
        assert "waits for keyboard input" in program.text


def test_grading_a_class_in_a_terminal_does_not_wait_at_a_breakpoint(checkout, solution, tmp_path):
    shutil.copy(solution, tmp_path / "student.py")
    arguments = "-m", "glassraft.lab", "class", tmp_path, "--stage", "elections", "--seeds", "1"
    with run_on_terminal(*arguments, directory=checkout) as program:
        assert program.wait() == 0
        assert PROMPT not in program.text
    assert "waits for keyboard input" in (checkout / "lab-results.xml").read_text("utf-8")


def test_transcript_stops_at_each_voter(checkout):
    [session] = find_examples(PAGE, "text")
    command, output = session.removeprefix(PROMPT).splitlines()
    with run_on_terminal(*documented("-m glassraft.simulation"), directory=checkout) as program:
        assert "on_request_vote" in program.read_until(PROMPT)
        program.type(command)
        assert output in program.read_until(PROMPT)
        program.type("c")
        program.read_until(PROMPT)
        program.type("c")
        program.read_until("n1 becomes leader in term 1")
        assert program.wait() == 0


def test_quitting_ends_a_transcript_without_a_traceback(checkout):
    with run_on_terminal(*documented("-m glassraft.simulation"), directory=checkout) as program:
        program.read_until(PROMPT)
        program.type("q")
        assert program.wait() == 0
    assert "Traceback" not in program.text


@pytest.mark.lengthy
def test_playground_stops_in_the_vote_and_quitting_closes_it(checkout, display, monkeypatch):
    monkeypatch.setenv("DISPLAY", display)
    with run_on_terminal(*documented("visualizer.py"), directory=checkout) as program:
        assert "on_request_vote" in program.read_until(PROMPT)
        program.type("q")
        assert program.wait() == 0
    assert "Traceback" not in program.text


def test_documented_timings_are_valid(tmp_path):
    timings = json.loads(find_examples(PAGE, "json")[0])["timings"]
    assert write_config(tmp_path, [1], **timings).timings.election_timeout_s[0] == 30


@pytest.mark.lengthy
def test_node_skips_the_vote_under_the_launcher_and_stops_in_it_on_a_terminal(checkout, ports):
    write_config(checkout, ports.take(2))
    with run_on_terminal("cluster.py", "--headless", "--no-worker", directory=checkout) as launcher:
        launcher.read_until("skipped breakpoint() at ")
        assert "election.py" in launcher.read_until("no terminal")
        advised = read_advised_arguments(launcher)
        with run_on_terminal(*documented("cluster.py lead"), directory=checkout) as transfer:
            assert transfer.wait() == 0, transfer.text
        launcher.process.send_signal(signal.SIGINT)
        assert launcher.wait() == 0
    assert advised[:2] == documented("node.py")[:2]
    # n1 must be the voter, so only n2's timer may expire.
    config = json.loads((checkout / "config.json").read_text("utf-8"))
    slow = {**config, **json.loads(find_examples(PAGE, "json")[0])}
    (checkout / "fast.json").write_text(json.dumps(config), "utf-8")
    (checkout / "config.json").write_text(json.dumps(slow), "utf-8")
    with (
        run_on_terminal(*documented("node.py"), directory=checkout) as node,
        run_on_terminal("node.py", "--id", "2", "--config", "fast.json", "--quiet", directory=checkout),
    ):
        assert "on_request_vote" in node.read_until(PROMPT)
        node.type("p request.sender * 21")
        node.read_until("42\r\n")
        node.type("q")
        assert node.wait() == 0
    assert "stopped from the debugger" in node.text
    assert "BdbQuit" not in node.text


@pytest.mark.lengthy
def test_task_is_skipped_under_the_launcher_and_the_advised_worker_stops_in_it(checkout, ports):
    write_config(checkout, ports.take(1))
    submit = documented("jobs.py submit")
    with run_on_terminal("cluster.py", "--headless", directory=checkout) as launcher:
        launcher.read_until("leader")
        with run_on_terminal(*submit, directory=checkout) as client:
            assert client.wait() == 0
        advised = read_advised_arguments(launcher)
        launcher.process.send_signal(signal.SIGINT)
        assert launcher.wait() == 0
    with run_on_terminal(*documented("cluster.py --no-worker"), "--headless", directory=checkout) as launcher:
        launcher.read_until("leader")
        with run_on_terminal(*submit, directory=checkout) as client:
            with run_on_terminal(*advised, directory=checkout) as worker:
                assert "primes" in worker.read_until(PROMPT)
                worker.type("q")
                assert worker.wait() == 0
            assert not re.search("Traceback|failed|Quit", worker.text), worker.text
            with run_on_terminal(*documented("jobs.py worker"), directory=checkout) as worker:
                assert "attempt 1 " in worker.read_until(PROMPT)
                worker.type("c")
                assert client.wait() == 0
    assert "25" in client.text.split()
