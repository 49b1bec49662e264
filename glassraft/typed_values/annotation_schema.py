"""The facts about an annotation that the comparison of values needs, read from pydantic's core schema."""

import copy
from collections.abc import Iterator, Mapping
from typing import Any, Final, Literal, Self

from pydantic import EncodedBytes, EncodedStr

_VALIDATORS_OF_RAW_INPUT: Final = ("function-before", "function-plain", "function-wrap")

type ExtraKeyRule = Literal["as declared", "reject all", "delete ignored", "allow new fields"]
"""The treatment of keys that a type does not declare. A key is a new field if the type's own fields are all there."""


class AnnotationSchema:
    """The declarations anywhere within an annotation, including the fields of its models."""

    def __init__(self, core_schema: Mapping[str, Any]) -> None:
        nodes = list(_iter_nodes(core_schema))
        kinds = {node["type"] for node in nodes}
        self.has_fields = not kinds.isdisjoint(("model-fields", "dataclass-args", "typed-dict"))
        self.has_sets = not kinds.isdisjoint(("set", "frozenset"))
        self.has_unions = "union" in kinds
        self.has_iterators = "generator" in kinds
        self.has_json_text = "json" in kinds
        """Whether pydantic parses a string as JSON, as it does for `Json[Order]`."""
        self.classes = {node["cls"] for node in nodes if node["type"] == "is-instance"}
        """The classes that the annotation requires by name, such as `defaultdict`."""
        self.has_ignoring_types = any(_get_extra_setting(node.get("cls")) == "ignore" for node in nodes)
        self.extra_key_rule: ExtraKeyRule = "as declared"
        self.has_base64 = any(map(_is_base64_decoder, nodes))
        self.has_input_validators = any(map(_is_users_input_validator, nodes))
        """Whether a user's validator receives a part of the value before pydantic has converted it."""

        self.names_by_key: dict[str, list[str]] = {}
        """The fields that each JSON key can fill. A name is empty if the field takes only a part (`AliasPath`)."""
        self.names_by_output_key: dict[str, list[str]] = {}
        """The fields that are written under each key, which validation need not accept."""
        for name, field in (each for node in nodes for each in _list_fields(node)):
            alias = field.get("validation_alias", name)
            paths = [[alias]] if isinstance(alias, str) else alias if isinstance(alias[0], list) else [alias]
            for key, *rest in ([name], *paths):
                self.names_by_key.setdefault(key, []).append("" if rest else name)
            self.names_by_output_key.setdefault(field.get("serialization_alias", name), []).append(name)

        self._typed_dicts = [node for node in nodes if node["type"] == "typed-dict"]

    def with_rule(self, rule: ExtraKeyRule) -> Self:
        changed = copy.copy(self)
        changed.extra_key_rule = rule
        return changed

    def is_typed_dict(self, value: Mapping[Any, Any]) -> bool:
        """Return True if a validated dictionary has the keys of one of the annotation's `TypedDict` classes."""
        return any(_fits(value, node) for node in self._typed_dicts)

    def ignores_extra_keys(self, value: Any) -> bool:
        """Return True if the class of a validated model, dataclass or `TypedDict` itself says `extra="ignore"`."""
        if self.extra_key_rule == "reject all":
            return False
        is_mapping = isinstance(value, Mapping)
        classes = [node.get("cls") for node in self._typed_dicts if _fits(value, node)] if is_mapping else [type(value)]
        return any(_get_extra_setting(each) == "ignore" for each in classes)


def _get_extra_setting(kind: type | None) -> object:
    config = getattr(kind, "model_config", None) or getattr(kind, "__pydantic_config__", None) or {}
    return config.get("extra")


def _fits(value: Mapping[Any, Any], typed_dict: Mapping[str, Any]) -> bool:
    fields = typed_dict["fields"]
    return value.keys() <= fields.keys() and all(name in value or not fields[name]["required"] for name in fields)


def _iter_nodes(core_schema: Mapping[str, Any]) -> Iterator[Mapping[str, Any]]:
    """Yield every schema within a schema, except in a field's default, which is the user's value and may be huge."""
    pending: list[Any] = [core_schema]
    while pending:
        part = pending.pop()
        if type(part) in (list, tuple):
            pending.extend(part)
        elif type(part) is dict and isinstance(part.get("type"), str):
            yield part
            pending.extend(each for key, each in part.items() if key not in ("default", "metadata", "serialization"))
        elif type(part) is dict:
            pending.extend(part.values())


def _list_fields(node: Mapping[str, Any]) -> list[tuple[str, Mapping[str, Any]]]:
    """Return the name and the schema of each field if a node is that of a model, dataclass or `TypedDict`."""
    if node["type"] == "dataclass-args":
        return [(each["name"], each) for each in node["fields"]]
    return list(node["fields"].items()) if node["type"] in ("model-fields", "typed-dict") else []


def _is_base64_decoder(node: Mapping[str, Any]) -> bool:
    if node["type"] != "function-after":
        return False
    return isinstance(getattr(node["function"]["function"], "__self__", None), EncodedBytes | EncodedStr)


def _is_users_input_validator(node: Mapping[str, Any]) -> bool:
    if node["type"] not in _VALIDATORS_OF_RAW_INPUT:
        return False
    return not str(getattr(node["function"]["function"], "__module__", "")).startswith("pydantic")
