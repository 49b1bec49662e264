"""Detection of mappings that hold several values for a key, such as the form data of a web request.

A JSON object has one value per key, so all but one would be lost.
"""

from collections import Counter, OrderedDict, defaultdict
from collections.abc import Mapping
from typing import Any, Final

from glassraft.errors import BadArgument

_SINGLE_VALUE_TYPES: Final = frozenset((dict, OrderedDict, defaultdict, Counter))
_ALL_VALUES_METHODS: Final = ("getlist", "getall", "get_list")
"""The method that returns all values of a key: in Django, Flask and Starlette; in aiohttp and Bottle; in HTTPX."""


class LostValues(BadArgument):
    """A mapping would not arrive with all its values. The message includes the remedy."""


def to_plain_dict(mapping: Mapping[Any, Any]) -> dict[Any, Any]:
    """Return a mapping's items, or raise `LostValues`. `dict` and `**` would read the lists inside a `QueryDict`."""
    reject_lost_values(mapping)
    return dict(mapping.items())


def reject_lost_values(mapping: Mapping[Any, Any]) -> None:
    """Raise `LostValues` if `dict(mapping.items())` would lose values."""
    if description := describe_lost_values(mapping):
        raise LostValues(description)


def describe_lost_values(mapping: Mapping[Any, Any]) -> str:
    """Return the cause and the remedy if `dict(mapping.items())` would lose values, and otherwise an empty string."""
    kind = mapping.__class__  # Some dictionaries create an item for every attribute that is looked up on them.
    if kind in _SINGLE_VALUE_TYPES:
        return ""
    method = next((name for name in _ALL_VALUES_METHODS if hasattr(kind, name)), None)
    seen = set()
    for key, value in mapping.items():
        if key in seen or (method and _is_one_of_several(value, getattr(mapping, method)(key))):
            lists = f"{{key: form.{method}(key) for key in form}}" if method else "list(form.items())"
            return (
                f"the {kind.__name__} has several values for the key {key!r}, and only one would arrive; "
                f"pass {'dict(form.lists())' if hasattr(kind, 'lists') else lists} to keep them all, "
                "or dict(form.items()) to keep one"
            )
        seen.add(key)
    return ""


def _is_one_of_several(value: object, values: list[object]) -> bool:
    """Return False also if `value` represents all of `values`, as their list or as a comma-separated header."""
    return len(values) > 1 and any(each is value for each in values)
