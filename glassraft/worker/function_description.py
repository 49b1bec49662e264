"""The description by which two processes decide whether they have the same function."""

import os
import zlib
from collections.abc import Callable
from dataclasses import dataclass
from types import CodeType
from typing import Any

from glassraft.tasks.callables import find_source_function


@dataclass(frozen=True, slots=True)
class FunctionDescription:
    """A function's name, place and code. Its module is omitted, because one file can have two names."""

    name_and_file: str
    line: int = 0
    checksum: int = 0

    def __str__(self) -> str:
        return f"{self.name_and_file}:{self.line}" if self.line else self.name_and_file

    def matches(self, other: "FunctionDescription") -> bool:
        """Return True if both have the same name and file, and the same line or code.

        An edit of the file can shift the line, and an import hook, such as pytest's, can rewrite the code.
        """
        has_same_line_or_code = self.line == other.line or self.checksum == other.checksum
        return self.name_and_file == other.name_and_file and has_same_line_or_code


def describe_function(function: Callable[..., Any]) -> FunctionDescription:
    """Describe the function below any decorators."""
    source = find_source_function(function)
    if source is None:
        return FunctionDescription("a function without a source file")
    code = source.__code__
    defaults = (getattr(source, "__defaults__", None), *(getattr(source, "__kwdefaults__", None) or {}).items())
    checksum = zlib.crc32(_to_text((code, defaults)).encode())
    return FunctionDescription(f"{code.co_name} at {os.path.basename(code.co_filename)}", code.co_firstlineno, checksum)


def _to_text(value: object) -> str:
    """Represent code or a constant without line numbers, addresses or anything else that varies between processes."""
    match value:
        case CodeType():
            return _to_text((value.co_code, value.co_names, value.co_varnames, value.co_consts))
        case tuple():
            return f"({', '.join(map(_to_text, value))})"
        case frozenset():
            return _to_text(tuple(sorted(map(_to_text, value))))
        case str() | bytes() | int() | float():
            return ascii(value)
    return type(value).__name__
