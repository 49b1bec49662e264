"""Every name in the table of Figure 2 (glassraft/raft/README.md) exists in the file that the table links to."""

import importlib
import re
from random import Random

import pytest

from glassraft.raft.core import CoreServer
from tests.support.scripts import ROOT

PAGE = ROOT / "glassraft" / "raft" / "README.md"
ROWS = re.findall(r"^\| (.+?) \| (.*\]\(\w+\.py\).*) \|$", PAGE.read_text(encoding="utf-8"), re.MULTILINE)


def test_table_covers_all_of_figure_2():
    """There are 4 rows of state, 3 for RequestVote, 6 for AppendEntries, and 12 rules for servers."""
    assert len(ROWS) == 25


@pytest.mark.parametrize(("rule", "locations"), ROWS, ids=[rule[:60] for rule, _ in ROWS])
def test_names_in_the_table_exist(rule, locations):
    server = CoreServer(1, (1, 2, 3), random=Random(0))
    module = None
    for file, name in re.findall(r"\]\(([\w./]+)\.py\)|`([\w.]+)`", locations):
        if file:
            module = importlib.import_module("." + file.replace("../", ".").replace("/", "."), "glassraft.raft")
            continue
        *classes, attribute = name.split(".")
        owner = server if classes == ["CoreServer"] else getattr(module, classes[0]) if classes else module
        assert hasattr(owner, attribute), name
