"""Hypothesis strategies for nested annotations and for values of them.

Each strategy has two ranges. The ordinary one has unambiguous annotations and values of exactly those types. The other
adds annotations and values that JSON or pydantic may change.

A value is drawn as a recipe, from which `build` makes any number of equal copies, even of a generator.
"""

import base64
import dataclasses
import enum
import random
from collections import defaultdict, deque
from collections.abc import Callable, Generator, Iterable
from datetime import UTC, date, datetime, time, timedelta, timezone
from decimal import Decimal
from functools import cache, partial
from pathlib import Path
from typing import Annotated, Any, Literal, NamedTuple, Optional, Union
from uuid import UUID
from zoneinfo import ZoneInfo

import numpy
import pydantic
from hypothesis import strategies as st
from pydantic import Base64Bytes, BaseModel, ConfigDict, Field, SecretStr, create_model
from typing_extensions import TypedDict

FIELDS_THAT_ARE_ALWAYS_STORED = frozenset({"random_id", "tag"})
"""The generated fields whose values a worker could not supply, so that they may arrive as set."""

_ID_SOURCE = random.Random()


class Call:
    """The recipe for a function's result. Its arguments may contain further recipes."""

    def __init__(self, function: Callable[..., Any], *args: Any) -> None:
        self.function = function
        self.args = args

    def __repr__(self) -> str:
        return f"{self.function.__name__}({', '.join(map(repr, self.args))})"


class Kind(NamedTuple):
    """An annotation, and the recipes for its values."""

    annotation: Any
    recipes: st.SearchStrategy[Any]
    is_converted: bool = False
    """Whether a value, or a part of it, may arrive as another type. In a union, no member would be the right one."""


def build(recipe: Any) -> Any:
    """Return a new value. Its random IDs are the same in each copy, but differ from those that a worker would draw."""
    _ID_SOURCE.seed(0)
    return _evaluate(recipe)


def _evaluate(recipe: Any) -> Any:
    if isinstance(recipe, Call):
        return recipe.function(*map(_evaluate, recipe.args))
    if type(recipe) in (list, tuple):
        return type(recipe)(map(_evaluate, recipe))
    if type(recipe) is dict:
        return {key: _evaluate(each) for key, each in recipe.items()}
    return recipe


def _calls(function: Callable[..., Any], *args: st.SearchStrategy[Any]) -> st.SearchStrategy[Call]:
    return st.builds(Call, st.just(function), *args)


def instantiate(cls: type, fields: dict[str, Any]) -> Any:
    return cls(**fields)


def generate(items: list[Any]) -> Generator[Any]:
    yield from items


def make_random_id() -> UUID:
    return UUID(int=_ID_SOURCE.getrandbits(128))


def return_nine() -> int:
    return 9


# Scalars


class Colour(enum.Enum):
    RED = "red"
    SEVEN = "7"


class Level(enum.Enum):
    LOW = 1
    HIGH = 7


class Priority(enum.IntEnum):
    LOW = 1
    HIGH = 7


class Plan(enum.StrEnum):
    RED = "red"
    FREE = "free"


class Attachment(BaseModel):
    data: Base64Bytes


_BERLIN = ZoneInfo("Europe/Berlin")
_OFFSETS = st.sampled_from([None, UTC, timezone(timedelta(hours=-3, minutes=-30))])
_LOOKALIKES = ["007", "7", "1.10", "true", "null", "red", "2030-01-01", "08:00:00", "P1D", "test", str(UUID(int=7))]
_TEXTS = st.sampled_from(_LOOKALIKES) | st.text('a1 ."\\\n\0é😀', max_size=4)
_INTEGERS = st.integers(-9, 9) | st.sampled_from([2**53 + 1, -(2**63) - 1, 10**30 + 1, 20300101])
_FLOATS = st.sampled_from([1.0, -0.0, 0.1, 1e22]) | st.floats(allow_nan=False, allow_infinity=False)
_DECIMALS = st.sampled_from(["7", "1.10", "-0.00", "1E+3", "0.1234567890123456789012345678901234"]).map(Decimal)
_JSON_SCALARS = st.one_of(_TEXTS, _INTEGERS, _FLOATS, st.booleans(), st.none())
_JSON = st.one_of(
    _JSON_SCALARS, st.lists(_JSON_SCALARS, max_size=2), st.dictionaries(_TEXTS, _JSON_SCALARS, max_size=2)
)
_LARGE_NUMPY_INTEGERS = st.sampled_from([numpy.int64(2**60 + 1), numpy.int64(-(2**53) - 1), numpy.uint64(2**64 - 1)])

