"""Tests for the validation and encoding of commands, which ensure that any node can apply what is proposed."""

import gc
import json
import weakref
from collections.abc import Callable
from typing import Any

import pytest
from hypothesis import given
from hypothesis import strategies as st

from glassraft.errors import BadArgument
from glassraft.jobqueue import ids, validators
from glassraft.jobqueue.canonical_json import canonical
from glassraft.jobqueue.commands import commands, job_options

JOB = ids.format_job_id(ids.make_job_id(5, 0))
SESSION = "ab" * 16


def test_operation_and_timestamp_are_read_from_command_prefix() -> None:
    arguments = commands.check_submit_jobs_command([{"task": "primes"}])
    text = commands.encode_command("Submit", arguments, 1_700_000_000_123, SESSION, 7, 3)
    assert commands.parse_operation_name(text) == "Submit"
    assert commands.parse_timestamp_ms(text) == 1_700_000_000_123
    parsed = json.loads(text)
    assert list(parsed) == ["op", "t", "v", "s", "n", "low", "a"]
    assert (parsed["s"], parsed["n"], parsed["low"]) == (SESSION, 7, 3)


def test_noop_entry_has_timestamp() -> None:
    assert commands.parse_operation_name(commands.encode_noop(17)) == "Noop"
    assert commands.parse_timestamp_ms(commands.encode_noop(17)) == 17
    assert commands.parse_operation_name("") == ""
    assert commands.parse_timestamp_ms("") == 0


def test_encoded_job_omits_default_options() -> None:
    job = {"task": "t", "args": [2, {"b": 1, "a": None}], "kwargs": {}, "key": None}
    arguments = commands.check_submit_jobs_command([job])
    assert json.loads(arguments) == {"jobs": [{"args": '[2,{"b":1,"a":null}]', "task": "t"}]}


@pytest.mark.parametrize(
    ("job", "complaint"),
    [
        ("text", "a job must be an object"),
        ({}, "needs a task"),
        ({"task": ""}, "task must be 1 to 200 characters"),
        ({"task": "x" * 201}, "task must be 1 to 200 characters"),
        ({"task": "a\nb"}, "without control characters"),
        ({"task": "\ud800"}, "without control characters"),
        ({"task": 5}, "task must be a string"),
        ({"task": "t", "que": "x"}, "unknown job option 'que'; expected one of task, args"),
        ({"task": "t", "args": "abc"}, "args must be a list"),
        ({"task": "t", "args": [float("nan")]}, "args: not a JSON value"),
        ({"task": "t", "kwargs": [1]}, "kwargs must be an object"),
        ({"task": "t", "priority": 1_001}, "priority must be an integer from -1000 to 1000, not 1001"),
        ({"task": "t", "priority": True}, "priority must be an integer"),
        ({"task": "t", "priority": 1.5}, "priority must be an integer"),
        ({"task": "t", "delay_ms": -1}, "delay_ms must be an integer"),
        ({"task": "t", "delay_ms": 1, "at_ms": 1}, "delay_ms or at_ms, but not both"),
        ({"task": "t", "at_ms": 10**18}, "at_ms must be an integer"),
        ({"task": "t", "timeout_ms": 10}, "timeout_ms must be an integer from 1000"),
        ({"task": "t", "max_attempts": 0}, "max_attempts must be an integer from 1"),
        ({"task": "t", "lease_ms": 999}, "lease_ms must be an integer from 1000 to 3600000"),
        ({"task": "t", "backoff": 5}, "backoff must be an object"),
        ({"task": "t", "backoff": {"base": 5}}, "unknown backoff option 'base'; expected one of base_ms"),
        ({"task": "t", "backoff": {"factor": 999}}, "backoff.factor"),
        ({"task": "t", "backoff": {"delays_ms": []}}, "backoff.delays_ms must be a list of 1 to 100"),
        ({"task": "t", "backoff": {"delays_ms": [1] * 101}}, "backoff.delays_ms must be a list of 1 to 100"),
        ({"task": "t", "backoff": {"delays_ms": [1, -1]}}, "a delay in backoff.delays_ms must be an integer"),
        (
            {"task": "t", "backoff": {"delays_ms": [1], "base_ms": 1}},
            "backoff.delays_ms lists every delay and cannot be combined",
        ),
    ],
)
def test_invalid_job_error_names_the_field(job: Any, complaint: str) -> None:
    with pytest.raises(BadArgument, match=complaint):
        commands.check_submit_jobs_command([job])


