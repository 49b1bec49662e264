"""Tests of the scenario language: transcript files, the effect of each command, and errors for invalid lines."""

from pathlib import Path

import pytest

from glassraft.events.merge import merge_by_time, read_all
from glassraft.events.replay import Fold
from glassraft.events.types import validate_event
from glassraft.raft import core
from glassraft.simulation import __main__ as command
from glassraft.simulation.faults.kinds import CRASH_POINTS
from glassraft.simulation.scenario import (
    Scenario,
    ScenarioError,
    format_command_help,
    parse_transcript,
    regenerate_transcript,
    run_transcript,
    split_by_cluster,
)
from glassraft.simulation.scenario.commands.cluster import OTHER_CLUSTER_OPTIONS, RAFT_SETTING_OPTIONS

RAFT = Path(__file__).parents[2] / "lessons" / "paper"
DOCS = Path(__file__).parents[2] / "docs" / "correctness.md"


def told(*lines: str) -> list[str]:
    """Run the lines in a new scenario and return the output of the last one."""
    scenario = Scenario()
    for line in lines:
        scenario.lines.clear()
        scenario.run(line)
    scenario.close()
    return scenario.lines


# Transcript files


def test_a_transcript_is_blocks_of_lines_and_what_came_of_them() -> None:
    text = "# one\ncluster 1\n\ntimeout n1\n---\nn1 stands in term 1\n\nlogs\n---\nn1 leader\n"
    blocks = parse_transcript(text)
    assert [block.lines for block in blocks] == [["# one", "cluster 1", "", "timeout n1"], ["logs"]]
    assert "".join(block.written() + "\n" for block in blocks)[:-1] == text
    assert parse_transcript("") == []


def test_a_transcript_may_be_indented_as_in_a_page() -> None:
    blocks = parse_transcript("    timeout n1\n    --- \n    n1 stands in term 1\n    \n    logs\n")
    assert [len(block.lines) for block in blocks] == [1, 1]


def test_playing_a_transcript_twice_changes_nothing() -> None:
    once = regenerate_transcript("cluster 3 leader=n1\npropose n1 a\n")
    assert regenerate_transcript(once) == once
    assert "n1 answers a" in once


def test_a_wrong_line_is_told_by_its_number() -> None:
    with pytest.raises(ScenarioError, match="line 5: 'boost n1': 'boost' is no word of a scenario"):
        run_transcript("cluster 3\n---\n\ntimeout n1\nboost n1\n")


def test_a_scenario_writes_the_event_files_of_real_nodes(tmp_path: Path) -> None:
    """Replayed as the GUI replays them, the events give the node states that the transcript prints last."""
    text = (RAFT.with_name("classic") / "05_six_followers.txt").read_text(encoding="utf-8")
    last = run_transcript(split_by_cluster(text)[0], Scenario(record=tmp_path))[-1].outcome
    fold = Fold()
    for event in read_all(tmp_path):
        fold.apply(event)
    for id, node in fold.nodes.items():
        terms = " ".join(str(term) for first, last, term in node.log for _ in range(first, last + 1))
        assert f"n{id} {node.role:9} term={node.term} commit={node.commit_index}  log {terms}" in last


def test_a_scenario_that_is_recorded_has_one_cluster(tmp_path: Path) -> None:
    with pytest.raises(ScenarioError, match="line 2: 'cluster 3': a scenario that is recorded has one cluster"):
        run_transcript("cluster 1\ncluster 3\n", Scenario(record=tmp_path))


def test_the_command_plays_a_file_and_says_what_is_wrong_with_it(
    tmp_path: Path, capsys: pytest.CaptureFixture[str]
) -> None:
    file = tmp_path / "one.txt"
    file.write_text("cluster 1\ntimeout n1\n", encoding="utf-8")
    assert command.main(["--play", str(file), "--record", str(tmp_path)]) == 0
    assert "n1 leads term 1" in capsys.readouterr().out
    assert command.main(["--play", str(file), "--record", str(tmp_path)]) == 2
    assert "give an empty folder" in capsys.readouterr().err
    file.write_text("clutser 1\n", encoding="utf-8")
    assert command.main(["--play", str(file)]) == 2
    assert "line 1: 'clutser 1'" in capsys.readouterr().err
    assert command.main(["--play", str(tmp_path / "none.txt")]) == 2


