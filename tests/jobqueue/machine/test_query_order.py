"""Tests that every multi-row query has a total order, so that all nodes read the rows in the same order.

The queries are collected from the string literals of the whole jobqueue package.
"""

import ast
import re
import sqlite3
from collections.abc import Iterator
from contextlib import closing
from pathlib import Path

import pytest

from tests.support.queue_driver import empty_queue

SOURCE_DIRECTORY = Path(__file__).parents[3] / "glassraft" / "jobqueue"

IMPLICIT_UNIQUE_KEYS = {"partitions": [{"open", "job"}]}
"""Column sets that are unique without a unique index: an open partition's best ready job is in no other partition."""

QUERIES_SORTED_BY_CALLER = (
    "SELECT group_concat(id), min(is_plain) FROM (columns)",
    "SELECT group_concat(id) FROM (columns)",
)
"""Queries in pruning.py and bulk_operations.py. SQLite does not guarantee the order of the concatenated IDs, so the
callers sort them."""

FRAGMENT_SUFFIX = " INDEXED BY"
"""The suffix of a query fragment in worker_task_matching.py. It is exempt because only the leader runs those
queries."""

SEARCH_FRAGMENT = re.compile(r"SELECT id FROM \w+ AS found ")
"""The start of a query fragment in job_search.py, to which each search appends its conditions and ORDER BY id."""


def literal_value(node: ast.expr) -> str:
    """Return the value of a string literal, with each f-string placeholder replaced by "columns"."""
    if isinstance(node, ast.JoinedStr):
        return "".join(literal_value(part) for part in node.values)
    if isinstance(node, ast.Constant) and isinstance(node.value, str):
        return node.value
    return "columns"


def find_queries() -> Iterator[tuple[str, str]]:
    """Yield the source location and the SQL of each query."""
    for path in sorted(SOURCE_DIRECTORY.rglob("*.py")):
        source = path.read_text(encoding="utf-8")
        if "SELECT" not in source:
            continue
        tree = ast.parse(source)
        parts = {id(part) for each in ast.walk(tree) if isinstance(each, ast.JoinedStr) for part in each.values}
        for node in ast.walk(tree):
            if isinstance(node, ast.Constant | ast.JoinedStr) and id(node) not in parts:
                text = literal_value(node)
                if (
                    text.startswith("SELECT ")
                    and not text.endswith(FRAGMENT_SUFFIX)
                    and not SEARCH_FRAGMENT.match(text)
                ):
                    yield f"{path.stem}:{node.lineno}", text


QUERIES = dict(find_queries())


@pytest.fixture(scope="module")
def tables() -> Iterator[sqlite3.Connection]:
    with closing(empty_queue()) as connection:
        yield connection


def order_by_columns(text: str) -> set[str]:
    """Return the column names of an ORDER BY clause."""
    return {part.split()[0].split(".")[-1] for part in text.split(",")}


def unique_keys(tables: sqlite3.Connection, table: str) -> list[set[str]]:
    """Return the table's unique column sets: its primary key and each unique index."""
    found = [{row[1] for row in tables.execute(f"PRAGMA table_info({table})") if row[5]}]
    for _, index, is_unique, *_ in tables.execute(f"PRAGMA index_list({table})").fetchall():
        if is_unique:
            found.append({row[2] for row in tables.execute(f"PRAGMA index_info({index})")})
    return found


@pytest.mark.parametrize("where", QUERIES)
def test_every_multi_row_query_has_total_order(tables: sqlite3.Connection, where: str) -> None:
    query = QUERIES[where]
    groups = re.search(r"SELECT DISTINCT (\w+)|GROUP BY (\w+)", query)
    is_one_row = re.match(
        r"SELECT 1 |SELECT (?:min|max|count|total)\([^)]*\)(?:, (?:min|max|total)\(\w+\))* FROM", query
    )
    if (is_one_row and groups is None) or query in QUERIES_SORTED_BY_CALLER:
        return
    fixed = set(re.findall(r"(\w+) = (?:\?|1\b)", query))
    ordered = re.search(r" ORDER BY (.*?)(?: LIMIT .*)?$", query)
    ordering_columns = fixed | (order_by_columns(ordered[1]) if ordered else set())
    [table] = set(re.findall(r"\bFROM (\w+)", re.sub(r"\(SELECT .*?\)", "", query)))
    keys = [{groups[1] or groups[2]}] if groups else unique_keys(tables, table) + IMPLICIT_UNIQUE_KEYS.get(table, [])
    assert any(key <= ordering_columns for key in keys), query


def test_query_discovery_covers_main_modules() -> None:
    assert len(QUERIES) > 60
    assert {where.partition(":")[0] for where in QUERIES} >= {"store", "timers", "pruning", "reader", "sessions"}
