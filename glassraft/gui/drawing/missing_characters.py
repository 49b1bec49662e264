"""Replacements for the characters that a font cannot show."""

from collections.abc import Mapping
from typing import Final

ASCII_FALLBACK_BY_CHARACTER: Final[Mapping[str, str]] = {
    "…": "...", "“": '"', "„": '"', "”": '"', "•": "*", "≥": ">=", "€": "EUR",
    "←": "<-", "→": "->", "↑": "Up", "↓": "Down", "◀": "<", "▶": ">", "▾": "v",
}  # fmt: skip
"""ASCII replacements for the characters in the interface that are not in Latin-1."""


def spell_in_ascii(character: str) -> str:
    """Return a character's replacement, or else its escape sequence. Unlike a box, that keeps two names distinct."""
    return ASCII_FALLBACK_BY_CHARACTER.get(character) or character.encode("unicode_escape").decode()
