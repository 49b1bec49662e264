"""Tests that parsers take linear time and quote long text briefly.

Nothing is timed. Each input takes a moment in linear time, and exceeds the test timeout in quadratic time.
"""

from collections.abc import Callable
from contextlib import suppress

import pytest

from glassraft.cli.options import parse_integer
from glassraft.errors import BadArgument
from glassraft.jobqueue import canonical_json
from glassraft.jobqueue.stored_messages import reword_job_error, reword_message
from glassraft.jobqueue.time_parsing import parse_duration, parse_timestamp
from glassraft.jobqueue.validators import normalise_name
from glassraft.jobqueue.wording import format_argument_preview
from glassraft.learning.broken_rule_lessons import LESSON_HEADER_PATTERN, LESSON_TITLE_PATTERN
from glassraft.rpc import codec
from glassraft.simulation.scenario.released_wording import to_current_wording

LENGTH = 1_000_000


@pytest.mark.thorough
@pytest.mark.sampled(2, others="lengthy")
@pytest.mark.parametrize(
    ("parse", "start", "repeated"),
    [
        (reword_message, "", "1,"),
        (reword_job_error, "", "a job of batch "),
        (format_argument_preview, '"', '\\"'),
        (parse_duration, "", "1"),
        (parse_timestamp, "2030-12-24", " "),
        (normalise_name, "a", "\u0301\u0316"),
        (canonical_json.parse, "[]" * 200, '\\"'),
        (codec._read_double, "", "1"),
        (LESSON_TITLE_PATTERN.fullmatch, "If ", "a, "),
        (LESSON_HEADER_PATTERN.fullmatch, "", "a: b Breaks: "),
        (to_current_wording, "BROKEN a: n1 holds ", "a after one of term 1, another holds "),
    ],
)
def test_text_that_almost_matches_takes_linear_time(parse: Callable[[str], object], start: str, repeated: str) -> None:
    with suppress(BadArgument, codec.MalformedMessage):
        parse(start + repeated * (LENGTH // len(repeated)) + "!")


@pytest.mark.parametrize(
    "parse", [parse_duration, parse_timestamp, lambda text: parse_integer("n", text, is_size=True)]
)
def test_long_value_is_quoted_briefly(parse: Callable[[str], object]) -> None:
    with pytest.raises(BadArgument, match=r"^.{1,200}$"):
        parse("1" * 1_000 + "b")
