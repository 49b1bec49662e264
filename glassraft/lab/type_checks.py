"""Checks that a student's attributes and messages hold values that a disk and a network can carry.

Each function returns a description of the first problem, or None. Whether the values obey Raft is checked elsewhere.
"""

import reprlib
from collections.abc import Sequence
from typing import Final

from glassraft.lab.interface import AppendEntriesReply, Entry, Node, RequestVoteReply
from glassraft.lab.snapshot_interface import InstallSnapshotReply, Request

MAX_NUMBER = 2**31 - 1
ROLES: Final = ("follower", "candidate", "leader")
_BOOLEAN_FIELDS = ("vote_granted", "success")

Message = Request | RequestVoteReply | AppendEntriesReply | InstallSnapshotReply


def describe(value: object) -> str:
    """Return a short description of a value that is the same in every run, and so has no memory address."""
    if value is None or type(value) in (bool, float, str) or (type(value) is int and value.bit_length() < 100):
        return reprlib.repr(value)
    return f"a value of type {type(value).__name__}"


def find_number_problem(name: str, value: object) -> str | None:
    """Check a term, an index or a node ID."""
    if type(value) is not int:
        return f"{name} must be an int, but it is {describe(value)}."
    if value < 0:
        return f"{name} must not be negative, but it is {describe(value)}."
    return f"{name} must be at most {MAX_NUMBER:,}, but it is {describe(value)}." if value > MAX_NUMBER else None


def find_entries_problem(name: str, entries: Sequence[object], first_index: int = 0) -> str | None:
    """Check the entries of the list called `name`, from `first_index` on."""
    for index in range(first_index, len(entries)):
        entry = entries[index]
        if not isinstance(entry, Entry):
            return f"{name}[{index}] must be an Entry(term, command), but it is {describe(entry)}."
        if type(entry.term) is not int or not 0 <= entry.term <= MAX_NUMBER:
            return find_number_problem(f"{name}[{index}].term", entry.term)
    return None


def find_message_problem(message: Message, sender: int) -> str | None:
    """Check the fields of a request or reply."""
    for field, value in zip(message._fields, message, strict=True):
        if field in _BOOLEAN_FIELDS:
            if type(value) is not bool:
                return f"{type(message).__name__}.{field} must be True or False, but it is {describe(value)}."
        elif field == "entries":
            if not isinstance(value, list | tuple) or isinstance(value, Entry):
                return f"AppendEntries.entries must be a list of entries, but it is {describe(value)}."
            if problem := find_entries_problem("AppendEntries.entries", value):
                return problem
        elif field == "snapshot":
            continue  # `StudentNode` compares it with the node's own.
        elif type(value) is not int or not 0 <= value <= MAX_NUMBER:
            return find_number_problem(f"{type(message).__name__}.{field}", value)
        elif field in ("candidate_id", "leader_id") and value != sender:
            return f"{type(message).__name__}.{field} must be the sender's own ID, {sender}, but it is {value}."
    return None


def find_vote_problem(voted_for: object, members: Sequence[int]) -> str | None:
    """Check the value of `voted_for`."""
    if voted_for is None or (type(voted_for) is int and voted_for in members):
        return None
    return f"self.voted_for must be a node's ID or None, but it is {describe(voted_for)}."


def find_state_problem(raft: Node, members: Sequence[int]) -> tuple[str, str] | None:
    """Check the attributes of Figure 2 except the log. Return the attribute's name and the problem, or None."""
    for name in ("current_term", "commit_index", "last_applied"):
        value = getattr(raft, name)
        if type(value) is not int or not 0 <= value <= MAX_NUMBER:
            return name, str(find_number_problem(f"self.{name}", value))
    if problem := find_vote_problem(raft.voted_for, members):
        return "voted_for", problem
    if raft.role not in ROLES:
        return "role", f'self.role must be "follower", "candidate" or "leader", but it is {describe(raft.role)}.'
    for name in ("next_index", "match_index") if raft.role == "leader" else ():
        indexes = getattr(raft, name)
        if not isinstance(indexes, dict):
            return name, f"self.{name} must be a dict from peer ID to index, but it is {describe(indexes)}."
        for peer in members:
            if type(indexes.get(peer, 0)) is not int:
                return name, str(find_number_problem(f"self.{name}[{peer}]", indexes[peer]))
    return None
