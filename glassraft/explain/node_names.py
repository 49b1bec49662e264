"""Formatting of node IDs for explanations."""

from collections.abc import Collection, Iterable

from glassraft.explanation import Answer, Condition, answer

__all__ = ["Answer", "Condition", "answer", "listed", "names", "share"]


def names(ids: Iterable[int]) -> str:
    """Format node IDs for a row of values, as in "n1 n2 n3", with a placeholder if there are none."""
    return " ".join(f"n{id}" for id in sorted(ids)) or "nobody"


def listed(ids: Iterable[int]) -> str:
    """Format node IDs for a sentence, as in "n1, n2 and n3"."""
    words = [f"n{id}" for id in sorted(ids)]
    return " and ".join([", ".join(words[:-1]), words[-1]]) if len(words) > 1 else "".join(words) or "nobody"


def share(ids: Collection[int], voters: Collection[int]) -> str:
    """Format the voters among `ids` and their count, as in "n1 n2 n3: 3 of 5"."""
    counted = set(ids) & set(voters)
    return f"{names(counted)}: {len(counted)} of {len(voters)}"