def test_the_options_of_a_cluster_are_in_the_documentation() -> None:
    documented = DOCS.read_text(encoding="utf-8")
    assert [
        option for option in (*OTHER_CLUSTER_OPTIONS, *RAFT_SETTING_OPTIONS) if f"`{option}=" not in documented
    ] == []


# Invalid lines


@pytest.mark.parametrize(
    ("line", "complaint"),
    [
        ("clutser 3", "'clutser' is no word of a scenario; known are cluster, "),
        ("timeout 1", "'1' is no node; nodes are n1, n2, .*written: timeout n1 n2"),
        ("timeout n4", "there is no n4: the cluster has n1 to n3"),
        ("timeout n1", "n1 leads: it has no election timer"),
        ("timeout", "something is missing"),
        ("heartbeat n2", "n2 does not lead"),
        ("hold n1 n2", "'n1 n2' chooses no messages; write n1 -> n3"),
        ("hold n1 -> n2 Append", "'Append' is no kind of message; known are AppendEntries,"),
        ("cut * -> n2", "a cut is between nodes with names"),
        ("cut n1 n2 |", "there is a node missing beside |"),
        ("flow n1", "'n1' is too much"),
        ("wait long", "the time to wait must be a number above 0, not 'long'"),
        ("restart n1", "n1 is up already"),
        ("resume n1", "n1 is not paused"),
        ("crash n1 before lunch", "'lunch' is no effect; known are save, sync, saved"),
        ("crash n1 n2 before send", "one process can end before an effect"),
        ("crash n1 before send soon", "which of them must be a whole number above 0, not 'soon'"),
        ("cluster 3 sieze=2", "'sieze' is no option of a cluster; known are leader"),
        ("cluster 3 leader", "'leader' is no option; options are written key=value"),
        ("cluster 3 pre_vote=yes", "pre_vote is on or off, not 'yes'"),
        ("cluster 3 broken=everything", "'everything' is no broken rule; known are"),
        ("cluster 3 leases=on", "lease_reads needs check_quorum"),
        ("cluster none", "a cluster's size must be a whole number above 0"),
        ("submit c1 n1 a speed=2", "'speed' is no option of a job; known are attempts, after"),
        ("again c2 n1", "c2 has submitted nothing yet"),
        ("complete w1 n1", "w1 was given no job"),
        ("take w1 n1 for=2", "'for' is no option of a Take; known are lease, jobs"),
        ("take w1 n1 lease=0.5", "'take w1 n1 lease=0.5': lease_ms must be .*written: take"),
        ("given n1 leader term=4 log=1x3", "'1x3' is no whole number"),
    ],
)
def test_a_wrong_line_says_what_is_wrong_and_what_is_allowed(line: str, complaint: str) -> None:
    with pytest.raises(ScenarioError, match=complaint):
        told("cluster 3 leader=n1", line)


def test_nothing_happens_to_nodes_between_what_they_are_given_and_their_beginning() -> None:
    with pytest.raises(ScenarioError, match=r"'timeout n1': .* write begin before this"):
        told("cluster 1", "given n1 leader term=1", "timeout n1")


def test_a_scenario_begins_with_a_cluster() -> None:
    with pytest.raises(ScenarioError, match="there is no cluster yet"):
        told("timeout n1")


def test_a_cluster_may_have_small_bounds_until_it_is_put_away() -> None:
    scenario = Scenario()
    scenario.run("cluster 3 leader=n1 raft.core.APPLY_BATCH_ENTRIES=1")
    assert core.APPLY_BATCH_ENTRIES == 1
    scenario.close()
    assert core.APPLY_BATCH_ENTRIES == 1_000


def test_who_is_down_does_nothing() -> None:
    with pytest.raises(ScenarioError, match="n1 is down"):
        told("cluster 3", "crash n1", "timeout n1")


