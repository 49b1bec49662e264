"""Tests that apply the exercises of docs/tutorials/extending.md to a copy of the checkout, and run its commands."""

import os
import re
import shlex
import shutil
import signal
import subprocess
import sys
import xmlrpc.client
from contextlib import contextmanager, suppress

import pytest

from glassraft.jobqueue.machine.state_machine_versions import LATEST_STATE_MACHINE_VERSION
from tests.support.examples import find_examples
from tests.support.live_cluster import eventually, write_config
from tests.support.scripts import ROOT

PAGE = ROOT / "docs" / "tutorials" / "extending.md"
EXERCISES = dict(re.findall(r"^## (\d)\. (.*?)(?=^## |\Z)", PAGE.read_text("utf-8"), re.DOTALL | re.MULTILINE))
EDIT = re.compile(
    r"In (?:\[\S+]\(\.\./\.\./(\S+)\)|the same file),\s+(above|replace the line that sets)\s+`([^`]+)`(?:, add)?:"
    r"\n\n```\w+\n(.*?)^```",
    re.DOTALL | re.MULTILINE,
)
STALE = (
    "If you have done the tutorial's exercises here, this failure is harmless. Otherwise, update "
    "docs/tutorials/extending.md to match the code."
)


@pytest.fixture
def checkout(tmp_path):
    for directory in ("glassraft", "examples"):
        shutil.copytree(ROOT / directory, tmp_path / directory)
    for script in ("node.py", "cluster.py", "jobs.py", "visualizer.py", "pyproject.toml"):
        shutil.copy(ROOT / script, tmp_path)
    return tmp_path


def apply_exercise(checkout, number):
    """Edit the files as the page's sentences instruct."""
    path = None
    for file, action, anchor, block in EDIT.findall(EXERCISES[number]):
        path = checkout / file if file else path
        lines = path.read_text("utf-8").splitlines(keepends=True)
        if block in "".join(lines):
            pytest.skip(f"exercise {number} has already been done in this checkout")
        matches = [index for index, line in enumerate(lines) if line.lstrip().startswith(anchor)]
        assert len(matches) == 1, f"{len(matches)} lines of {path.name} start with {anchor!r}. {STALE}"
        [index] = matches
        lines[index] = block + lines[index] if action == "above" else block
        path.write_text("".join(lines), "utf-8")


def create_call_script(checkout, ports):
    [script] = [block for block in find_examples(PAGE) if "sys.argv" in block]
    (checkout / "call.py").write_text(script.replace("range(7401, 7406)", repr(ports)), "utf-8")


def adapt(command):
    return [sys.executable, *shlex.split(command)[1:]]


def environment():
    """Return an environment in which processes import the copy and compile it only once, and pytest has no plugins."""
    removed = ("PYTHONPATH", "PYTHONDONTWRITEBYTECODE")
    inherited = {name: value for name, value in os.environ.items() if name not in removed}
    return inherited | {"PYTEST_DISABLE_PLUGIN_AUTOLOAD": "1"}


def run(checkout, command):
    return subprocess.run(adapt(command), cwd=checkout, env=environment(), capture_output=True, text=True, timeout=60)


@contextmanager
def running(checkout, command):
    process = subprocess.Popen(adapt(command), cwd=checkout, env=environment())
    try:
        yield
    finally:
        process.terminate()
        process.wait(60)


def find_transcripts(number):
    """Return each command of an exercise with its documented output, except for the ellipses."""
    commands = re.findall(r"^\$ (.*)\n((?:[^$`].*\n)+)", EXERCISES[number], re.MULTILINE)
    return [(command, [line for line in output.splitlines() if line != "..."]) for command, output in commands]


def find_start_command(number):
    return re.search(r"[Ss]tart `(python [^`]+)`", EXERCISES[number])[1]


def find_leader_pid(ports):
    for port in ports:
        with suppress(OSError, xmlrpc.client.Fault), xmlrpc.client.ServerProxy(f"http://127.0.0.1:{port}") as node:
            ping = node.Ping()
            if ping["role"] == "leader":
                return ping["pid"]
    return None


def test_every_code_block_is_an_edit_the_script_or_the_test():
    edits = [edit for exercise in EXERCISES.values() for edit in EDIT.findall(exercise)]
    assert len(edits) + 2 == len(find_examples(PAGE) + find_examples(PAGE, "sql"))


def test_exercise_uses_the_next_state_machine_version():
    assert f"Final = {LATEST_STATE_MACHINE_VERSION + 1}\n" in EXERCISES["3"], STALE


