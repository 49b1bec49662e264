"""Conversion of one cell to a task's argument or a job option.

An argument is converted as on the command line, after the spreadsheet's formatting of numbers and booleans is undone.
A cell for a `str` keeps its quotation marks, because CSV has its own quoting. If a parameter's type is unknown, its
column must hold either only text or none.
"""

import enum
import inspect
import re
import typing
from datetime import date, datetime
from decimal import Decimal
from typing import Any, Final, NamedTuple

from glassraft.cli.csv_file.numbers import normalise_number, read_number
from glassraft.cli.task_arguments import (
    CODE_RE,
    abbreviate,
    ambiguous_value_error,
    expects_boolean,
    is_type_unknown,
    parameter_json_types,
    parse_argument,
)
from glassraft.errors import BadArgument
from glassraft.jobqueue.commands.job_options import JOB_OPTIONS_BY_NAME
from glassraft.jobqueue.validators import short_repr
from glassraft.util.text_file_decoding import parse_json

OPTION_COLUMNS: Final = tuple(name for name in JOB_OPTIONS_BY_NAME if name != "trace")

_LEADING_ZERO_RE: Final = re.compile(r"0[0-9]+")
_DECIMAL_COMMA_RE: Final = re.compile(r"-?(0|[1-9][0-9]*|[1-9][0-9]{0,2}(\.[0-9]{3})+),[0-9]+")
_POINT_BEFORE_THREE_DIGITS_RE: Final = re.compile(r"-?[1-9][0-9]{0,2}\.[0-9]{3}")


class NumberFormat(NamedTuple):
    """The facts about a file that determine how its numbers are read."""

    mark: str | None
    """The decimal mark, if the user has stated it or the file proves it."""
    is_comma_separated: bool

    def normalise(self, text: str, *, is_integer: bool = False) -> str:
        """Convert a number to JSON's notation, and return any other text unchanged.

        Raise `BadArgument` if the number has two readings.
        """
        # A spreadsheet separates cells with commas only if its locale has a decimal point.
        implied = "." if self.is_comma_separated and "," not in text and not is_integer else None
        number = normalise_number(text, self.mark or implied)
        return re.sub(r"^(-?[0-9]+)\.0+$", r"\1", number) if is_integer else number

    def resembles_number(self, text: str) -> bool:
        """Return True if `text` could be a formatted number, such as 1,234.50."""
        is_number = read_number(text, ".") or (self.mark != "." and read_number(text, ","))
        return bool(is_number) and not CODE_RE.fullmatch(text.strip())


class OptionCell:
    """The converter for a column that holds a job option."""

    def __init__(self, name: str) -> None:
        self.name = name
        self._kind = JOB_OPTIONS_BY_NAME[name].kind
        self.is_numeric = self._kind in ("integer", "duration")
        self.is_date = self._kind == "timestamp"

    def parse(self, text: str, numbers: NumberFormat) -> Any:
        """Return the option's value as a JSON file of jobs would give it, or raise `BadArgument`."""
        text = text.strip()
        if self._kind == "integer":
            return parse_argument(numbers.normalise(text, is_integer=True), self.name, int, frozenset((int,)))
        if self._kind == "duration":
            return numbers.normalise(text)
        if self._kind == "json" or (self._kind in ("list", "job") and text[0] in "[{"):
            return parse_json(text, "the cell")
        if self._kind == "list":
            items = filter(None, map(str.strip, re.split("[,;]", text)))
            return [int(each) if self.name == "after" and re.fullmatch("[0-9]{1,9}", each) else each for each in items]
        return text


