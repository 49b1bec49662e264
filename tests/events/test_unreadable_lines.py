"""Tests of edited or damaged event files: unreadable parts are reported, and the verdict covers only the rest."""

import gzip
import json
from collections.abc import Callable
from pathlib import Path

import pytest

from glassraft.events import merge_by_time, read_all
from glassraft.events.__main__ import main
from glassraft.simulation.scenario import Scenario, run_transcript

Check = Callable[[], tuple[int, str, str]]

SCENARIO = "cluster 3 leader=n1\npropose n1 a b\nheartbeat n1\npropose n1 c\n"


@pytest.fixture
def logs(tmp_path: Path) -> Path:
    """The event files of a three-node run in which every invariant holds."""
    run_transcript(SCENARIO, Scenario(tmp_path))
    return tmp_path


@pytest.fixture
def check(logs: Path, capsys: pytest.CaptureFixture[str]) -> Check:
    """A function that runs the invariant checker on `logs` and returns its exit status, stdout and stderr."""

    def check() -> tuple[int, str, str]:
        status = main([str(logs)])
        written = capsys.readouterr()
        return status, written.out.strip(), written.err.strip()

    return check


def read_lines(file: Path) -> list[bytes]:
    return file.read_bytes().splitlines(keepends=True)


def with_cluster_id(lines: list[bytes], cluster_id: str) -> bytes:
    """Join the lines, adding `cluster_id` to each `state` event as a real node does."""
    return b"".join(line.replace(b'"role"', b'"cluster_id":"%s","role"' % cluster_id.encode(), 1)
                    if b'"event":"state"' in line else line for line in lines)  # fmt: skip


def test_gzipped_files_and_unterminated_last_line_are_read(logs: Path, check: Check) -> None:
    baseline = check()
    assert baseline[0] == 0
    assert baseline[2] == ""
    for node in (1, 2):
        file = logs / f"node-{node}.jsonl"
        file.with_name(f"{file.name}.gz").write_bytes(gzip.compress(file.read_bytes()))
        file.unlink()
    last = logs / "node-3.jsonl"
    last.write_bytes(last.read_bytes().rstrip())
    assert check() == baseline


def test_event_with_missing_field_is_reported(logs: Path, check: Check) -> None:
    file = logs / "node-2.jsonl"
    lines = file.read_bytes().splitlines(keepends=True)
    at = next(at for at, line in enumerate(lines) if b'"event":"commit"' in line)
    lines[at] = lines[at].replace(b'"index"', b'"indes"')
    file.write_bytes(b"".join(lines))
    status, verdict, errors = check()
    assert (status, f"event {at + 1} of n2, which is a malformed 'commit' event" in errors) == (0, True)
    assert verdict.endswith("that could be read")


@pytest.mark.parametrize(
    ("event", "was", "now"),
    [(b"receive", b'"sent"', b'"sens"'), (b"receive", b'"from"', b'"form"'), (b"timer", b'"ts":', b'"ts":null,"tz":')],
)
def test_event_without_ordering_fields_is_skipped(event: bytes, was: bytes, now: bytes, logs: Path) -> None:
    file = logs / "node-2.jsonl"
    lines = read_lines(file)
    at = next(at for at, line in enumerate(lines) if b'"event":"' + event in line)
    lines[at] = lines[at].replace(was, now)
    baseline, unread = sum(1 for _ in read_all(logs, merge_by_time)), list[str]()
    file.write_bytes(b"".join(lines))
    assert sum(1 for _ in read_all(logs, merge_by_time, unread)) == baseline - 1
    assert f"node-2.jsonl: lines that are not events of n2: 1, starting at line {at + 1}" in unread


def test_damaged_gzip_data_is_reported(logs: Path, check: Check) -> None:
    file = logs / "node-1.jsonl"
    file = file.rename(logs / "node-1.jsonl.gz")
    file.write_bytes(gzip.compress(file.read_bytes())[:-20])
    status, verdict, errors = check()
    assert status == 0
    assert verdict.endswith(" that could be read")
    assert "not checked: node-1.jsonl.gz: the gzip data is corrupt" in errors


