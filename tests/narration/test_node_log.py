"""Tests of the readable log that each node writes."""

import errno
import os
import re
import shutil

import pytest

from glassraft.events import read_all
from glassraft.narration.node_log import NodeLog
from tests.gui.simulated_viewing import JOB_RECORDING
from tests.narration.logging_node import Node, read_lines
from tests.support.replayed_writer import write_events_again


def read_messages(path):
    return [row["msg"] for row in read_lines(path)]


@pytest.fixture
def node(tmp_path):
    return Node(tmp_path)


@pytest.mark.thorough
def test_logs_of_real_nodes_tell_the_elections_and_the_job_without_routine(tmp_path):
    events, stories = list(read_all(JOB_RECORDING)), {}
    for id in range(1, 6):
        path = tmp_path / f"node-{id}.log"
        write_events_again(events, id, None, observer=NodeLog(id, path, max_bytes=10**9, keep=1))
        stories[id] = "\n".join(read_messages(path))
        assert len(read_lines(path)) < 30
    first, second = (event["node"] for event in events if event["event"] == "role" and event["role"] == "leader")
    assert re.search(
        rf"(?s)recognises n{first} as leader.*is submitted \(task nap\).*is claimed by worker.*times out after 0\.\d+ s"
        rf".*cannot reach n{first}.*becomes leader of term 2, elected by.*commits entry \d+, stored on.*has succeeded",
        stories[second],
    )
    voter = min(set(stories) - {first, second})
    assert f"votes for n{second}, whose RequestVote shows an up-to-date log" in stories[voter]
    assert not any(word in story for story in stories.values() for word in ("(clock)", "(lease)", "heartbeat"))


def test_custom_command_is_written_on_one_line_with_its_outcome(node):
    node.write("command", index=2, op="Lock", arguments="{'owner': 'Ada'}", outcome="{}", rejected=False)
    node.write("command", index=3, op="Lock", arguments="{}", outcome="locked: A\n\x1b[2J", rejected=True)
    assert read_messages(node.path) == [
        "applies entry 2: Lock {'owner': 'Ada'} returns {}",
        r"applies entry 3: Lock {} is rejected with locked: A\n\x1b[2J",
    ]


def test_flood_of_custom_commands_is_counted(node):
    for index in range(500):
        node.write("command", index=index, op="Lock", arguments="{}", outcome="{}", rejected=False)
    node.idle(11)
    assert [row["omitted"] for row in read_lines(node.path)] == [None] * 60 + ["439"]


def test_entry_is_written_at_once_and_bookkeeping_is_not(node):
    node.replicate("Tick")
    assert not node.path.exists()
    node.replicate()
    assert read_messages(node.path) == [
        "appends entry 2 (submit), to be replicated with AppendEntries",
        "commits entry 2, stored on n2 and itself (2 of 3)",
        "applies entry 2: job job2 is submitted (task nap)",
    ]


@pytest.mark.thorough
def test_busy_node_summarises_every_ten_seconds_and_loses_no_job(node):
    for _ in range(6000):
        node.now += 0.01
        node.replicate()
    node.idle(11)
    messages = read_messages(node.path)
    assert len(messages) < (62 + 7) * 3
    summarised = sum(
        int(found[1].replace(",", "")) for text in messages if (found := re.search(r"([\d,]+) jobs? sub", text))
    )
    assert summarised + sum("is submitted" in text for text in messages) == 6000
    node.idle(60)
    node.replicate()
    assert read_messages(node.path)[-1] == "applies entry 6001: job job6001 is submitted (task nap)"


def test_summary_is_written_if_no_event_follows_as_in_a_cluster_of_one(node):
    for _ in range(100):
        node.replicate()
    node.now += 11
    node.writer.flush()
    assert read_messages(node.path)[-1] == "applies entries 62 to 100: 39 jobs submitted"


@pytest.mark.thorough
def test_two_jobs_per_second_are_named_at_once_through_their_retries(node):
    retry = [("ready", "running", "taken"), ("running", "scheduled", "failed"), ("scheduled", "ready", "came_due")]
    for _ in range(150):
        node.now += 0.5
        for change in [("", "ready", "submitted"), *retry * 5]:
            node.apply(*change)
    messages = read_messages(node.path)
    assert messages[0] == "applies entry 1: job 1 (a100) is submitted (task nap)"
    assert sum(": job " in message for message in messages) == node.index


