"""Tests of the `logs` command, on event files written by the simulator and by synthetic scripts."""

import io
import json
import os
import re
import signal
import subprocess
import sys
from pathlib import Path

import pytest

from glassraft.cli import main
from glassraft.gui.controllers import node_and_network_actions as actions
from glassraft.narration.log_filter import EVENT_TYPES_BY_KIND, LogFilter
from glassraft.narration.log_printer import LogPrinter
from tests.explain.harness import ScenarioHarness
from tests.narration.log_files import elected_script, record, save
from tests.support.scripts import ROOT

FAILOVER = """
    cluster 5 pre_vote=on
    timeout n1
    propose n1 a
    heartbeat n1
    crash n1
    hold * -> *
    timeout n3 n4 n5
    drop
    timeout n2
    flow
    heartbeat n2
    flow
"""


@pytest.fixture(scope="module")
def failover(tmp_path_factory):
    directory = tmp_path_factory.mktemp("failover")
    harness = ScenarioHarness(directory).run(FAILOVER)
    harness.cluster_state()
    harness.scenario.close()
    return directory


@pytest.fixture
def logs(capsys):
    """Return a function that runs the command and returns its sentences, without their time and term."""

    def run(directory, *options):
        assert main(["logs", "--directory", str(directory), *options]) == 0
        return sentences(capsys.readouterr().out)

    return run


def sentences(output):
    return [line.split("  ", 1)[1] for line in output.splitlines() if not line.startswith("--")]


def test_election_is_in_causal_order_and_fits_one_screen(failover, logs):
    lines = logs(failover, "--term", "2")
    steps = ("n2 times out and sends PreVote", "would vote for n2", "n2 wins the PreVote", "n2 sends RequestVote")
    steps += ("votes for n2", "n2 becomes leader of term 2", "n2 appends a no-op entry", "n2 commits entry")
    positions = [next(i for i, line in enumerate(lines) if step in line) for step in steps]
    assert positions == sorted(positions)
    assert len(lines) < 24


def test_vote_follows_its_request_even_if_the_voters_clock_is_behind(tmp_path, logs):
    script = elected_script()
    for event in script.events:
        event["ts"] -= 60 * (event["node"] == 2)
    lines = logs(save(script, tmp_path))
    vote = lines.index("n2 votes for n1, whose RequestVote shows an up-to-date log")
    assert lines.index("n1 sends RequestVote to n2 and n3") < vote


def test_pre_vote_is_shown_with_the_term_that_the_node_is_in(failover, capsys):
    assert main(["logs", "--json", "--directory", str(failover), "--term", "2"]) == 0
    lines = [json.loads(line) for line in capsys.readouterr().out.splitlines()]
    assert {line["term"] for line in lines if "sends PreVote" in line["text"] or "would" in line["text"]} == {1}


def test_scripted_kill_is_listed(failover, logs):
    assert "n1 is killed by the script" in logs(failover, "--kind", "node")


def test_launchers_events_are_listed_in_time_order(tmp_path, logs):
    script = elected_script()
    record(script, tmp_path, 2, "pause")
    record(script, tmp_path, 3, "kill")
    script.send_message(1, 3, "AppendEntries", lost="not connected")
    record(script, tmp_path, 3, "kill", process=77, text="exit status 3: port in use")
    record(script, tmp_path, 2, "resume")
    script.write(3, "start", pid=78)
    record(script, tmp_path, 3, "kill", process=78)
    assert logs(save(script, tmp_path))[-7:] == [
        "n2 is paused by the launcher",
        "n3 is killed by the launcher",
        "n1 cannot reach n3 (not connected) and keeps retrying",
        "n3 exits: exit status 3: port in use",
        "n2 is resumed by the launcher",
        "n3 restarts as process 78; its last run logged no shutdown, as after a crash or a kill",
        "n3 is killed by the launcher",
    ]


@pytest.mark.parametrize("restart", [{}, {"mono": 5.0}], ids=["same boot", "after a reboot"])
def test_kill_keeps_its_place_if_the_clock_is_set_back(tmp_path, logs, restart):
    script = elected_script()
    record(script, tmp_path, 1, "kill", ts=900.0)
    script.write(1, "start", pid=78, ts=800.0, **restart)
    assert logs(save(script, tmp_path), "--node", "1")[-3:] == [
        "n1 appends a no-op entry for term 1 at index 1",
        "n1 is killed by the launcher",
        "n1 restarts as process 78; its last run logged no shutdown, as after a crash or a kill",
    ]


