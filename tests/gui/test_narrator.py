"""Tests of the narrator, which converts events to the sentences of the event list."""

import re
from collections import deque

from glassraft.events import Fold, decode_event
from glassraft.narration.narrator import EventSentence, Narrator, insert_sentence
from glassraft.narration.node_and_job_wording import PAPER_SECTIONS_BY_RULE, format_entry_range, format_nodes
from tests.gui.event_streams import MEMBERS, EventScript, build_sample_run


def narrate(script: EventScript) -> list[EventSentence]:
    narrator, fold, sentences = Narrator(), Fold(), deque[EventSentence]()
    for event in script.events:
        for sentence in narrator.narrate(decode_event(event), fold):
            insert_sentence(sentences, sentence)
        fold.apply(event)
    for sentence in narrator.report_pending_commits():
        insert_sentence(sentences, sentence)
    return list(sentences)


def node_sentences(script: EventScript, node: int) -> list[tuple[str, str]]:
    return [(sentence.text, sentence.section) for sentence in narrate(script) if sentence.node == node]


def test_election_is_narrated_for_candidate_and_voters() -> None:
    script = EventScript()
    script.start(*MEMBERS)
    script.elapsed_s = 1.84
    script.elect(3, 1, 2)
    assert node_sentences(script, 3)[1:] == [
        ("times out after 1.84 s and becomes a candidate in term 1", "§5.2"),
        ("sends RequestVote to n1, n2, n4 and n5", "§5.2"),
        ("becomes leader of term 1, elected by n1, n2 and itself (3 of 5)", "§5.2"),
        ("appends a no-op entry for term 1 at index 1", "§8"),
    ]
    votes = ("votes for n3, whose RequestVote shows an up-to-date log", "§5.4.1")
    assert node_sentences(script, 1)[1:] == [("sees term 1 and updates currentTerm", "§5.1"), votes]
    assert node_sentences(script, 2)[1:] == [votes], "a new term is reported only for the first follower"


def test_leader_exit_is_not_narrated_as_election_timeout() -> None:
    script = EventScript()
    script.start(1, 2, 3)
    script.elect(3, 1, 2)
    script.write(1, "leader", "heard_leader_of_its_term", leader_id=3)
    script.write(1, "leader", "leader_is_gone", leader_id=None)
    assert node_sentences(script, 1)[-1] == ("detects that n3 has exited and skips the election timeout", "")


def test_denied_vote_includes_reason() -> None:
    script = EventScript()
    script.start(1, 2)
    script.write(2, "vote", "votes_for_itself", candidate=2, granted=True)
    for why in ("may_grant_vote", "candidate_log_is_up_to_date", "term_is_stale"):
        script.write(2, "vote", why, candidate=1, granted=False)
    assert node_sentences(script, 2)[1:] == [
        ("denies n1's RequestVote: it voted for itself in term 0", "§5.2"),
        ("denies n1's RequestVote: its own log is more up to date", "§5.4.1"),
        ("denies n1's RequestVote: the request's term is below 0", "§5.1"),
    ]


def test_commit_names_its_majority() -> None:
    script = EventScript()
    script.start(*MEMBERS)
    script.write(3, "commit", "commit_index_by_majority", index=17, was=16, holders=[1, 2, 3])
    assert node_sentences(script, 3)[1:] == [("commits entry 17, stored on n1, n2 and itself (3 of 5)", "§5.3")]


def test_burst_of_commits_is_summarised() -> None:
    script = EventScript()
    script.start(*MEMBERS)
    for index in range(1, 500):
        script.elapsed_s += 0.01
        script.commit(3, index, index - 1, [1, 3, 4])
    sentences = [sentence for sentence in narrate(script) if "commits" in sentence.text]
    ranges = [re.search(r"commits entries (\d+) to (\d+),", each.text) for each in sentences]
    numbers = [tuple(map(int, found.groups())) for found in ranges if found]
    assert 3 <= len(numbers) == len(sentences) <= 6
    assert [first for first, _ in numbers] == [1, *(last + 1 for *_, last in numbers[:-1])]
    assert numbers[-1][1] == 499, "all are reported"
    committed = {event["index"]: event["ts"] for event in script.events if event["event"] == "commit"}
    assert [each.ts for each in sentences] == [committed[index] for _, index in numbers], "each at its own time"


