"""Tests that the error messages quoted in docs/troubleshooting.md exist in the source."""

import ast
import re
from collections.abc import Iterator

import pytest

from tests.support.scripts import ROOT

PAGE = ROOT / "docs" / "troubleshooting.md"
HEADINGS = re.findall(r"^### (.+)$", PAGE.read_text(encoding="utf-8"), re.MULTILINE)
PROGRAMS = ("cluster.py", "jobs.py", "node.py", "visualizer.py")
VARIABLE_PART = "\0"
"""Replaces each field of an f-string, so that no fixed fragment can match across it."""


def string_literals(node: ast.AST) -> Iterator[str]:
    """Yield the string literals below `node`, except docstrings. The parser has joined adjacent literals."""
    match node:
        case ast.Expr(value=ast.Constant()):
            return
        case ast.Constant(value=str(text)):
            yield text
        case ast.JoinedStr(values=parts):
            yield "".join(str(part.value) if isinstance(part, ast.Constant) else VARIABLE_PART for part in parts)
    for child in ast.iter_child_nodes(node):
        yield from string_literals(child)


def is_quoted_from(quotation: str, literal: str) -> bool:
    """Return whether `literal` contains, in order, the fragments that `...` separates in `quotation`."""
    return re.search(".*".join(map(re.escape, quotation.split("..."))), literal, re.DOTALL) is not None


@pytest.fixture(scope="module")
def sources() -> list[str]:
    files = [*(ROOT / "glassraft").rglob("*.py"), *(ROOT / name for name in PROGRAMS)]
    return [file.read_text(encoding="utf-8") for file in files]


def test_message_headings_are_unique_and_in_backticks() -> None:
    assert HEADINGS
    assert len(set(HEADINGS)) == len(HEADINGS)
    assert [heading for heading in HEADINGS if not re.fullmatch(r"`[^`]+`", heading)] == []


@pytest.mark.thorough
@pytest.mark.sampled(2, others="lengthy")
@pytest.mark.parametrize("heading", HEADINGS)
def test_quoted_message_occurs_in_a_string_literal(heading: str, sources: list[str]) -> None:
    words = re.findall(r"\w+", heading)
    candidates = (source for source in sources if all(word in source for word in words))  # Parsing all is slow.
    literals = (literal for source in candidates for literal in string_literals(ast.parse(source)))
    found = any(is_quoted_from(heading.strip("`"), literal) for literal in literals)
    assert found, f"no message matches {heading}: update the heading in {PAGE.name}"


@pytest.mark.parametrize(
    ("source", "expected"),
    [
        ('fail(f"port {port} is " "in use")', True),
        ('fail(f"port {port} is busy")', False),
        ('fail(f"port {port} is {still}in use")', False),
        ('fail("port ", " is in use")', False),
        ('"""A docstring: port 80 is in use."""', False),
    ],
)
def test_quotation_matches_only_the_fixed_text_of_one_literal(source: str, expected: bool) -> None:
    literals = string_literals(ast.parse(source))
    assert any(is_quoted_from("port ... is in use", literal) for literal in literals) == expected
