"""Tests of the scenario language: transcript files, the effect of each command, and errors for invalid lines."""

from pathlib import Path

import pytest

from glassraft.events.merge import merge_by_time, read_all
from glassraft.events.replay import Fold
from glassraft.events.types import validate_event
from glassraft.raft import core
from glassraft.simulation import __main__ as command
from glassraft.simulation.scenario import (
    Scenario,
    ScenarioError,
    format_command_help,
    parse_transcript,
    regenerate_transcript,
    run_transcript,
    split_by_cluster,
)
from glassraft.simulation.scenario.commands.create_cluster import NON_RAFT_CLUSTER_OPTIONS, RAFT_SETTINGS_BY_OPTION
from glassraft.simulation.world.node import CRASH_POINTS

PAPER_LESSONS = Path(__file__).parents[2] / "lessons" / "paper"
DOCS = Path(__file__).parents[2] / "docs" / "scenarios.md"


def last_output(*lines: str) -> list[str]:
    """Run the lines in a new scenario and return the output of the last one."""
    scenario = Scenario()
    for line in lines:
        scenario.lines.clear()
        scenario.run(line)
    scenario.close()
    return scenario.lines


# Transcript files


def test_transcript_parses_into_blocks_and_round_trips() -> None:
    text = "# one\ncluster 1\n\ntimeout n1\n---\nn1 stands in term 1\n\nlogs\n---\nn1 leader\n"
    blocks = parse_transcript(text)
    assert [block.lines for block in blocks] == [["# one", "cluster 1", "", "timeout n1"], ["logs"]]
    assert "".join(block.written() + "\n" for block in blocks)[:-1] == text
    assert parse_transcript("") == []


def test_indented_transcript_is_parsed() -> None:
    blocks = parse_transcript("    timeout n1\n    --- \n    n1 stands in term 1\n    \n    logs\n")
    assert [len(block.lines) for block in blocks] == [1, 1]


def test_regenerating_transcript_is_idempotent() -> None:
    once = regenerate_transcript("cluster 3 leader=n1\npropose n1 a\n")
    assert regenerate_transcript(once) == once
    assert "n1 acknowledges a" in once


def test_error_includes_line_number() -> None:
    with pytest.raises(ScenarioError, match="line 5: 'boost n1': unknown scenario command 'boost'"):
        run_transcript("cluster 3\n---\n\ntimeout n1\nboost n1\n")


def test_recorded_events_replay_to_state_in_transcript(tmp_path: Path) -> None:
    """Replayed as the GUI replays them, the events give the node states that the transcript prints last."""
    text = (PAPER_LESSONS.with_name("classic") / "05_six_followers.txt").read_text(encoding="utf-8")
    last = run_transcript(split_by_cluster(text)[0], Scenario(record=tmp_path))[-1].outcome
    fold = Fold()
    for event in read_all(tmp_path):
        fold.apply(event)
    for id, node in fold.nodes.items():
        terms = " ".join(str(term) for first, last, term in node.log for _ in range(first, last + 1))
        assert f"n{id} {node.role:9} term={node.term} commit={node.commit_index}  log {terms}" in last


def test_recorded_scenario_rejects_second_cluster(tmp_path: Path) -> None:
    with pytest.raises(ScenarioError, match="line 2: 'cluster 3': a recorded scenario can have only one cluster"):
        run_transcript("cluster 1\ncluster 3\n", Scenario(record=tmp_path))


def test_play_option_runs_file_and_reports_errors(tmp_path: Path, capsys: pytest.CaptureFixture[str]) -> None:
    file = tmp_path / "one.txt"
    file.write_text("cluster 1\ntimeout n1\n", encoding="utf-8")
    assert command.main(["--play", str(file), "--record", str(tmp_path)]) == 0
    assert "n1 becomes leader in term 1" in capsys.readouterr().out
    assert command.main(["--play", str(file), "--record", str(tmp_path)]) == 2
    assert "choose an empty directory" in capsys.readouterr().err
    file.write_text("clutser 1\n", encoding="utf-8")
    assert command.main(["--play", str(file)]) == 2
    assert "line 1: 'clutser 1'" in capsys.readouterr().err
    assert command.main(["--play", str(tmp_path / "none.txt")]) == 2


