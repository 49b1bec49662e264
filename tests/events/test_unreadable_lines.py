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

RUN = "cluster 3 leader=n1\npropose n1 a b\nheartbeat n1\npropose n1 c\n"


@pytest.fixture
def logs(tmp_path: Path) -> Path:
    """The event files of a three-node run in which every invariant holds."""
    run_transcript(RUN, Scenario(tmp_path))
    return tmp_path


@pytest.fixture
def check(logs: Path, capsys: pytest.CaptureFixture[str]) -> Check:
    """A function that runs the invariant checker on `logs` and returns its exit status, stdout and stderr."""

    def check() -> tuple[int, str, str]:
        status = main([str(logs)])
        written = capsys.readouterr()
        return status, written.out.strip(), written.err.strip()

    return check


def lines_of(file: Path) -> list[bytes]:
    return file.read_bytes().splitlines(keepends=True)


def of_cluster(lines: list[bytes], cluster_id: str) -> bytes:
    """Join the lines, adding `cluster_id` to each `state` event as a real node does."""
    return b"".join(line.replace(b'"role"', b'"cluster_id":"%s","role"' % cluster_id.encode(), 1)
                    if b'"event":"state"' in line else line for line in lines)  # fmt: skip


def test_packed_files_and_a_last_line_without_its_end_are_read(logs: Path, check: Check) -> None:
    whole = check()
    assert whole[0] == 0
    assert whole[2] == ""
    for node in (1, 2):
        file = logs / f"node-{node}.jsonl"
        file.with_name(f"{file.name}.gz").write_bytes(gzip.compress(file.read_bytes()))
        file.unlink()
    last = logs / "node-3.jsonl"
    last.write_bytes(last.read_bytes().rstrip())
    assert check() == whole


def test_an_event_that_is_not_whole_is_said(logs: Path, check: Check) -> None:
    file = logs / "node-2.jsonl"
    lines = file.read_bytes().splitlines(keepends=True)
    at = next(at for at, line in enumerate(lines) if b'"event":"commit"' in line)
    lines[at] = lines[at].replace(b'"index"', b'"indes"')
    file.write_bytes(b"".join(lines))
    status, verdict, errors = check()
    assert (status, f"event {at + 1} of n2, which is no whole 'commit'" in errors) == (0, True)
    assert verdict.endswith("that were read")


@pytest.mark.parametrize(
    ("event", "was", "now"),
    [(b"receive", b'"sent"', b'"sens"'), (b"receive", b'"from"', b'"form"'), (b"timer", b'"ts":', b'"ts":null,"tz":')],
)
def test_an_event_that_has_no_place_among_others_is_passed_over(
    event: bytes, was: bytes, now: bytes, logs: Path
) -> None:
    file = logs / "node-2.jsonl"
    lines = lines_of(file)
    at = next(at for at, line in enumerate(lines) if b'"event":"' + event in line)
    lines[at] = lines[at].replace(was, now)
    whole, unread = sum(1 for _ in read_all(logs, merge_by_time)), list[str]()
    file.write_bytes(b"".join(lines))
    assert sum(1 for _ in read_all(logs, merge_by_time, unread)) == whole - 1
    assert f"node-2.jsonl: lines that are no events of n2: 1, the first is line {at + 1}" in unread


def test_damaged_packed_data_is_said(logs: Path, check: Check) -> None:
    file = logs / "node-1.jsonl"
    file.write_bytes(gzip.compress(file.read_bytes())[:-20])
    status, verdict, said = check()
    assert status == 0
    assert verdict.endswith(" that were read")
    assert "not checked: node-1.jsonl: its packed data is damaged" in said


def test_missing_events_are_said_and_accuse_nobody(logs: Path, check: Check) -> None:
    file = logs / "node-1.jsonl"
    lines = lines_of(file)
    file.write_bytes(b"".join(lines[:10] + lines[25:]))
    status, verdict, said = check()
    assert status == 0
    assert verdict.endswith("events of n1, n2, n3 that were read")
    assert "not checked: 15 events of n1 are missing, the first after 10" in said
    assert "events behind missing ones do not tell the node's state" in said


def test_lines_that_are_no_events_are_said(logs: Path, check: Check) -> None:
    file = logs / "node-1.jsonl"
    events = [json.loads(line) for line in lines_of(file)]
    file.write_text(json.dumps(events))
    status, verdict, said = check()
    assert (status, verdict.split(" events of ")[1]) == (0, "n2, n3 that were read")
    assert said == "not checked: node-1.jsonl: lines that are no events of n1: 1, the first is line 1"
    for node in (2, 3):
        (logs / f"node-{node}.jsonl").write_text('{"seq": 1, "event": "state"}\n')
    assert check()[0] == 2


@pytest.mark.parametrize("is_rotated", [False, True])
def test_of_two_runs_of_a_node_the_newest_is_read(is_rotated: bool, logs: Path, check: Check) -> None:
    """The sequence numbers restart, as they do if a user combines the files of two runs."""
    whole = check()
    file = logs / "node-1.jsonl"
    older = file.read_bytes()
    if is_rotated:
        (logs / "node-1.1.jsonl").write_bytes(older)
    else:
        file.write_bytes(older + older)
    status, verdict, said = check()
    assert (status, verdict) == (0, f"{whole[1]} that were read")
    assert said == f"not checked: {len(older.splitlines())} events of n1 are of an older run, or there twice"


def test_a_cluster_made_anew_in_the_same_folder_owes_the_old_one_nothing(logs: Path, check: Check) -> None:
    """The new nodes append to the existing files and continue their sequence numbers."""
    whole = check()
    for file in logs.iterdir():
        lines = lines_of(file)
        newer = [
            json.dumps({**event, "seq": event["seq"] + len(lines), "clock": event["clock"] + 1_000}).encode()
            for event in map(json.loads, lines)
        ]
        newer = [line.replace(b": ", b":").replace(b", ", b",") + b"\n" for line in newer]
        file.write_bytes(of_cluster(lines, "old") + of_cluster(newer, "new"))
    status, verdict, said = check()
    assert (status, verdict) == (0, f"{whole[1]} that were read")
    assert said.count("are of an older run") == 3


def test_files_of_another_cluster_are_not_read(logs: Path, check: Check) -> None:
    for node, cluster_id in ((1, "a"), (2, "a"), (3, "b")):
        file = logs / f"node-{node}.jsonl"
        file.write_bytes(of_cluster(lines_of(file), cluster_id))
    (logs / "node-3.jsonl").write_bytes((logs / "node-3.jsonl").read_bytes().replace(b'"ts":', b'"ts":-'))
    status, verdict, said = check()
    assert status == 0
    assert verdict.endswith(" events of n1, n2 that were read")
    assert said == "not checked: the files of n3 are of another cluster"


def test_a_file_is_no_folder(logs: Path, capsys: pytest.CaptureFixture[str]) -> None:
    assert main([str(logs / "node-1.jsonl")]) == 2
    assert "name the folder that it is in" in capsys.readouterr().err


def test_another_node_s_state_among_the_lines_begins_no_run(logs: Path, check: Check) -> None:
    """This happens if files are concatenated. Only the other node's lines are skipped."""
    state = next(line for line in lines_of(logs / "node-2.jsonl") if b'"event":"state"' in line)
    file = logs / "node-1.jsonl"
    file.write_bytes(file.read_bytes() + state)
    status, _, errors = check()
    assert status == 0
    assert "lines that are no events of n1: 1" in errors
    assert "older run" not in errors
