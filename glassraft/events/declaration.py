"""The base class of typed records, which derives the schema and the decoding of a field from its annotation.

    index: Annotated[int, "the new commitIndex"]              A required field, and its description in the manual.
    held: Annotated[bool, "true if ..."] = False              An optional field, and its value if it is absent.
    pid: Annotated[int, "the process ID", REQUIRED] = 0       A required field whose absence readers tolerate.
    sender: Annotated[int, "the sender", StoredAs("from")]    A field that has another name in the file.

A record uses the parsed JSON object as its attribute dictionary, because a long run has millions of events and a copy
of each would delay its opening. A field that needs a conversion becomes a property.
"""

import inspect
from collections.abc import Mapping
from dataclasses import dataclass
from typing import Any, ClassVar, Final, NamedTuple, Self, dataclass_transform, get_args

from glassraft.events.field_types import FIELD_VALIDATORS_BY_TYPE_NAME

_TYPE_NAMES: Final = {each.annotation: name for name, each in FIELD_VALIDATORS_BY_TYPE_NAME.items()}


@dataclass(frozen=True, slots=True)
class Field:
    """The schema of one event field. `type` is a key of `FIELD_VALIDATORS_BY_TYPE_NAME`."""

    type: str
    help: str
    optional: bool = False
    is_absence_tolerated: bool = False
    """Whether readers use a default if the field is absent, even if writers must supply it."""


REQUIRED: Final = object()


class StoredAs(NamedTuple):
    key: str


class _MissingField(NamedTuple):
    """The class attribute behind a required field. It is reached only if a record lacks the field."""

    key: str

    def __get__(self, record: object, owner: type) -> Self:
        if record is None:
            return self
        raise KeyError(self.key)


@dataclass_transform(kw_only_default=True)
class Record:
    """A JSON object whose fields are typed attributes."""

    FIELDS: ClassVar[Mapping[str, Field]] = {}
    """The declared and inherited fields, by their names in the file."""
    REQUIRED_FIELDS: ClassVar[frozenset[str]] = frozenset()
    _KEYS_BY_NAME: ClassVar[Mapping[str, str]] = {}
    """The names in the file of the fields that are declared with `StoredAs`."""

    def __init_subclass__(cls) -> None:
        fields = {
            key: field for base in cls.__bases__ if issubclass(base, Record) for key, field in base.FIELDS.items()
        }
        for name, annotation in inspect.get_annotations(cls).items():
            if hasattr(annotation, "__metadata__"):  # Only `Annotated` declares a field.
                fields |= _declare_field(cls, name, *get_args(annotation))
        cls.FIELDS = fields
        cls.REQUIRED_FIELDS = frozenset(key for key, field in fields.items() if not field.optional)

    def __init__(self, **fields: object) -> None:
        self.__dict__ = {self._KEYS_BY_NAME.get(name, name): value for name, value in fields.items()}

    @classmethod
    def wrap(cls, fields: dict[str, Any]) -> Self:
        """Return a record that shares `fields`, without checking them. `vars(record)` returns them."""
        record = object.__new__(cls)
        record.__dict__ = fields
        return record

    def __eq__(self, other: object) -> bool:
        return type(other) is type(self) and vars(other) == vars(self)

    def __repr__(self) -> str:
        return f"{type(self).__name__}({vars(self)})"


def _declare_field(
    cls: type[Record], name: str, annotation: object, help: str, option: object = None
) -> dict[str, Field]:
    """Return the schema of a field. Add a property to `cls` if the file has another name or representation for it."""
    key = option.key if isinstance(option, StoredAs) else name
    if key != name:
        cls._KEYS_BY_NAME = {**cls._KEYS_BY_NAME, name: key}
    has_default = name in vars(cls)
    is_optional = has_default and option is not REQUIRED
    default = vars(cls).get(name)
    if is_optional and default is None:
        annotation, _ = get_args(annotation)  # None stands for an absent field, and is not valid in a file.
    type_name = _TYPE_NAMES[annotation]
    decode = FIELD_VALIDATORS_BY_TYPE_NAME[type_name].decode

    def read(record: Record) -> object:
        if has_default and key not in record.__dict__:
            return default
        value = record.__dict__[key]
        return value if decode is None else decode(value)

    if decode is not None or key != name:
        setattr(cls, name, property(read))
    elif not hasattr(cls, name):
        setattr(cls, name, _MissingField(key))
    return {key: Field(type_name, help, is_optional, has_default)}