def test_all_cluster_options_are_documented() -> None:
    documented = DOCS.read_text(encoding="utf-8")
    assert [
        option for option in (*NON_RAFT_CLUSTER_OPTIONS, *RAFT_SETTINGS_BY_OPTION) if f"`{option}=" not in documented
    ] == []


# Invalid lines


@pytest.mark.parametrize(
    ("line", "complaint"),
    [
        ("clutser 3", "unknown scenario command 'clutser'; choose from cluster, "),
        ("timeout 1", "'1' is not a node name; nodes are named n1, n2, .*usage: timeout n1 n2"),
        ("timeout n4", "there is no n4: the cluster has n1 to n3"),
        ("timeout n1", "n1 is the leader, so it has no election timer"),
        ("timeout", "too few arguments"),
        ("heartbeat n2", "n2 is not the leader"),
        ("hold n1 n2", "'n1 n2' is not a message filter; write n1 -> n3"),
        ("hold n1 -> n2 Append", "unknown message type 'Append'; choose from AppendEntries,"),
        ("cut * -> n2", "`cut` needs node names"),
        ("cut n1 n2 |", r"each side of \| needs at least one node"),
        ("flow n1", "too many arguments: 'n1'"),
        ("wait long", "the time to wait must be a positive number, not 'long'"),
        ("restart n1", "n1 is already running"),
        ("resume n1", "n1 is not paused"),
        ("crash n1 before lunch", "unknown crash point 'lunch'; choose from save, sync, saved"),
        ("crash n1 n2 before send", "`before` applies to exactly one node"),
        ("crash n1 before send soon", "the occurrence number must be a positive integer, not 'soon'"),
        ("cluster 3 sieze=2", "unknown cluster option 'sieze'; choose from leader"),
        ("cluster 3 leader", "'leader' is not an option; write options as key=value"),
        ("cluster 3 pre_vote=yes", "pre_vote must be on or off, not 'yes'"),
        ("cluster 3 broken=everything", "unknown broken rule 'everything'; choose from"),
        ("cluster 3 leases=on", "lease_reads needs check_quorum"),
        ("cluster none", "the cluster size must be a positive integer"),
        ("submit c1 n1 a speed=2", "unknown job option 'speed'; choose from attempts, after"),
        ("map n1 m", "usage: map n1 m a b"),
        ("map n1 m a open=on", "unknown option 'open'; choose from close"),
        ("again c2 n1", "c2 has no submission to resend"),
        ("complete w1 n1", "w1 has not claimed a job"),
        ("take w1 n1 for=2", "unknown option 'for'; choose from lease, jobs"),
        ("take w1 n1 lease=0.5", "'take w1 n1 lease=0.5': lease_ms must be .*usage: take"),
        ("given n1 leader term=4 log=1x3", "'1x3' is not a non-negative integer"),
    ],
)
def test_invalid_line_raises_error_with_explanation(line: str, complaint: str) -> None:
    with pytest.raises(ScenarioError, match=complaint):
        last_output("cluster 3 leader=n1", line)


def test_again_is_rejected_for_worker_that_has_only_claimed() -> None:
    with pytest.raises(ScenarioError, match="w1 has no submission to resend"):
        last_output("cluster 1 leader=n1", "take w1 n1", "again w1 n1")


@pytest.mark.parametrize("line", ["cluster 1001", "cluster 3 spare=998"])
def test_huge_cluster_is_rejected(line: str) -> None:
    with pytest.raises(ScenarioError, match="at most 1,000 nodes, including spare ones, not 1,001"):
        last_output(line)


def test_command_between_given_and_begin_is_rejected() -> None:
    with pytest.raises(ScenarioError, match=r"'timeout n1': .* put `begin` before this line"):
        last_output("cluster 1", "given n1 leader term=1", "timeout n1")


def test_command_before_cluster_is_rejected() -> None:
    with pytest.raises(ScenarioError, match="there is no cluster yet"):
        last_output("timeout n1")


