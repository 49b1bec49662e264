"""The reserved keys that unset_fields.py adds to the JSON object of a model, and their removal without pydantic."""

from typing import Any, Final

UNSET_KEY: Final = "__unset__"
DEFAULTS_KEY: Final = "__defaults__"

_TYPES_BY_MARK: Final = {UNSET_KEY: list, DEFAULTS_KEY: dict}


def copy_without_marks(value: Any) -> Any:
    """Return a JSON value without the reserved keys."""
    if type(value) is dict:
        return {
            key: copy_without_marks(each) for key, each in value.items() if type(each) is not _TYPES_BY_MARK.get(key)
        }
    return [*map(copy_without_marks, value)] if type(value) is list else value