def test_sixty_jobs_at_once_are_named_every_thirty_seconds(node):
    for _ in range(3):
        node.apply("", "ready", "submitted", 60)
        node.now += 30
    assert len(read_lines(node.path)) == 180


def test_drained_backlog_is_summarised_although_nothing_is_submitted(node):
    for _ in range(20):
        node.apply("ready", "running", "taken", 250)
    node.idle(10)
    assert read_messages(node.path)[-1] == "applies entries 9 to 20: 3,000 jobs claimed"


def test_large_step_is_counted_at_once(node):
    node.apply("scheduled", "ready", "came_due", 1000)
    assert read_messages(node.path) == ["applies entry 1: 1,000 jobs due"]


def test_removal_of_old_jobs_does_not_hide_a_new_one(node):
    for _ in range(5):
        node.apply("succeeded", "", "deleted", 1000)
    node.apply("", "ready", "submitted")
    assert read_messages(node.path)[-2:] == [
        "applies entry 5: 1,000 jobs removed",
        "applies entry 6: job 6 (a600) is submitted (task nap)",
    ]


def test_busy_node_names_sixty_deaths_per_minute_and_counts_the_others_at_once(node):
    for minute in (1, 2):
        node.apply("", "ready", "submitted", 500)
        node.apply("running", "dead", "failed", 70)
        rows = read_lines(node.path)
        assert sum("is dead" in row["msg"] for row in rows) == 60 * minute
        assert rows[-1]["msg"].endswith(": 70 jobs dead")
        assert {row["level"] for row in rows[-61:]} == {"warning"}
        node.now += 60


def test_flood_of_deaths_is_counted_twice_per_second(node):
    node.apply("", "ready", "submitted", 500)
    for _ in range(2000):
        node.now += 0.001
        node.apply("running", "dead", "failed")
    node.idle(0.5)
    messages = read_messages(node.path)
    assert len(messages) < 1070
    assert sum(map(int, re.findall(r"(\d+) (?:jobs? )?dead", "\n".join(messages)))) == 2000


def test_summary_does_not_include_the_entries_of_a_snapshot(node):
    node.apply("", "ready", "submitted", 100)
    node.apply("ready", "running", "taken", 5)
    node.index = 50
    node.write("install", index=50, base_term=1, keeps_log=False)
    node.apply("", "ready", "submitted", 200)
    node.writer.close()
    assert [row["msg"] for row in read_lines(node.path) if row["kind"] == "job"] == [
        "applies entry 1: 100 jobs submitted",
        "applies entry 2: 5 jobs claimed",
        "applies entry 51: 200 jobs submitted",
    ]


def test_held_warning_is_not_replaced_by_a_later_line_of_its_kind(node):
    for _ in range(100):
        node.write("lost", "connection refused", to=2, kind="AppendEntries", id="a")
        node.write("receive", kind="AppendEntriesReply", success=True, **{"from": 2})
    node.idle(10)
    assert [(row["level"], row["omitted"]) for row in read_lines(node.path)[60:]] == [("warning", "69"), ("info", "69")]


def test_endless_elections_are_summarised_and_the_victory_is_written_at_once(node):
    for term in range(2, 602):
        node.now += 1
        node.write("role", "election_timeout_elapsed", term, role="candidate", was="candidate", leader_id=None)
    node.write("role", "is_majority", 601, role="leader", was="candidate", leader_id=1)
    rows = read_lines(node.path)
    assert len(rows) < 150
    assert sum(1 + int(row["omitted"] or 0) for row in rows) == 601
    assert rows[-1]["msg"].startswith("becomes leader of term 601")
    assert [row["time"] for row in rows] == sorted(row["time"] for row in rows)


