"""Tests of the records about a node's start, its end, a lost majority and unreachable peers."""

import pytest

from glassraft.events import ReplayedNode, decode_event
from glassraft.events.gaps import GapDetector
from glassraft.narration.single_event_descriptions import EventDescriber

START = {"event": "start", "pid": 7, "version": "0.4.0"}
LEADER = {"event": "leader", "leader_id": 2}


def describe(*events: dict) -> list[tuple[str, str]]:
    """Return the level and the text of the records about n1's events."""
    describer = EventDescriber()
    node = ReplayedNode(1)
    detector = GapDetector()
    records = []
    for seq, fields in enumerate(events, 10):
        event = {"node": 1, "seq": seq, "term": 1, "ts": 0.0, "mono": 0.0} | fields
        for each in detector.insert_gap(decode_event(event)):
            records.append(describer.describe(each, node))
            node.apply(each)
    return [(record.level, record.text) for record in records if record]


def elections(*times: float, name: str = "votes") -> list[dict]:
    """Return elections in which n1 gets two of the three votes that it needs."""
    return [{"event": name, "mono": at, "granted": ids, "needed": 3} for at in times for ids in ([1], [1, 2])]


def test_stop_of_an_earlier_version_is_not_called_clean():
    assert describe({"event": "stop", "reason": "disk I/O error"}) == [("info", "stops (disk I/O error)")]


def test_crash_is_inferred_only_if_no_event_is_missing():
    assert "logged no shutdown" in describe(START, START | {"pid": 8})[-1][1]
    assert describe(START, START | {"pid": 8, "seq": 50})[-1] == ("info", "restarts as process 8 (version 0.4.0)")


@pytest.mark.parametrize("name", ["votes", "pre_votes"])
@pytest.mark.parametrize(("before", "after_s"), [([START], 20), ([START, LEADER], 3)])
def test_lost_majority_is_one_warning(name, before, after_s):
    text = f"has found neither a leader nor a majority (3 votes needed) in the last {after_s} s"
    assert describe(*before, *elections(*range(60), name=name))[len(before) :] == [("warning", text)]


@pytest.mark.parametrize(
    "events",
    [
        pytest.param([START, {"event": "state"}, *elections(*range(15))], id="peers start later"),
        pytest.param(elections(0, 1, 2), id="two split votes"),
        pytest.param(elections(0, 30), id="long timeout"),
        pytest.param([*elections(0, 1), LEADER, *elections(50, 51)], id="two failovers"),
        pytest.param([*elections(0, 1), {"event": "state"}, *elections(50, 51)], id="skipped events"),
    ],
)
def test_ordinary_elections_are_no_warning(events):
    assert all(level == "info" for level, _ in describe(*events))


@pytest.mark.parametrize(
    ("why", "level", "text"),
    [
        ("leads_until", "warning", "steps down: no majority responded within an election timeout"),
        ("removed_leader_steps_down", "info", "steps down: it has been removed from the cluster"),
        ("term_is_newer", "info", "sees term 1 and steps down"),
    ],
)
def test_leader_steps_down_for_the_recorded_reason(why, level, text):
    assert describe({"event": "role", "leader_id": None, "role": "follower", "was": "leader", "why": why}) == [
        (level, text)
    ]


def test_each_reason_for_an_outage_is_reported_once():
    reasons = ["connection broke", "No route to host"]
    lines = describe(*({"event": "lost", "to": 2, "why": why} for why in reasons * 5))
    assert lines == [("warning", f"cannot reach n2 ({why}) and keeps retrying") for why in reasons]


@pytest.mark.parametrize(
    ("reasons", "wording"),
    [
        (("cut_off", "cut off"), "cut off"),
        (("no answer", ""), "no response"),
        (("shutting_down",), "it is shutting down"),
    ],
)
def test_stored_reasons_with_the_same_meaning_are_reported_once_in_words(reasons, wording):
    lines = describe(*({"event": "lost", "to": 2, "why": why} for why in reasons))
    assert lines == [("warning", f"cannot reach n2 ({wording}) and keeps retrying")]
