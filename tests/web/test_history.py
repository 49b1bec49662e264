"""Tests of the sampled history of depth, throughput and age."""

from contextlib import closing
from typing import cast

import pytest

from glassraft import JobQueue
from glassraft.api_types import Stats
from glassraft.web import create_app
from glassraft.web.history import MAX_QUEUES, History
from glassraft.web.models import Sample
from tests.support.live_cluster import eventually


def make_stats(seconds: float, **queues: dict[str, int]) -> Stats:
    oldest = {name: 100 * counts["ready"] for name, counts in queues.items() if "ready" in counts}
    return cast(Stats, {"now_ms": int(seconds * 1_000), "queues": queues, "oldest_ready_ms": oldest, "rates": {}})


def test_rates_are_derived_from_totals_and_summed_over_queues() -> None:
    history = History()
    history.record(make_stats(0, a={"ready": 1, "submitted": 10}))
    history.record(make_stats(1, a={"ready": 99}))  # in the same interval
    history.record(make_stats(10, a={"ready": 2, "submitted": 30, "completed": 5}, b={"ready": 4, "running": 1}))
    assert history.samples("a", 900)[1:] == [Sample(10_000, 2, 0, 200, 2.0, 0.5, 0.0)]
    assert history.samples(None, 900)[1:] == [Sample(10_000, 6, 1, 400, 2.0, 0.5, 0.0)]
    assert history.samples("unknown", 900) == []


def test_dropped_queue_does_not_make_rates_negative() -> None:
    history = History()
    history.record(make_stats(0, a={"submitted": 10}))
    history.record(make_stats(5))
    assert history.samples(None, 900)[-1] == Sample(5_000, 0, 0, 0, 0.0, 0.0, 0.0)


@pytest.mark.thorough
def test_history_is_bounded_and_covers_each_window() -> None:
    history = History()
    for seconds in range(0, 90_000, 5):
        history.record(make_stats(seconds, a={"completed": 3 * seconds}))
    for window_s in (900, 3_600, 86_400):
        samples = history.samples("a", window_s)
        assert 170 <= len(samples) <= 182
        assert samples[-1].ms - samples[0].ms >= 990 * window_s
        assert {sample.completed_per_s for sample in samples} == {3.0}


def test_only_busiest_queues_have_their_own_history() -> None:
    history = History()
    history.record(make_stats(0, **{f"q{n}": {"ready": n} for n in range(MAX_QUEUES + 1)}))
    assert (len(history.samples("q0", 900)), len(history.samples("q1", 900))) == (0, 1)
    assert history.samples(None, 900)[0].ready == sum(range(MAX_QUEUES + 1))


def test_first_request_starts_sampling() -> None:
    with JobQueue.embedded() as queue:
        queue.submit("a")
        app = create_app(queue, trust_loopback=True)
        with closing(app.extensions["glassraft"]) as dashboard:
            app.test_client().get("/static/dashboard.css").close()
            assert eventually(lambda: dashboard.history.samples("default", 900))[0].ready == 1
