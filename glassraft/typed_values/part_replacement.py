"""Copies of a value in which some parts are replaced, so that pydantic can convert it exactly and more than once.

An iterator is replaced with its items. A large integer of NumPy is replaced with an `int`, because pydantic would
convert it by way of `float`.
"""

import copy
import dataclasses
import operator
from collections import OrderedDict, UserString, defaultdict, deque
from collections.abc import Callable, Iterable, Iterator, Mapping, Sized
from enum import Enum
from ipaddress import IPv4Network, IPv6Network
from numbers import Integral
from typing import Any, Final

from pydantic import BaseModel
from pydantic.dataclasses import is_pydantic_dataclass

from glassraft.typed_values.value_parts import JSON_SCALAR_TYPES, get_fields
from glassraft.util.real_numbers import to_builtin_number

_ITERABLE_SCALARS: Final = (str, bytes, UserString, Enum, BaseModel, IPv4Network, IPv6Network)
"""The iterable classes that are not collections of numbers."""


class ReadItems(list[Any]):
    """The items of an iterator that has been read."""


def replace_parts(value: Any, replace: Callable[[Any], Any], *, in_fields: bool) -> Any:
    """Return a value with `replace` applied to it and to its parts. Only the containers that change are copied.

    Args:
        value: The value, which is not modified.
        replace: A function that returns its argument or a replacement. It is not called for JSON scalars.
        in_fields: Whether to look into models and dataclasses as well as into the standard containers.
    """

    def replace_all(parts: Iterable[Any]) -> list[Any] | None:
        old = list(parts)
        new = [each if type(each) in JSON_SCALAR_TYPES else visit(each) for each in old]
        return None if all(map(operator.is_, old, new, strict=True)) else new

    def visit(part: Any) -> Any:
        part = replace(part)
        if isinstance(part, dict):
            keys, values = replace_all(part), replace_all(part.values())
            return _rebuild(part, zip(keys or part, values or part.values(), strict=True)) if keys or values else part
        if isinstance(part, list | tuple | set | frozenset | deque):
            items = replace_all(part)
            return part if items is None else _rebuild(part, items)
        fields = _get_loaded_fields(part) if in_fields else {}
        items = replace_all(fields.values()) if fields else None
        if items is None:
            return part
        changes = {name: item for name, item in zip(fields, items, strict=True) if item is not fields[name]}
        return _copy_with_fields(part, changes)

    return visit(value)


def _copy_with_fields(record: Any, changes: Mapping[str, Any]) -> Any:
    """Return a copy of a model or dataclass in which some fields have other values."""
    if isinstance(record, BaseModel):
        copied = BaseModel.__copy__(record)  # A `RootModel` would also copy its root, which fails for an iterator.
        extra = copied.__pydantic_extra__ or {}
    else:
        copied = copy.copy(record)
        extra = {}
    for name, item in changes.items():
        if name in extra:
            extra[name] = item
        else:
            object.__setattr__(copied, name, item)  # The class may be frozen.
    return copied


def _rebuild(container: Any, items: Iterable[Any]) -> Any:
    """Return a container like the given one, with other items."""
    if isinstance(container, defaultdict):
        return defaultdict(container.default_factory, items)
    if isinstance(container, deque):
        return deque(items, container.maxlen)
    if hasattr(type(container), "_make"):  # A named tuple.
        return container._make(items)
    kinds = (ReadItems, OrderedDict, dict, list, tuple, set, frozenset)
    return next(kind(items) for kind in kinds if isinstance(container, kind))


def _get_loaded_fields(value: Any) -> Mapping[str, Any]:
    """Return the fields of a model or dataclass, except those that a descriptor would load, as an ORM's does."""
    if dataclasses.is_dataclass(value) and hasattr(value, "__dict__"):
        return {each.name: vars(value)[each.name] for each in dataclasses.fields(value) if each.name in vars(value)}
    return get_fields(value) or {}


def read_iterators(value: Any) -> Any:
    """Return a validated value with a list in place of each of pydantic's lazy iterators."""
    return replace_parts(
        value, lambda part: ReadItems(part) if issubclass(part.__class__, Iterator) else part, in_fields=True
    )


def rewind_iterators(value: Any) -> Any:
    """Return a result of `read_iterators` with a new iterator in place of each of those lists."""

    def rewind(part: Any) -> Any:
        return iter([rewind_iterators(each) for each in part]) if type(part) is ReadItems else part

    return replace_parts(value, rewind, in_fields=True)


def keep_items_as_lists(value: Any) -> Any:
    """Return a result of `read_iterators` with plain lists, except in pydantic's classes, which expect iterators."""

    def keep(part: Any) -> Any:
        if isinstance(part, BaseModel) or is_pydantic_dataclass(type(part)):
            return rewind_iterators(part)
        return list(part) if type(part) is ReadItems else part

    return replace_parts(value, keep, in_fields=True)


def can_be_read_only_once(value: Any) -> bool:
    """Return True if a part of a value is an iterable without a length, which may be exhausted after one pass."""
    found = []

    def check(part: Any) -> Any:
        kind = part.__class__  # A lazy proxy has every special method, even if its target does not.
        if issubclass(kind, Iterable) and not issubclass(kind, (Sized, *_ITERABLE_SCALARS)):
            found.append(part)
        return part

    replace_parts(value, check, in_fields=True)
    return bool(found)


def replace_large_integer(value: Any) -> Any:
    """Return an `int` for an integer of another class that a float cannot represent, and other values unchanged."""
    if isinstance(value, Integral) and not isinstance(value, int):
        number = to_builtin_number(value)
        if type(number) is int and float(number) != number:
            return number
    return value


def replace_if_inexact(value: Any) -> Any:
    """Return an array or another collection as a list or dictionary if pydantic would round an integer within it."""
    if isinstance(value, Mapping):
        parts: Any = dict(value)
    elif getattr(value, "ndim", None) == 0 and hasattr(value, "item") and not isinstance(value, Integral):
        item = value.item()  # A single number, or a structured row.
        numbers = item if type(item) is tuple else [item]
        return item if any(type(each) is int and float(each) != each for each in numbers) else value
    elif issubclass(value.__class__, Iterable) and not isinstance(value, (Iterator, *_ITERABLE_SCALARS)):
        parts = list(value)
    else:
        return replace_large_integer(value)
    replaced = replace_parts(parts, lambda part: part if part is parts else replace_if_inexact(part), in_fields=False)
    return value if replaced is parts else replaced