def test_a_leader_is_elected_or_there_is_none() -> None:
    with pytest.raises(ScenarioError, match="there is no n4"):
        told("cluster 3 leader=n4")


# Messages


def test_the_kind_of_a_message_can_be_chosen() -> None:
    lines = told("cluster 3", "hold n1 -> * RequestVote", "timeout n1")
    assert [line for line in lines if line.endswith(", held")] == [
        "n1 -> n2 RequestVote last=0@0 term=1, held",
        "n1 -> n3 RequestVote last=0@0 term=1, held",
    ]


def test_what_is_doubled_arrives_twice_and_is_answered_twice() -> None:
    lines = told("cluster 3", "hold n1 -> n2", "timeout n1", "duplicate", "drop n1 -> n2 AppendEntries", "release")
    assert lines.count("n1 -> n2 RequestVote last=0@0") == 1
    assert sum("n2 -> n1 vote" in line for line in lines) == 2


def test_what_is_turned_around_arrives_last_sent_first() -> None:
    lines = told("cluster 3 leader=n1", "hold n1 -> n2", "propose n1 a", "drop", "heartbeat n1", "release n1 -> n2")
    assert lines[0] == "n1 -> n2 AppendEntries prev=1@1 [2@1 a] commit=2"
    lines = told("cluster 3", "hold * -> n3", "timeout n1 n2", "reorder n2 -> n3", "reorder", "release")
    assert [line[:8] for line in lines[:2]] == ["n2 -> n3", "n1 -> n3"]


def test_only_chosen_messages_are_turned_around_among_their_places() -> None:
    scenario = Scenario()
    for line in ("cluster 4", "hold * -> n4", "timeout n1 n2 n3", "reorder n1 -> n4"):
        scenario.run(line)
    senders = [carried.message.sender for carried in scenario.world.network.held]
    scenario.run("reorder")
    assert [carried.message.sender for carried in scenario.world.network.held] == senders[::-1]
    scenario.close()


def test_a_reply_reaches_only_the_process_that_asked() -> None:
    lines = told("cluster 3", "hold n2 -> n1", "timeout n1", "crash n1", "restart n1", "release")
    assert lines[0] == "n2 -> n1 vote granted, lost"


def test_a_cut_may_be_one_way() -> None:
    lines = told("cluster 3", "cut n1 -> n2", "cut n1 -> n3", "timeout n1", "timeout n2")
    assert "n2 -> n1 RequestVote last=0@0" in lines
    assert "n1 -> n2 vote refused, voted for another, lost" in lines


# Crash points


def test_a_process_ends_before_it_saves() -> None:
    lines = told("cluster 3", "crash n2 before save", "timeout n1", "logs n2")
    assert lines == ["n2 down      term=0            log"]


def test_a_process_ends_after_it_has_saved_and_before_it_says_so() -> None:
    lines = told("cluster 3", "crash n2 before send", "timeout n1", "logs n2")
    assert lines == ["n2 down      term=1            log"]
    lines = told("cluster 3 leader=n1", "crash n2 before saved", "propose n1 a", "logs n2")
    assert lines == ["n2 down      term=1            log 1 1"]


def test_the_second_effect_of_a_name_can_be_meant() -> None:
    lines = told("cluster 3", "crash n1 before send 2", "timeout n1")
    assert lines == [
        "n1 stands in term 1",
        "n1 crashes before send",
        "n1 -> n2 RequestVote last=0@0 term=1",
        "n2 -> n1 vote granted, lost",
    ]


LED = ["cluster 3 leader=n1", "crash n1 before {}", "propose n1 a"]
UNLED = ["cluster 3", "crash n1 before {}", "timeout n1"]
BEHIND = [
    "cluster 3 leader=n1 kept=1 compact=1",
    "crash n3",
    "propose n1 a b c",
    "heartbeat n1",
    "restart n3",
    "crash n3 before {}",
    "heartbeat n1",
]
"""A scenario in which n3 needs a snapshot."""

