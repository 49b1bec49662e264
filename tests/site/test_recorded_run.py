"""A recorded run or a script is opened from files as data of a bounded size."""

import base64
import gzip
import io
import json
import zipfile
from collections.abc import Mapping

import pytest

from glassraft.gui.event_sources.recorded_runs import pack_run_archive
from glassraft.gui.scenario_files import record_scenario
from glassraft.site.app import opened_files
from glassraft.site.app.places import ROOT
from tests.site.visitor import PAUSED_PLAYGROUND, visit


@pytest.fixture(scope="module")
def run_directory(tmp_path_factory):
    directory = tmp_path_factory.mktemp("run")
    record_scenario("cluster 3\ntimeout n2\npropose n2 a\nheartbeat n2", directory)
    return directory


@pytest.fixture
def event_files(run_directory):
    return {path.name: path.read_bytes() for path in sorted(run_directory.iterdir())}


def zipped(files: Mapping[str, bytes], method: int = zipfile.ZIP_DEFLATED) -> bytes:
    with zipfile.ZipFile(buffer := io.BytesIO(), "w", method) as archive:
        for name, data in files.items():
            archive.writestr(name, data)
    return buffer.getvalue()


def assert_opens(files: Mapping[str, bytes]) -> None:
    with visit("playground") as visitor:
        visitor.choose_files(files)
        assert (visitor.message, visitor.fragment, visitor.history_actions[-1]) == ("", "run", "push")
        assert "Send its files" in visitor.page.last("route")["link_problem"]
        for _ in range(2):  # The second time, the forward button has led here.
            visitor.page.run_frames(lambda: visitor.window.model.commit_index == 2)
            visitor.open("playground")
            visitor.open("run")


def test_event_files_open_even_among_other_files(event_files):
    assert_opens({"node-1.log": b"text", **event_files})


def test_compressed_event_files_open(event_files):
    assert_opens({f"{name}.gz": gzip.compress(data) for name, data in event_files.items()})


def test_archive_opens_without_running_its_program_or_writing_to_its_paths(event_files, tmp_path):
    members = {f"{tmp_path}/{name}": data for name, data in event_files.items()}
    assert_opens({"run.pyz": zipped({**members, "__main__.py": b"raise SystemExit"})})
    assert list(tmp_path.iterdir()) == []


@pytest.mark.thorough
def test_packed_run_opens(run_directory, tmp_path):
    pack_run_archive(run_directory, tmp_path / "run.pyz", ROOT)
    assert_opens({"run.pyz": (tmp_path / "run.pyz").read_bytes()})


def test_script_that_was_saved_in_a_playground_opens_there_again():
    with visit(PAUSED_PLAYGROUND) as visitor:
        visitor.press("1", "t", "f", "w")
        link, saved = visitor.fragment, visitor.page.last("download")
        visitor.open("playground=3")
        visitor.choose_files({saved["name"]: base64.b64decode(saved["base64"])})
        assert visitor.fragment == link


LARGE = b"\n" * 200_000


@pytest.mark.parametrize(
    ("files", "reason"),
    [
        ({"photo.png": b"\x89PNG"}, "it has no event files"),
        ({"notes.txt": b"Buy milk"}, "no `cluster` command"),
        ({"packed.txt": gzip.compress(b"cluster 3")}, "not a text file"),
        ({"empty.txt": b""}, "it is empty"),
        ({"huge.txt": b"cluster 50"}, "50 nodes, and the limit is 9. Try the desktop window"),
        ({"node-1.jsonl": b""}, "it has no readable events"),
        ({"node-1.jsonl": b"<html>"}, "it has no readable events"),
        ({"run.pyz": zipped({"node-1.jsonl": b"{}"})[:-30]}, "truncated or damaged"),
        ({"node-1.jsonl.gz": gzip.compress(b"{}")[:-9]}, "truncated or damaged"),
        ({"run.zip": zipped({"a/node-1.jsonl": b"", "b/node-1.jsonl": b""})}, "open one run at a time"),
        ({"run.zip": zipped({"node-1.jsonl": LARGE}, zipfile.ZIP_BZIP2)}, "not compressed with Deflate"),
        ({"run.pyz": zipped({"node-1.jsonl": LARGE})}, "MB of events"),
        ({"node-1.jsonl.gz": gzip.compress(LARGE)}, "MB of events"),
        ({"node-1.jsonl.gz": gzip.compress(gzip.compress(LARGE))}, "it has no readable events"),
        ({f"node-{id}.jsonl": LARGE[:60_000] for id in (1, 2)}, "MB of events"),
        ({f"node-{id}.jsonl": b"" for id in range(1, 17)}, "more than 15 nodes"),
        ({f"node-1.{age}.jsonl": b"" for age in range(201)}, "more than 200 event files"),
    ],
)
def test_bad_files_are_explained_and_the_window_stays(monkeypatch, files, reason):
    monkeypatch.setattr(opened_files, "MAX_RUN_BYTES", 100_000)
    with visit("playground") as visitor:
        visitor.choose_files(files)
        assert reason in visitor.message
        assert visitor.message.startswith(next(iter(files)))
        assert visitor.fragment == "playground"


def test_run_that_the_page_did_not_read_gets_the_desktop_command():
    with visit("playground") as visitor:
        visitor.page.send("run_files", names=["run.pyz"], problem="size")
        assert visitor.message.endswith("--logs RUN")


@pytest.mark.parametrize(
    ("fields", "reason", "view"),
    [
        ({"event": "role"}, "lacks the field 'role'", "playground"),
        ({"members": list(range(1, 5000))}, "more than 15 nodes", "landing"),
        ({"log": 7}, "has an invalid field 'log'", "playground"),
    ],
    ids=["missing", "members", "type"],
)
def test_events_that_cannot_be_shown_are_explained_once(event_files, fields, reason, view):
    events = [json.loads(line) for line in event_files["node-1.jsonl"].splitlines()]
    state = {key: value for key, value in events[-1].items() if key != "role" or "event" not in fields}
    with visit("playground") as visitor:
        visitor.choose_files({"node-1.jsonl": json.dumps(state | fields).encode()})
        visitor.page.run_frames(lambda: visitor.message)
        visitor.page.run_frames()
        assert reason in visitor.message
        assert (len(visitor.page.received("message")), visitor.page.last("route")["view"]) == (1, view)
