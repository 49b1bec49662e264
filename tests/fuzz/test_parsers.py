"""Tests that parsers handle mutated input quickly and raise only documented exceptions, with printable messages."""

import random
from contextlib import suppress

import pytest

from glassraft.rpc.xmlrpc_faults import Fault
from tests.fuzz.mutations import mutate
from tests.fuzz.parsers import PARSERS
from tests.fuzz.problems import find_problem

MUTATIONS_PER_PARSER = 1_500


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
