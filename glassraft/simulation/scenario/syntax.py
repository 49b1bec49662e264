"""The registry of scenario commands, and parsers for their arguments.

A command is implemented by a function that receives the `Scenario` and the rest of the line as a list of tokens.
The `scenario_command` decorator adds it to `COMMANDS`.
"""

import re
from collections.abc import Callable, Iterable, Sequence
from dataclasses import dataclass
from typing import TYPE_CHECKING, Final

from glassraft.errors import GlassraftError

if TYPE_CHECKING:
    from glassraft.simulation.scenario.interpreter import Scenario

Does = Callable[["Scenario", list[str]], None]


class ScenarioError(GlassraftError):
    """A line of a scenario script is invalid or cannot be executed."""


@dataclass(frozen=True, slots=True)
class Word:
    """A command of the scenario language: its usage lines, help text and handler."""

    written: tuple[str, ...]
    meaning: str
    does: Does


WORDS: Final[dict[str, Word]] = {}
"""All registered scenario commands, by name."""


def word(*written: str) -> Callable[[Does], Does]:
    """Register the decorated function as a scenario command, with its docstring as the help text.

    Each element of `usage` shows one form of the command. The first word of the first form is its name.
    """

    def put(does: Does) -> Does:
        WORDS[written[0].split()[0]] = Word(written, (does.__doc__ or "").strip(), does)
        return does

    return put


# Argument parsers


def node_id(name: str) -> int:
    """Convert a node name such as "n3" to its ID, 3."""
    if not re.fullmatch(r"n[1-9]\d*", name):
        raise ScenarioError(f"{name!r} is no node; nodes are n1, n2, ...")
    return int(name[1:])


def positive(text: str, what: str) -> float:
    """Parse a finite number greater than 0. `label` names the value in the error message."""
    try:
        value = float(text)
    except ValueError:
        value = 0.0
    if not 0 < value < float("inf"):
        raise ScenarioError(f"{what} must be a number above 0, not {text!r}")
    return value


def whole(text: str, what: str) -> int:
    """Parse an integer greater than 0. `label` names the value in the error message."""
    if not re.fullmatch(r"[1-9]\d*", text):
        raise ScenarioError(f"{what} must be a whole number above 0, not {text!r}")
    return int(text)


def switch(text: str, what: str) -> bool:
    """Parse "on" as True and "off" as False. `label` names the value in the error message."""
    if text not in ("on", "off"):
        raise ScenarioError(f"{what} is on or off, not {text!r}")
    return text == "on"


def one_of(text: str, known: Iterable[str], what: str) -> str:
    """Return `text` if it is one of `choices`, or raise a ScenarioError that lists them."""
    known = tuple(known)
    if text not in known:
        raise ScenarioError(f"{text!r} is no {what}; known are {', '.join(known)}")
    return text


def count(words: Sequence[str], fewest: int, most: int | None = None) -> None:
    """Raise ScenarioError if a command has fewer than `minimum` or more than `maximum` arguments."""
    if len(words) < fewest:
        raise ScenarioError("something is missing")
    if most is not None and len(words) > most:
        raise ScenarioError(f"{' '.join(words[most:])!r} is too much")


def options(words: Iterable[str]) -> dict[str, str]:
    """Parse `key=value` arguments into a dictionary."""
    pairs = [each.partition("=") for each in words]
    wrong = [key for key, equals, value in pairs if not (equals and value)]
    if wrong:
        raise ScenarioError(f"{wrong[0]!r} is no option; options are written key=value")
    return {key: value for key, _, value in pairs}
