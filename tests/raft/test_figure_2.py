"""Every name in the table of Figure 2 (glassraft/raft/README.md) exists in the file that the table links to."""

import importlib
import re
import sys
from pathlib import Path
from random import Random

import pytest

from glassraft.raft.core import CoreServer
from glassraft.simulation.scenario import Scenario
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


def test_server_with_extensions_runs_the_functions_in_the_table():
    """An extension that replaced one of them would leave a reader editing code that no node runs."""
    script = "cluster 3 pre_vote=on check_quorum=on", "timeout n1", "submit c1 n1 a", "heartbeat n1"
    called = set()
    scenario, earlier_profiler = Scenario(), sys.getprofile()
    sys.setprofile(lambda frame, event, argument: called.add((Path(frame.f_code.co_filename), frame.f_code.co_name)))
    try:
        for line in script:
            scenario.run(line)
    finally:
        sys.setprofile(earlier_profiler)
        scenario.close()
    listed = {
        (PAGE.parent / file, name)
        for file, names in re.findall(r"\(((?:dispatch|election|replication)\.py)\) ([^;|]+)", PAGE.read_text("utf-8"))
        for name in re.findall(r"\w+", names)
    }
    assert (PAGE.parent / "dispatch.py", "handle") in called  # `with_term_check` itself runs on import.
    assert {name for _, name in listed - called} == {"send_to_followers", "with_term_check"}
