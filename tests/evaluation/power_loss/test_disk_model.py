"""Tests that the disk model yields every state that is possible after a power loss, and no other."""

from collections.abc import Sequence
from random import Random

from glassraft.evaluation.power_loss.disk_model import (
    INITIAL_FILE_NUMBER,
    NODE_DIRECTORY,
    PARENT_DIRECTORY,
    Change,
    CreateDirectory,
    CreateFile,
    Disk,
    Remove,
    Rename,
    Resize,
    Sync,
    Write,
)

OLD = INITIAL_FILE_NUMBER
TRIES = 300


def ways(files: dict[str, bytes], *steps: Change | Sync) -> set[tuple[tuple[str, bytes], ...]]:
    """Return the directory states that a power loss may leave after `steps`, each as (name, content) pairs."""
    disk = Disk(files)
    for moment, step in enumerate(steps):
        if isinstance(step, Sync):
            disk.sync(step)
        else:
            disk.apply_change(moment, step)
    return {tuple(disk.sample_after_power_loss(Random(seed)).items()) for seed in range(TRIES)}


def contents(files: dict[str, bytes], *steps: Change | Sync) -> set[bytes]:
    """Return the possible contents of the directory's only file after a power loss."""
    return {content for ((_, content),) in ways(files, *steps)}


def sectors(text: str) -> bytes:
    """Return one 512-byte sector for each letter of `text`."""
    return b"".join(letter.encode() * 512 for letter in text)


def test_what_was_synced_is_there_and_the_rest_may_be() -> None:
    written = Write(OLD, 0, b"new"), Sync(OLD, started_at=1), Write(OLD, 3, b"er")
    assert contents({"a": b"old"}, *written) == {b"new", b"newer"}


def test_what_was_written_after_a_sync_began_is_not_synced_by_it() -> None:
    written = Write(OLD, 0, b"1"), Write(OLD, 1, b"2")
    assert contents({"a": b"--"}, *written, Sync(OLD, started_at=1)) == {b"1-", b"12"}


def test_sectors_reach_the_disk_in_any_order() -> None:
    assert contents({"a": sectors("--")}, Write(OLD, 0, sectors("xy"))) == {
        sectors(each) for each in ("--", "x-", "-y", "xy")
    }


def test_a_sector_never_has_a_later_write_without_an_earlier_one() -> None:
    assert contents({"a": b"--"}, Write(OLD, 0, b"x"), Write(OLD, 1, b"y")) == {b"--", b"x-", b"xy"}


def test_a_file_may_have_its_new_length_without_its_new_content() -> None:
    assert contents({"a": sectors("a")}, Write(OLD, 512, sectors("bc"))) == {
        *(sectors(each) for each in ("a", "ab", "abc")),
        sectors("a") + bytes(512) + sectors("c"),
    }


def test_a_file_is_cut_off_or_not() -> None:
    assert contents({"a": b"long"}, Resize(OLD, 1)) == {b"l", b"long"}


def names(files: Sequence[str], *steps: Change | Sync) -> set[str]:
    """Return the possible directory listings after a power loss, each as a space-separated string."""
    return {" ".join(name for name, _ in way) for way in ways(dict.fromkeys(files, b""), *steps)}


def test_a_new_file_may_have_no_name_though_its_content_is_synced() -> None:
    made = CreateFile("new", 1), Write(1, 0, b"x"), Sync(1, started_at=2)
    assert ways({}, *made) == {(), (("new", b"x"),)}
    assert ways({}, *made, Sync(NODE_DIRECTORY, started_at=3)) == {(("new", b"x"),)}


def test_a_file_has_its_old_name_or_its_new_one() -> None:
    assert names(["old"], Rename("old", "new", OLD)) == {"old", "new"}


def test_names_reach_the_disk_in_any_order() -> None:
    assert names(["a", "b"], Remove("a"), Remove("b")) == {"a b", "a", "b", ""}


def test_a_new_folder_may_be_gone_with_all_that_is_in_it() -> None:
    made = CreateDirectory(), CreateFile("new", 1), Sync(NODE_DIRECTORY, started_at=2)
    assert ways({}, *made) == {(), (("new", b""),)}
    assert ways({}, *made, Sync(PARENT_DIRECTORY, started_at=3)) == {(("new", b""),)}


def test_the_next_process_sees_what_may_still_be_lost() -> None:
    disk = Disk({"a": b"old"})
    disk.apply_change(5, Write(OLD, 0, b"new"))
    disk.apply_change(6, Rename("a", "b", OLD))
    copy = disk.copy()
    assert copy.visible_files() == {"b": b"new"}
    assert {tuple(copy.sample_after_power_loss(Random(seed)).items()) for seed in range(TRIES)} == {
        ((name, content),) for name in ("a", "b") for content in (b"old", b"new")
    }
    copy.sync(Sync(OLD, started_at=0))
    copy.sync(Sync(NODE_DIRECTORY, started_at=0))
    assert {tuple(copy.sample_after_power_loss(Random(seed)).items()) for seed in range(TRIES)} == {(("b", b"new"),)}
