"""Tests of creating directories so that they survive a power failure."""

from pathlib import Path

import pytest

from glassraft.util import fsync


@pytest.fixture
def synced(monkeypatch: pytest.MonkeyPatch) -> set[Path]:
    """Return the set of directories on which `sync_directory` is called."""
    folders: set[Path] = set()
    monkeypatch.setattr(fsync, "sync_directory", folders.add)
    return folders


def test_each_new_folder_has_its_name_synced(tmp_path: Path, synced: set[Path]) -> None:
    fsync.make_directory_durably(tmp_path / "a" / "b")
    assert (tmp_path / "a" / "b").is_dir()
    assert synced == {tmp_path, tmp_path / "a"}


def test_a_folder_that_somebody_made_a_moment_ago_has_its_name_synced(tmp_path: Path, synced: set[Path]) -> None:
    (tmp_path / "a").mkdir()
    fsync.make_directory_durably(tmp_path / "a")
    assert synced == {tmp_path}


def test_a_folder_above_that_may_not_be_read_is_no_obstacle(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    def refuse(folder: Path) -> None:
        raise PermissionError(13, "Permission denied", str(folder))

    monkeypatch.setattr(fsync, "sync_directory", refuse)
    fsync.make_directory_durably(tmp_path / "a")
    assert (tmp_path / "a").is_dir()