def test_commit_by_different_majority_starts_new_sentence() -> None:
    script = EventScript()
    script.start(*MEMBERS)
    script.commit(3, 1, 0, [1, 2, 3])
    script.commit(3, 2, 1, [1, 2, 3])
    script.write(3, "membership", members=[2, 3, 4], index=3)
    script.commit(3, 3, 2, [2, 3])
    sentences = [text for text, _ in node_sentences(script, 3) if "commits" in text]
    assert [text.partition(",")[0] for text in sentences] == ["commits entries 1 to 2", "commits entry 3"]


def test_applied_entries_describe_job_transitions() -> None:
    script = EventScript()
    script.start(*MEMBERS)
    script.elect(1, 2, 3)
    script.elapsed_s = 5
    script.apply(1, 2, 2, ("c16j00", "", "ready"))
    script.elapsed_s = 20
    script.apply(1, 3, 4, ("c16j00", "ready", "running"), ("c16j01", "", "ready"), ("c16j02", "", "ready"))
    sentences = [text for text, _ in node_sentences(script, 1)[-2:]]
    assert sentences == [
        "applies entry 2: job c16j00 is submitted",
        "applies entries 3 to 4: 2 jobs submitted, 1 claimed",
    ]


def test_heartbeats_timers_and_successful_responses_are_omitted() -> None:
    script = EventScript()
    script.start(*MEMBERS)
    script.elect(1, 2, 3)
    before = len(narrate(script))
    for _ in range(50):
        script.replicate(1, 2)
    script.write(1, "answer", method="Submit", ms=1.0, outcome="ok")
    assert len(narrate(script)) == before


def test_repeated_message_loss_is_reported_once() -> None:
    script = EventScript()
    script.start(*MEMBERS)
    for _ in range(30):
        script.elapsed_s += 0.1
        script.send_message(1, 4, "AppendEntries", count=0, lost="connection refused")
    assert node_sentences(script, 1)[1:] == [("cannot reach n4 (connection refused) and keeps retrying", "§5.5")]


def test_message_loss_is_reported_again_after_peer_replied() -> None:
    script = EventScript()
    script.start(*MEMBERS)
    for follower in (4, 5, 4, 5):
        script.elapsed_s += 0.5
        script.send_message(1, follower, "AppendEntries", count=0, lost="no answer")
        if follower == 4:
            script.replicate(1, 4)
    assert [text.split()[2] for text, _ in node_sentences(script, 1)[1:]] == ["n4", "n5", "n4"]


def test_cut_link_is_reported_only_by_first_endpoint() -> None:
    script = EventScript()
    script.start(*MEMBERS)
    for node, cut in ((5, [1, 2]), (1, [5]), (2, [5]), (5, []), (1, []), (2, [])):
        script.write(node, "links", cut=cut)
    assert node_sentences(script, 5)[1:] == [("is partitioned from n1 and n2", ""), ("is reconnected to n1 and n2", "")]
    assert node_sentences(script, 1)[1:] == []


def test_partition_is_reported_again_after_a_restart() -> None:
    script = EventScript()
    for _ in range(2):
        script.start(*MEMBERS)
        script.write(1, "links", cut=[2])
        script.write(2, "links", cut=[1])
    assert node_sentences(script, 1).count(("is partitioned from n2", "")) == 2
    assert ("is partitioned from n1", "") not in node_sentences(script, 2)


def test_reconnection_is_reported_after_the_peer_restarted() -> None:
    script = EventScript()
    script.start(*MEMBERS)
    script.write(1, "links", cut=[2])
    script.start(2)
    script.write(1, "links", cut=[])
    assert node_sentences(script, 1)[-1] == ("is reconnected to n2", "")


def test_link_delay_and_loss_are_reported_once() -> None:
    script = EventScript()
    script.start(*MEMBERS)
    slow = [[1, 2, 80, 0], [2, 1, 80, 0], [1, 3, 80, 0], [3, 1, 80, 0]]
    for node, faults in ((1, slow), (2, slow[:2]), (1, [[1, 2, 0, 100]]), (2, [[1, 2, 0, 100]]), (1, []), (2, [])):
        script.write(node, "links", cut=[], ways=faults)
    assert [text for text, _ in node_sentences(script, 1)[1:]] == [
        "exchanges messages with n2 and n3 (80 ms delay)",
        "cannot send to n2 but can receive from n2; is reconnected to n3",
        "is reconnected to n2",
    ]
    assert node_sentences(script, 2)[1:] == []


