"""Tests of values that pydantic alone would change without an error: each arrives whole, or is rejected."""

import enum
from collections import Counter, OrderedDict, defaultdict, deque
from collections.abc import Generator, Iterable
from datetime import UTC, date, datetime, time
from decimal import Decimal
from pathlib import Path
from types import SimpleNamespace
from typing import Annotated, Any, NamedTuple
from zoneinfo import ZoneInfo

import pytest
from django.utils.datastructures import MultiValueDict
from django.utils.functional import SimpleLazyObject, lazystr
from pydantic import AfterValidator, BaseModel, BeforeValidator, SecretStr
from werkzeug.datastructures import CombinedMultiDict, ImmutableMultiDict
from werkzeug.local import LocalProxy

from glassraft import BadArgument
from tests.tasks.typed_codecs import make_codec, send_argument, send_result

pytestmark = pytest.mark.parametrize("send", [send_argument, send_result])


class Tier(enum.Enum):
    GOLD = 2


class Rank(enum.IntEnum):
    FIRST = 1


class Point(NamedTuple):
    x: int
    y: int


class Size(NamedTuple):
    width: int
    height: int


class Keys(BaseModel):
    items: Iterable[SecretStr]


class Mail(BaseModel):
    to: str


class Recipient(Mail, from_attributes=True): ...


class Stamp(BaseModel):
    price: Decimal
    at: datetime


BOXES = ImmutableMultiDict([("to", "one"), ("to", "two")])


@pytest.mark.parametrize(
    ("annotation", "make_value", "reason"),
    [
        (Generator[SecretStr], lambda: iter([SecretStr("swordfish")]), "at 0 is a SecretStr"),
        (Keys, lambda: Keys(items=[SecretStr("swordfish")]), "at items.0 is a SecretStr"),
        (list[Mail], lambda: ({"to": "a", "cc": "swordfish"} for _ in "a"), r"\['cc'\]"),
        (Stamp, lambda: {"price": Decimal(1), "at": 20261224}, "at at is a number"),
        (deque[int], lambda: deque([1], 3), "maxlen"),
        (defaultdict[str, int], lambda: defaultdict(lambda: 9), "default_factory"),
        (time, lambda: time(8, tzinfo=ZoneInfo("Europe/Berlin")), "time zone"),
        (Decimal | str, lambda: "007", "from str to Decimal.*one type"),
        (list[Path | str], lambda: ["a"], "at 0 would change from str"),
        (Point | Size, lambda: Size(1, 2), "from Size to Point"),
        (dict[int, str], lambda: {"1": "a", "01": "swordfish"}, "keys that become equal"),
        (dict[Tier, int], lambda: {Tier.GOLD: 1}, "JSON keys are strings, so use an IntEnum"),
        (dict[tuple[int, int], int], lambda: {(1, 2): 1}, "JSON keys are strings.*a list of pairs"),
        (dict, lambda: CombinedMultiDict([BOXES]), "several values"),
        (Mail, lambda: CombinedMultiDict([BOXES]), "several values"),
        (dict[str, str], lambda: BOXES, "several values"),
        (Any, lambda: LocalProxy(lambda: {"a": 1}), "from LocalProxy|cannot be converted"),
        (Any, lambda: LocalProxy(lambda: "en"), "from LocalProxy|cannot be converted"),
        (Any, lambda: BOXES, "several values"),
        (Any, lambda: [MultiValueDict({"to": ["one", "two"]})], "several values"),
    ],
)
def test_value_that_would_change_is_rejected_with_the_cause(send, annotation, make_value, reason):
    with pytest.raises(BadArgument, match=reason) as caught:
        send(make_codec(annotation), make_value())
    assert "swordfish" not in str(caught.value)


@pytest.mark.parametrize(
    ("annotation", "value", "expected"),
    [
        (deque[int], deque([1]), deque([1])),
        (defaultdict[str, list[int]], defaultdict(list, a=[1]), {"a": [1]}),
        (dict[str, int], defaultdict(lambda: 9, a=1), {"a": 1}),
        (Mail, CombinedMultiDict([ImmutableMultiDict({"to": "one"})]), Mail(to="one")),
        (dict, MultiValueDict({"to": ["one"]}), {"to": "one"}),
        (dict[str, int], LocalProxy(lambda: {"a": 1}), {"a": 1}),
        (dict[str, int], SimpleLazyObject(lambda: {"a": 1}), {"a": 1}),
        (Recipient, LocalProxy(lambda: SimpleNamespace(to="ada")), Recipient(to="ada")),
        (dict[str, int], Counter("aa"), {"a": 2}),
        (Any, OrderedDict(a=(1, 2)), {"a": [1, 2]}),
        (time, time(8, tzinfo=UTC), time(8, tzinfo=UTC)),
        (Decimal | str, "seven", "seven"),
        (Decimal | str, Decimal(7), Decimal(7)),
        (str | Decimal, "007", "007"),
        (date | int, "2026-01-02", date(2026, 1, 2)),
        (dict[Rank, int], {Rank.FIRST: 1}, {Rank.FIRST: 1}),
        (set[int], [1, 1, "2"], {1, 2}),
        (Annotated[str, BeforeValidator(str)], lazystr("Welcome"), "Welcome"),
        (Annotated[str, AfterValidator(str.lower)], "ADA", "ada"),
        (Annotated[dict[str, int], AfterValidator(lambda each: {"a": each["a"]})], {"a": 1, "b": 2}, {"a": 1}),
    ],
)
def test_value_that_loses_nothing_unasked_is_accepted(send, annotation, value, expected):
    assert send(make_codec(annotation), value) == expected


def test_items_of_a_generator_arrive(send):
    days = [date(2026, 1, 2), date(2026, 1, 3)]
    received = send(make_codec(Generator[date]), (each for each in days))
    assert [next(received), *received] == days