_ORDINARY_KEYS = [
    Kind(str, _TEXTS),
    Kind(int, _INTEGERS),
    Kind(date, st.dates()),
    Kind(UUID, st.integers(0, 2**128 - 1).map(lambda number: UUID(int=number))),
    *(Kind(each, st.sampled_from(each)) for each in (Colour, Priority, Plan)),
]
_ORDINARY_SCALARS = [
    *_ORDINARY_KEYS,
    Kind(bool, st.booleans()),
    Kind(float, _FLOATS),
    Kind(Decimal, _DECIMALS),
    Kind(datetime, st.datetimes(datetime(1900, 1, 1), datetime(2200, 1, 1), timezones=_OFFSETS | st.just(_BERLIN))),
    Kind(time, st.times(timezones=_OFFSETS)),
    Kind(timedelta, st.timedeltas(timedelta(days=-10_000), timedelta(days=10_000))),
    Kind(Path, st.sampled_from([".", "7", "a/b.txt", "../é"]).map(Path)),
    Kind(bytes, _TEXTS.map(str.encode)),
    Kind(Level, st.sampled_from(Level)),
    Kind(Literal["red", "7", 1], st.sampled_from(["red", "7", 1])),
    Kind(int | str, _INTEGERS | _TEXTS),
]
_FRAGILE_SCALARS = [
    Kind(float, st.sampled_from([float("nan"), float("inf")])),
    Kind(datetime, st.datetimes(timezones=st.sampled_from([_BERLIN, timezone(timedelta(seconds=3208))]))),
    Kind(time, st.times(timezones=st.sampled_from([_BERLIN, timezone(timedelta(seconds=3208))]))),
    Kind(timedelta, st.sampled_from([timedelta.min, timedelta.max])),
    Kind(bytes, st.binary(max_size=4)),
    Kind(Base64Bytes, st.sampled_from([b"test", b"dGVzdA==", b"some, data!", b"\xff", b""])),
    Kind(SecretStr, _TEXTS.map(SecretStr)),
    Kind(Literal[Level.LOW, Plan.RED], st.sampled_from([Level.LOW, Plan.RED])),
    Kind(Decimal | str, _TEXTS | _DECIMALS),
    Kind(int, _LARGE_NUMPY_INTEGERS | st.just(numpy.int8(7)), is_converted=True),
    Kind(int | float, _LARGE_NUMPY_INTEGERS, is_converted=True),
]


def _scalars(is_ordinary: bool) -> st.SearchStrategy[Kind]:
    ordinary = st.sampled_from(_ORDINARY_SCALARS)
    return ordinary if is_ordinary else ordinary | st.sampled_from(_FRAGILE_SCALARS)


@cache
def _leaves(is_ordinary: bool) -> st.SearchStrategy[Kind]:
    encoded_data = st.fixed_dictionaries({"data": st.binary(max_size=4).map(base64.b64encode)})
    others = [Kind(Any, _JSON), Kind(Attachment, _calls(instantiate, st.just(Attachment), encoded_data))]
    return _scalars(is_ordinary) | st.sampled_from(others)


# Collections and unions


def _items(kind: Kind) -> st.SearchStrategy[list[Any]]:
    return st.lists(kind.recipes, min_size=1, max_size=2) | st.just([])


def _combine(annotation: Any, recipes: st.SearchStrategy[Any], *parts: Kind) -> Kind:
    return Kind(annotation, recipes, any(part.is_converted for part in parts))


def _list_of(item: Kind) -> Kind:
    return _combine(list[item.annotation], _items(item), item)


def _collection_of(collection: type, item: Kind) -> Kind:
    annotation = tuple[item.annotation, ...] if collection is tuple else collection[item.annotation]
    return _combine(annotation, _calls(collection, _items(item)), item)


def _pair_of(first: Kind, second: Kind) -> Kind:
    return _combine(tuple[first.annotation, second.annotation], st.tuples(first.recipes, second.recipes), first, second)


def _bounded_deque_of(item: Kind) -> Kind:
    return _combine(deque[item.annotation], _calls(deque, _items(item), st.just(3)), item)


