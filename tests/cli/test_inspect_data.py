"""Tests of `inspect`, which shows and exports what a data directory holds without changing it."""

import json
import shutil
import sqlite3
import subprocess
import sys
import tempfile
from collections import Counter
from collections.abc import Callable
from contextlib import closing
from pathlib import Path
from typing import Any

import pytest

from glassraft.cli.job_file import parse_jobs
from glassraft.errors import BadArgument
from glassraft.raft.messages import LogPosition
from glassraft.raft.ready import HardState
from glassraft.storage import node_files, raft_store, repair
from glassraft.storage.address_overrides import AddressOverrides, save_address_overrides
from tests.cli.conftest import CommandResult
from tests.released.archives import extract
from tests.storage.samples import identity_with, submit_entry
from tests.support.live_cluster import write_config

Call = Callable[..., CommandResult]


@pytest.fixture(autouse=True)
def small_write_ahead_log(monkeypatch: pytest.MonkeyPatch) -> None:
    """Save the time that it takes to write and copy 16 MB for each Raft file."""
    monkeypatch.setattr(raft_store, "WAL_CHECKPOINT_THRESHOLD_PAGES", 100)


def make_node(directory: Path, id: int = 1, *, logged: int = 30, applied: int = 30, compacted: int = 0) -> Path:
    """Write the files of a node with one job per log entry, as a kill leaves them. Return the Raft file."""
    with tempfile.TemporaryDirectory() as temporary:
        raft_file, identity = Path(temporary, f"node-{id}.raft.db"), identity_with(node_id=id)
        node_files.create(raft_file, raft_file.with_name(f"node-{id}.queue.db"), identity)
        entries = [submit_entry(index, 2, f"pay-{index:04}") for index in range(1, logged + 1)]
        with closing(node_files.open_files(raft_file, identity)) as files:
            files.raft.save_hard_state_and_log(HardState(2, 3), None, entries[:applied])
            files.queue.apply_entries(entries[:applied])
            if compacted:
                files.raft.compact(LogPosition(2, compacted))
        with closing(node_files.open_files(raft_file, identity)) as files:
            files.raft.save_hard_state_and_log(None, None, entries[applied:])
            shutil.copytree(temporary, directory, dirs_exist_ok=True)
    return directory / raft_file.name


def replace_bytes(path: Path, old: bytes, new: bytes) -> None:
    content = path.read_bytes()
    assert old in content
    path.write_bytes(content.replace(old, new))


def read_tree(directory: Path) -> dict[Path, tuple[bytes, int]]:
    paths = [directory, *directory.rglob("*")]
    return {path: (path.read_bytes() if path.is_file() else b"", path.stat().st_mtime_ns) for path in paths}


def inspect(call: Call, directory: Path, status: int = 0) -> dict[str, Any]:
    """Return the first node's report, and check that neither form of the output changes the directory."""
    before = read_tree(directory)
    results = call("inspect", directory, "--json"), call("inspect", directory)
    assert [(result.status, result.err) for result in results] == [(status, "")] * 2
    assert read_tree(directory) == before
    report: dict[str, Any] = json.loads(results[0].out)["nodes"][0]
    return report


def export(call: Call, directory: Path, *options: object) -> tuple[CommandResult, list[dict[str, Any]]]:
    before = read_tree(directory)
    result = call("inspect", directory, "--export", *options)
    assert read_tree(directory) == before
    return result, [json.loads(line) for line in result.out.splitlines()]


def numbers(jobs: list[dict[str, Any]]) -> list[int]:
    assert all(job["args"][1] == f"pay-{job['args'][0]:04}" for job in jobs)
    return [job["args"][0] for job in jobs]


def test_killed_node_is_shown_including_its_write_ahead_log(call: Call, tmp_path: Path) -> None:
    make_node(tmp_path, logged=30, applied=20, compacted=5)
    node = inspect(call, tmp_path)
    expected = {"cluster": "test", "cluster_id": "c0ffee", "term": 2, "voted_for": 3, "running": False}
    expected |= {"first_log_index": 6, "last_log_index": 30, "last_log_term": 2, "last_applied": 20}
    assert {key: node[key] for key in expected} == expected
    assert node["members"][2] == {"id": 3, "address": "127.0.0.1:7403", "voter": True}
    assert node["jobs"]["ready"] == 20
    assert [(node[file]["format"], node[file]["state"]) for file in ("raft_file", "queue_file")] == [
        (2, "intact"),
        (13, "intact"),
    ]
    assert "starts at entry 6, ends at entry 30 of term 2" in call("inspect", tmp_path).out