CRASHES = {
    **dict.fromkeys(("save", "sync", "saved", "send", "apply", "answer"), LED),
    **dict.fromkeys(("elected", "first_commit"), UNLED),
    **dict.fromkeys(("chunk", "place", "install", "installed"), BEHIND),
    "commit": [*LED, "jobs n1"],
    "compact": ["cluster 3 leader=n1 kept=1 compact=1", "crash n1 before {}", "propose n1 a b c"],
}


@pytest.mark.parametrize("effect", CRASH_POINTS)
def test_a_process_can_end_before_each_effect_and_come_back(effect: str) -> None:
    lines = [line.format(effect) for line in CRASHES[effect]]
    whom = next(line for line in lines if "before" in line).split()[1]
    assert told(*lines, f"logs {whom}")[0].startswith(f"{whom} down")
    assert told(*lines, f"restart {whom}", "run 5", f"logs {whom}")[0].startswith(
        (f"{whom} follower", f"{whom} leader")
    )


def test_a_power_failure_loses_what_was_not_synced_and_nothing_else() -> None:
    lines = told("cluster 3 leader=n1", "propose n1 a", "unplug n1 n2 n3", "restart n1 n2 n3", "logs")
    assert [line.split(" log ")[1] for line in lines] == ["1 1"] * 3


# Time


def test_time_stands_still_unless_it_is_let_pass() -> None:
    assert told("cluster 3 leader=n1", "propose n1 a", "wait 9") == []
    lines = told("cluster 3", "run 3", "logs")
    assert sum(" leader " in line for line in lines) == 1


def test_what_reaches_a_paused_process_waits() -> None:
    lines = told("cluster 3 leader=n1", "pause n2", "propose n1 a")
    assert "n1 -> n2 AppendEntries prev=1@1 [2@1 a], waits" in lines
    assert "n1 answers a" in lines
    assert "n2 -> n1 ok, match=2" in told("cluster 3 leader=n1", "pause n2", "propose n1 a", "resume n2")


# Property violations are reported, and the run continues


def test_a_broken_property_is_told_once_even_in_silence() -> None:
    file = RAFT.with_name("classic") / "06_an_old_entry_on_a_majority.txt"
    text = split_by_cluster(file.read_text(encoding="utf-8"))[2]
    broken = [line for block in run_transcript(text) for line in block.outcome if line.startswith("BROKEN")]
    assert [line.split(":")[0] for line in broken] == [
        "BROKEN Leader Completeness",
        "BROKEN Committed entries stay",
        "BROKEN State Machine Safety",
    ]


def test_a_copy_that_did_not_count_may_go_though_its_entry_is_committed_elsewhere() -> None:
    """An isolated node receives a message from an old leader, whose term precedes the one that committed the entry."""
    lines = told(
        "cluster 5 leader=n1 empty_entries=off",
        "cut n1 n5 | n2 n3 n4",
        "propose n1 a",  # 1@1 is on n1 and n5.
        "cut n1 | n5 | n2 n3 n4",
        "hold n3 -> n5 AppendEntries",
        "timeout n3",
        "hold n3 -> * AppendEntries",
        "propose n3 b",  # 1@2 is only on n3, and in flight to n5.
        "crash n3",
        "crash n1",
        "heal",
        "cut n1 n2 n4 | n5",
        "restart n1",
        "timeout n1",
        "timeout n1",
        "propose n1 c",  # This also commits a, in term 3.
        "heal",
        "release n3 -> n5 AppendEntries",
    )
    assert "n5 removes 1" in lines
    assert [line for line in lines if line.startswith("BROKEN")] == []


# Help text and recordings


def test_every_word_is_in_the_documentation() -> None:
    documented = DOCS.read_text(encoding="utf-8")
    assert format_command_help() in documented


