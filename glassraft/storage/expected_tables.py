"""The comparison of a file's tables with those that the code creates.

They differ after damage to SQLite's schema pages, but also after someone has added a table to the code. Only the
caller can tell these apart, with the file's checksums. Additional tables, columns and indexes are accepted.
"""

import functools
import linecache
import sqlite3
from collections.abc import Mapping, Sequence
from contextlib import closing, suppress
from pathlib import Path
from typing import Final

from glassraft.errors import StorageError
from glassraft.jobqueue.machine import schema
from glassraft.storage.node_identity import MissingOrMismatchedFile
from glassraft.util.bug_reports import format_source_path
from glassraft.util.suggested_commands import format_command

ColumnsByTable = Mapping[str, Sequence[str]]

_MATCHED_CHARACTERS: Final = 50
"""The length of the text by which a statement is found in the source, where it may span several string literals."""

_COLUMNS_SQL: Final = (
    "SELECT tables.name, columns.name FROM main.sqlite_master AS tables, pragma_table_info(tables.name) AS columns"
    " WHERE tables.type = 'table'"
)
_INDEXES_SQL: Final = "SELECT name, sql FROM main.sqlite_master WHERE type = 'index' AND sql IS NOT NULL"


class InvalidSchema(StorageError):
    """SQLite rejects one of the statements with which the code creates or writes its tables."""


class TablesDiffer(MissingOrMismatchedFile):
    """An intact queue file was created by code with other tables."""

    def __init__(self, path: Path, missing: Sequence[str], how_to_start_afresh: str = "") -> None:
        self.missing = missing
        afresh = how_to_start_afresh or f"delete them and start a new cluster ({format_command('cluster run --fresh')})"
        super().__init__(
            f"{path} is intact, but lacks {' and '.join(missing)}, which {format_source_path(schema.__file__)} "
            "creates only in new files. To keep the jobs, undo that change to the code. Only if they are disposable, "
            + afresh
        )


def expected_queue_tables() -> ColumnsByTable:
    """Return the tables that every queue file must have. Raises `InvalidSchema`."""
    return list_created_tables(tuple(schema.CREATE_TABLES_SQL.split(";\n")), schema.__file__)


def check_write_statements() -> None:
    """Compile the state machine's writes against its tables, so that a mistake raises `InvalidSchema` at the start."""
    expected_queue_tables()
    with closing(sqlite3.connect(":memory:", isolation_level=None)) as connection:
        schema.create(connection)
        for statement in schema.WRITE_STATEMENTS.values():
            try:
                with suppress(sqlite3.ProgrammingError):  # It has compiled, but lacks its parameters.
                    connection.execute(f"EXPLAIN {statement}")
            except sqlite3.Error as error:
                raise InvalidSchema(f"{_locate(statement, schema.__file__)} fails: {error}") from error


@functools.cache
def list_created_tables(statements: tuple[str, ...], source_file: str) -> ColumnsByTable:
    """Return the tables that the statements from `source_file` create. Raises `InvalidSchema`."""
    with closing(sqlite3.connect(":memory:")) as connection:
        for statement in statements:
            try:
                connection.execute(statement)
            except sqlite3.Error as error:
                raise InvalidSchema(f"{_locate(statement, source_file)} fails: {error}") from error
        return read_tables(connection)


def _locate(statement: str, source_file: str) -> str:
    """Return the file, line number and first line of a statement. A traceback shows only the code that runs it."""
    first_line = statement.strip().partition("\n")[0]
    start = first_line[:_MATCHED_CHARACTERS]
    numbers = [number for number, line in enumerate(linecache.getlines(source_file), 1) if start in line]
    suffix = f":{numbers[-1]}" if numbers else ""
    return f'{format_source_path(source_file)}{suffix}: the statement "{first_line}"'


def read_tables(connection: sqlite3.Connection) -> ColumnsByTable:
    tables: dict[str, list[str]] = {}
    for table, column in connection.execute(_COLUMNS_SQL).fetchall():
        tables.setdefault(table, []).append(column)
    return tables


def describe_missing_columns(found: ColumnsByTable, expected: ColumnsByTable) -> list[str]:
    """Describe the expected columns that are missing from the tables that exist."""
    return [
        f"the column {table}.{column}"
        for table, columns in found.items()
        for column in expected.get(table, ())
        if column not in columns
    ]


def describe_missing_in_queue(connection: sqlite3.Connection) -> list[str]:
    """Describe the tables and columns that a queue's database lacks."""
    found, expected = read_tables(connection), expected_queue_tables()
    tables = [f"the table {table}" for table in expected if table not in found]
    return tables + describe_missing_columns(found, expected)


def describe_missing_indexes(connection: sqlite3.Connection) -> list[str]:
    """Describe the indexes that a queue's database lacks or defines differently. Queries name them in `INDEXED BY`."""
    found = connection.execute(_INDEXES_SQL).fetchall()
    with closing(sqlite3.connect(":memory:", isolation_level=None)) as new:
        schema.create(new)
        return [f"the index {name}" for name, sql in new.execute(_INDEXES_SQL) if (name, sql) not in found]
