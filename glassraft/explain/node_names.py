"""Names of nodes in the words of an answer. Next: entry.py, the question that is asked most."""

from collections.abc import Collection, Iterable

from glassraft.explanation import Answer, Condition, answer

__all__ = ["Answer", "Condition", "answer", "listed", "names", "share"]


def names(ids: Iterable[int]) -> str:
    """ "n1 n2 n3", for a row of values; "nobody" where there is none."""
    return " ".join(f"n{id}" for id in sorted(ids)) or "nobody"


def listed(ids: Iterable[int]) -> str:
    """ "n1, n2 and n3", for a sentence."""
    words = [f"n{id}" for id in sorted(ids)]
    return " and ".join([", ".join(words[:-1]), words[-1]]) if len(words) > 1 else "".join(words) or "nobody"


def share(ids: Collection[int], voters: Collection[int]) -> str:
    """ "n1 n2 n3: 3 of 5"."""
    counted = set(ids) & set(voters)
    return f"{names(counted)}: {len(counted)} of {len(voters)}"