def _dict_of(key: Kind, item: Kind) -> Kind:
    annotation = dict[key.annotation, item.annotation]
    return _combine(annotation, _calls(dict, _items(_pair_of(key, item))), key, item)


def _defaultdict_of(key: Kind, item: Kind, factory: Callable[[], Any] | None) -> Kind:
    lists = _list_of(item)
    recipes = _calls(defaultdict, st.just(factory), _items(_pair_of(key, lists)))
    return _combine(defaultdict[key.annotation, lists.annotation], recipes, key, item)


def _iterable_of(item: Kind) -> Kind:
    return Kind(Iterable[item.annotation], _items(item) | _calls(generate, _items(item)), is_converted=True)


def _generator_of(item: Kind) -> Kind:
    return Kind(Generator[item.annotation], _calls(generate, _items(item)), is_converted=True)


def _optional(kind: Kind) -> Kind:
    return _combine(Optional[kind.annotation], kind.recipes | st.none(), kind)  # noqa: UP045 - not all support `|`


def _union_of(first: Kind, second: Kind) -> Kind:
    if first.is_converted or second.is_converted:
        return first
    return Kind(Union[first.annotation, second.annotation], first.recipes | second.recipes)  # noqa: UP007


def _unannotated(kind: Kind) -> Kind:
    return kind._replace(annotation=Any)


# Classes


def _named_tuple_of(first: Kind, second: Kind) -> Kind:
    cls = NamedTuple("Pair", [("first", first.annotation), ("second", second.annotation)])  # noqa: UP014
    return _combine(cls, _calls(cls, first.recipes, second.recipes), first, second)


def _typed_dict_of(first: Kind, second: Kind, is_total: bool, has_undeclared_key: bool) -> Kind:
    cls = TypedDict("Entry", {"first": first.annotation, "second": second.annotation}, total=is_total)  # noqa: UP013
    declared = {"first": first.recipes, "second": second.recipes}
    undeclared = {"undeclared": _INTEGERS} if has_undeclared_key else {}
    required, optional = (declared, {}) if is_total else ({}, declared)
    return _combine(cls, st.fixed_dictionaries(required | undeclared, optional=optional), first, second)


def _dataclass_of(first: Kind, second: Kind, is_validated: bool) -> Kind:
    second = _optional(second)
    fields = [
        ("first", first.annotation),
        ("second", second.annotation, dataclasses.field(default=None)),
        ("random_id", UUID, dataclasses.field(default_factory=make_random_id)),
    ]
    cls = dataclasses.make_dataclass("Record", fields)
    if is_validated:
        cls = pydantic.dataclasses.dataclass(cls)
    arguments = st.fixed_dictionaries({"first": first.recipes}, optional={"second": second.recipes})
    return _combine(cls, _calls(instantiate, st.just(cls), arguments), first, second)


class Model(NamedTuple):
    """A generated model, and the recipes for the dictionaries of its constructor's arguments."""

    cls: type[BaseModel]
    arguments: st.SearchStrategy[dict[str, Any]]
    is_converted: bool

    def to_kind(self) -> Kind:
        return Kind(self.cls, _calls(instantiate, st.just(self.cls), self.arguments), self.is_converted)


@st.composite
def models(
    draw: st.DrawFn, parts: st.SearchStrategy[Kind], is_ordinary: bool, may_have_random_id: bool = True
) -> Model:
    """Draw a model with a required field, a field with a default, and any setting for undeclared keys."""
    first = draw(parts)
    two_aliases = [] if is_ordinary else [{"validation_alias": "in", "serialization_alias": "out"}]
    first_field = Field(**draw(st.sampled_from([{}, {"alias": "First"}, *two_aliases])))
    second, second_field = draw(_fields_with_default(parts))
    fields = {"first": (first.annotation, first_field), "second": (second.annotation, second_field)}
    if may_have_random_id and draw(st.booleans()):
        fields["random_id"] = (UUID, Field(default_factory=make_random_id))
    config = draw(st.sampled_from([ConfigDict(), *(ConfigDict(extra=each) for each in ("allow", "ignore", "forbid"))]))
    optional = {"second": second.recipes}
    if config.get("extra") in ("allow", "ignore"):
        optional["undeclared"] = _JSON
    arguments = st.fixed_dictionaries({first_field.validation_alias or "first": first.recipes}, optional=optional)
    return Model(
        create_model("Form", __config__=config, **fields), arguments, first.is_converted or second.is_converted
    )


