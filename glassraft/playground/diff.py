"""Comparison of the nodes' roles, terms, logs and commit indexes at two steps of a playground."""

from collections.abc import Iterator

from glassraft.events import Fold, NodeFold
from glassraft.explain import Answer, Condition
from glassraft.playground.history_tree import Step

ENTRIES = 8
"""Number of entries at the end of a log whose terms the comparison shows."""


def compared(here: Step, other: Step) -> Answer:
    """Compare the cluster at two playground steps, and return one row for each node attribute that differs."""
    one, another = _fold(here), _fold(other)
    rows = []
    for id in sorted(one.nodes.keys() | another.nodes.keys()):
        ours, theirs = one.nodes.get(id, NodeFold(id)), another.nodes.get(id, NodeFold(id))
        pairs = zip(_facts(ours, here), _facts(theirs, other), strict=True)
        rows += [
            Condition(f"n{id}: {name}", False, f"{a}, there {b}") for (name, a), (_, b) in pairs if a != b
        ]
    common = sum(ours is theirs for ours, theirs in zip(here.path, other.path, strict=False))
    steps = f"{common} step{'s' if common != 1 else ''}"
    said = f"Both went the same way for {steps}, of {len(here.path)} and {len(other.path)}."
    if not rows:
        said = "Nothing: every node is the same. " + said
    return Answer("What is different there?", tuple(rows), said)


def _fold(step: Step) -> Fold:
    fold = Fold()
    for each in step.path:
        for event in each.events:
            fold.apply(event)
    return fold


def _facts(node: NodeFold, step: Step) -> Iterator[tuple[str, str]]:
    runs = step.states.get(node.id) == "running"
    yield "role", node.role if runs else "does not run"
    yield "term", str(node.term)
    first = max(node.first_log_index, node.last_index - ENTRIES + 1)
    terms = " ".join(str(node.term_at(index)) for index in range(first, node.last_index + 1))
    yield "log", f"… {terms}" if first > node.first_log_index else terms or "empty"
    yield "committed", str(node.commit_index)
