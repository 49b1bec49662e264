"""Tests that parsers handle mutated input quickly and raise only documented exceptions, with printable messages."""

import random
import time
from contextlib import suppress

import pytest

from glassraft.rpc.xmlrpc_faults import Fault
from glassraft.util import console
from tests.fuzz.mutations import mutate
from tests.fuzz.parsers import MAX_PARSE_S, PARSERS, Parser

MUTATIONS_PER_PARSER = 1_500


def find_problem(parser: Parser, data: bytes) -> str:
    """Describe how the parser mishandled `data`, or return an empty string if it behaved correctly."""
    started = time.thread_time()
    try:
        parser.run(data)
    except parser.expected_errors as error:
        if not console.escape_to_single_line(str(error)).isprintable():
            return f"its refusal cannot be printed: {error!r}"
    except Exception as error:
        return f"{type(error).__name__}: {error}"
    elapsed = time.thread_time() - started
    return f"took {elapsed:.1f} s" if elapsed > MAX_PARSE_S else ""


@pytest.mark.parametrize("name", PARSERS)
def test_valid_input_is_accepted(name: str) -> None:
    parser = PARSERS[name]
    for data in parser.corpus:
        with suppress(Fault):  # One of the valid replies carries a fault.
            parser.run(data)


@pytest.mark.thorough
@pytest.mark.parametrize("name", PARSERS)
def test_mutated_input_raises_only_expected_errors(name: str) -> None:
    rng = random.Random(name)
    for _ in range(MUTATIONS_PER_PARSER):
        data = mutate(PARSERS[name].corpus, rng)
        assert not (problem := find_problem(PARSERS[name], data)), f"{problem}\n{data!r}"
