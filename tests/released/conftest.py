"""A checkout of an earlier release, for the tests that run its code."""

from pathlib import Path

import pytest

from tests.support.requirements import open_commit_or_skip


@pytest.fixture
def release(tmp_path: Path, commit: str) -> Path:
    """A checkout of the release that the test's parameter `commit` names."""
    with open_commit_or_skip(commit) as files:
        files.extractall(tmp_path / "release", filter="data")
    return tmp_path / "release"
