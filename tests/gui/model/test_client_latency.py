"""Tests of `ClientLatencyTracker`: peak latencies and outages over time."""

import pytest

from glassraft.events import decode_event
from glassraft.gui.model.client_latency import ClientLatencyTracker
from glassraft.gui.model.cluster_model import ClusterModel
from tests.gui.event_streams import EventScript


def make_latency(*rows: tuple[float, float, str], method: str = "Submit") -> ClientLatencyTracker:
    """Return a `ClientLatencyTracker` for responses given as (timestamp, latency in milliseconds, outcome)."""
    script = EventScript(start_time=0.0)
    model = ClusterModel(script.members)
    for timestamp, ms, outcome in rows:
        fields = {"index": 1} if (method, outcome) == ("Submit", "ok") else {}
        event = script.write(1, "answer", method=method, ms=ms, outcome=outcome, **fields)
        model.apply_history_item(timestamp, decode_event(event), animate=False)
    return model.client_latency


def outages(latency: ClientLatencyTracker) -> list[tuple[float, float]]:
    return [(round(each.start, 3), round(each.end, 3)) for each in latency.outages]


def test_outage_lasts_from_first_rejection_to_next_success() -> None:
    latency = make_latency(
        (10, 1, "ok"), (11, 0, "not_leader"), (11.5, 0, "not_leader"), (12.3, 500, "ok"), (12.4, 1, "ok")
    )
    assert outages(latency) == [(11, 12.3)]


def test_idle_time_after_redirect_is_not_counted_as_outage() -> None:
    assert outages(make_latency((10, 0, "not_leader"), (11.6, 32, "ok"))) == [(10, 10)]


def test_outage_starts_at_arrival_of_call_that_found_no_quorum() -> None:
    assert outages(make_latency((20, 5000, "no_quorum"), (21, 1, "ok"))) == [(15, 21)]


def test_outage_ends_at_last_rejection_if_no_client_retries() -> None:
    latency = make_latency((10, 0, "not_leader"), (100, 1, "ok"), (200, 0, "not_leader"), (300, 0, "busy"))
    assert outages(latency) == [(10, 10), (200, 200), (300, 300)]


def test_caller_errors_and_reads_are_not_recorded() -> None:
    latency = make_latency((10, 1, "not_found"), (11, 1, "bad_argument"))
    assert not latency
    assert not make_latency((12, 1, "ok"), method="List")


@pytest.mark.parametrize(("most", "expected"), [(100, [1, 30, 2]), (2, [30, 2]), (1, [30])])
def test_peak_latencies_returns_maximum_of_each_bucket(most: int, expected: list[float]) -> None:
    latency = make_latency((10.01, 1, "ok"), (10.31, 30, "ok"), (10.35, 4, "ok"), (11.71, 2, "ok"), (99, 7, "ok"))
    assert [ms for _, ms in latency.peak_latencies(10, 12, most)] == expected
