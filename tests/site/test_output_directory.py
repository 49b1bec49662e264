"""Tests that a build changes only the files that a build wrote."""

import json
from pathlib import Path

import pytest

from glassraft.errors import GlassraftError
from glassraft.site.build import FILE_LIST, write_site
from glassraft.site.build_cache import read_files, write_files


def contents(directory: Path) -> dict[str, bytes]:
    return {name: content for name, content in read_files(directory, "**/*").items() if name != FILE_LIST}


def test_rebuild_removes_its_old_files_and_keeps_all_others(tmp_path: Path) -> None:
    write_site(tmp_path, {"index.html": b"1", "app-1/vendor/a.js": b"a", "docs/old.html": b""})
    own = {"CNAME": b"raft.example", "docs/notes.txt": b"mine"}
    write_files(tmp_path, own)
    write_site(tmp_path, {"index.html": b"2", "app-2/a.js": b"b"})
    assert contents(tmp_path) == {"index.html": b"2", "app-2/a.js": b"b"} | own
    assert not (tmp_path / "app-1").exists()


def test_directory_with_other_files_is_rejected_and_unchanged(tmp_path: Path) -> None:
    write_files(tmp_path, {"thesis.tex": b"mine"})
    with pytest.raises(GlassraftError, match="contains other files; choose a new or empty directory"):
        write_site(tmp_path, {"index.html": b""})
    assert [path.name for path in tmp_path.iterdir()] == ["thesis.tex"]


def test_file_is_rejected_as_the_directory(tmp_path: Path) -> None:
    (tmp_path / "site").touch()
    with pytest.raises(GlassraftError, match="is not a directory"):
        write_site(tmp_path / "site", {"index.html": b""})


def test_empty_git_work_tree_is_accepted(tmp_path: Path) -> None:
    write_files(tmp_path, {".git/HEAD": b"ref", ".nojekyll": b""})
    write_site(tmp_path, {"index.html": b"1", ".nojekyll": b""})
    assert contents(tmp_path) == {".git/HEAD": b"ref", ".nojekyll": b"", "index.html": b"1"}


def test_file_that_was_added_by_hand_is_not_overwritten(tmp_path: Path) -> None:
    write_site(tmp_path, {"index.html": b"1"})
    write_files(tmp_path, {"licences.txt": b"mine"})
    with pytest.raises(GlassraftError, match=r"licences\.txt: it is not part of an earlier build"):
        write_site(tmp_path, {"index.html": b"2", "licences.txt": b"generated"})
    assert contents(tmp_path) == {"index.html": b"1", "licences.txt": b"mine"}


@pytest.mark.parametrize("file_list", ["{", "{}", "[1]", json.dumps(["../outside.txt"])])
def test_damaged_file_list_deletes_nothing(tmp_path: Path, file_list: str) -> None:
    write_files(tmp_path, {"outside.txt": b"", f"site/{FILE_LIST}": file_list.encode()})
    with pytest.raises(GlassraftError, match="is damaged"):
        write_site(tmp_path / "site", {"index.html": b""})
    assert (tmp_path / "outside.txt").exists()
