"""Applying rules to an error. The state machine does this, so a change in behaviour needs a state machine version."""

import re
import zlib
from functools import lru_cache, partial
from typing import Any, Final, NamedTuple, Self

from glassraft.jobqueue.error_patterns import version_6

_KEPT_AT_START: Final = 120
_KEPT_AT_END: Final = 55


class Substitution(NamedTuple):
    """The arguments of `re.sub`. If the regex has a group `keep`, only other matches are replaced, and literally."""

    regex: str
    replacement: str


class RuleSet(NamedTuple):
    """Substitutions that are applied in order, and the text that is appended to their patterns."""

    label: str
    substitutions: tuple[Substitution, ...]

    def to_json(self) -> dict[str, Any]:
        return {"label": self.label, "substitutions": [list(each) for each in self.substitutions]}

    @classmethod
    def from_json(cls, value: dict[str, Any]) -> Self:
        return cls(value["label"], tuple(Substitution(*each) for each in value["substitutions"]))


@lru_cache(maxsize=1_024)  # An open dashboard requests the same sample every two seconds.
def to_pattern(error: str, rules: RuleSet | None) -> str:
    """Return an error's pattern on one line, or "" if the error is blank. None selects the rules of version 6."""
    if rules is None:
        return version_6.to_pattern(error)
    for substitution in rules.substitutions:
        error = _substitute(substitution, error)
    distinct_lines = dict.fromkeys(line.strip(" ") for line in error.split("\n"))
    text = " ".join(line for line in distinct_lines if line)
    return _shorten(text) + rules.label if text else ""


def has_pattern(error: bytes, pattern: str, rules: RuleSet | None) -> bool:
    """Return whether a stored error has a pattern.

    This is not an SQL function, because the sqlite3 module would turn Ctrl-C inside it into an `OperationalError`.
    """
    return to_pattern(error.decode(errors="replace"), rules) == pattern


def _substitute(substitution: Substitution, text: str) -> str:
    regex = re.compile(substitution.regex, re.ASCII)  # Unicode's character classes depend on the version of Python.
    if "keep" in regex.groupindex:
        return regex.sub(partial(_replace_unless_kept, substitution.replacement), text)
    return regex.sub(substitution.replacement, text)


def _replace_unless_kept(replacement: str, match: re.Match[str]) -> str:
    return match[0] if match["keep"] else replacement


def _shorten(text: str) -> str:
    """Replace the middle of a long text with a checksum, so that it fits a filter."""
    shortened = f"{text[:_KEPT_AT_START]} [...{zlib.crc32(text.encode()):08x}] {text[-_KEPT_AT_END:]}"
    return min(text, shortened, key=len)