def test_a_recording_says_what_its_author_does_and_who_is_cut_off(tmp_path: Path) -> None:
    text = "# All is well.\ncluster 3\n# n3 is alone,\n# and hears nobody.\ncut n3\ncrash n3\nheal\ncut n1 -> n2\n"
    run_transcript(text, Scenario(tmp_path))
    events = list(read_all(tmp_path, merge_by_time))
    assert [event["text"] for event in events if event["event"] == "remark"] == [
        "All is well.",
        "n3 is alone, and hears nobody.",
    ]
    assert [(event["node"], event["cut"]) for event in events if event["event"] == "links"] == [
        (1, [3]),
        (2, [3]),
        (3, [1, 2]),
        (1, []),
        (2, []),
        (1, []),
        (2, []),
    ]
    assert [event["ways"] for event in events if event["event"] == "links"][-1] == [[1, 2, 0, 100]]
    assert all(not validate_event(event) for event in events)


def test_who_watches_a_lesson_is_asked_and_told_why_and_does_not_see_the_answers(tmp_path: Path) -> None:
    text = "# Who leads?\ncluster 3\n# ? n2\n# ? n1 | n1 leads term 1\ntimeout n1\n# = It has a majority.\n"
    run_transcript(text, Scenario(tmp_path))
    remarks = [event["text"] for event in read_all(tmp_path, merge_by_time) if event["event"] == "remark"]
    assert remarks == ["Who leads?", "It has a majority."]


@pytest.mark.parametrize(("title", "said"), [("No leader", "No leader."), ("Who leads?", "Who leads?")])
def test_a_title_is_a_sentence_before_the_text_below_it(tmp_path: Path, title: str, said: str) -> None:
    run_transcript(f"# {title}\n# n1 waits,\n# and n2.\ncluster 3\n", Scenario(tmp_path))
    remarks = [event["text"] for event in read_all(tmp_path, merge_by_time) if event["event"] == "remark"]
    assert remarks == [f"{said} n1 waits, and n2."]


def test_each_cluster_of_a_file_comes_to_the_same_alone() -> None:
    text = "cluster 3\nquiet\ntimeout n1\n---\n\ncluster 3\ntimeout n2\n---\n"
    assert [block.outcome for part in split_by_cluster(text) for block in run_transcript(part)] == [
        block.outcome for block in run_transcript(text)
    ]


# Control of individual messages, as in the playground


def test_one_of_several_messages_alike_is_let_go_doubled_or_lost() -> None:
    began = ("cluster 3 leader=n1", "hold n1 -> n2", "heartbeat n1", "timeout n3", "duplicate n1 -> n2")
    first, again = told(*began, "release n1 -> n2 AppendEntries 2"), told(*began, "release")
    assert sum("n1 -> n2 AppendEntries" in line for line in first) == 1
    assert sum("n1 -> n2 AppendEntries" in line for line in again) == 2
    with pytest.raises(ScenarioError, match="only 2 such messages wait"):
        told(*began, "drop n1 -> n2 AppendEntries 3")
    with pytest.raises(ScenarioError, match="only 0 such messages wait"):
        told(*began, "release n2 -> n1 RequestVote 1")


def test_messages_that_are_held_flow_but_for_what_was_put_aside() -> None:
    scenario = Scenario()
    for line in ("cluster 3", "hold * -> *", "timeout n1", "aside n1 -> n3 RequestVote", "flow"):
        scenario.run(line)
    assert "n1 leads term 1" in scenario.lines
    assert [carried.message.receiver for carried in scenario.world.network.held] == [3]
    scenario.lines.clear()
    scenario.run("heartbeat n1")
    assert all(line.endswith(", held") for line in scenario.lines), "they are held as before"
    scenario.close()


def test_links_are_healed_one_by_one() -> None:
    scenario = Scenario()
    for line in ("cluster 3", "cut n1", "heal n1 | n2"):
        scenario.run(line)
    assert set(scenario.world.network.cut_links) == {(1, 3), (3, 1)}
    scenario.close()


def test_a_machine_that_starts_later_can_be_added() -> None:
    lines = told("cluster 3 leader=n1", "machine", "add n1 n4", "logs n4")
    assert [line.split() for line in lines] == [["n4", "follower", "term=1", "commit=2", "log", "1", "1", "1"]]


