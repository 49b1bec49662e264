"""Tests that each part of each classic lesson ends in the states that the paper or the lesson describes.

tests/raft/test_transcripts.py compares the full transcripts, and tests/learning/ tests the guided lessons.
"""

import re
from pathlib import Path

import pytest

from glassraft.gui.lesson_catalog import read_lessons
from glassraft.learning.lesson import RECAP_PREFIX
from glassraft.simulation.scenario import TranscriptBlock, run_transcript, split_by_cluster

LESSONS = Path(__file__).parents[2] / "lessons"

NODE_STATE_LINE = re.compile(r"n\d (leader|follower|candidate|down|paused)\b")
"""The start of an output line of the `logs` command."""

FIGURE_7 = {
    "n1": "1 1 1 4 4 5 5 6 6 6",
    "n2": "1 1 1 4 4 5 5 6 6",
    "n3": "1 1 1 4",
    "n4": "1 1 1 4 4 5 5 6 6 6 6",
    "n5": "1 1 1 4 4 5 5 6 6 6 7 7",
    "n6": "1 1 1 4 4 4 4",
    "n7": "1 1 1 2 2 2 3 3 3 3 3",
}
"""The logs of the leader of term 8 and of followers (a) to (f), as printed in the paper."""


def run_lesson(number: int) -> list[list[TranscriptBlock]]:
    """Run a lesson and return the transcript blocks of each of its clusters, without a recap that has no commands."""
    [file] = (LESSONS / "classic").glob(f"{number:02}_*.txt")
    script = re.sub(rf"\n# {RECAP_PREFIX}.*\n(#.*\n)*---\n\Z", "", file.read_text(encoding="utf-8"))
    return [run_transcript(part) for part in split_by_cluster(script)]


def printed_logs(block: TranscriptBlock) -> dict[str, str]:
    """Return the logs that a block prints, by node. Each log is a string of terms."""
    return {line[:2]: line.partition(" log ")[2] for line in block.outcome if NODE_STATE_LINE.match(line)}


# Figure 7, entry by entry


@pytest.mark.parametrize(
    ("part", "refusals"), [(0, "6 rejections: n2 1, n3 1, n6 2, n7 2"), (1, "19 rejections: n2 1, n3 6, n6 5, n7 7")]
)
def test_figure_7_followers_converge_to_leader_log(part: int, refusals: str) -> None:
    blocks = run_lesson(5)[part]
    assert printed_logs(blocks[0]) == FIGURE_7
    assert any(refusals in block.outcome for block in blocks)
    assert printed_logs(blocks[-1]) == dict.fromkeys(FIGURE_7, "1 1 1 4 4 5 5 6 6 6 8")


def test_figure_7_votes_granted_and_heartbeat_keeps_extra_entries() -> None:
    _, _, election, *_, heartbeat, _ = run_lesson(5)[0]
    granted = [line[:2] for line in election.outcome if line.endswith("vote granted")]
    assert granted == ["n2", "n3", "n6", "n7"], "(a), (b), (e) and (f)"
    kept = printed_logs(heartbeat)
    assert (kept["n4"], kept["n5"]) == (FIGURE_7["n4"], FIGURE_7["n5"]), "a heartbeat truncates nothing"


# Figure 8, panel by panel


def test_figure_8_a_to_d_old_term_entry_on_majority_is_overwritten() -> None:
    a, _, copied, c, overwritten, end = run_lesson(6)[0]
    assert list(printed_logs(a).values()) == ["1 2", "1 2", "1", "1", "1"]
    assert list(printed_logs(c).values()) == ["1 2 4", "1 2", "1 2", "1", "1 3"], "(b) is in it: n5 is down"
    assert not any("commits" in line for block in (copied, c) for line in block.outcome), "on a majority"
    assert list(printed_logs(overwritten).values()) == ["1 2 4", "1 3", "1 3", "1 3", "1 3"], "(d): n1 is down"
    assert end.outcome == ["n1 down      term=4            log 1 2 4"]


def test_figure_8_e_current_term_entry_protects_earlier_entries() -> None:
    _, e, election, end = run_lesson(6)[1]
    assert list(printed_logs(e).values()) == ["1 2 4", "1 2 4", "1 2 4", "1", "1 3"]
    assert "n1 commits 3" in e.outcome
    assert not any(line == "n5 becomes leader in term 5" for line in election.outcome)
    assert list(printed_logs(end).values()) == ["1 2 4 6"] * 5


