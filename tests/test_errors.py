"""Tests of the public exceptions: their messages, and that they can be pickled, as `multiprocessing` requires."""

import pickle

import pytest

from glassraft import Fault, GlassraftError, JobFailed, PartlySubmitted


def test_items_are_counted_from_the_first_that_was_to_be_submitted() -> None:
    refused = Fault.named("bad_argument", "item 234: priority is 9999; item 240: no task")
    told = str(PartlySubmitted(["a100"] * 1_000, 1_500, refused))
    assert told == "1000 of 1500 jobs were submitted, then: item 1234: priority is 9999; item 1240: no task"


@pytest.mark.parametrize(
    "error",
    [
        Fault.named("full", "no room", {"queue": "q"}),
        JobFailed("a100", "dead", "no"),
        PartlySubmitted(["a100"], 2, Fault.named("full", "no room")),
    ],
    ids=lambda error: type(error).__name__,
)
def test_an_error_can_be_pickled(error: GlassraftError) -> None:
    again = pickle.loads(pickle.dumps(error))
    assert (type(again), str(again)) == (type(error), str(error))
    assert {name: str(value) for name, value in vars(again).items()} == {
        name: str(value) for name, value in vars(error).items()
    }
