"""Tests that typed tasks do not round NumPy's 64-bit integers, and convert other NumPy values as pydantic does."""

import csv
import dataclasses
import io
import sys
from collections import OrderedDict, deque
from collections.abc import Iterable, Iterator, Sequence
from ipaddress import IPv6Network
from types import MappingProxyType, SimpleNamespace
from typing import Annotated, Any, NamedTuple

import numpy as np
import pytest
from django.utils.functional import SimpleLazyObject
from pydantic import BaseModel, BeforeValidator, ConfigDict, Field, PlainSerializer, PlainValidator

from glassraft import BadArgument, JobQueue, task

pytestmark = pytest.mark.usefixtures("tasks_as_before")

IDS = [2**60, 2**60 + 1, 2**60 + 2]
ID = IDS[1]
ARRAY = np.array(IDS)
SCALAR = ARRAY[1]


class Order(BaseModel):
    id: int = Field(alias="orderId")


class Stream(BaseModel):
    ids: Iterable[int]


@dataclasses.dataclass(frozen=True, slots=True)
class Row:
    id: int


@dataclasses.dataclass
class Revalidated:
    __pydantic_config__ = ConfigDict(revalidate_instances="always")
    ids: list[int]


class Pair(NamedTuple):
    id: int
    name: str


class Cursor:
    def __iter__(self) -> Iterator[Any]:
        return iter(ARRAY)


def read_array(value: Any) -> Any:
    return np.array(value["items"], value["type"]) if isinstance(value, dict) else value.copy()


Array = Annotated[
    Any, PlainValidator(read_array), PlainSerializer(lambda array: {"type": array.dtype.name, "items": array.tolist()})
]


def encode(annotation: Any, value: Any) -> Any:
    def receive(value: Any) -> None: ...

    receive.__annotations__["value"] = annotation
    return task(typed=True)(receive).spec(value)["args"][0]


@pytest.mark.parametrize(
    ("annotation", "value", "stored"),
    [
        (int, SCALAR, ID),
        (int, -SCALAR, -ID),
        (int, np.int64(2**53 + 1), 2**53 + 1),
        (int, np.uint64(2**64 - 1), 2**64 - 1),
        (int, np.array(ID), ID),
        (int | float, SCALAR, ID),
        (list[int], list(ARRAY), IDS),
        (list[int], ARRAY, IDS),
        (list[int | float], ARRAY, IDS),
        (list[int], dict(enumerate(ARRAY)).values(), IDS),
        (list[list[int]], np.array([IDS]), [IDS]),
        (list[tuple[int, float]], np.array([(ID, 0.5)], "i8,f8"), [[ID, 0.5]]),
        (list[Annotated[int, PlainSerializer(str)]], ARRAY, list(map(str, IDS))),
        (Sequence[int], tuple(ARRAY), IDS),
        (deque[int], deque(ARRAY), IDS),
        (frozenset[int], frozenset([SCALAR]), [ID]),
        (dict[int, int], {each: each for each in ARRAY}, {str(each): each for each in IDS}),
        (dict[str, list[int]], MappingProxyType({"a": ARRAY}), {"a": IDS}),
        (OrderedDict[str, int], OrderedDict(a=SCALAR), {"a": ID}),
        (Order, {"orderId": SCALAR}, {"orderId": ID}),
        (Order, Order(orderId=1).model_copy(update={"id": SCALAR}), {"orderId": ID}),
        (Stream, {"ids": ARRAY}, {"ids": IDS}),
        (Row, Row(SCALAR), {"id": ID}),
        (Revalidated, Revalidated(list(ARRAY)), {"ids": IDS}),
        (tuple[str, list[int]], (str(ID), np.array([ID])), [str(ID), [ID]]),
        (Pair, Pair(SCALAR, "a"), [ID, "a"]),
        (tuple[IPv6Network, list[int]], (IPv6Network("::/0"), ARRAY), ["::/0", IDS]),
    ],
)
def test_integer_is_stored_exactly(annotation: Any, value: Any, stored: Any) -> None:
    before = repr(value)
    assert encode(annotation, value) == stored
    assert repr(value) == before


def test_set_keeps_integers_that_round_to_the_same_float() -> None:
    assert sorted(encode(set[int], ARRAY)) == IDS


def test_integers_from_generator_are_stored_exactly() -> None:
    assert encode(Iterable[Row], ({"id": each} for each in ARRAY)) == [{"id": each} for each in IDS]