# Backtracking


def test_backtracking_one_entry_at_a_time_takes_one_rejection_per_entry() -> None:
    lines = [line for block in run_lesson(10)[1] for line in block.lines]
    [block] = run_transcript("\n".join([*lines, "release", "refusals", "logs"]))
    assert "30 rejections: n3 30" in block.outcome
    assert printed_logs(block)["n3"] == printed_logs(block)["n1"]


# All lessons

EXPECTED_LINES: dict[int, list[list[str]]] = {
    1: [["n1 becomes leader in term 1", "n1 commits 1", "n2 becomes leader in term 2"]],
    2: [
        ["n4 -> n1 vote denied, already voted", "n2 becomes leader in term 2"],
        ["n2 candidate term=3 commit=0   log", "n1 leader    term=4 commit=1   log 4"],
    ],
    3: [
        ["n1 commits 2", "n1 acknowledges pay", "n3 commits 2", "n3 holds pay ready, ship ready"],
        ["n3 -> n2 rejected, log ends at 1", "n2 -> n3 AppendEntries prev=1@1 [2@1 a] commit=4", "n3 commits 2"],
    ],
    4: [
        ["n2 -> n3 vote denied, candidate's log is behind", "n1 deletes entries 3 to 5", "n1 holds a ready"],
        ["n4 -> n3 vote denied, candidate's log is behind", "n4 becomes leader in term 4"],
    ],
    5: [["6 rejections: n2 1, n3 1, n6 2, n7 2"], ["19 rejections: n2 1, n3 6, n6 5, n7 7"]],
    6: [
        ["n5 leader    term=5 commit=1   log 1 3"],
        ["n1 commits 3", "n2 leader    term=6 commit=4   log 1 2 4 6"],
        ["n1 commits 2", "BROKEN State Machine Safety: index 2 is committed with term 3 and with term 2"],
        ["n2 follower  term=5 commit=2   log 1 1 3", "n4 leader    term=5 commit=4   log 1 1 3 5"],
    ],
    7: [
        ["n3 acknowledges b", "n1 reports unknown outcome for a, leadership lost", "n1 holds b ready"],
        ["n3 rejects a, not the leader", "n3 becomes leader in term 3"],
    ],
    8: [
        ["BROKEN Reads are not stale: n1 serves a read at lastApplied=2, but entry 4 was already committed"],
        ["n1 rejects r, not the leader"],
        ["n1 serves read early, lastApplied=2"],
        ["BROKEN Reads are not stale: n1 serves a read at lastApplied=2, but entry 4 was already committed"],
    ],
    9: [
        ["n1 steps down from leader in term 7", "n1 leader    term=8 commit=2   log 1 8"],
        ["n1 steps down from leader in term 8", "n1 leader    term=9 commit=2   log 1 9"],
        ["n1 leader    term=1 commit=1   log 1"],
        ["n1 leader    term=1 commit=1   log 1"],
    ],
    10: [
        ["3 rejections: n3 3"],
        ["n1 -> n3 AppendEntries prev=28@5 [29@5 e13, 30@5 e14, 31@5 e15, 32@6 (no-op)] commit=32, held"],
    ],
    11: [
        [
            "n1 acknowledges f",
            "n3 installs snapshot 6@1",
            "n3 holds a ready, b ready, c ready, d ready, e ready, f ready",
        ]
    ],
    12: [
        ["n1 acknowledges add n4", "n1 acknowledges add n5", "n1 uses configuration (n1 n2 n3 n4 n5)"],
        ["BROKEN Election Safety: n1 and n5 are elected in term 2"],
        ["n1 steps down from leader in term 1", "n1 acknowledges remove n1", "n2 becomes leader in term 2"],
    ],
    13: [
        ["n2 acknowledges paid", "BROKEN Leader Completeness: n1 is elected in term 3 without committed entry 3"],
        ["n2 rejects remove n1, no entry of its term is committed yet"],
    ],
    14: [["n2 rejects b, not the leader"], ["n3 acknowledges b"]],
    15: [["n1 reports unknown outcome for b, leadership lost"], ["n1 acknowledges a"], ["n1 acknowledges a"]],
    16: [["n1 rejects a, not the leader", "n1 rejects r, not the leader"], ["n1 rejects r, not the leader"]],
    17: [
        ["n2 holds pay ready, pay ready"],
        ["n2 acknowledges pay", "n2 holds pay ready"],
        ["n2 holds pay ready, pay ready"],
        ["n2 rejects a, not the leader"],
        ["n2 -> n1 vote granted, held", "n2 follower  term=1 commit=0   log 1"],
    ],
    18: [
        ["n1 rejects w1's Complete, stale token", "n1 holds paint succeeded"],
        ["n1 acknowledges w1's Complete"],
        ["n1 rejects w1's Complete, stale token", "n1 holds paint running"],
    ],
    19: [["n1 holds poison dead, sweep succeeded"]],
    20: [
        ["BROKEN Election Safety: n1 and n3 are elected in term 1"],
        ["n2 -> n3 vote denied, already voted"],
        ["BROKEN State Machine Safety: index 2 is committed with term 2 and with term 1"],
    ],
    21: [["n3 becomes leader in term 3", "n1 commits 2", "n3 leader    term=3 commit=3   log 1 1 3"]],
    22: [["n2 becomes leader in term 1"], [], ["BROKEN Election Safety: n1 and n2 are elected in term 1"]],
    23: [["n5 leader    term=2 commit=2   log 1 2"], ["BROKEN Terms: n3 sends term 1 after term 2"]],
    81: [["n3 -> n1 rejected, log ends at 0", "n1 acknowledges b"]],
    82: [["n2 -> n3 vote denied, candidate's log is behind", "n2 becomes leader in term 3"]],
    83: [["n1 leader    term=3 commit=2   log 1 2 3"], ["n1 commits 3"]],
    84: [["n2 follower  term=1 commit=2   log 1 1 1"], ["n2 holds a ready"]],
    85: [
        ["n2 compacts its log past the damage"],
        ["n2 cannot reach a leader", "n2 is removed", "n2 is repaired", "n2 holds a ready"],
        ["n3 holds no job"],
        ["n2 keeps voting, and waits for a snapshot", "n2 holds a ready, b ready, c ready"],
    ],
    86: [
        ["n1 holds no job"],
        ["n1 acknowledges w1's Take, token 3", "n1 holds pay running, ship ready", "n3 holds pay running, ship ready"],
        ["n1 holds pay ready, ship ready", "n3 holds pay running, ship ready", "n3 holds pay succeeded, ship ready"],
    ],
    87: [
        ["n2 steps down from candidate in term 1"],
        ["n3 -> n1 vote denied, stale term, term=2", "n1 steps down from candidate in term 2"],
        ["n3 becomes leader in term 2", "n1 steps down from leader in term 2"],
    ],
    88: [["w2 pays, the ledger has 2 payments"], ["w2 skips the payment, the ledger has 1 payment"]],
}
"""Lines that each part of a lesson must print, by lesson number."""