def test_temporary_copy_is_deleted(call: Call, tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    make_node(tmp_path / "data")
    monkeypatch.setattr(tempfile, "tempdir", str(tmp_path))
    assert call("inspect", tmp_path / "data").status == call("inspect", tmp_path / "data", "--export").status == 0
    assert [path.name for path in tmp_path.iterdir()] == ["data"]
    monkeypatch.setattr(tempfile, "tempdir", str(tmp_path / "absent"))
    assert "set the environment variable TMPDIR" in call("inspect", tmp_path / "data").err


@pytest.mark.thorough
def test_most_up_to_date_log_is_chosen_among_undamaged_nodes(call: Call, tmp_path: Path) -> None:
    config = write_config(tmp_path, [7401, 7402, 7403])
    for id, count in ((1, 10), (2, 20), (3, 30)):
        raft_file = make_node(config.folders.data, id, logged=count, applied=count)
    assert call("inspect", "--config", config.path).out.endswith("Most up-to-date log: n3.")
    replace_bytes(raft_file, b"pay-0007", b"pay-9007")
    result = call("inspect", "--config", config.path)
    assert result.status == 1
    assert result.out.endswith("Most up-to-date log: n2. Not compared, for lack of a usable Raft file: n3.")
    assert "log entry 7 does not match its checksum" in result.out
    assert call("inspect", "--config", config.path, "--id", 2).status == 0


@pytest.mark.lengthy
@pytest.mark.parametrize("release", ["ef30842", "56c858f"])
def test_released_files_are_shown_and_exported_without_migration(call: Call, tmp_path: Path, release: str) -> None:
    extract(f"{release}.tar.xz", tmp_path)
    node = inspect(call, tmp_path / release / "data")
    assert (node["raft_file"]["format"], node["raft_file"]["state"]) == (1, "no checksums")
    assert node["queue_file"]["state"] == "no checksums"
    result, jobs = export(call, tmp_path / release / "data", "--id", 1)
    assert result.status == 0
    assert len(jobs) == sum(node["jobs"].values()) > 0


def test_export_with_jobs_in_all_states_is_not_submitted_by_default(call: Call, tmp_path: Path) -> None:
    result, jobs = export(call, extract("a9619990.tar.xz", tmp_path) / "data", "--id", 1)
    counts = Counter(job["state"] for job in jobs)
    with pytest.raises(BadArgument, match=f"mixes {counts['succeeded'] + counts['cancelled']} succeeded or cancelled"):
        parse_jobs(result.out, "f", {}, is_checked=False)


def test_export_includes_jobs_that_are_only_in_the_log(call: Call, tmp_path: Path) -> None:
    make_node(tmp_path, logged=30, applied=20, compacted=5)
    result, jobs = export(call, tmp_path)
    assert (result.status, numbers(jobs)) == (0, [*range(30, 0, -1)])
    assert "includes log entries 21 to 30" in result.err


def test_export_rebuilds_damaged_queue_from_complete_log(call: Call, tmp_path: Path) -> None:
    make_node(tmp_path)
    replace_bytes(tmp_path / "node-1.queue.db", b"pay-0007", b"pay-9007")
    result, jobs = export(call, tmp_path)
    assert (result.status, numbers(jobs)) == (0, [*range(30, 0, -1)])


def test_export_skips_and_reports_damaged_job(call: Call, tmp_path: Path) -> None:
    make_node(tmp_path, applied=20, compacted=10)
    replace_bytes(tmp_path / "node-1.queue.db", b"pay-0007", b"pay-9007")
    assert inspect(call, tmp_path, status=1)["queue_file"]["state"] == "damaged"
    result, jobs = export(call, tmp_path)
    assert (result.status, numbers(jobs)) == (1, [n for n in range(30, 0, -1) if n != 7])
    assert result.err.count("skipped job") == 1


def test_export_stops_applying_at_damaged_log_entry(call: Call, tmp_path: Path) -> None:
    raft_file = make_node(tmp_path, applied=20)
    with closing(sqlite3.connect(raft_file)) as connection, connection:
        connection.execute("UPDATE log SET command = replace(command, 'pay-0025', 'pay-9025')")
    result, jobs = export(call, tmp_path)
    assert (result.status, numbers(jobs)) == (1, [*range(24, 0, -1)])
    assert "log entry 25 does not match its checksum" in result.err


@pytest.mark.thorough
def test_export_finds_jobs_on_both_sides_of_zeroed_page(call: Call, tmp_path: Path) -> None:
    make_node(tmp_path, logged=500, applied=500, compacted=500)
    path = tmp_path / "node-1.queue.db"
    content = bytearray(path.read_bytes())
    pages = [start for start in range(0, len(content), 4096) if b"readydefaultnothing" in content[start : start + 4096]]
    start = pages[len(pages) // 2]
    content[start : start + 4096] = bytes(4096)
    path.write_bytes(content)
    result, jobs = export(call, tmp_path)
    assert {1, 500} <= set(numbers(jobs))
    assert len(jobs) + result.err.count("skipped job") == 500 > len(jobs)


@pytest.mark.thorough
@pytest.mark.sampled(2, others="lengthy")
@pytest.mark.parametrize("file", ["raft", "queue"])
@pytest.mark.parametrize("kept_bytes", [None, 0, 100, 3 * 4096])
def test_other_file_is_shown_if_one_is_missing_or_truncated(
    call: Call, tmp_path: Path, file: str, kept_bytes: int | None
) -> None:
    make_node(tmp_path)
    path = tmp_path / f"node-1.{file}.db"
    path.with_name(f"{path.name}-wal").unlink(missing_ok=True)
    if kept_bytes is None:
        path.unlink()
    else:
        path.write_bytes(path.read_bytes()[:kept_bytes])
    node = inspect(call, tmp_path, status=1)
    assert node[f"{file}_file"]["state"] == ("missing" if kept_bytes is None else "damaged")
    assert node["queue_file" if file == "raft" else "raft_file"]["state"] == "intact"
    assert (node["cluster_id"], len(node["members"])) == ("c0ffee", 3)
    assert len(export(call, tmp_path)[1]) == 30


def test_lost_write_ahead_log_is_reported(call: Call, tmp_path: Path) -> None:
    make_node(tmp_path, applied=20)
    (tmp_path / "node-1.raft.db-wal").unlink()
    assert "synced transaction" in inspect(call, tmp_path, status=1)["raft_file"]["problem"]


def test_repair_and_its_damaged_copy_are_shown_as_text(call: Call, tmp_path: Path) -> None:
    kept_in = repair.set_aside_files(make_node(tmp_path))
    (tmp_path / "node-1.repair.json").write_text(json.dumps({"stage": "set_aside", "cause": "bad\n\x1b[2J"}))
    node = inspect(call, tmp_path, status=1)
    assert (node["repair"]["stage"], node["damaged_copies"]) == ("set_aside", [str(kept_in)])
    assert r"at stage set_aside: bad\n\x1b[2J" in call("inspect", tmp_path).out
    assert len(export(call, kept_in)[1]) == 30
    assert f"try {kept_in}" in call("inspect", tmp_path / "damaged").err


def test_suspect_queue_that_awaits_a_snapshot_is_exported_as_incomplete(call: Call, tmp_path: Path) -> None:
    raft_file = make_node(tmp_path, compacted=10)
    replace_bytes(tmp_path / "node-1.queue.db", b"pay-0007", b"pay-9007")
    repair.open_and_repair(raft_file, identity_with()).close()
    result, jobs = export(call, tmp_path)
    assert (result.status, len(jobs)) == (1, 29)


def test_retired_node_is_shown_and_exported(call: Call, tmp_path: Path) -> None:
    with closing(node_files.open_files(make_node(tmp_path), identity_with())) as files:
        files.raft.mark_cluster_replaced("10.0.0.2:7401")
    assert "retired" in inspect(call, tmp_path)["notes"][0]
    assert len(export(call, tmp_path)[1]) == 30


def test_changed_addresses_are_shown(call: Call, tmp_path: Path) -> None:
    save_address_overrides(make_node(tmp_path), "c0ffee", AddressOverrides({1: ("::1", 7501)}, 1))
    assert inspect(call, tmp_path)["members"][0]["address"] == "[::1]:7501"


def test_running_node_is_named_and_not_verified(call: Call, tmp_path: Path) -> None:
    hold_lock = (
        "import sqlite3, sys; c = sqlite3.connect(sys.argv[1]); c.execute('PRAGMA locking_mode = EXCLUSIVE'); "
        "c.execute('BEGIN IMMEDIATE'); print(flush=True); sys.stdin.read()"
    )
    command = [sys.executable, "-c", hold_lock, str(make_node(tmp_path))]
    with subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE) as process:
        assert process.stdout is not None
        process.stdout.readline()
        node = inspect(call, tmp_path)
        assert (node["running"], node["raft_file"]["state"]) == (True, "not checked")
        assert "n1 is running: stop it, or use" in call("inspect", tmp_path, "--export").err


@pytest.mark.parametrize(
    ("arguments", "message"),
    [
        (["absent"], "cannot read the directory absent"),
        (["."], "contains no node's files: try data"),
        (["data/node-1.raft.db"], "is a file: name the directory"),
        (["data", "--id", "3"], "no files of n3, only of n1, n2"),
        (["data", "--export"], "select the node to export with --id"),
        (["--cluster", "127.0.0.1:7401"], "inspect reads files on this host"),
    ],
)
def test_mistake_is_explained(
    call: Call, tmp_path: Path, monkeypatch: pytest.MonkeyPatch, arguments: list[str], message: str
) -> None:
    (tmp_path / "data").mkdir()
    for id in (1, 2):
        (tmp_path / "data" / f"node-{id}.raft.db").touch()
    monkeypatch.chdir(tmp_path)
    result = call("inspect", *arguments)
    assert (result.status, message in result.err) == (2, True), result.err