@st.composite
def _fields_with_default(draw: st.DrawFn, parts: st.SearchStrategy[Kind]) -> tuple[Kind, Any]:
    match draw(st.sampled_from(["none", "factory", "constant"])):
        case "none":
            return _optional(draw(parts)), Field(default=None)
        case "factory":
            return _list_of(draw(parts)), Field(default_factory=list)
        case _:
            kind = draw(st.sampled_from(_ORDINARY_SCALARS))
            default = draw(kind.recipes)
            return kind._replace(recipes=kind.recipes | st.just(default)), Field(default=default)


def _subclass_of(model: Model) -> Kind:
    subclass = create_model("LongerForm", __base__=model.cls, third=(int, 3))
    return model._replace(cls=subclass).to_kind()._replace(annotation=model.cls)


def _tagged_union_of(model: Model, has_discriminator: bool) -> Kind:
    """Return a union of two models that differ only in their tags, which the values may leave unset."""
    cat, dog = (create_model(tag, __base__=model.cls, tag=(Literal[tag], tag)) for tag in ("Cat", "Dog"))
    annotation = Annotated[cat | dog, Field(discriminator="tag")] if has_discriminator else cat | dog
    with_tag = model.arguments.map(lambda arguments: {**arguments, "tag": "Dog"})
    unset_tags = _calls(instantiate, st.sampled_from([dog, cat]), model.arguments)
    return Kind(annotation, unset_tags | _calls(instantiate, st.just(dog), with_tag), model.is_converted)


@cache
def kinds(*, is_ordinary: bool, depth: int) -> st.SearchStrategy[Kind]:
    """Return a strategy for annotations with up to `depth` levels of collections, unions and classes."""
    if depth == 0:
        return _leaves(is_ordinary)
    return _nest(kinds(is_ordinary=is_ordinary, depth=depth - 1), _scalars(is_ordinary), is_ordinary)


def kinds_around_each_scalar() -> list[st.SearchStrategy[Kind]]:
    """Return a strategy for each scalar, which puts it into one collection, union or class."""
    return [_nest(each, each, is_ordinary=False) for each in map(st.just, _ORDINARY_SCALARS + _FRAGILE_SCALARS)]


def _nest(
    parts: st.SearchStrategy[Kind], scalars: st.SearchStrategy[Kind], is_ordinary: bool
) -> st.SearchStrategy[Kind]:
    """Return a strategy that adds at most one level to `parts`, or to `scalars` where a value must be hashable."""
    leaves = _leaves(is_ordinary)
    keys = st.sampled_from(_ORDINARY_KEYS)
    choices = [
        parts,
        st.builds(_optional, parts),
        st.builds(_list_of, parts),
        st.builds(_collection_of, st.sampled_from([tuple, deque]), parts),
        st.builds(_collection_of, st.sampled_from([set, frozenset]), scalars),
        st.builds(_pair_of, parts, leaves),
        st.builds(_dict_of, keys, parts),
        st.builds(_defaultdict_of, keys, parts, st.just(list)),
        st.builds(_iterable_of, parts),
        st.builds(_generator_of, parts),
        st.builds(_named_tuple_of, parts, leaves),
        st.builds(partial(_typed_dict_of, has_undeclared_key=False), parts, leaves, st.booleans()),
        st.builds(_dataclass_of, parts, leaves, st.booleans()),
        models(parts, is_ordinary).map(Model.to_kind),
        st.builds(_tagged_union_of, models(parts, is_ordinary), st.booleans()),
    ]
    if not is_ordinary:
        sets = st.builds(_collection_of, st.just(set), scalars)
        choices += [
            st.builds(_union_of, parts, parts),
            st.builds(_union_of, parts, leaves),
            st.builds(_union_of, leaves, parts),
            st.builds(_unannotated, scalars | sets | st.builds(_dict_of, keys, scalars)),
            st.builds(_bounded_deque_of, parts),
            st.builds(_dict_of, scalars, leaves),
            st.builds(_dict_of, st.builds(_pair_of, scalars, keys), leaves),
            st.builds(_defaultdict_of, keys, parts, st.sampled_from([return_nine, None])),
            st.builds(partial(_typed_dict_of, has_undeclared_key=True), parts, leaves, st.booleans()),
            models(parts, is_ordinary).map(_subclass_of),
        ]
    return st.sampled_from(choices).flatmap(lambda choice: choice)  # `one_of` would count each choice of `parts`.