@pytest.mark.sampled(4)
@pytest.mark.parametrize(("number", "ends"), EXPECTED_LINES.items(), ids=lambda value: str(value)[:2])
def test_lesson_prints_expected_lines_and_ends_by_printing_logs(number: int, ends: list[list[str]]) -> None:
    lesson = run_lesson(number)
    parts = [[line for block in blocks for line in block.outcome] for blocks in lesson]
    assert [[line for line in lines if line not in part] for lines, part in zip(ends, parts, strict=True)] == [
        [] for _ in ends
    ]
    for blocks in lesson:
        assert printed_logs(blocks[-1]), f"lesson {number}: its last line is to be: logs"


def test_every_lesson_has_one_file() -> None:
    files = sorted((LESSONS / "classic").glob("*.txt"))
    assert [int(file.name[:2]) for file in files] == [*range(1, 24), *range(81, 89)] == list(EXPECTED_LINES)


def test_paper_section_scripts_have_no_lesson_number() -> None:
    files = (LESSONS / "paper").glob("*.txt")
    assert not [lesson.title for file in files for lesson in read_lessons(file) if lesson.lesson_number]


def test_lessons_violate_properties_only_with_broken_rule_or_clock_drift() -> None:
    for path in sorted(LESSONS.glob("*/*.txt")):
        text = path.read_text(encoding="utf-8")
        assert ("\nBROKEN" in text) <= ("broken=" in text or "rate " in text), path.stem
