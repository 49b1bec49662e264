"""Tests of `EventWriter`: line format, sequence numbers, rotation, torn writes, the ring buffer and disk errors."""

import contextlib
import errno
import gzip
import json
import operator
import os
import pathlib
import signal
import subprocess
import sys
import textwrap
import threading
from typing import Any

import pytest
from hypothesis import given
from hypothesis import strategies as st

from glassraft.errors import StorageError
from glassraft.events import EventWriter, read_file, read_node, validate_event


def read_events(path: pathlib.Path) -> list[dict[str, Any]]:
    return [json.loads(line) for line in path.read_text(encoding="ascii").splitlines()]


def test_line_has_common_fields_first_and_in_order(make_node):
    node = make_node(3)
    node.campaign()
    node.writer.close()
    event = read_events(node.path)[2]
    assert list(event) == [
        "ts", "mono", "clock", "node", "seq", "event", "term", "why", "role", "was", "leader_id",
    ]  # fmt: skip
    assert (event["node"], event["seq"], event["clock"], event["term"]) == (3, 3, 3, 1)


def test_all_events_of_fake_node_match_schema(make_node):
    node = make_node(1)
    node.start()
    node.campaign()
    node.win()
    node.append(3)
    node.progress(2, 2)
    node.commit_to(2)
    node.truncate(1)
    node.follow(2)
    node.stop()
    node.writer.close()
    events = list(read_file(node.path))
    assert len(events) > 10
    assert [problem for event in events for problem in validate_event(event)] == []


def test_state_event_is_written_first_and_after_start(make_node):
    node = make_node()
    node.start()
    node.writer.close()
    assert [event["event"] for event in read_events(node.path)] == ["state", "start", "state"]


@pytest.mark.thorough
@given(why=st.text(), what=st.text(), number=st.integers(-(2**70), 2**70))
def test_any_string_and_integer_round_trips(why, what, number):
    writer = EventWriter(1, None, max_bytes=1, keep=0, ring=10, whole_state=dict)
    writer.write("odd", 1, why, what=what, number=number, nested=[{"a": (what, None, True)}])
    writer.flush()
    line = writer.since(1, 5)[0][0]
    event = json.loads(line)
    assert line.isascii()
    assert "\n" not in line
    assert event.get("why", "") == why
    assert (event["what"], event["number"], event["nested"]) == (what, number, [{"a": [what, None, True]}])


def test_values_unsupported_by_json_are_written_as_strings(make_node):
    node = make_node()
    node.write("timer", kind="election", duration=float("inf"))
    node.write("odd", thing={1, 2}, path=pathlib.PurePosixPath("a"))
    node.writer.close()
    assert [event.get("duration") for event in read_file(node.path)][1] == "inf"


def test_seq_and_clock_continue_after_restart(make_node):
    node = make_node()
    node.start()
    node.writer.heard(500)
    node.append(1)
    node.writer.close()
    node.kill_and_restart()
    node.writer.close()
    events = read_events(node.path)
    assert [event["seq"] for event in events] == list(range(1, len(events) + 1))
    clocks = [event["clock"] for event in events]
    assert clocks == sorted(set(clocks))
    assert clocks[3] == 501


def test_received_clock_only_advances_lamport_clock(make_node):
    node = make_node()
    node.writer.heard(41)
    node.writer.heard(7)
    node.write("leader", leader_id=2)
    assert node.writer.clock == 43  # The state event has clock 42.


@pytest.mark.parametrize(
    "torn", [b'{"ts":1.0,"seq":99', b"\0" * 5000, b'{"seq": 7}\n', b"[]\n", b"x" * 200_000, b"\xff\xfe\n{"]
)
def test_torn_tail_is_truncated_and_seq_continues_from_last_complete_line(make_node, torn):
    node = make_node()
    node.start()
    node.writer.close()
    intact = node.path.read_bytes()
    node.path.write_bytes(intact + torn)
    node.kill_and_restart()
    node.writer.close()
    assert node.path.read_bytes().startswith(intact)
    assert [event["seq"] for event in read_events(node.path)] == [1, 2, 3, 4, 5]


