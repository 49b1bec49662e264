"""Tests of `ClientLatency`: peak latencies and outages over time."""

import pytest

from glassraft.gui.state.client_latency import ClientLatency


def told(*rows: tuple[float, float, str]) -> ClientLatency:
    """Return a `ClientLatency` for Submit responses given as (timestamp, latency in milliseconds, outcome)."""
    calls = ClientLatency()
    for at, ms, outcome in rows:
        event = {"event": "answer", "method": "Submit", "ms": ms, "outcome": outcome}
        calls.record_event(event | ({"index": 1} if outcome == "ok" else {}), at)
    return calls


def outages(calls: ClientLatency) -> list[tuple[float, float]]:
    return [(round(each.start, 3), round(each.end, 3)) for each in calls.outages]


def test_an_outage_lasts_from_the_first_refusal_to_the_next_answer() -> None:
    calls = told((10, 1, "ok"), (11, 0, "not_leader"), (11.5, 0, "not_leader"), (12.3, 500, "ok"), (12.4, 1, "ok"))
    assert outages(calls) == [(11, 12.3)]


def test_who_is_sent_to_the_leader_and_waits_there_for_a_job_is_served() -> None:
    assert outages(told((10, 0, "not_leader"), (11.6, 32, "ok"))) == [(10, 10)]


def test_a_call_that_waited_for_a_majority_began_the_outage_when_it_came() -> None:
    assert outages(told((20, 5000, "no_quorum"), (21, 1, "ok"))) == [(15, 21)]


def test_where_nobody_asks_again_an_outage_ends_with_the_last_refusal() -> None:
    calls = told((10, 0, "not_leader"), (100, 1, "ok"), (200, 0, "not_leader"), (300, 0, "busy"))
    assert outages(calls) == [(10, 10), (200, 200), (300, 300)]


def test_a_fault_of_the_caller_is_no_outage_and_a_read_no_command() -> None:
    calls = told((10, 1, "not_found"), (11, 1, "bad_argument"))
    calls.record_event({"event": "answer", "method": "List", "ms": 1.0, "outcome": "ok"}, 12)
    assert not calls


@pytest.mark.parametrize(("most", "expected"), [(100, [1, 30, 2]), (2, [30, 2]), (1, [30])])
def test_of_each_part_the_slowest_answer_counts(most: int, expected: list[float]) -> None:
    calls = told((10.01, 1, "ok"), (10.31, 30, "ok"), (10.35, 4, "ok"), (11.71, 2, "ok"), (99, 7, "ok"))
    assert [ms for _, ms in calls.peak_latencies(10, 12, most)] == expected