def test_a_cluster_begins_as_its_nodes_were_given() -> None:
    members = "members=n1,n2,n3 term=2 vote=n1"
    given = [f"given n1 leader {members} log=1,2*2 commit=1", f"given n2 follower {members} log=1 commit=1"]
    assert told("cluster 3", *given, "given n3 down", "begin", "logs n1 n2") == [
        "n1 leader    term=2 commit=1   log 1 2 2",
        "n2 follower  term=2 commit=1   log 1",
    ]


def test_who_is_given_no_members_has_the_clusters() -> None:
    """Without members, a leader would step down immediately."""
    given = ["given n1 leader term=1 log=1", "given n2 follower", "given n3 follower"]
    lines = told("cluster 3", *given, "begin", "heartbeat n1", "logs")
    assert [line.split()[1] for line in lines] == ["leader", "follower", "follower"]


# Administration of jobs, queues and disks


ONE = ("cluster 1 leader=n1", "propose n1 a")


def test_a_job_is_cancelled_tried_again_and_purged() -> None:
    assert told(*ONE, "cancel n1 a", "jobs") == ["n1 holds a cancelled"]
    assert told(*ONE, "cancel n1 a", "retry n1 a", "jobs") == ["n1 holds a ready"]
    assert told(*ONE, "cancel n1 a", "purge n1 a", "jobs") == ["n1 holds no job"]
    with pytest.raises(ScenarioError, match="there is no job b"):
        told(*ONE, "cancel n1 b")


def test_a_worker_gives_its_job_back() -> None:
    assert told(*ONE, "take w1 n1", "return w1 n1", "jobs") == ["n1 holds a ready"]


def test_a_worker_who_got_nothing_asks_again() -> None:
    """An empty Take is not logged, so the nodes have no session for the worker."""
    first = ("take w1 n1", "wait 1", "take w1 n1", "propose n1 a")
    assert told("cluster 1 leader=n1", *first, "take w1 n1", "jobs") == ["n1 holds a running"]


def test_a_queue_is_limited() -> None:
    assert told(*ONE, "limit n1 paused=on", "take w1 n1")[-1] == "n1 answers w1's Take, no job is ready"
    with pytest.raises(ScenarioError, match="'speed' is no limit; known are paused, running"):
        told(*ONE, "limit n1 speed=2")


def test_a_planned_job_comes_when_it_is_due() -> None:
    assert told("cluster 1 leader=n1", "plan n1 a every=2", "wait 2", "heartbeat n1", "jobs") == ["n1 holds a ready"]


def test_a_slow_message_that_was_given_up_does_nothing() -> None:
    lines = told("cluster 1 leader=n1", "submit c1 n1 a", "post c1 b", "submit c1 n1 c", "late c1 n1", "jobs")
    assert lines == ["n1 holds a ready, c ready"]
    with pytest.raises(ScenarioError, match="c1 has posted nothing"):
        told(*ONE, "late c1 n1")


def test_an_emptied_node_is_no_new_one() -> None:
    refused = ["n2 is refused as a new node: the cluster has begun"]
    assert told("cluster 3 leader=n1", "empty n2") == refused
    assert told("cluster 3 leader=n1", "empty n2", "restart n2") == refused


def test_what_waits_for_a_disk_is_done_once_it_goes_on() -> None:
    behind = BEHIND[:5]
    stalled = [*behind, "stall n3", "heartbeat n1"]
    assert "n3 goes on from the snapshot" not in "".join(told(*stalled))
    assert "n3 goes on from the snapshot of 4@1" in told(*stalled, "unstall n3")


def test_clusters_are_told_apart_before_anything_was_played() -> None:
    text = "# One\ncluster 3\n\n# It begins.\ntimeout n1\n\n# Two,\n# and more\ncluster 5\ntimeout n2\n"
    first, second = split_by_cluster(text)
    assert first == "# One\ncluster 3\n\n# It begins.\ntimeout n1\n\n---\n"
    assert second == "# Two,\n# and more\ncluster 5\ntimeout n2\n---\n"