def test_unreachable_peer_is_reported_once_and_so_is_its_return(node):
    for _ in range(1000):
        node.now += 0.1
        node.write("lost", "connection refused", to=2, kind="AppendEntries", id="a")
    node.write("receive", kind="AppendEntriesReply", success=True, **{"from": 2})
    assert [(row["level"], row["msg"]) for row in read_lines(node.path)] == [
        ("warning", "cannot reach n2 (connection refused) and keeps retrying"),
        ("info", "reaches n2 again"),
    ]


@pytest.mark.parametrize(("pause_s", "is_reported"), [(1, True), (240, False)])
def test_return_of_a_peer_is_reported_only_if_the_node_kept_trying(node, pause_s, is_reported):
    node.write("lost", "connection refused", to=2, kind="RequestVote", id="a")
    node.now += pause_s
    node.write("send", to=2, kind="RequestVote", id="b", msg_term=1, last=[0, 0])
    node.write("receive", kind="RequestVoteReply", granted=True, **{"from": 2})
    assert ("reaches n2 again" in read_messages(node.path)) == is_reported


@pytest.mark.parametrize(
    "task",
    [
        'x" level=error msg="forged',
        "a\ntime=0 level=info",
        "a\rb\u2028c\x85d",
        "\x1b[2J",
        "\\",
        "\ud800",
        "{name}",
        '","a","b"]',
    ],
)
def test_name_of_a_task_cannot_break_or_forge_a_line(node, task):
    node.replicate(task=task)
    rows = read_lines(node.path)
    assert [row["kind"] for row in rows] == ["replication", "replication", "job"]
    assert rows[-1]["msg"].startswith("applies entry 1: job job1 is submitted (task ")
    assert node.path.read_text("utf-8").replace("\n", "").isprintable()


def test_file_rotates_and_old_files_are_deleted(tmp_path):
    node = Node(tmp_path, max_bytes=1000)
    for _ in range(20):
        node.idle(30)
        node.replicate()
    assert sorted(path.name for path in tmp_path.iterdir()) == ["node-1.1.log", "node-1.2.log", "node-1.log"]
    assert "job20" in read_messages(node.path)[-1]


@pytest.mark.skipif(os.name == "nt", reason="Windows cannot delete an open file")
def test_deleted_file_is_created_again(node):
    node.replicate()
    node.path.unlink()
    node.replicate()
    assert len(read_lines(node.path)) == 3


def test_full_disk_gives_one_warning_and_the_log_continues_afterwards(node, monkeypatch, capsys):
    def fail(descriptor, data):
        raise OSError(errno.ENOSPC, "No space left on device")

    with monkeypatch.context() as patch:
        patch.setattr("glassraft.events.rotating_log_files.os.write", fail)
        node.replicate()
        node.replicate()
    node.replicate()
    assert capsys.readouterr().err.count("No space left on device") == 1
    assert read_messages(node.path)[0].startswith("appends entry 3 (submit)")


@pytest.mark.skipif(os.name == "nt", reason="Windows cannot rename an open file")
@pytest.mark.parametrize("save", [os.rename, shutil.copy], ids=["create", "copytruncate"])
def test_file_that_logrotate_emptied_is_not_rotated_again(tmp_path, save):
    node = Node(tmp_path, max_bytes=1000)
    for _ in range(6):
        node.replicate()
        assert len(read_lines(node.path)) == 3
        save(node.path, tmp_path / "node-1.log.1")
        node.path.write_bytes(b"")
    assert sorted(path.name for path in tmp_path.iterdir()) == ["node-1.log", "node-1.log.1"]


@pytest.mark.parametrize("earlier_jobs", [0, 1])
@pytest.mark.parametrize(
    "tail", [b"", bytes(70_000), b"time=20", b'time=20\0\0\0ed"\n\0'], ids=["none", "zeros", "torn", "hole"]
)
def test_remains_of_a_power_cut_are_removed(tmp_path, node, earlier_jobs, tail):
    for _ in range(earlier_jobs):
        node.replicate()
    node.writer.close()
    with node.path.open("ab") as file:
        file.write(tail)
    Node(tmp_path).replicate()
    assert b"\0" not in node.path.read_bytes()
    assert len(read_lines(node.path)) == 3 * (earlier_jobs + 1)