def test_integers_are_stored_exactly_if_the_generator_first_imports_numpy(monkeypatch: pytest.MonkeyPatch) -> None:
    def read_rows() -> Iterator[dict[str, Any]]:
        sys.modules["numpy"] = np
        yield {"id": SCALAR}

    monkeypatch.delitem(sys.modules, "numpy")
    assert encode(Iterable[Row], read_rows()) == [{"id": ID}]


@pytest.mark.parametrize("value", [iter([ARRAY]), [ARRAY, iter(IDS)]])
def test_integers_from_iterators_are_stored_exactly(value: Any) -> None:
    assert encode(list[list[int]], value)[-1] == IDS


def test_iterable_that_may_be_exhausted_is_not_converted_a_second_time() -> None:
    with pytest.raises(BadArgument, match="may have been rounded: pass a list"):
        encode(list[list[int]], [Cursor()])
    with pytest.raises(BadArgument, match="valid integer"):
        encode(tuple[int, list[int]], (SCALAR, io.StringIO("1\nx\n")))


def test_reference_that_is_not_stored_may_form_a_cycle() -> None:
    class Node(BaseModel):
        parent: Any = Field(default=None, exclude=True)

    node = Node()
    node.parent = node
    assert encode(Node, node) == {}


def test_result_is_stored_exactly() -> None:
    @task(typed=True)
    def newest(ids: list[int]) -> int:
        result: int = np.array(ids).max()
        return result

    with JobQueue.inline() as queue:
        assert queue.submit(newest, IDS).result() == IDS[-1]


@pytest.mark.parametrize(
    ("annotation", "value", "stored"),
    [
        (int, np.int32(7), 7),
        (float, SCALAR, float(ID)),
        (list[float], ARRAY, [float(ID)] * 3),
        (list[list[float]], iter([ARRAY]), [[float(ID)] * 3]),
        (list[bool], np.array([True]), [True]),
        (Array, ARRAY.astype("uint64"), {"type": "uint64", "items": IDS}),
        (list[Array], iter([ARRAY]), [{"type": "int64", "items": IDS}]),
        (tuple[Array, int], (ARRAY, SCALAR), [{"type": "int64", "items": IDS}, ID]),
    ],
)
def test_other_conversions_are_left_to_pydantic(annotation: Any, value: Any, stored: Any) -> None:
    assert repr(encode(annotation, value)) == repr(stored)


def test_validator_sees_the_class_and_attributes_of_an_iterator() -> None:
    def read_header(rows: Any) -> Any:
        return rows.fieldnames if isinstance(rows, csv.DictReader) else rows

    @task(name="header of a reader", typed=True)
    def header(names: Annotated[list[str], BeforeValidator(read_header)]) -> list[str]:
        return names

    with JobQueue.inline() as inline:
        assert inline.submit(header, csv.DictReader(["a,b"])).result() == ["a", "b"]


class Customer(BaseModel):
    model_config = ConfigDict(from_attributes=True)
    id: int


def test_field_that_a_descriptor_would_load_is_not_read() -> None:
    @dataclasses.dataclass
    class MappedRow:
        id: int
        orders: list[int] = dataclasses.field(init=False)

    loads = []
    MappedRow.orders = property(loads.append)
    assert encode(Customer, MappedRow(SCALAR)) == {"id": ID}
    assert loads == []


class SubscriptableRecord(SimpleNamespace):
    def __getitem__(self, name: str) -> Any:
        return getattr(self, name)


@pytest.mark.parametrize("target", [SimpleNamespace(id=2**60), SubscriptableRecord(id=2**60), Order(orderId=2**60)])
def test_lazy_proxy_is_treated_like_its_target(target: Any) -> None:
    assert encode(Customer, SimpleLazyObject(lambda: target)) == {"id": 2**60}


class Account:
    def __init__(self, id: Any) -> None:
        self._id = id

    @property
    def id(self) -> Any:
        return self._id


FirstId = Annotated[int, BeforeValidator(lambda value: value.ids[0] if hasattr(value, "ids") else value)]


@pytest.mark.parametrize(
    ("annotation", "value"),
    [(Customer, SimpleNamespace(id=SCALAR)), (Customer, Account(SCALAR)), (FirstId, SimpleNamespace(ids=ARRAY[1:]))],
)
def test_integer_that_cannot_be_replaced_is_rejected(annotation: Any, value: Any) -> None:
    with pytest.raises(BadArgument, match=r"parameter 'value'.*would be rounded.*tolist"):
        encode(annotation, value)


def test_python_integer_that_looks_rounded_is_accepted() -> None:
    assert encode(Customer, Account(2**60)) == {"id": 2**60}
    assert encode(FirstId, SimpleNamespace(ids=[2**60])) == 2**60