def test_commit_is_narrated_before_apply() -> None:
    script = EventScript()
    script.start(*MEMBERS)
    script.elect(3, 1, 2)
    for index in range(1, 60):  # each entry is committed before the previous one is applied
        script.elapsed_s += 0.001
        script.write(3, "commit", "commit_index_by_majority", index=index, was=index - 1, holders=[1, 2, 3])
        script.elapsed_s += 0.001
        if index > 2:
            script.write(3, "apply", first=index - 1, last=index - 1, jobs=[[f"a{index}00", "", "ready"]])
        if index % 10 == 0:
            commit, run = (text for text, _ in node_sentences(script, 3)[-2:])
            assert commit.startswith(f"commits entries 1 to {index},")
            assert run.startswith(f"applies entries 2 to {index - 1}: ")


def test_catch_up_after_restart_is_summarised() -> None:
    script = EventScript(members=[1, 2, 3])
    script.start(1, 2, 3)
    script.elect(1, 2, 3)
    script.replicate(1, 2, 1, "noop")
    script.write(3, "append", entries=[[1, 1, "noop", ""]])
    script.append(1, 40)
    script.replicate(1, 2, 40)
    script.commit(1, 41, 0, [1, 2])
    script.start(3)
    script.last_indexes[3] = 1
    script.write(3, "leader", leader_id=1)
    rejection = {"success": False, "round": 1, "conflict": [0, 2]}
    script.send_message(3, 1, "AppendEntriesReply", why="log_holds_previous_entry", **rejection)
    for count in (16, 16, 8):
        script.elapsed_s += 0.01
        script.replicate(1, 3, count)
    script.append(1, 1)
    script.replicate(1, 3, 1)
    assert [text for text, _ in node_sentences(script, 3)[-2:]] == [
        "rejects AppendEntries from n1: its log ends at index 1",
        "appends entries 2 to 41 from n1's AppendEntries and has caught up",
    ]


def test_entry_without_job_changes_is_included_in_apply_summary() -> None:
    script = EventScript()
    script.start(*MEMBERS)
    script.elect(3, 1, 2)
    for index, jobs in ((2, [["c1j00", "", "ready"]]), (3, [])):
        script.elapsed_s += 0.1
        script.write(3, "commit", index=index, was=index - 1, holders=[1, 2, 3])
        script.write(3, "apply", first=index, last=index, jobs=jobs)
    assert [text for text, _ in node_sentences(script, 3)][-2:] == [
        "commits entries 2 to 3, stored on n1, n2 and itself (3 of 5)",
        "applies entries 2 to 3: job c1j00 is submitted",
    ]


def test_older_term_entry_on_majority_is_narrated_as_uncommitted() -> None:
    script = EventScript()
    script.start(*MEMBERS)
    script.write(1, "append", entries=[[1, 1, "noop", ""], [2, 2, "command", "Submit"]])
    script.terms[1] = 4
    script.write(1, "role", role="leader", was="candidate", leader_id=1)
    for peer in (2, 3, 4):
        script.write(1, "progress", peer=peer, next=3, match=2)
    assert node_sentences(script, 1)[-1] == (
        "cannot commit entry 2 yet: it is on n2, n3 and itself, but from an earlier term",
        "§5.4.2",
    )


def test_membership_changes_are_narrated_only_for_leader() -> None:
    script = EventScript()
    script.start(*MEMBERS)
    script.elect(3, 1, 2)
    for members, learners in (([1, 2, 3, 4, 5], [6]), ([1, 2, 3, 4, 5, 6], []), ([2, 3, 4, 5, 6], [])):
        for node in (3, 4):
            script.write(node, "membership", members=members, learners=learners, index=9)
    assert node_sentences(script, 3)[-3:] == [
        ("adds n6 as a learner (a non-voting member)", "diss. §4"),
        ("promotes n6 to voter: a majority is now 4 of 6", "diss. §4"),
        ("removes n1 from the cluster: a majority is now 3 of 5", "diss. §4"),
    ]
    assert len(node_sentences(script, 4)) == 1