def test_tunable_override_lasts_until_scenario_is_closed() -> None:
    scenario = Scenario()
    scenario.run("cluster 3 leader=n1 raft.core.APPLY_BATCH_ENTRIES=1")
    assert core.APPLY_BATCH_ENTRIES == 1
    scenario.close()
    assert core.APPLY_BATCH_ENTRIES == 1_000


def test_timeout_on_crashed_node_is_rejected() -> None:
    with pytest.raises(ScenarioError, match="n1 is down"):
        last_output("cluster 3", "crash n1", "timeout n1")


def test_leader_option_with_unknown_node_is_rejected() -> None:
    with pytest.raises(ScenarioError, match="there is no n4"):
        last_output("cluster 3 leader=n4")


# Messages


def test_hold_filters_by_message_kind() -> None:
    lines = last_output("cluster 3", "hold n1 -> * RequestVote", "timeout n1")
    assert [line for line in lines if line.endswith(", held")] == [
        "n1 -> n2 RequestVote last=0@0 term=1, held",
        "n1 -> n3 RequestVote last=0@0 term=1, held",
    ]


def test_duplicated_message_is_delivered_and_answered_twice() -> None:
    lines = last_output(
        "cluster 3", "hold n1 -> n2", "timeout n1", "duplicate", "drop n1 -> n2 AppendEntries", "release"
    )
    assert lines.count("n1 -> n2 RequestVote last=0@0") == 1
    assert sum("n2 -> n1 vote" in line for line in lines) == 2


def test_reordered_messages_arrive_in_reverse_order() -> None:
    lines = last_output(
        "cluster 3 leader=n1", "hold n1 -> n2", "propose n1 a", "drop", "heartbeat n1", "release n1 -> n2"
    )
    assert lines[0] == "n1 -> n2 AppendEntries prev=1@1 [2@1 a] commit=2"
    lines = last_output("cluster 3", "hold * -> n3", "timeout n1 n2", "reorder n2 -> n3", "reorder", "release")
    assert [line[:8] for line in lines[:2]] == ["n2 -> n3", "n1 -> n3"]


def test_reorder_without_filter_reverses_all_held_messages() -> None:
    scenario = Scenario()
    for line in ("cluster 4", "hold * -> n4", "timeout n1 n2 n3", "reorder n1 -> n4"):
        scenario.run(line)
    senders = [held.message.sender for held in scenario.world.network.held]
    scenario.run("reorder")
    assert [held.message.sender for held in scenario.world.network.held] == senders[::-1]
    scenario.close()


def test_reply_is_lost_if_requesting_node_restarted() -> None:
    lines = last_output("cluster 3", "hold n2 -> n1", "timeout n1", "crash n1", "restart n1", "release")
    assert lines[0] == "n2 -> n1 vote granted, lost"


def test_cut_can_be_one_way() -> None:
    lines = last_output("cluster 3", "cut n1 -> n2", "cut n1 -> n3", "timeout n1", "timeout n2")
    assert "n2 -> n1 RequestVote last=0@0" in lines
    assert "n1 -> n2 vote denied, already voted, lost" in lines


# Crash points


def test_crash_before_save_loses_new_term() -> None:
    lines = last_output("cluster 3", "crash n2 before save", "timeout n1", "logs n2")
    assert lines == ["n2 down      term=0            log"]


def test_crash_between_save_and_reply_keeps_saved_state() -> None:
    lines = last_output("cluster 3", "crash n2 before send", "timeout n1", "logs n2")
    assert lines == ["n2 down      term=1            log"]
    lines = last_output("cluster 3 leader=n1", "crash n2 before saved", "propose n1 a", "logs n2")
    assert lines == ["n2 down      term=1            log 1 1"]


def test_crash_can_target_second_occurrence_of_effect() -> None:
    lines = last_output("cluster 3", "crash n1 before send 2", "timeout n1")
    assert lines == [
        "n1 becomes candidate in term 1",
        "n1 crashes before send",
        "n1 -> n2 RequestVote last=0@0 term=1",
        "n2 -> n1 vote granted, lost",
    ]


