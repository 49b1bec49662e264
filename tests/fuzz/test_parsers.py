"""Tests that parsers handle mutated input quickly and raise only documented exceptions, with printable messages."""

import random
import time
from contextlib import suppress

import pytest

from glassraft.rpc.faults import Fault
from glassraft.util import console
from tests.fuzz.mutations import spoilt
from tests.fuzz.parsers import MOST_S, PARSERS, Parser

TRIES = 1_500


def fault_of(parser: Parser, data: bytes) -> str:
    """Describe how the parser mishandled `data`, or return an empty string if it behaved correctly."""
    began = time.thread_time()
    try:
        parser.run(data)
    except parser.refusals as error:
        if not console.escape_line(str(error)).isprintable():
            return f"its refusal cannot be printed: {error!r}"
    except Exception as error:
        return f"{type(error).__name__}: {error}"
    took = time.thread_time() - began
    return f"took {took:.1f} s" if took > MOST_S else ""


@pytest.mark.parametrize("name", PARSERS)
def test_what_is_well_formed_is_taken(name: str) -> None:
    parser = PARSERS[name]
    for data in parser.corpus:
        with suppress(Fault):  # One of the valid replies carries a fault.
            parser.run(data)


@pytest.mark.parametrize("name", PARSERS)
def test_what_is_spoilt_is_refused_in_words(name: str) -> None:
    chance = random.Random(name)
    for _ in range(TRIES):
        data = spoilt(PARSERS[name].corpus, chance)
        assert not (fault := fault_of(PARSERS[name], data)), f"{fault}\n{data!r}"
