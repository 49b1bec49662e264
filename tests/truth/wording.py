"""Checks that the text of a statement shows its fields faithfully.

The simulator can confirm only the fields. A rule covers the numbers in the text. Its words need a reader, so
wordings.txt has an example of each wording: a line with the statement's fields, and an indented line with its text.
"""

import re
import sys
from collections import Counter
from collections.abc import Collection, Iterable, Iterator, Mapping
from dataclasses import fields, is_dataclass
from pathlib import Path

from glassraft.narration.replication_records import MembershipChanged
from glassraft.narration.statement import Statement
from glassraft.simulation.client_outcome import ClientOutcome

EXAMPLES_FILE = Path(__file__).with_name("wordings.txt")

_WHOLE_NUMBER = re.compile(r"(?<![\w.§])n?(\d+(?:,\d{3})*)\b(?!\.\d| m?s\b)")
"""Matches counts, indexes, terms and node IDs, but not durations, which are rounded."""


def _find_numbers(text: str) -> set[int]:
    return {int(digits.replace(",", "")) for digits in _WHOLE_NUMBER.findall(text)}


def _list_known_numbers(value: object) -> Iterator[int]:
    """Yield the numbers in a value, the sizes of its collections, and the sums that can be formed from its counts."""
    if isinstance(value, str):
        yield from _find_numbers(value)
    elif type(value) is int:
        yield value
    elif is_dataclass(value):
        for field in fields(value):
            if field.repr:
                yield from _list_known_numbers(getattr(value, field.name))
    elif isinstance(value, Mapping):
        yield from _list_known_numbers(list(value))
        yield from _list_known_numbers(list(value.values()))
        sums = {0}
        for count in (each for each in value.values() if type(each) is int):
            sums |= {total + count for total in sums}
        yield from sums
    elif isinstance(value, Collection):
        yield len(value)
        for item in value:
            yield from _list_known_numbers(item)


def check_text(statement: Statement) -> None:
    """Assert that a statement's text invents no number, and prints no unknown fact."""
    text = statement.text
    known = set(_list_known_numbers(statement))
    if isinstance(statement, MembershipChanged):
        known.add(statement.voter_count // 2 + 1)
    assert _find_numbers(text) <= known, "the text has a number that no field has"
    assert not re.search(r"\bn?None\b", text)


def read_examples() -> list[Statement]:
    """Return the statements of the examples. Fail if one is outdated, so that regenerating cannot drop it."""
    classes: dict[str, type] = {each.__name__: each for each in (Counter, ClientOutcome)}
    for name, module in sorted(sys.modules.items()):
        if name.startswith(("glassraft.events.", "glassraft.gui.", "glassraft.narration.", "glassraft.site.app.")):
            classes |= {key: each for key, each in vars(module).items() if isinstance(each, type)}
    examples = []
    for line in EXAMPLES_FILE.read_text("utf-8").splitlines()[::2]:
        try:
            examples.append(eval(line, classes))
        except (NameError, TypeError) as error:
            raise AssertionError(f"update or delete this example in {EXAMPLES_FILE.name}: {line}") from error
    return examples


def _format_fields(statement: Statement) -> str:
    """Return the expression that creates a statement. That is its `repr`, except for members of enumerations."""
    return re.sub(r"<(\w+\.\w+): [^>]*>", r"\1", repr(statement))


def _list_traits(statement: Statement) -> set[tuple[type, str]]:
    """Return the words of a statement's text, and those values of its fields that may select a wording."""
    words = re.findall(r"\b[A-Za-z]{2,}\b", statement.text)
    choices = re.findall(r"\w+=(?:[A-Z][\w.]+|'[A-Za-z_]{2,}')", _format_fields(statement))
    return {(type(statement), trait) for trait in (*words, *choices)}


def add_examples(examples: Iterable[Statement], candidates: Iterable[Statement]) -> list[Statement]:
    """Add the candidates whose wording is new. Those whose numbers all differ come first, since they reveal a swap."""

    def rank(statement: Statement) -> tuple[int, int, str]:
        numbers = _WHOLE_NUMBER.findall(repr(statement))
        return len(numbers) - len(set(numbers)), len(repr(statement)), repr(statement)

    chosen = list(examples)
    known = {trait for each in chosen for trait in _list_traits(each)}
    for candidate in sorted(candidates, key=rank):
        if new := _list_traits(candidate) - known:
            known |= new
            chosen.append(candidate)
    return chosen


def format_examples(examples: Iterable[Statement]) -> str:
    return "".join(f"{_format_fields(each)}\n    {each.text}\n" for each in sorted(examples, key=repr))