CRASH_AS_LEADER = ["cluster 3 leader=n1", "crash n1 before {}", "propose n1 a"]
CRASH_AS_CANDIDATE = ["cluster 3", "crash n1 before {}", "timeout n1"]
CRASH_DURING_SNAPSHOT = [
    "cluster 3 leader=n1 kept=1 compact=1",
    "crash n3",
    "propose n1 a b c",
    "heartbeat n1",
    "restart n3",
    "crash n3 before {}",
    "heartbeat n1",
]
"""A scenario in which n3 needs a snapshot."""

CRASH_SCENARIOS = {
    **dict.fromkeys(("save", "sync", "saved", "send", "apply", "answer"), CRASH_AS_LEADER),
    **dict.fromkeys(("elected", "first_commit"), CRASH_AS_CANDIDATE),
    **dict.fromkeys(("chunk", "place", "install", "installed"), CRASH_DURING_SNAPSHOT),
    "commit": [*CRASH_AS_LEADER, "jobs n1"],
    "compact": ["cluster 3 leader=n1 kept=1 compact=1", "crash n1 before {}", "propose n1 a b c"],
}


@pytest.mark.sampled(3)
@pytest.mark.parametrize("effect", CRASH_POINTS)
def test_node_crashes_and_recovers_at_every_crash_point(effect: str) -> None:
    lines = [line.format(effect) for line in CRASH_SCENARIOS[effect]]
    node = next(line for line in lines if "before" in line).split()[1]
    assert last_output(*lines, f"logs {node}")[0].startswith(f"{node} down")
    assert last_output(*lines, f"restart {node}", "run 5", f"logs {node}")[0].startswith(
        (f"{node} follower", f"{node} leader")
    )


def test_synced_entries_survive_power_failure_of_all_nodes() -> None:
    lines = last_output("cluster 3 leader=n1", "propose n1 a", "unplug n1 n2 n3", "restart n1 n2 n3", "logs")
    assert [line.split(" log ")[1] for line in lines] == ["1 1"] * 3


# Time


def test_wait_fires_no_timers_but_run_does() -> None:
    assert last_output("cluster 3 leader=n1", "propose n1 a", "wait 9") == []
    lines = last_output("cluster 3", "run 3", "logs")
    assert sum(" leader " in line for line in lines) == 1


def test_message_to_paused_node_is_delivered_on_resume() -> None:
    lines = last_output("cluster 3 leader=n1", "pause n2", "propose n1 a")
    assert "n1 -> n2 AppendEntries prev=1@1 [2@1 a], queued" in lines
    assert "n1 acknowledges a" in lines
    assert "n2 -> n1 ok, match=2" in last_output("cluster 3 leader=n1", "pause n2", "propose n1 a", "resume n2")


# Property violations are reported, and the run continues


def test_each_violated_property_is_reported_once_even_if_quiet() -> None:
    file = PAPER_LESSONS.with_name("classic") / "06_an_old_entry_on_a_majority.txt"
    text = split_by_cluster(file.read_text(encoding="utf-8"))[2]
    broken = [line for block in run_transcript(text) for line in block.outcome if line.startswith("BROKEN")]
    assert [line.split(":")[0] for line in broken] == [
        "BROKEN Leader Completeness",
        "BROKEN Committed entries are never deleted",
        "BROKEN State Machine Safety",
    ]