def test_error_names_all_invalid_items() -> None:
    items = [{"task": "t"}, {"task": ""}, {"task": "t"}, {"task": "t", "priority": 5_000}]
    with pytest.raises(BadArgument, match=r"item 1: task .*; item 3: priority"):
        commands.check_submit_jobs_command(items)


class WeakrefableList(list[str]):
    """A list that supports weak references."""


@pytest.mark.parametrize("count", [1, 2])
def test_rejected_arguments_are_freed_without_garbage_collection(count: int) -> None:
    """The garbage collector is not enough: it rarely runs if a process allocates few but large objects."""
    arguments = WeakrefableList(["x" * 300_000])
    reference = weakref.ref(arguments)
    items: list[Any] = [{"task": "t", "args": arguments}] * count
    gc.disable()
    try:
        with pytest.raises(validators.TooLarge) as raised:
            commands.check_submit_jobs_command(items)
        del arguments, items, raised
        assert reference() is None
    finally:
        gc.enable()


@pytest.mark.sampled(3)
@pytest.mark.parametrize("size", [300_000, 2_000_000, 10 * 1024 * 1024])
def test_payload_error_reports_the_enforced_limit(size: int) -> None:
    large = ["x" * size]
    for allowed in (262_144, 1_000_000):
        limits = validators.SizeLimits(max_payload_bytes=allowed)
        for job in ({"args": large}, {"kwargs": {"a": large}}, {"on_dead": {"task": "t", "args": large}}):
            if size > allowed:
                with pytest.raises(validators.TooLarge, match=f"; the limit is {allowed:,}:"):
                    commands.check_submit_jobs_command([{"task": "t", **job}], limits)
            else:
                commands.check_submit_jobs_command([{"task": "t", **job}], limits)


def test_size_count_and_nesting_limits_are_enforced() -> None:
    with pytest.raises(validators.TooLarge, match=r"args is .* bytes of JSON; the limit is 262,144"):
        commands.check_submit_jobs_command([{"task": "t", "args": ["x" * 300_000]}])
    with pytest.raises(validators.TooLarge, match=r"the command is .* send fewer items"):
        commands.check_submit_jobs_command([{"task": "t", "args": ["x" * 200_000]}] * 50)
    with pytest.raises(BadArgument, match="1 to 1000 items, not 1001"):
        commands.check_submit_jobs_command([{"task": "t"}] * 1_001)
    with pytest.raises(BadArgument, match="1 to 1000 items, not 0"):
        commands.check_submit_jobs_command([])
    nested: object = 0
    for _ in range(65):
        nested = [nested]
    with pytest.raises(BadArgument, match="args: nested deeper than 64 levels"):
        commands.check_submit_jobs_command([{"task": "t", "args": nested}])
    with pytest.raises(validators.TooLarge, match="result is"):
        commands.check_complete_jobs_command([[JOB, 1, "x" * 300_000]])


