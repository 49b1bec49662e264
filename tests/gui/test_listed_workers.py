"""Tests of the changes that a window derives from the leader's list of workers."""

from glassraft.gui.event_sources.listed_workers import ListedWorkers


def update(workers: ListedWorkers, term: int, now: float, **seen_ms: int) -> list[tuple[str, str]]:
    changes = workers.update([{"worker": name, "seen_ms": ms} for name, ms in seen_ms.items()], term, now)
    assert all(not change.is_local and change.since == now for change in changes)
    return [(change.name, change.state) for change in changes]


def test_worker_is_reported_when_it_appears_exits_falls_silent_or_returns() -> None:
    workers = ListedWorkers()
    assert update(workers, 1, 0, a=0, b=9_000, long_dead=100_000) == [("a", "running"), ("b", "running")]
    assert update(workers, 1, 2, a=0, b=11_000) == []
    assert update(workers, 1, 6, b=15_000) == [("a", "gone"), ("b", "gone")]
    assert update(workers, 1, 8, b=0) == [("b", "running")]


def test_worker_has_time_to_call_a_new_leader() -> None:
    workers = ListedWorkers()
    update(workers, 1, 0, a=0, b=0)
    assert update(workers, 2, 100) == []
    assert update(workers, 2, 110, a=0) == []
    assert update(workers, 2, 115, a=0) == [("b", "gone")]
