"""Detection of the stored fields that pydantic ignores because an annotation does not declare them.

This happens when a worker runs another version of a task than the submitter. The stored JSON is compared with the value
that was built from it, so that validators do not run a second time.
"""

from collections import deque
from collections.abc import Iterator, Mapping, Set
from typing import Any

from pydantic import BaseModel, RootModel


class DroppedFieldFinder:
    """The finder of dropped fields for one annotation, given as a pydantic core schema."""

    def __init__(self, schema: Mapping[str, Any]) -> None:
        self._names_by_key: dict[str, list[str]] = {}
        """The fields that each JSON key can fill. A name is empty if the field takes only a part (`AliasPath`)."""
        for name, field in _iter_fields(schema):
            alias = field.get("validation_alias", name)
            paths = [[alias]] if isinstance(alias, str) else alias if isinstance(alias[0], list) else [alias]
            for key, *rest in ([name], *paths):
                self._names_by_key.setdefault(key, []).append("" if rest else name)

    def find(self, stored: Any, value: Any, prefix: str = "") -> Iterator[str]:
        """Yield the dotted path of each field that `value` lacks. Paths omit indexes and keys, which are data."""
        if not self._names_by_key:
            return
        if isinstance(value, RootModel):
            yield from self.find(stored, value.root, prefix)
        elif isinstance(stored, list) and isinstance(value, list | tuple | deque | Set):
            for one, other in zip(stored, value, strict=False):
                yield from self.find(one, other, prefix)
        elif isinstance(stored, dict) and (parts := self._get_parts(stored, value)) is not None:
            for key, each in stored.items():
                names = [name for name in (key, *self._names_by_key.get(key, ())) if not name or name in parts]
                if names:
                    inner_prefix = f"{prefix}{key}." if key in self._names_by_key else prefix
                    yield from self.find(each, parts.get(names[0]), inner_prefix)
                elif getattr(value, "model_config", {}).get("extra") != "ignore":
                    yield prefix + key

    def _get_parts(self, stored: Mapping[str, Any], value: Any) -> Mapping[Any, Any] | None:
        """Return the parts of a value that was built from a JSON object, or None if its type is not understood."""
        if isinstance(value, BaseModel):
            return dict.fromkeys(type(value).model_computed_fields) | vars(value) | (value.model_extra or {})
        if hasattr(value, "__dataclass_fields__"):  # Unlike `dataclasses.fields`, this includes each `InitVar`.
            names = (*value.__dataclass_fields__, *getattr(value, "__dict__", ()))
            return {name: getattr(value, name, None) for name in names}
        if not isinstance(value, Mapping):
            return None
        if any(key in self._names_by_key for key in value) or not value:  # A `TypedDict` is a plain dictionary.
            return value
        # The keys of other mappings may have been converted, but they keep their order.
        return dict(zip(stored, value.values(), strict=True)) if len(stored) == len(value) else None


def _iter_fields(schema: Any) -> Iterator[tuple[str, Mapping[str, Any]]]:
    """Yield the name and the schema of each field of the models, dataclasses and typed dictionaries in a schema."""
    if isinstance(schema, dict):
        if schema.get("type") in ("model-fields", "typed-dict"):
            yield from schema["fields"].items()
        elif schema.get("type") == "dataclass-args":
            yield from ((each["name"], each) for each in schema["fields"])
        schema = list(schema.values())
    if isinstance(schema, list | tuple):
        for each in schema:
            yield from _iter_fields(each)
