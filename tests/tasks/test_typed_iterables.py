"""Tests that a task can read an `Iterable` twice, as it can if it is called directly with a list."""

from collections.abc import Generator, Iterable
from dataclasses import dataclass
from operator import attrgetter, itemgetter
from typing import NamedTuple, NewType, TypedDict

import pydantic
import pytest

from tests.tasks.typed_codecs import make_codec, send_argument, send_result

type Maybe[T] = T | None
type Nested = int | Iterable[Nested]
type Stream = Generator[int]

Feed = NewType("Feed", Generator[int])


class Row[T](TypedDict):
    ids: T


@dataclass(frozen=True)
class Group:
    ids: Iterable[int]
    parent: Group | None = None


class Pair(NamedTuple):
    ids: Iterable[int]


class StreamRow(TypedDict):
    ids: "Stream"


class Model(pydantic.BaseModel):
    ids: Iterable[int]


class Series(pydantic.BaseModel, extra="allow"):
    __pydantic_extra__: dict[str, Iterable[int]]


@pydantic.dataclasses.dataclass
class ValidatedGroup:
    ids: Iterable[int]


@pytest.mark.parametrize("send", [send_argument, send_result])
@pytest.mark.parametrize(
    ("annotation", "value"),
    [
        (Iterable, [1, 2]),
        (Maybe[Iterable[int]], [1, 2]),
        (Nested, [1, [2, [3]]]),
        (Iterable[Iterable[int]], [[1, 2]]),
        (dict[str, Iterable[int]], {"ids": [1, 2]}),
        (tuple[str, Iterable[int]], ("ids", [1, 2])),
        (Row[Iterable[int]], {"ids": [1, 2]}),
        (Group, Group([1, 2], Group([3]))),
        (Pair, Pair([1, 2])),
    ],
)
def test_iterable_arrives_as_a_list_in_any_position(send, annotation, value):
    assert send(make_codec(annotation), value) == value


@pytest.mark.parametrize(
    ("annotation", "value", "select"),
    [
        (Generator[int], [1, 2], lambda received: received),
        (Feed, [1, 2], lambda received: received),
        (Maybe[Stream], [1, 2], lambda received: received),
        (Iterable[Generator[int]], [[1, 2]], itemgetter(0)),
        (StreamRow, {"ids": [1, 2]}, itemgetter("ids")),
        (Model, {"ids": [1, 2]}, attrgetter("ids")),
        (pydantic.RootModel[Iterable[int]], [1, 2], attrgetter("root")),
        (ValidatedGroup, {"ids": [1, 2]}, attrgetter("ids")),
    ],
)
def test_generator_or_field_that_pydantic_makes_lazy_arrives_as_an_iterator(annotation, value, select):
    received = select(send_argument(make_codec(annotation), value))
    assert (next(received), list(received)) == (1, [2])


def test_root_model_of_an_iterable_keeps_its_items():
    ids = pydantic.RootModel[Iterable[int]]
    assert list(send_argument(make_codec(ids), ids([1, 2])).root) == [1, 2]


@pytest.mark.parametrize("create", [Series, dict])
def test_extra_field_of_a_model_keeps_its_items(create):
    received = send_argument(make_codec(Series), create(ids=[1, 2]))
    assert received.model_dump(mode="json") == {"ids": [1, 2]}


def test_dataclass_that_delegates_to_a_model_leaves_that_model_unchanged():
    @dataclass
    class Wrapper:
        ids: Iterable[int]

        def __getattr__(self, name):
            return getattr(wrapped, name) if name == "__pydantic_extra__" else object.__getattribute__(self, name)

    wrapped = pydantic.create_model("Open", __config__={"extra": "allow"})(ids="theirs")
    assert send_argument(make_codec(Wrapper), Wrapper([1, 2])) == Wrapper([1, 2])
    assert wrapped.ids == "theirs"