@pytest.mark.parametrize("file", ["node.py", "glassraft/service/raft_rpcs.py"])
def test_comment_names_the_functions_that_decide_the_vote_and_the_append(file):
    places = re.findall(r"`(\w+)` in (\S+\.py) decides the (\w+)", (ROOT / file).read_text("utf-8"))
    assert [decision for _, _, decision in places] == ["vote", "append"]
    for function, module, _ in places:
        assert f"\ndef {function}(" in (ROOT / module).read_text("utf-8")


@pytest.mark.lengthy
def test_minimal_node_stores_a_value(checkout, ports):
    apply_exercise(checkout, "2")
    option = f"--ports {' '.join(map(str, ports.take(3)))}"
    start = find_start_command("2").removesuffix(" 1")
    with running(checkout, f"{start} 1 {option}"), running(checkout, f"{start} 2 {option}"):
        put, get = find_transcripts("2")
        for command, output in put, get:
            assert run(checkout, f"{command} {option}").stdout.splitlines() == output
        mistake = run(checkout, f"python examples/minimal_client.py put colour {option}")
    assert mistake.returncode == 2
    assert "JobQueue.apply matches ['put', 'colour']" in mistake.stderr


@pytest.mark.lengthy
def test_real_node_greets_and_then_keeps_a_value_when_its_leader_is_killed(checkout, ports):
    node_ports = ports.take(3)
    write_config(checkout, node_ports, election_timeout_ms=(600, 1200))
    create_call_script(checkout, node_ports)

    apply_exercise(checkout, "1")
    [(hello, greetings)] = find_transcripts("1")
    with running(checkout, f"{find_start_command('1')} --headless --no-worker"):
        eventually(lambda: find_leader_pid(node_ports))
        eventually(lambda: run(checkout, hello).stdout.splitlines()[: len(greetings)] == greetings)

    apply_exercise(checkout, "3")
    (put, [documented_reply]), (get, [value]) = find_transcripts("3")
    with running(checkout, f"{find_start_command('3')} --headless --no-worker"):
        eventually(lambda: find_leader_pid(node_ports))
        reply_pattern = documented_reply.replace("2", r"(\d+)")
        index = eventually(lambda: re.search(reply_pattern, run(checkout, put).stdout))[1]
        logged = re.search(r"has a line with\s`(.*?)`", EXERCISES["3"])[1].replace("2", index)
        for id in (1, 2, 3):
            log = checkout / "logs" / f"node-{id}.log"
            eventually(lambda log=log: logged in log.read_text("utf-8"))
        os.kill(eventually(lambda: find_leader_pid(node_ports)), getattr(signal, "SIGKILL", signal.SIGTERM))
        eventually(lambda: value in run(checkout, get).stdout.splitlines())
        eventually(lambda: "there is no such key" in run(checkout, "python call.py GetValue size").stdout)


def run_readers_test(checkout):
    [test] = [block for block in find_examples(PAGE) if "LocalCluster" in block]
    command, file = re.search(r"Run it with `(.* (\S+))`", EXERCISES["5"]).groups()
    (checkout / file).write_text(test, "utf-8")
    return run(checkout, command)


@pytest.mark.lengthy
@pytest.mark.parametrize(
    ("file", "correct", "mistaken", "cause"),
    [
        ("jobqueue/machine/state_machine.py", 'write_rows("put"', 'write_rows("putt"', "putt"),
        ("service/queue_write_rpcs.py", 'rpc_name("Put")', 'rpc_name("Release")', "both named 'Release'"),
    ],
)
def test_readers_test_shows_why_a_node_has_exited(checkout, file, correct, mistaken, cause):
    apply_exercise(checkout, "3")
    path = checkout / "glassraft" / file
    path.write_text(path.read_text("utf-8").replace(correct, mistaken), "utf-8")
    assert cause in run_readers_test(checkout).stdout


@pytest.mark.lengthy
def test_readers_test_passes_without_pytest_plugins(checkout):
    apply_exercise(checkout, "3")
    result = run_readers_test(checkout)
    assert result.returncode == 0, result.stdout + result.stderr
    assert "1 passed" in result.stdout


@pytest.mark.lengthy
def test_broken_rule_is_found_and_the_window_shows_two_leaders(checkout):
    apply_exercise(checkout, "6")
    [(search, output)] = find_transcripts("6")
    assert "\n".join(output) in run(checkout, search).stdout
    watch = re.search(r"Watch it with `(.*?)`", EXERCISES["6"])[1]
    assert run(checkout, f"{watch} --svg run.svg").returncode == 0
    assert "violates Election Safety" in (checkout / "run.svg").read_text("utf-8")
