"""The `--csv-*` options, which specify the parts of a file's format that cannot be inferred."""

import argparse
from dataclasses import dataclass, field, fields
from typing import Final, Self

DELIMITERS_BY_NAME: Final = {"comma": ",", "semicolon": ";", "tab": "\t", "pipe": "|"}
DECIMAL_MARKS_BY_NAME: Final = {"point": ".", "comma": ","}


@dataclass(frozen=True)
class CsvSettings:
    """The values of the `--csv-*` options. A setting that is None is inferred from the file."""

    encoding: str | None = None
    delimiter: str | None = None
    decimal: str | None = None
    header: list[str] | None = None
    """The column names of a file that has no header row."""
    column: list[tuple[str, str]] = field(default_factory=list)
    """Pairs of a column's heading or number and its new name. An empty name ignores the column."""

    @classmethod
    def from_options(cls, options: argparse.Namespace) -> Self:
        values = {each.name: getattr(options, f"csv_{each.name}") for each in fields(cls)}
        return cls(**{name: value for name, value in values.items() if value is not None})


def add_csv_options(parser: argparse.ArgumentParser) -> None:
    """Add the options that `CsvSettings.from_options` reads."""
    group = parser.add_argument_group("reading a CSV file, if its format cannot be inferred")
    group.add_argument(
        "--csv-encoding", type=_parse_encoding, metavar="NAME", help="encoding if not UTF-8 or UTF-16, such as cp1252"
    )
    group.add_argument(
        "--csv-delimiter", type=_parse_delimiter, metavar="NAME", help="comma, semicolon, tab, pipe or a character"
    )
    group.add_argument("--csv-decimal", type=_parse_decimal_mark, metavar="NAME", help="decimal mark: point or comma")
    group.add_argument(
        "--csv-header",
        type=lambda text: text.split(","),
        metavar="NAME,...",
        help="column names for a file without a header row",
    )
    group.add_argument(
        "--csv-column",
        type=_parse_renaming,
        action="append",
        metavar="COLUMN=NAME",
        help="rename the column with this heading or number, or ignore it if NAME is empty (repeatable)",
    )


def _parse_encoding(text: str) -> str:
    try:
        "a".encode(text)
    except LookupError, ValueError:
        raise argparse.ArgumentTypeError(f"unknown encoding {text!r}; use a name such as cp1252 or utf-8") from None
    return text


def _parse_delimiter(text: str) -> str:
    delimiter = DELIMITERS_BY_NAME.get(text, text.replace("\\t", "\t"))
    if len(delimiter) != 1 or delimiter in '"\r\n':
        raise argparse.ArgumentTypeError(f"expected {', '.join(DELIMITERS_BY_NAME)} or one character, not {text!r}")
    return delimiter


def _parse_decimal_mark(text: str) -> str:
    mark = DECIMAL_MARKS_BY_NAME.get(text, text)
    if mark not in DECIMAL_MARKS_BY_NAME.values():
        raise argparse.ArgumentTypeError(f"expected point or comma, not {text!r}")
    return mark


def _parse_renaming(text: str) -> tuple[str, str]:
    column, equals, name = text.rpartition("=")
    if not equals or not column:
        raise argparse.ArgumentTypeError(f"expected COLUMN=NAME, or COLUMN= to ignore a column, not {text!r}")
    return column, name
