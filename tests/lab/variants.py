"""Edited copies of the reference solution, for the tests of loading, `StudentNode` and the adapter."""

from glassraft.lab.loading import REFERENCE_PATH, SNAPSHOT_REFERENCE_PATH, load_source

REFERENCE = REFERENCE_PATH.read_text("utf-8")
SNAPSHOT_REFERENCE = SNAPSHOT_REFERENCE_PATH.read_text("utf-8").replace(
    "from glassraft.lab.reference import Raft as BasicRaft\n", REFERENCE.replace("class Raft(", "class BasicRaft(")
)
"""Both reference files in one, so that a mistake can be planted in either."""
HEADER = "from glassraft.lab import *\nclass Raft(Node):\n"


def load_class(body):
    """Load a solution whose class body, already indented, starts at line 3."""
    return load_source(HEADER + body)


def load_variant(*replacements):
    """Load the reference after replacing the old text of each (old, new) pair."""
    source = REFERENCE
    for old, new in replacements:
        assert old in source, old
        source = source.replace(old, new)
    return load_source(source)