def test_launchers_events_of_an_earlier_run_and_damaged_ones_are_omitted(tmp_path, logs):
    script = elected_script()
    before = logs(save(script, tmp_path))
    (tmp_path / "launcher.jsonl").write_bytes(b'\xff\n[]\n{"ts":\n')
    record(script, tmp_path, 1, "kill", ts=5.0, mono=5.0)
    record(script, tmp_path, 1, "kill", ts=5.0, process=9)
    record(script, tmp_path, 1, "kill", mono="soon")
    record(script, tmp_path, 1, "teleported")
    assert logs(tmp_path) == before


def test_following_prints_a_kill_once(tmp_path):
    script, output = elected_script(), io.StringIO()
    printer = LogPrinter(save(script, tmp_path), LogFilter(kinds=["node"]), output, pytest.fail, recent_only=True)
    printer.print_existing()
    record(script, tmp_path, 1, "kill")
    for _ in range(4):
        printer.poll()
    assert sentences(output.getvalue()).count("n1 is killed by the launcher") == 1


def test_heartbeats_add_no_lines(tmp_path, logs):
    script = elected_script()
    before = logs(save(script, tmp_path))
    for _ in range(50):
        script.elapsed_s += 0.1
        script.replicate(1, 2)
    assert logs(save(script, tmp_path)) == before


def test_node_filter_shows_what_a_follower_applies(tmp_path, logs):
    script = elected_script()
    script.apply(2, 1, 2, ("a100", "", "ready"))
    lines = logs(save(script, tmp_path), "--node", "n2")
    assert {line.split()[0] for line in lines} == {"n2"}
    assert lines[-1] == "n2 applies entries 1 to 2: job 1 (a100) is submitted"


def test_kinds_divide_the_sentences(failover, logs):
    by_kind = [line for kind in EVENT_TYPES_BY_KIND for line in logs(failover, "--kind", kind)]
    assert sorted(by_kind) == sorted(logs(failover))


@pytest.mark.parametrize(
    "options", [[], ["--term", "1"], ["--term", "2"], *(["--kind", kind] for kind in EVENT_TYPES_BY_KIND)]
)
def test_skipping_segments_does_not_change_the_output(failover, logs, monkeypatch, options):
    fast = logs(failover, *options)
    monkeypatch.setattr(LogFilter, "may_match", lambda self, lines: True)
    assert logs(failover, *options) == fast


def test_burst_of_commits_is_printed_once_with_its_final_range(tmp_path, logs):
    script = elected_script()
    for index in range(2, 50):
        script.elapsed_s += 0.01
        script.commit(1, index, index - 1, [1, 2])
        script.apply(1, index, index, ("a100", "", "ready"))
    script.write(1, "stop", reason="SIGTERM", failed=False)
    assert logs(save(script, tmp_path))[-3:] == [
        "n1 commits entries 2 to 49, stored on n2 and itself (2 of 3)",
        "n1 applies entries 2 to 49: 48 jobs submitted",
        "n1 shuts down cleanly (SIGTERM)",
    ]


def test_summaries_are_in_time_order_and_commit_comes_before_apply(tmp_path, capsys):
    script = elected_script()
    for index in range(2, 50):
        script.elapsed_s += 0.3
        script.commit(1, index, index - 1, [1, 2])
        if index % 7 == 0:
            script.write(2, "trouble", about="disk", text="low", over=False)
        script.apply(1, index, index, ("a100", "", "ready"))
    assert main(["logs", "--json", "--directory", str(save(script, tmp_path))]) == 0
    lines = [json.loads(line) for line in capsys.readouterr().out.splitlines()]
    assert lines == sorted(lines, key=lambda line: line["ts"])
    committed = 0
    for line in lines:
        if found := re.match(r"(commits|applies) entr\w+ (?:\d+ to )?(\d+)", line["text"]):
            committed = int(found[2]) if found[1] == "commits" else committed
            assert int(found[2]) <= committed


