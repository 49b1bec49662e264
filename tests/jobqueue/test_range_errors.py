"""A range error for a duration adds the range in the units that a user can type."""

import re

import pytest

from glassraft.errors import BadArgument
from glassraft.jobqueue.commands.job_options import JOB_OPTION_VALIDATORS
from glassraft.jobqueue.time_parsing import parse_duration


def read_error(option, value):
    with pytest.raises(BadArgument) as caught:
        JOB_OPTION_VALIDATORS[option](value)
    return str(caught.value)


def test_message_is_kept_and_followed_by_the_range_with_units():
    assert read_error("retention_ms", 500_000) == (
        "retention_ms must be an integer from 600000 to 315360000000, not 500000 (the range is 10min to 3650d)"
    )


@pytest.mark.parametrize("option", ["delay_ms", "lease_ms", "retention_ms", "start_within_ms", "timeout_ms"])
def test_stated_bounds_parse_to_the_real_ones(option):
    match = re.search(r"from (\d+) to (\d+), not -1 \(the range is (\S+) to (\S+)\)$", read_error(option, -1))
    assert [round(1000 * parse_duration(text)) for text in match.group(3, 4)] == [int(match[1]), int(match[2])]


@pytest.mark.parametrize("option", ["at_ms", "max_attempts"])
def test_timestamp_or_count_gets_no_units(option):
    assert read_error(option, -1).endswith("not -1")
