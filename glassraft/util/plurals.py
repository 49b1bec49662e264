"""Counts and lists in English, for messages."""

from collections.abc import Sequence


def format_count(count: int, noun: str) -> str:
    """Format a count and a noun that has a regular plural, such as "1 job" or "2,000 jobs"."""
    return f"{count:,} {noun}{'' if count == 1 else 's'}"


def format_list(items: Sequence[str]) -> str:
    """Join items as in "a, b and c"."""
    return f"{', '.join(items[:-1])} and {items[-1]}" if len(items) > 1 else "".join(items)
