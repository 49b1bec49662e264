"""Tests that reading a long run in a background process gives the same events, warnings and errors."""

import multiprocessing
from pathlib import Path

import pytest

from glassraft.events import background_reader, merge_by_time, read_all
from glassraft.simulation.scenario import Scenario, run_transcript


@pytest.fixture
def logs(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Path:
    """The event files of a three-node run that counts as long, with one invalid line."""
    monkeypatch.setattr(background_reader, "MIN_LOG_BYTES_FOR_CHILD_PROCESS", 0)
    run_transcript("cluster 3 leader=n1\n" + "propose n1 a b\nheartbeat n1\n" * 60, Scenario(tmp_path))
    with (tmp_path / "node-2.jsonl").open("a") as file:
        file.write("torn\n")
    return tmp_path


@pytest.mark.thorough
def test_background_reader_matches_foreground_reader(logs: Path) -> None:
    foreground_warnings, background_warnings = list[str](), list[str]()
    events = list(read_all(logs, merge_by_time, foreground_warnings))
    assert len(events) > background_reader.EVENT_BATCH_SIZE
    assert list(background_reader.read_events_in_background(logs, merge_by_time, background_warnings)) == events
    assert background_warnings == foreground_warnings != []
    assert not multiprocessing.active_children()


@pytest.mark.thorough
def test_closing_iterator_stops_reader_process(logs: Path) -> None:
    events = background_reader.read_events_in_background(logs, merge_by_time, [])
    next(events)
    (reader,) = multiprocessing.active_children()
    events.close()
    reader.join(10)
    assert reader.exitcode == 0


@pytest.mark.thorough
def test_read_error_is_raised_in_calling_process(logs: Path) -> None:
    (logs / "node-3.1.jsonl").mkdir()
    with pytest.raises(OSError, match="node-3"):
        list(background_reader.read_events_in_background(logs, merge_by_time, []))


@pytest.mark.thorough
def test_killed_reader_process_is_reported_as_unread_events(logs: Path) -> None:
    unread = list[str]()
    events = background_reader.read_events_in_background(logs, merge_by_time, unread)
    next(events)
    (reader,) = multiprocessing.active_children()
    reader.kill()
    assert len(list(events)) < len(list(read_all(logs, merge_by_time)))
    assert unread == ["the remaining events: the process that was reading them exited"]