def test_conflict_and_log_truncation_are_narrated() -> None:
    script = EventScript()
    script.start(1, 2)
    script.send_message(2, 1, "AppendEntriesReply", success=False, round=1, conflict=[2, 12])
    script.write(2, "truncate", "entry_conflicts", last=14, **{"from": 12})
    assert node_sentences(script, 2)[1:] == [
        ("rejects AppendEntries from n1: its log has term 2 from index 12", "§5.3"),
        ("deletes entries 12 to 14 because of a conflict with the leader's log", "§5.3"),
    ]


def test_compaction_and_snapshots_are_narrated() -> None:
    script = EventScript()
    script.start(1, 2)
    snapshot = {"index": 900, "base_term": 2, "id": "n1-2-900", "size": 5000}
    script.write(1, "compact", "highest_compactable", first=501, was=1, base_term=2)
    script.write(1, "compact", "highest_compactable", first=601, was=501, base_term=2)
    script.write(1, "snapshot", "needs_snapshot", **snapshot)
    script.write(2, "install", "snapshot_is_ahead", keeps_log=False, **snapshot)
    assert node_sentences(script, 1)[1:] == [
        ("compacts its log up to index 500", "§7"),
        ("takes a snapshot up to index 900 for a follower that needs compacted entries", "§7"),
    ]
    assert node_sentences(script, 2)[1:] == [("installs the leader's snapshot up to index 900", "§7")]


def test_sentences_have_consecutive_serials_and_known_sections() -> None:
    sentences = narrate(build_sample_run())
    assert [sentence.serial_number for sentence in sentences] == list(range(1, len(sentences) + 1))
    assert {sentence.section for sentence in sentences} <= {*PAPER_SECTIONS_BY_RULE.values(), ""}


def test_format_nodes_and_entry_ranges() -> None:
    assert format_nodes([2]) == "n2"
    assert format_nodes([3, 1, 2], self_id=1) == "n2, n3 and itself"
    assert format_entry_range(4, 4) == "entry 4"
    assert format_entry_range(4, 6) == "entries 4 to 6"


def test_each_stage_of_a_rejoin_is_narrated_and_a_repeated_reason_is_not() -> None:
    script = EventScript()
    script.start(*MEMBERS)
    script.write(2, "damage", file="raft", text="entry 3 is damaged")
    for text in ("entry 3 is damaged", "there is no leader", "there is no leader"):
        script.write(2, "repair", stage="waiting", text=text)
    script.write(2, "repair", stage="removed", text="")
    script.start(2)
    script.write(2, "repair", stage="rejoining", text="")
    script.write(2, "repair", stage="rejoining", text="there is no leader")
    for _ in range(2):
        script.write(2, "repair", stage="done", text="the repair is complete")
    assert [text for text, _ in node_sentences(script, 2)][1:] == [
        "finds damage: entry 3 is damaged",
        "stops voting, since it may have lost votes or entries, and asks to be removed",
        "waits without voting: there is no leader",
        "learns that its removal is committed",
        "has set its damaged files aside, and asks to rejoin as a learner",
        "is still rejoining: there is no leader",
        "is repaired",
    ]


def test_stop_after_damage_is_not_narrated_as_clean() -> None:
    script = EventScript()
    script.start(*MEMBERS)
    script.write(2, "damage", file="queue", text="page 7 is damaged")
    script.write(2, "stop", reason="replace the disk")
    assert node_sentences(script, 2)[-1][0] == "stops without being repaired (replace the disk)"


def test_leader_reports_a_log_that_went_backwards() -> None:
    script = EventScript()
    script.start(*MEMBERS)
    script.elect(1, 2, 3)
    script.write(1, "progress", "log_went_backwards", peer=2, next=1, match=0)
    assert node_sentences(script, 1)[-1][0].endswith("n2 has lost entries that it acknowledged, and stops counting it")


def test_damaged_leader_steps_down_and_restarts_within_its_process() -> None:
    script = EventScript()
    script.start(*MEMBERS)
    script.elect(1, 2, 3)
    script.write(1, "damage", file="raft", text="entry 3 is damaged")
    script.write(1, "role", role="follower", was="leader", leader_id=None)
    script.reset_timer(1)
    script.start(1)
    script.write(1, "damage", file="raft", text="entry 3 is damaged")
    texts = [text for text, _ in node_sentences(script, 1)]
    assert texts[-2:] == ["finds damage: entry 3 is damaged", "sees term 1 and steps down"]