def change_job(script, node, index, before, after, cause, name=""):
    """Apply an entry that changes another job and then job a200."""
    jobs = [["a201", "scheduled", "ready"], ["a200", before, after]]
    script.write(
        node, "apply", first=index, last=index, jobs=jobs, causes=[[index, 1, "came_due", ""], [index, 1, cause, name]]
    )


def test_job_filter_tells_the_jobs_life_across_a_change_of_leader(tmp_path, logs):
    script = elected_script()
    script.append(1, 3)
    script.commit(1, 2, 0, [1, 2])
    change_job(script, 1, 2, "", "ready", "submitted", "{nap}")
    script.append(2, 3, term=1)
    change_job(script, 2, 2, "", "ready", "submitted", "{nap}")
    record(script, tmp_path, 1, "kill")
    script.elect(2, 3)  # Its no-op entry replaces entry 4.
    script.commit(2, 4, 2, [2, 3])
    change_job(script, 2, 3, "ready", "running", "taken", "w1")
    script.append(2, 1)
    script.commit(2, 5, 4, [2, 3])
    change_job(script, 2, 5, "running", "dead", "lease_expired")
    record(script, tmp_path, 2, "kill")
    assert logs(save(script, tmp_path), "--job", "a200") == [
        "n1 appends entry 2 (submit) to its log, to be replicated with AppendEntries",
        "n1 appends entry 3 (submit) to its log, to be replicated with AppendEntries",
        "n1 commits entry 2, stored on n2 and itself (2 of 3)",
        "n1 applies entry 2: job 2 (a200) is submitted (task {nap})",
        "n1 is killed by the launcher",
        "n2 becomes leader of term 2",
        "n2 commits entry 3, stored on n3 and itself (2 of 3)",
        "n2 applies entry 3: job 2 (a200) is claimed by worker w1 with token 3",
        "n2 appends entry 5 (submit) to its log, to be replicated with AppendEntries",
        "n2 commits entry 5, stored on n3 and itself (2 of 3)",
        "n2 applies entry 5: job 2 (a200) is dead (its lease expired)",
    ]
    assert logs(tmp_path, "--job", "a300") == []


def test_job_filter_accepts_the_windows_name_for_a_job(tmp_path, logs):
    script = elected_script()
    for event in script.events:
        event["cluster_id"] = "4.20-seed"  # The IDs of this cluster start at entry 32.
    script.apply(1, 2, 2, ("b1200", "", "ready"), ("b1201", "", "scheduled"))
    assert logs(save(script, tmp_path), "--job", "2") == ["n1 applies entry 2: job 2 (b1200) is submitted"]
    assert logs(tmp_path, "--job", "2.1") == [
        "n1 applies entry 2: job 2.1 (b1201) is submitted and scheduled for later"
    ]


def test_job_filter_omits_an_overwritten_entry_with_the_same_index(tmp_path, logs):
    script = elected_script()
    script.append(1, 2)
    script.append(2, 1, term=1)
    script.elect(2, 3)
    script.append(2, 1)
    change_job(script, 2, 3, "", "ready", "submitted", "nap")
    assert logs(save(script, tmp_path), "--job", "a200") == [
        "n2 appends entry 3 (submit) to its log, to be replicated with AppendEntries",
        "n2 applies entry 3: job 2 (a200) is submitted (task nap)",
    ]


def test_job_filter_shows_each_state_change_once_in_logs_without_causes(tmp_path, logs):
    script = elected_script()
    submitted, claimed = ("a200", "", "ready"), ("a200", "ready", "running")
    script.apply(1, 2, 2, submitted, ("a201", "", "ready"))
    script.apply(2, 2, 3, submitted, claimed)
    script.apply(3, 2, 3, submitted, claimed)
    script.apply(2, 4, 4, ("a200", "running", "succeeded"))
    assert logs(save(script, tmp_path), "--job", "A200") == [
        "n1 applies entry 2: job 2 (a200) is submitted",
        "n2 applies entries 2 to 3: job 2 (a200) is claimed",
        "n2 applies entry 4: job 2 (a200) has succeeded",
    ]