def test_file_without_complete_line_restarts_at_seq_1(make_node):
    node = make_node()
    node.writer.close()
    node.path.write_bytes(b"no newline at all" * 10_000)
    node.open()
    node.start()
    node.writer.close()
    assert [event["seq"] for event in read_events(node.path)] == [1, 2, 3]


def test_seq_is_recovered_from_last_line_longer_than_read_chunk(make_node):
    node = make_node()
    node.append(1)
    node.append(20_000)
    node.writer.close()
    assert node.path.stat().st_size > 400_000
    node.open()
    assert node.writer.seq == 3


def last_written_seq(path):
    """Return the highest sequence number in the file, or 0 if the file is missing, as it is during rotation."""
    with contextlib.suppress(FileNotFoundError):
        return max((event["seq"] for event in read_file(path)), default=0)
    return 0


@pytest.mark.thorough
@pytest.mark.skipif(not hasattr(signal, "SIGKILL"), reason="the platform has no SIGKILL")
def test_seq_stays_contiguous_across_sigkill(tmp_path):
    script = textwrap.dedent(
        """
        import pathlib, sys
        from glassraft.events import EventWriter
        writer = EventWriter(1, pathlib.Path(sys.argv[1]), max_bytes=20_000, keep=2, ring=100,
                             whole_state=lambda: {"term": 1, "log": []})
        print("up", flush=True)
        while True:
            writer.write("leader", 1, leader_id=1)
            writer.flush()
        """
    )
    path = tmp_path / "node-1.jsonl"
    seen = 0
    for _round in range(3):
        process = subprocess.Popen([sys.executable, "-c", script, str(path)], stdout=subprocess.PIPE)
        assert process.stdout is not None
        assert process.stdout.readline().strip() == b"up"
        while last_written_seq(path) < seen + 50:
            assert process.poll() is None
        process.kill()
        process.wait()
        process.stdout.close()
        events = list(read_node(tmp_path, 1))
        numbers = [event["seq"] for event in events]
        assert numbers == list(range(numbers[0], numbers[-1] + 1))
        assert events[0]["event"] == "state"
        seen = numbers[-1]


def test_rotation_limits_file_count_and_starts_each_file_with_state(make_node):
    node = make_node(max_bytes=2000, keep=2)
    for _ in range(200):
        node.append(1)
        node.writer.flush()
    node.writer.close()
    names = sorted(path.name for path in node.path.parent.iterdir())
    assert names == ["node-1.1.jsonl", "node-1.2.jsonl", "node-1.jsonl"]
    for name in names:
        events = read_events(node.path.with_name(name))
        assert events[0]["event"] == "state"
        assert events[0]["last_log_index"] == events[1]["entries"][0][0] - 1 if len(events) > 1 else True
    numbers = [event["seq"] for event in read_node(node.path.parent, 1)]
    assert numbers == list(range(numbers[0], node.writer.seq + 1))


@pytest.mark.parametrize("keep", [2, 9])
@pytest.mark.parametrize("gzipped_ages", [[1], [2], [1, 2]])
def test_rotation_keeps_gzipped_files_and_their_order(make_node, keep, gzipped_ages):
    node = make_node(max_bytes=1, keep=keep)
    directory = node.path.parent
    for _ in range(3):
        node.append(1)
        node.writer.flush()
    for age in gzipped_ages:
        path = directory / f"node-1.{age}.jsonl"
        path.with_suffix(".jsonl.gz").write_bytes(gzip.compress(path.read_bytes()))
        path.unlink()
    for _ in range(4):
        node.writer.flush()
        stored = sorted(event["seq"] for path in directory.iterdir() for event in read_file(path))
        assert [event["seq"] for event in read_node(directory, 1)] == stored
    node.writer.close()
    assert len(list(directory.glob("*.gz"))) == len(gzipped_ages)
    assert len(list(directory.glob("*.jsonl"))) <= keep + 1