class ArgumentCell:
    """The converter for a column that holds an argument of a task."""

    def __init__(self, parameter: inspect.Parameter, *, is_typed: bool = False) -> None:
        self.parameter = parameter
        self.name = parameter.name
        self._types = parameter_json_types(parameter)
        self._is_free_text = self._types - {type(None)} == {str} and not _has_choices(parameter.annotation)
        self._prefers_text = str in self._types and not expects_boolean(parameter)
        self._accepts_fraction = float in self._types or _mentions(parameter.annotation, Decimal)
        self.is_numeric = str not in self._types and (self._accepts_fraction or int in self._types)
        # A task that is not typed receives the text, and may rely on its format.
        self.is_date = is_typed and expects_date(parameter)

    def parse(self, text: str, numbers: NumberFormat) -> Any:
        """Return the argument's value, or raise `BadArgument`."""
        if self._is_free_text and '"' in text:
            return text
        if bool in self._types and _is_boolean(text, is_text_allowed=self._prefers_text):
            return text.strip().lower() == "true"
        if self.is_numeric:
            text = numbers.normalise(text, is_integer=not self._accepts_fraction)
        elif self._accepts_fraction and (number := self._read_number_or_text(text, numbers)):
            return float(number) if "." in number else int(number)
        elif str not in self._types:
            text = text.strip()
        value = parse_argument(text, self.name, self.parameter.annotation, self._types, _quote_for_csv)
        if value == text and float in self._types and not self.is_numeric and numbers.resembles_number(text):
            raise ambiguous_value_error(text, self.name, _quote_for_csv)
        return value

    def parse_empty(self) -> Any:
        """Return the value of an empty cell for a parameter without a default, or raise `BadArgument`."""
        if type(None) in self._types and self.parameter.annotation is not self.parameter.empty:
            return None
        if str in self._types:
            return ""
        raise BadArgument(f"the cell is empty, but {self.name} has no default")

    def _read_number_or_text(self, text: str, numbers: NumberFormat) -> str | None:
        """Return the number in a cell such as 1,5, or None if the cell should be read as text.

        This applies to a parameter that accepts both numbers and text.
        """
        if numbers.mark == ".":
            return None
        if _POINT_BEFORE_THREE_DIGITS_RE.fullmatch(text):
            number = numbers.normalise(text)
            return number if number != text else None
        if not _DECIMAL_COMMA_RE.fullmatch(text):
            return None
        if numbers.mark is None:
            if read_number(text, "."):
                raise ambiguous_value_error(text, self.name, _quote_for_csv)
            raise BadArgument(
                f"{text!r} is ambiguous, because the type of {self.name} is not known: it is the number "
                f"{read_number(text, ',')} with --csv-decimal comma, and text with --csv-decimal point"
            )
        return read_number(text, ",")


class UntypedCell(ArgumentCell):
    """The converter for an argument of unknown type. It keeps a column from arriving partly as text."""

    def __init__(self, parameter: inspect.Parameter) -> None:
        super().__init__(parameter)
        self._holds_codes = False
        self._examples: dict[bool, tuple[int, str]] = {}
        """The line and the contents of the first cell that is text (True), and of the first that is not (False)."""

    def survey(self, text: str) -> None:
        """Record a filled cell. Call this for the whole column before `parse`."""
        self._holds_codes |= str in self._types and bool(_LEADING_ZERO_RE.fullmatch(text.strip()))

    def parse(self, text: str, numbers: NumberFormat) -> Any:
        return text if self._holds_codes and not text.startswith('"') else super().parse(text, numbers)

    def reject_mixed_types(self, line: int, text: str, value: Any) -> None:
        """Raise `BadArgument` if either this cell's value or an earlier one is text, but not both."""
        self._examples.setdefault(isinstance(value, str), (line, text))
        if len(self._examples) == 1:
            return
        (text_line, text), (other_line, other) = self._examples[True], self._examples[False]
        remedy = "or correct the cells"
        if str in self._types and '"' not in other:
            remedy = f"correct the cells, or put text in JSON quotes: {_quote_for_csv(abbreviate(other))}"
        raise BadArgument(
            f"{short_repr(text) if text.strip() else 'the empty cell'} in line {text_line} is text, but "
            f"{short_repr(other)} in line {other_line} is not. Annotate {self.name} with a type such as str or "
            f"float | None (this needs --tasks, without --unchecked), {remedy}"
        )


def make_argument_cell(parameter: inspect.Parameter, *, is_typed: bool = False) -> ArgumentCell:
    if is_type_unknown(parameter_json_types(parameter)):
        return UntypedCell(parameter)
    return ArgumentCell(parameter, is_typed=is_typed)


def expects_date(parameter: inspect.Parameter) -> bool:
    """Return True if a parameter accepts a date, but neither text nor a number."""
    accepts_others = parameter_json_types(parameter) & {str, int, float} or _mentions(parameter.annotation, Decimal)
    return _mentions(parameter.annotation, date, datetime) and not accepts_others


def _quote_for_csv(text: str) -> str:
    return f'"{text}" in a spreadsheet, which is """{text}""" in the file'


def _is_boolean(text: str, *, is_text_allowed: bool) -> bool:
    """Return True for a boolean. A spreadsheet turns `true` into `TRUE`, but "True" may be meant as text."""
    return text in ("TRUE", "FALSE") or (not is_text_allowed and text.strip().lower() in ("true", "false"))


def _has_choices(annotation: Any) -> bool:
    is_choice = typing.get_origin(annotation) is typing.Literal or isinstance(annotation, enum.EnumType)
    return is_choice or any(map(_has_choices, typing.get_args(annotation)))


def _mentions(annotation: Any, *types: type) -> bool:
    return annotation in types or any(_mentions(each, *types) for each in typing.get_args(annotation))
