"""Events are read as typed records, and only the code that stores or decodes them knows their keys."""

import ast
import re
import subprocess
import sys
from types import MappingProxyType

import pytest

from glassraft.events import EVENT_TYPES, EventRecord, Fold, decode_event, records
from glassraft.events.field_types import AppendedEntry, LogPosition
from glassraft.events.types import COMMON_EVENT_FIELDS, FIELDS_BY_MESSAGE_KIND
from tests.support.scripts import ROOT

CONSUMERS = ("events", "explain", "gui", "learning", "narration", "playground", "site/app")

STORAGE_AND_DECODER = (
    "decoder field_types heartbeat_filter job_changes launcher_log merge reader records rotating_log_files tail types"
)

PERMITTED_LOOKUPS = {
    ("node_log.py", "fields"),  # A node's hot path skips routine events without decoding them.
    ("replay.py", "event"),  # The public `Fold.apply` accepts a dictionary.
    ("job_name_mapping.py", "note.fields"),  # These belong to the Raft core's trace, not to the event log.
    ("slow_submitter.py", "reply"),  # This is the response to an RPC.
    ("live_cluster.py", "state"),  # So is this.
    ("job_details.py", "event"),  # This is a row of a job's history.
    ("handlers.py", "each.__annotations__"),
}

UNDECODED_EVENT_PATTERN = re.compile(r"event|fields|vars\(|__dict__")

FIELD_NAMES = set(COMMON_EVENT_FIELDS).union(
    *(each.fields for each in EVENT_TYPES.values()), *FIELDS_BY_MESSAGE_KIND.values()
)


def find_lookups(source):
    """Yield each expression in which the source looks up the name of an event's field."""
    for node in ast.walk(ast.parse(source)):
        match node:
            case (
                ast.Subscript(value=owner, slice=ast.Constant(key), ctx=ast.Load())
                | ast.Call(func=ast.Attribute(value=owner, attr="get"), args=[ast.Constant(key), *_])
                | ast.Call(func=ast.Name("itemgetter") as owner, args=[ast.Constant(key), *_])
                | ast.Call(func=ast.Name("getattr"), args=[owner, ast.Constant(key), *_])
            ) if key in FIELD_NAMES:
                is_event = key in COMMON_EVENT_FIELDS or UNDECODED_EVENT_PATTERN.search(ast.unparse(owner))
                if is_event:
                    yield ast.unparse(owner)


def test_lookups_by_string_key_are_found():
    assert list(find_lookups('a["term"]; vars(b).get("why"); c.fields["count"]; d.term')) == [
        "a",
        "vars(b)",
        "c.fields",
    ]


@pytest.mark.lengthy
def test_no_consumer_reads_an_event_by_string_key():
    package = ROOT / "glassraft"
    exempt = {package / "events" / f"{name}.py" for name in STORAGE_AND_DECODER.split()}
    files = {file for name in CONSUMERS for file in (package / name).rglob("*.py")} - exempt
    found = {(file.name, owner) for file in files for owner in find_lookups(file.read_text("utf-8"))}
    assert found == PERMITTED_LOOKUPS


@pytest.mark.lengthy
def test_type_checker_rejects_a_string_key_and_a_field_of_another_type(tmp_path):
    pytest.importorskip("mypy")
    program = """from glassraft.events import records
def read(event: records.Commit) -> None:
    event.index
    event.candidate
    event["index"]
"""
    command = [sys.executable, "-m", "mypy", "--config-file=", f"--cache-dir={tmp_path}", "--follow-imports=silent"]
    output = subprocess.run([*command, "-c", program], cwd=ROOT, capture_output=True, text=True).stdout
    assert '"Commit" has no attribute "candidate"' in output
    assert '"Commit" is not indexable' in output
    assert "Found 2 errors" in output


def test_rows_and_renamed_fields_are_decoded():
    append = decode_event({"event": "append", "entries": [[4, 2, "noop", "Noop"]]})
    assert append.noop == AppendedEntry(log_index=4, term=2, kind="noop", operation="Noop")
    receive = decode_event({"event": "receive", "from": 3, "term": 5, "kind": "RequestVote", "last": [2, 4]})
    assert (receive.sender, receive.message_term, receive.message.pre_vote) == (3, 5, False)
    assert receive.message.last == LogPosition(term=2, log_index=4)


def test_unknown_types_and_fields_are_tolerated():
    assert type(decode_event({"event": "eclipse"})) is EventRecord
    assert decode_event({"event": "send", "kind": "Gossip", "message": 1}).message.count == 0
    assert isinstance(decode_event({"event": "commit", "colour": "blue"}), records.Commit)


def test_public_replay_needs_only_the_fields_that_change_the_state():
    fold = Fold()
    fold.apply({"event": "state", "node": 1, "term": 2, "leader_id": 3})
    event = {"event": "role", "node": 1, "role": "follower"}
    fold.apply(MappingProxyType(event))
    assert (fold.nodes[1].term, fold.nodes[1].leader_id) == (2, 3)
    with pytest.raises(KeyError, match="index"):
        fold.apply({"event": "commit", "node": 1})


def test_constructor_stores_a_renamed_field_under_its_name_in_the_file():
    truncate = records.Truncate(first=1, last=2)
    assert (truncate.first, vars(truncate)) == (1, {"from": 1, "last": 2})
    assert vars(records.AppliedRange(first=1)) == {"first": 1}