def test_keep_0_retains_only_current_file(make_node):
    node = make_node(max_bytes=500, keep=0)
    for _ in range(20):
        node.append(1)
        node.writer.flush()
    node.writer.close()
    assert [path.name for path in node.path.parent.iterdir()] == ["node-1.jsonl"]


@pytest.mark.skipif(sys.platform == "win32", reason="an open file cannot be moved or deleted")
@pytest.mark.parametrize("what", ["path", "path.parent"])
def test_file_is_recreated_after_being_moved_away(make_node, what):
    node = make_node()
    node.append(1)
    node.writer.flush()
    moved = operator.attrgetter(what)(node)
    moved.rename(moved.with_name(f"{moved.name}.away"))
    while not node.path.exists():
        assert node.writer.seq < 10_000
        node.append(1)
        node.writer.flush()
    assert read_events(node.path)[0]["event"] == "state"


def test_seq_continues_from_rotated_file_if_current_file_is_missing(make_node):
    node = make_node()
    node.start()
    node.writer.close()
    node.path.rename(node.path.with_name("node-1.1.jsonl"))
    node.open()
    assert node.writer.seq == 3


def test_failed_rotation_is_reported_once_and_loses_no_events(make_node, monkeypatch, capsys):
    node = make_node(max_bytes=500, keep=100)
    real = os.replace

    def failing_replace(*_names: object) -> None:
        raise PermissionError(errno.EACCES, "used by another process")

    monkeypatch.setattr(os, "replace", failing_replace)
    for _ in range(10):
        node.append(1)
        node.writer.flush()
    monkeypatch.setattr(os, "replace", real)
    for _ in range(10):
        node.append(1)
        node.writer.flush()
    node.writer.close()
    assert node.path.with_name("node-1.1.jsonl").exists()
    numbers = [event["seq"] for event in read_node(node.path.parent, 1)]
    assert numbers == list(range(1, node.writer.seq + 1))
    assert capsys.readouterr().err.count("used by another process") == 1


def test_flush_makes_single_write_call(make_node, monkeypatch):
    node = make_node()
    calls = []
    real = os.write
    monkeypatch.setattr(os, "write", lambda fd, data: calls.append(len(data)) or real(fd, data))
    for _ in range(50):
        node.append(1)
    node.writer.flush()
    node.writer.flush()
    assert len(calls) == 1


