"""Tests that the event schema matches the documentation, and that validation reports events that violate it."""

import shutil
import subprocess

import pytest

from glassraft.events import EVENT_TYPES, validate_event
from glassraft.events.docgen import update_event_schema
from glassraft.events.types import (
    COMMON_EVENT_FIELDS,
    FIELD_VALIDATORS_BY_TYPE_NAME,
    FIELDS_BY_MESSAGE_KIND,
    find_malformed_field,
)
from tests.support.scripts import ROOT

VALID_EVENT = {
    "ts": 1.0, "mono": 2.0, "clock": 3, "node": 1, "seq": 4, "event": "commit", "term": 2,
    "index": 5, "was": 4,
}  # fmt: skip


def test_events_page_is_up_to_date():
    page = (ROOT / "docs" / "events.md").read_text(encoding="utf-8")
    assert page == update_event_schema(page), "run: python -m glassraft.events.docgen docs/events.md"


def test_page_without_table_markers_is_rejected():
    with pytest.raises(ValueError, match="no line"):
        update_event_schema("# Events\n")


def test_fields_have_known_types_and_do_not_shadow_common_fields():
    for fields in [
        COMMON_EVENT_FIELDS,
        *FIELDS_BY_MESSAGE_KIND.values(),
        *(each.fields for each in EVENT_TYPES.values()),
    ]:
        assert all(field.type in FIELD_VALIDATORS_BY_TYPE_NAME and field.help for field in fields.values())
    for each in EVENT_TYPES.values():
        assert not set(each.fields) & set(COMMON_EVENT_FIELDS)


def test_valid_event_has_no_problems():
    assert validate_event(VALID_EVENT) == []
    assert validate_event({**VALID_EVENT, "why": "commit_index_by_majority", "holders": [1, 2]}) == []


@pytest.mark.parametrize(
    ("change", "problem"),
    [
        ({"index": "5"}, "commit: index is '5', not an integer"),
        ({"index": True}, "commit: index is True, not an integer"),
        ({"colour": 1}, "commit: unknown field 'colour'"),
        ({"event": "comit"}, "unknown event 'comit'"),
        ({"holders": [1, "2"]}, "commit: holders is [1, '2'], not a list of node IDs"),
        ({"term": None}, "term is None, not an integer"),
    ],
)
def test_invalid_event_is_reported_with_reason(change, problem):
    assert problem in validate_event({**VALID_EVENT, **change})


def test_missing_field_is_reported():
    event = {name: value for name, value in VALID_EVENT.items() if name != "was"}
    assert validate_event(event) == ["commit: was is missing"]


def test_send_event_is_validated_against_fields_of_message_kind():
    send = {**VALID_EVENT, "event": "send", "to": 2, "kind": "RequestVote", "id": "n1-1", "last": [1, 5]}
    del send["index"], send["was"]
    assert validate_event(send) == []
    assert validate_event({**send, "last": 5}) == ["send: last is 5, not [term, index] of an entry"]


def readme_one_liner(tool: str) -> str:
    """Return the command from logs/README.md that needs only `tool` and the event files."""
    lines = (ROOT / "logs" / "README.md").read_text(encoding="utf-8").splitlines()
    commands = [line.strip() for line in lines if line.startswith("    ")]
    wanted = {"jq": "| jq ", "python": "python -c "}[tool]
    (found,) = [command for command in commands if wanted in command]
    return found


@pytest.mark.parametrize(
    ("tool", "expected"),
    [
        ("jq", "n1  term 1  follower -> candidate  election_timeout_elapsed"),
        ("python", "n1 {'append': 1, 'role': 2, 'state': 1, 'term': 1, 'vote': 1, 'votes': 1}"),
    ],
)
def test_one_liners_in_logs_readme_work(make_node, tool, expected):
    if not shutil.which(tool) or not shutil.which("sh"):
        pytest.skip(f"{tool} or sh is not installed")
    node = make_node()
    node.campaign()
    node.win()
    node.writer.close()
    result = subprocess.run(
        ["sh", "-c", readme_one_liner(tool)], cwd=node.path.parent, capture_output=True, text=True, timeout=30
    )
    assert expected in result.stdout, result.stderr


def test_required_field_may_be_absent_from_a_recorded_run_only_if_readers_have_a_default() -> None:
    event = {"ts": 1.0, "clock": 1, "node": 1, "seq": 1, "event": "votes", "term": 1, "granted": [1]}
    assert "votes: refused is missing" in validate_event(event)
    assert find_malformed_field(event) == "needed"
    assert find_malformed_field(event | {"needed": 2}) is None