def test_old_leader_may_overwrite_uncounted_copy_of_committed_entry() -> None:
    """An isolated node receives a message from an old leader, whose term precedes the one that committed the entry."""
    lines = last_output(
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
    assert "n5 deletes entry 1" in lines
    assert [line for line in lines if line.startswith("BROKEN")] == []


# Help text and recordings


def test_command_help_is_in_documentation() -> None:
    documented = DOCS.read_text(encoding="utf-8")
    assert format_command_help() in documented


def test_recording_contains_remarks_and_link_changes(tmp_path: Path) -> None:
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


def test_recorded_remarks_include_question_and_explanation_but_not_choices(tmp_path: Path) -> None:
    text = "# Who leads?\ncluster 3\n# ? n2\n# ? n1 | n1 becomes leader in term 1\ntimeout n1\n# = It has a majority.\n"
    run_transcript(text, Scenario(tmp_path))
    remarks = [event["text"] for event in read_all(tmp_path, merge_by_time) if event["event"] == "remark"]
    assert remarks == ["Who leads?", "It has a majority."]


@pytest.mark.parametrize(("title", "said"), [("No leader", "No leader."), ("Who leads?", "Who leads?")])
def test_title_becomes_first_sentence_of_remark(tmp_path: Path, title: str, said: str) -> None:
    run_transcript(f"# {title}\n# n1 waits,\n# and n2.\ncluster 3\n", Scenario(tmp_path))
    remarks = [event["text"] for event in read_all(tmp_path, merge_by_time) if event["event"] == "remark"]
    assert remarks == [f"{said} n1 waits, and n2."]


def test_each_cluster_of_file_gives_same_output_when_run_alone() -> None:
    text = "cluster 3\nquiet\ntimeout n1\n---\n\ncluster 3\ntimeout n2\n---\n"
    assert [block.outcome for part in split_by_cluster(text) for block in run_transcript(part)] == [
        block.outcome for block in run_transcript(text)
    ]


# Control of individual messages, as in the playground


def test_held_message_can_be_selected_by_position() -> None:
    setup = ("cluster 3 leader=n1", "hold n1 -> n2", "heartbeat n1", "timeout n3", "duplicate n1 -> n2")
    one_released, all_released = last_output(*setup, "release n1 -> n2 AppendEntries 2"), last_output(*setup, "release")
    assert sum("n1 -> n2 AppendEntries" in line for line in one_released) == 1
    assert sum("n1 -> n2 AppendEntries" in line for line in all_released) == 2
    with pytest.raises(ScenarioError, match="matching withheld messages is 2"):
        last_output(*setup, "drop n1 -> n2 AppendEntries 3")
    with pytest.raises(ScenarioError, match="matching withheld messages is 0"):
        last_output(*setup, "release n2 -> n1 RequestVote 1")


def test_flow_delivers_held_messages_except_those_set_aside() -> None:
    scenario = Scenario()
    for line in ("cluster 3", "hold * -> *", "timeout n1", "aside n1 -> n3 RequestVote", "flow"):
        scenario.run(line)
    assert "n1 becomes leader in term 1" in scenario.lines
    assert [held.message.receiver for held in scenario.world.network.held] == [3]
    scenario.lines.clear()
    scenario.run("heartbeat n1")
    assert all(line.endswith(", held") for line in scenario.lines), "they are held as before"
    scenario.close()


def test_heal_can_restore_single_link() -> None:
    scenario = Scenario()
    for line in ("cluster 3", "cut n1", "heal n1 | n2"):
        scenario.run(line)
    assert set(scenario.world.network.cut_links) == {(1, 3), (3, 1)}
    scenario.close()


def test_node_started_later_can_be_added_to_cluster() -> None:
    lines = last_output("cluster 3 leader=n1", "machine", "add n1 n4", "logs n4")
    assert [line.split() for line in lines] == [["n4", "follower", "term=1", "commit=2", "log", "1", "1", "1"]]


def test_cluster_starts_from_given_node_states() -> None:
    members = "members=n1,n2,n3 term=2 vote=n1"
    given = [f"given n1 leader {members} log=1,2*2 commit=1", f"given n2 follower {members} log=1 commit=1"]
    assert last_output("cluster 3", *given, "given n3 down", "begin", "logs n1 n2") == [
        "n1 leader    term=2 commit=1   log 1 2 2",
        "n2 follower  term=2 commit=1   log 1",
    ]


def test_given_node_defaults_to_all_cluster_members() -> None:
    """Without members, a leader would step down immediately."""
    given = ["given n1 leader term=1 log=1", "given n2 follower", "given n3 follower"]
    lines = last_output("cluster 3", *given, "begin", "heartbeat n1", "logs")
    assert [line.split()[1] for line in lines] == ["leader", "follower", "follower"]


# Administration of jobs, queues and disks


SINGLE_NODE_WITH_JOB = ("cluster 1 leader=n1", "propose n1 a")


def test_cancel_retry_and_purge_commands_change_job_state() -> None:
    assert last_output(*SINGLE_NODE_WITH_JOB, "cancel n1 a", "jobs") == ["n1 holds a cancelled"]
    assert last_output(*SINGLE_NODE_WITH_JOB, "cancel n1 a", "retry n1 a", "jobs") == ["n1 holds a ready"]
    assert last_output(*SINGLE_NODE_WITH_JOB, "cancel n1 a", "purge n1 a", "jobs") == ["n1 holds no job"]
    with pytest.raises(ScenarioError, match="there is no job b"):
        last_output(*SINGLE_NODE_WITH_JOB, "cancel n1 b")


def test_return_command_releases_job() -> None:
    assert last_output(*SINGLE_NODE_WITH_JOB, "take w1 n1", "return w1 n1", "jobs") == ["n1 holds a ready"]


def test_worker_can_take_again_after_empty_takes() -> None:
    """An empty Take is not logged, so the nodes have no session for the worker."""
    first = ("take w1 n1", "wait 1", "take w1 n1", "propose n1 a")
    assert last_output("cluster 1 leader=n1", *first, "take w1 n1", "jobs") == ["n1 holds a running"]


def test_limit_command_pauses_queue_and_rejects_unknown_limit() -> None:
    assert (
        last_output(*SINGLE_NODE_WITH_JOB, "limit n1 paused=on", "take w1 n1")[-1]
        == "n1 responds to w1's Take, no job is ready"
    )
    with pytest.raises(ScenarioError, match="unknown limit 'speed'; choose from paused, running"):
        last_output(*SINGLE_NODE_WITH_JOB, "limit n1 speed=2")


def test_scheduled_job_is_submitted_when_due() -> None:
    assert last_output("cluster 1 leader=n1", "plan n1 a every=2", "wait 2", "heartbeat n1", "jobs") == [
        "n1 holds a ready"
    ]


def test_repeated_map_adds_no_jobs() -> None:
    lines = last_output("cluster 3 leader=n1", "map n1 m a b close=off", "map n1 m a b", "jobs n1")
    assert lines == ["n1 holds a ready, b ready"]


def test_map_stops_at_unanswered_request() -> None:
    lines = last_output("cluster 3 leader=n1", "cut n1", "map n1 m a", "heal", "run 0.5", "jobs n1")
    assert lines == ["n1 holds no job"]


def test_late_request_abandoned_by_client_has_no_effect() -> None:
    lines = last_output("cluster 1 leader=n1", "submit c1 n1 a", "post c1 b", "submit c1 n1 c", "late c1 n1", "jobs")
    assert lines == ["n1 holds a ready, c ready"]
    with pytest.raises(ScenarioError, match="c1 has no delayed request"):
        last_output(*SINGLE_NODE_WITH_JOB, "late c1 n1")


def test_wiped_node_cannot_start_as_new_node() -> None:
    rejection = ["n2 is rejected as a new node: the cluster is already bootstrapped"]
    assert last_output("cluster 3 leader=n1", "empty n2") == rejection
    assert last_output("cluster 3 leader=n1", "empty n2", "restart n2") == rejection


def test_snapshot_install_waits_for_stalled_disk() -> None:
    behind = CRASH_DURING_SNAPSHOT[:5]
    stalled = [*behind, "stall n3", "heartbeat n1"]
    assert "n3 goes on from the snapshot" not in "".join(last_output(*stalled))
    assert "n3 installs snapshot 4@1" in last_output(*stalled, "unstall n3")


def test_split_by_cluster_works_on_script_without_output() -> None:
    text = "# One\ncluster 3\n\n# It begins.\ntimeout n1\n\n# Two,\n# and more\ncluster 5\ntimeout n2\n"
    first, second = split_by_cluster(text)
    assert first == "# One\ncluster 3\n\n# It begins.\ntimeout n1\n\n---\n"
    assert second == "# Two,\n# and more\ncluster 5\ntimeout n2\n---\n"