def test_full_disk_drops_events_reports_once_and_resumes_with_state(make_node, monkeypatch, capsys):
    node = make_node()
    node.append(1)
    node.writer.flush()
    real = os.write

    def partial_write(descriptor: int, data: bytes) -> int:
        if descriptor == 2 or len(data) < 10:
            raise OSError(errno.ENOSPC, "No space left on device")
        return real(descriptor, data[: len(data) // 2])

    monkeypatch.setattr(os, "write", partial_write)
    for _ in range(5):
        node.append(1)
        node.writer.flush()
    assert node.writer.dropped == 5
    node.now += 2
    node.append(1)
    node.writer.flush()
    monkeypatch.setattr(os, "write", real)
    node.now += 2
    node.append(1)
    node.writer.flush()
    node.append(1)
    node.writer.close()
    events = read_events(node.path)
    assert [event["event"] for event in events] == ["state", "append", "state", "append"]
    assert events[2]["last_log_index"] == 8
    assert capsys.readouterr().err.count("No space left on device") == 1
    assert len(node.writer.since(0, 100)[0]) == node.writer.seq  # The ring buffer has every event.


def test_unwritable_directory_raises_storage_error(tmp_path):
    (tmp_path / "logs").write_text("a file where the folder should be")
    with pytest.raises(StorageError, match=r"cannot write the event log .*node-1.jsonl.*folders.logs"):
        EventWriter(1, tmp_path / "logs" / "node-1.jsonl", max_bytes=1, keep=1, ring=1, whole_state=dict)


def seq_numbers(lines: list[str]) -> list[int]:
    return [json.loads(line)["seq"] for line in lines]


def test_since_returns_flushed_lines_in_batches(make_node):
    node = make_node()
    for _ in range(9):
        node.append(1)
    assert node.writer.since(0, 100) == ([], 0)
    node.writer.flush()
    node.append(1)
    lines, cursor = node.writer.since(0, 4)
    assert (seq_numbers(lines), cursor) == ([1, 2, 3, 4], 4)
    lines, cursor = node.writer.since(cursor, 100)
    assert (seq_numbers(lines), cursor) == ([5, 6, 7, 8, 9, 10], 10)
    assert node.writer.since(cursor, 100) == ([], 10)


@pytest.mark.parametrize("asked", [0, 3, 10_000])
def test_since_resumes_from_latest_state_event_after_gap(make_node, asked):
    node = make_node(ring=20)
    for _ in range(100):
        node.append(1)
        node.writer.flush()
    lines, cursor = node.writer.since(asked, 100)
    first = json.loads(lines[0])
    assert first["event"] == "state"
    assert cursor == node.writer.seq
    assert seq_numbers(lines) == list(range(first["seq"], cursor + 1))
    assert len(lines) <= 11


def test_flush_adds_state_event_if_ring_buffer_has_none(make_node):
    node = make_node(ring=20)
    node.writer.flush()
    for _ in range(100):
        node.append(1)
    node.writer.flush()
    lines, _cursor = node.writer.since(0, 100)
    assert json.loads(lines[0])["event"] == "state"
    assert json.loads(lines[0])["last_log_index"] == 100


def test_since_treats_events_of_earlier_process_as_gap(make_node):
    node = make_node()
    node.start()
    node.writer.close()
    node.kill_and_restart()
    node.writer.flush()
    assert seq_numbers(node.writer.since(3, 100)[0]) == [4, 5]
    assert seq_numbers(node.writer.since(1, 100)[0]) == [5]


def test_first_call_of_since_includes_the_start_of_a_restarted_node(make_node):
    node = make_node()
    node.start()
    node.writer.close()
    node.kill_and_restart()
    node.writer.flush()
    assert [json.loads(line)["event"] for line in node.writer.since(0, 100)[0]] == ["start", "state"]


def test_writer_without_file_uses_only_ring_buffer(tmp_path):
    writer = EventWriter(1, None, max_bytes=1, keep=1, ring=10, whole_state=dict)
    writer.write("leader", 1, leader_id=2)
    writer.flush()
    writer.close()
    assert seq_numbers(writer.since(0, 10)[0]) == [1, 2]
    assert list(tmp_path.iterdir()) == []


def test_concurrent_writers_and_reader_lose_no_events(make_node):
    node = make_node(max_bytes=5000, keep=1000, ring=5000)
    seen: list[int] = []
    done = threading.Event()

    def follow() -> None:
        cursor = 0
        while not done.is_set() or cursor < node.writer.seq:
            lines, cursor = node.writer.since(cursor, 50)
            seen.extend(seq_numbers(lines))
            done.wait(0.001)

    def write() -> None:
        for _ in range(200):
            node.write("leader", leader_id=1)
            node.writer.flush()

    reader = threading.Thread(target=follow)
    writers = [threading.Thread(target=write) for _ in range(4)]
    for thread in [reader, *writers]:
        thread.start()
    for thread in writers:
        thread.join()
    done.set()
    reader.join()
    node.writer.close()
    everything = list(range(1, node.writer.seq + 1))
    assert seen == everything
    assert [event["seq"] for event in read_node(node.path.parent, 1)] == everything