@pytest.mark.parametrize(
    "wrong",
    [
        lambda: commands.check_claim_jobs_command("", ["default"], 1, 30_000),
        lambda: commands.check_claim_jobs_command("w", [], 1, 30_000),
        lambda: commands.check_claim_jobs_command("w", "default", 1, 30_000),
        lambda: commands.check_claim_jobs_command("w", ["a", 5], 1, 30_000),
        lambda: commands.check_claim_jobs_command("w", ["a"], 0, 30_000),
        lambda: commands.check_claim_jobs_command("w", ["a"], 1, 3_600_001),
        lambda: commands.check_extend_leases_command("w", [["a100"]], 30_000),
        lambda: commands.check_extend_leases_command("w", [["a100", 5, 1.5]], 30_000),
        lambda: commands.check_extend_leases_command("w", [["a100", 5, float("nan")]], 30_000),
        lambda: commands.check_extend_leases_command("w", [["a100", 5, None, 7]], 30_000),
        lambda: commands.check_complete_jobs_command([["a100", 0, 1]]),
        lambda: commands.check_complete_jobs_command([["nothing", 1, 1]]),
        lambda: commands.check_complete_jobs_command([["a100", True, 1]]),
        lambda: commands.check_complete_jobs_command("a100"),
        lambda: commands.check_complete_jobs_command([["a100", 1, 1, [{"task": "t"}] * 600]] * 2),
        lambda: commands.check_retry_jobs_command(["a100"], None, 1),  # type: ignore[arg-type]
        lambda: commands.check_fail_jobs_command([["a100", 1, "e", "t", 1]]),
        lambda: commands.check_fail_jobs_command([["a100", 1, None, "t", True]]),
        lambda: commands.check_release_jobs_command([["a100", 1, -1]]),
        lambda: commands.check_release_jobs_command([["a100", 1, 0, 5]]),
    ],
)
def test_invalid_command_arguments_are_rejected(wrong: Callable[[], str]) -> None:
    with pytest.raises(BadArgument):
        wrong()


def test_take_deduplicates_queue_names() -> None:
    assert json.loads(commands.check_claim_jobs_command("w", ["b", "a", "b"], 1, 1_000))["queues"] == ["b", "a"]


@pytest.mark.parametrize(
    ("session", "number", "low"),
    [
        ("short", 1, 1),
        (SESSION + "-59", 1, 1),
        (SESSION + "-86401", 1, 1),
        (SESSION, 0, 1),
        (SESSION, 1, 0),
        (SESSION, 1, 2),
        (SESSION, 65, 1),
        (5, 1, 1),
    ],
)
def test_invalid_session_is_rejected(session: Any, number: int, low: int) -> None:
    with pytest.raises(BadArgument):
        commands.validate_session_fields(session, number, low)


def test_valid_session_is_accepted() -> None:
    commands.validate_session_fields("", 0, 0)
    commands.validate_session_fields(SESSION, 64, 1)
    assert commands.validate_session_fields("AB" * 16, 1, 1) == "ab" * 16
    commands.validate_session_fields(SESSION + "-600", 10**9, 10**9)


def test_long_error_traceback_and_note_are_truncated() -> None:
    failure = commands.check_fail_jobs_command([[JOB, 1, "ä" * 5_000, "x" * 50_000 + "end", True]])
    [[_, _, error, traceback, _]] = json.loads(failure)["items"]
    assert error == "ä" * 1_024
    assert len(traceback) == 16 * 1_024
    assert traceback.endswith("end")
    progress = commands.check_extend_leases_command("w", [[JOB, 1, 0.5, "n" * 300]], 1_000)
    [[_, _, fraction, note]] = json.loads(progress)["items"]
    assert (fraction, note) == (500, "n" * 200)


@pytest.mark.thorough
@given(st.text(st.characters(), max_size=50), st.integers(1, 40))
def test_truncated_string_is_prefix_or_suffix_within_byte_limit(text: str, limit: int) -> None:
    clean = validators.replace_surrogates(text)
    assert clean.startswith(validators.keep_first_utf8_bytes(text, limit))
    assert clean.endswith(validators.keep_last_utf8_bytes(text, limit))
    for cut in (validators.keep_first_utf8_bytes(text, limit), validators.keep_last_utf8_bytes(text, limit)):
        assert len(cut.encode()) <= limit


arbitrary_values = st.recursive(
    st.none() | st.booleans() | st.integers() | st.floats() | st.text(st.characters()) | st.binary(),
    lambda inner: st.lists(inner) | st.dictionaries(st.text(max_size=3) | st.integers(), inner),
    max_leaves=8,
)


@pytest.mark.lengthy
@given(st.dictionaries(st.sampled_from(sorted(job_options.JOB_OPTION_VALIDATORS)), arbitrary_values))
def test_arbitrary_job_is_rejected_or_encoded_canonically(job: dict[str, Any]) -> None:
    try:
        arguments = commands.check_submit_jobs_command([job])
    except BadArgument:
        return
    assert canonical(json.loads(arguments)) == arguments
