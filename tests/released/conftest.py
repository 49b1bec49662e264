"""A checkout of an earlier release, for the tests that run its code."""

import subprocess
import sys
from pathlib import Path

import pytest

from tests.support.requirements import open_commit_or_skip


@pytest.fixture
def release(tmp_path_factory: pytest.TempPathFactory, commit: str) -> Path:
    """A checkout of the release that the test's parameter `commit` names. Tests share it, and must not change it."""
    checkout = tmp_path_factory.getbasetemp() / f"release-{commit}"
    if not checkout.exists():
        with open_commit_or_skip(commit, ":!tests", ":!docs") as files:
            files.extractall(checkout, filter="data")
        # Otherwise, all nodes of a cluster would compile the same modules at the same time.
        subprocess.run([sys.executable, "-c", "import node"], cwd=checkout, check=True)
    return checkout
