"""Formatting of node IDs for explanations."""

from collections.abc import Collection, Iterable

from glassraft.explanation_types import Answer, Condition, build_answer
from glassraft.util.plurals import format_list

__all__ = ["Answer", "Condition", "build_answer", "format_node_list", "format_node_set", "format_tally"]


def format_node_set(ids: Iterable[int]) -> str:
    """Format node IDs separated by spaces, as in "n1 n2 n3", or return a placeholder if there are none."""
    return " ".join(f"n{id}" for id in sorted(ids)) or "none"


def format_node_list(ids: Iterable[int]) -> str:
    """Format node IDs for a sentence, as in "n1, n2 and n3"."""
    return format_list([f"n{id}" for id in sorted(ids)]) or "no node"


def format_tally(ids: Collection[int], voters: Collection[int]) -> str:
    """Format the voters among `ids` and their count, as in "n1 n2 n3: 3 of 5"."""
    counted = set(ids) & set(voters)
    return f"{format_node_set(counted)}: {len(counted)} of {len(voters)}"
