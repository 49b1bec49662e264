"""Tests for job IDs: they are short, sort like their numbers and tolerate common typing mistakes."""

import pytest
from hypothesis import given
from hypothesis import strategies as st

from glassraft.errors import BadArgument
from glassraft.jobqueue import ids

id_numbers = st.builds(ids.make_job_id, st.integers(1, ids.MAX_LOG_INDEX), st.integers(0, ids.IDS_PER_LOG_ENTRY - 1))


def test_id_string_is_short() -> None:
    assert ids.format_job_id(ids.make_job_id(1, 0)) == "a100"
    assert ids.format_job_id(ids.make_job_id(1234, 0)) == "c16j00"


@given(id_numbers)
def test_id_round_trips_through_string(number: int) -> None:
    assert ids.parse_job_id(ids.format_job_id(number)) == number


@given(st.sets(id_numbers | st.integers(ids.IDS_PER_LOG_ENTRY, 4 * ids.IDS_PER_LOG_ENTRY)))
def test_join_ids_equals_joining_individual_strings(jobs: set[int]) -> None:
    assert ids.join_ids(sorted(jobs), ", ") == ", ".join(map(ids.format_job_id, sorted(jobs)))


@given(id_numbers, id_numbers)
def test_id_strings_sort_in_numeric_order(one: int, other: int) -> None:
    assert (ids.format_job_id(one) < ids.format_job_id(other)) == (one < other)


@given(id_numbers)
def test_parsing_tolerates_case_whitespace_and_lookalike_characters(number: int) -> None:
    text = ids.format_job_id(number)
    typed = text[0] + text[1:].replace("0", "O").replace("1", "l")
    assert ids.parse_job_id(f" {typed.upper()} ") == number


@given(st.text())
def test_arbitrary_string_is_parsed_or_rejected(text: str) -> None:
    try:
        number = ids.parse_job_id(text)
    except BadArgument:
        return
    assert ids.parse_job_id(ids.format_job_id(number)) == number


@pytest.mark.parametrize("text", ["", "a", "a1", "a10u", "b100", "a000", "i100", "m" + "z" * 13, "1234"])
def test_malformed_id_is_rejected(text: str) -> None:
    with pytest.raises(BadArgument, match="not a job ID"):
        ids.parse_job_id(text)


def test_deferred_id_is_rejected_with_the_command_that_finds_its_job() -> None:
    deferred_id = "deferred-" + "3f" * 16
    with pytest.raises(BadArgument, match=f"`list --tag {deferred_id}`"):
        ids.parse_job_id(deferred_id)


def test_non_string_id_is_rejected() -> None:
    with pytest.raises(BadArgument):
        ids.parse_job_id(1024)  # type: ignore[arg-type]
