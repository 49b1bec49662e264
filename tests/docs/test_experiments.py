"""The tutorial's table of experiments quotes lines that nodes log, and the lease that the button uses."""

import re

from glassraft.gui.controllers.sample_jobs import LEASE_MS
from glassraft.narration.node_records import StartFailed
from tests.support.scripts import ROOT
from tests.truth.wording import EXAMPLES_FILE

PAGE = (ROOT / "docs/tutorials/first-cluster.md").read_text("utf-8")
SECTION = PAGE.partition("## What if")[2].partition("\n## ")[0]


def mask_numbers(text):
    return re.sub(r"\d+", "N", text)


def test_quoted_lines_have_the_wording_of_the_logs():
    wordings = mask_numbers(EXAMPLES_FILE.read_text("utf-8") + StartFailed(1, 1, "", "").text)
    quoted = re.findall(r"`([^`]+)` \|$", SECTION, re.MULTILINE)
    assert len(quoted) == 15
    assert [line for line in quoted if mask_numbers(line) not in wordings] == []


def test_stated_lease_is_that_of_the_button():
    assert f"lease of {LEASE_MS // 1000} s" in SECTION