def test_control_characters_are_escaped(tmp_path, logs):
    script = elected_script()
    script.write(1, "trouble", about="queue", text="a\x1b[2J\nb\u202e\ud800", over=False)
    assert logs(save(script, tmp_path))[-1] == r"n1 warns: a\x1b[2J\nb\u202e\ud800"


@pytest.mark.parametrize(
    ("name", "fields"),
    [
        ("role", {"role": "king"}),
        ("commit", {"index": 2, "holders": []}),
        ("vote", {}),
        ("receive", {"from": 2, "sent": 10**9, "sent_ts": 0}),
        ("stop", {"ts": 1e300}),
    ],
)
def test_malformed_event_does_not_hide_later_ones(tmp_path, logs, name, fields):
    script = elected_script()
    script.write(1, name, **fields)
    for node in (2, 1):
        script.elapsed_s += 1
        script.write(node, "stop", reason="SIGTERM", failed=False)
    assert "n1 shuts down cleanly (SIGTERM)" in logs(save(script, tmp_path))


def test_polling_prints_the_same_lines_as_reading_at_once(tmp_path, logs):
    directory, output = tmp_path / "logs", io.StringIO()
    printer = LogPrinter(directory, LogFilter(kinds=["election", "node"]), output, pytest.fail)
    printer.print_existing()
    printer.poll()
    directory.mkdir()
    script = elected_script()
    save(script, directory)
    printer.poll()
    script.elapsed_s += 1
    script.elect(2, 1, 3)
    save(script, directory)
    printer.poll()
    printer.poll()
    assert sentences(output.getvalue()) == logs(directory, "--kind", "election", "--kind", "node")


def test_json_output_has_one_object_per_sentence(tmp_path, capsys):
    assert main(["logs", "--json", "--directory", str(save(elected_script(), tmp_path))]) == 0
    first = json.loads(capsys.readouterr().out.splitlines()[0])
    text = "starts as process 1001 (version 0)"
    assert first == {"ts": 1000.0, "node": 1, "term": 0, "kind": "node", "text": text}


def test_window_opens_a_file_with_the_commands_sentences(tmp_path, logs, monkeypatch):
    monkeypatch.setattr(actions, "open_in_default_app", lambda path: Path(path).read_text(encoding="utf-8"))
    opened = actions._open_readable_log(save(elected_script(), tmp_path) / "node-2.jsonl", 2)
    assert sentences(opened) == logs(tmp_path, "--node", "2")


@pytest.mark.parametrize(
    ("options", "error"),
    [
        (["--directory", "absent"], "absent has no event logs"),
        (["--directory", "node-1.jsonl"], "node-1.jsonl is a file"),
        (["--directory", ".", "--node", "9"], "no event log for n9, only for n1, n2 and n3"),
        (["--directory", ".", "--job", "?"], "'?' is not a"),
        (["--cluster", "127.0.0.1:1"], "logs reads files on this host"),
    ],
)
def test_bad_request_exits_with_one_line(tmp_path, monkeypatch, capsys, options, error):
    monkeypatch.chdir(save(elected_script(), tmp_path))
    assert main(["logs", *options]) == 2
    (line,) = capsys.readouterr().err.splitlines()
    assert error in line


@pytest.mark.thorough
def test_closed_pipe_ends_the_command_quietly(failover):
    reader, writer = os.pipe()
    os.close(reader)
    command = [sys.executable, "cluster.py", "logs", "--directory", failover]
    result = subprocess.run(command, cwd=ROOT, stdout=writer, stderr=subprocess.PIPE, timeout=60)
    os.close(writer)
    assert (result.returncode, result.stderr) == (0, b"")


@pytest.mark.thorough
@pytest.mark.skipif(sys.platform == "win32", reason="needs SIGINT")
def test_ctrl_c_ends_follow_without_a_traceback(failover):
    command = [sys.executable, "cluster.py", "logs", "-f", "--directory", failover]
    with subprocess.Popen(
        command,
        cwd=ROOT,
        stdout=subprocess.PIPE,
        stderr=subprocess.PIPE,
        preexec_fn=lambda: signal.signal(signal.SIGINT, signal.SIG_DFL),  # A background shell ignores it.
    ) as process:
        try:
            assert process.stdout.readline()
            process.send_signal(signal.SIGINT)
            assert process.communicate(timeout=60)[1] == b""
        finally:
            process.kill()