def test_missing_events_are_reported_without_false_violations(logs: Path, check: Check) -> None:
    file = logs / "node-1.jsonl"
    lines = read_lines(file)
    file.write_bytes(b"".join(lines[:10] + lines[25:]))
    status, verdict, errors = check()
    assert status == 0
    assert verdict.endswith("events of n1, n2, n3 that could be read")
    assert "not checked: 15 events of n1 missing, starting after seq 10" in errors
    assert "events after a gap, where the node's state is unknown" in errors


def test_lines_that_are_not_events_are_reported(logs: Path, check: Check) -> None:
    file = logs / "node-1.jsonl"
    events = [json.loads(line) for line in read_lines(file)]
    file.write_text(json.dumps(events))
    status, verdict, errors = check()
    assert (status, verdict.split(" events of ")[1]) == (0, "n2, n3 that could be read")
    assert errors == "not checked: node-1.jsonl: lines that are not events of n1: 1, starting at line 1"
    for node in (2, 3):
        (logs / f"node-{node}.jsonl").write_text('{"seq": 1, "event": "state"}\n')
    assert check()[0] == 2


@pytest.mark.parametrize("is_rotated", [False, True])
def test_only_newest_of_two_runs_is_read(is_rotated: bool, logs: Path, check: Check) -> None:
    """The sequence numbers restart, as they do if a user combines the files of two runs."""
    baseline = check()
    file = logs / "node-1.jsonl"
    older = file.read_bytes()
    if is_rotated:
        (logs / "node-1.1.jsonl").write_bytes(older)
    else:
        file.write_bytes(older + older)
    status, verdict, errors = check()
    assert (status, verdict) == (0, f"{baseline[1]} that could be read")
    assert errors == f"not checked: {len(older.splitlines())} events of n1 from an earlier run, or duplicated"


def test_events_of_earlier_cluster_in_same_files_are_skipped(logs: Path, check: Check) -> None:
    """The new nodes append to the existing files and continue their sequence numbers."""
    baseline = check()
    for file in logs.iterdir():
        lines = read_lines(file)
        newer = [
            json.dumps({**event, "seq": event["seq"] + len(lines), "clock": event["clock"] + 1_000}).encode()
            for event in map(json.loads, lines)
        ]
        newer = [line.replace(b": ", b":").replace(b", ", b",") + b"\n" for line in newer]
        file.write_bytes(with_cluster_id(lines, "old") + with_cluster_id(newer, "new"))
    status, verdict, errors = check()
    assert (status, verdict) == (0, f"{baseline[1]} that could be read")
    assert errors.count("from an earlier run") == 3


def test_files_of_another_cluster_are_skipped(logs: Path, check: Check) -> None:
    for node, cluster_id in ((1, "a"), (2, "a"), (3, "b")):
        file = logs / f"node-{node}.jsonl"
        file.write_bytes(with_cluster_id(read_lines(file), cluster_id))
    (logs / "node-3.jsonl").write_bytes((logs / "node-3.jsonl").read_bytes().replace(b'"ts":', b'"ts":-'))
    status, verdict, errors = check()
    assert status == 0
    assert verdict.endswith(" events of n1, n2 that could be read")
    assert errors == "not checked: the files of n3 belong to another cluster"


def test_file_argument_instead_of_directory_is_rejected(logs: Path, capsys: pytest.CaptureFixture[str]) -> None:
    assert main([str(logs / "node-1.jsonl")]) == 2
    assert "specify the directory that contains it" in capsys.readouterr().err


def test_state_event_of_another_node_does_not_start_new_run(logs: Path, check: Check) -> None:
    """This happens if files are concatenated. Only the other node's lines are skipped."""
    state = next(line for line in read_lines(logs / "node-2.jsonl") if b'"event":"state"' in line)
    file = logs / "node-1.jsonl"
    file.write_bytes(file.read_bytes() + state)
    status, _, errors = check()
    assert status == 0
    assert "lines that are not events of n1: 1" in errors
    assert "earlier run" not in errors
