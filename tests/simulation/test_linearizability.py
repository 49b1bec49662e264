"""Tests of the linearizability checker, against known histories and against a brute-force search."""

from collections.abc import Iterable, Sequence
from dataclasses import replace
from itertools import permutations

import pytest
from hypothesis import given, settings
from hypothesis import strategies as st

from glassraft.simulation.checks.linearizability import (
    Operation,
    find_non_linearizable_response,
    find_violation,
    find_violation_for_object,
)


class Register:
    """A register with read, write and compare-and-swap. "toss" stores 0 or 1 and returns nothing."""

    initial = 0

    def apply(self, state: int, operation: Operation) -> Iterable[int]:
        argument, result = operation.argument, operation.result
        if operation.kind == "write":
            return [argument]
        if operation.kind == "toss":
            return [0, 1]
        if operation.kind == "swap":  # Replaces argument[0] with argument[1] and returns whether it did.
            matches = state == argument[0]
            after = argument[1] if matches else state
            return [after] if not operation.has_response or result == matches else []
        return [state] if not operation.has_response or result == state else []


def op(client: str, call: float, ret: float | None, kind: str, argument: object = None, result: object = None):
    return Operation(client, call, ret, kind, "x", argument, result)


VALID_HISTORIES = {
    "one after the other": [op("a", 0, 1, "write", 1), op("b", 2, 3, "read", result=1)],
    "a read beside a write sees the new": [op("a", 0, 9, "write", 1), op("b", 2, 3, "read", result=1)],
    "a read beside a write sees the old": [op("a", 0, 9, "write", 1), op("b", 2, 3, "read", result=0)],
    "an answer in the instant of a call": [op("a", 0, 2, "write", 1), op("b", 2, 3, "read", result=0)],
    "a write without an answer happens late": [
        op("a", 0, None, "write", 1),
        op("b", 5, 6, "read", result=0),
        op("b", 7, 8, "read", result=1),
    ],
    "a write without an answer never happens": [op("a", 0, None, "write", 1), op("b", 5, 6, "read", result=0)],
    "two writes beside each other, either last": [
        op("a", 0, 5, "write", 1),
        op("b", 0, 5, "write", 2),
        op("c", 6, 7, "read", result=1),
    ],
    "of unanswered writes that are alike each may happen": [
        op("a", 0, None, "write", 1),
        op("b", 0, None, "write", 1),
        op("c", 1, 2, "read", result=1),
        op("c", 3, 4, "write", 0),
        op("c", 5, 6, "read", result=1),
    ],
    "a read that tells nothing": [op("a", 0, None, "read", result=7)],
    "a toss may fall either way, and is kept": [
        op("a", 0, 1, "toss"),
        op("b", 2, 3, "read", result=1),
        op("b", 4, 5, "read", result=1),
    ],
}

INVALID_HISTORIES = {
    "a stale read": [op("a", 0, 1, "write", 1), op("b", 2, 3, "read", result=0)],
    "a read from before after one from behind": [
        op("a", 0, 9, "write", 1),
        op("b", 1, 2, "read", result=1),
        op("c", 3, 4, "read", result=0),
    ],
    "a lost update: both swaps found the old value": [
        op("a", 0, 5, "swap", (0, 1), True),
        op("b", 0, 5, "swap", (0, 2), True),
    ],
    "a write that happened before it was asked for": [op("b", 0, 1, "read", result=1), op("a", 2, None, "write", 1)],
    "an unanswered write happens once": [
        op("a", 0, None, "write", 1),
        op("c", 1, 2, "read", result=1),
        op("c", 3, 4, "write", 0),
        op("c", 5, 6, "read", result=1),
    ],
    "a toss that changes its mind": [
        op("a", 0, 1, "toss"),
        op("b", 2, 3, "read", result=1),
        op("b", 4, 5, "read", result=0),
    ],
}


@pytest.mark.parametrize("history", VALID_HISTORIES.values(), ids=VALID_HISTORIES)
def test_linearizable_history_is_accepted(history: list[Operation]) -> None:
    assert find_violation(history, Register()) is None


@pytest.mark.parametrize("history", INVALID_HISTORIES.values(), ids=INVALID_HISTORIES)
def test_non_linearizable_history_is_rejected(history: list[Operation]) -> None:
    violation = find_violation(history, Register())
    assert violation is not None
    assert violation.culprit in violation.operations


def test_violation_lists_only_conflicting_operations() -> None:
    history = [
        *(op("d", number, number + 0.5, "write", number) for number in range(3, 10)),
        op("a", 11, 12, "write", 1),
        op("c", 12, 13, "read", result=1),
        op("b", 14, 15, "read", result=4),
        op("c", 16, 17, "read", result=4),
    ]
    violation = find_violation(history, Register())
    assert violation is not None
    assert violation.culprit == history[-2]
    assert str(violation).splitlines() == [
        "no sequential order explains the responses for x:",
        "     4.000 to 4.500  d: write 4 -> None",
        "     5.000 to 5.500  d: write 5 -> None",
        "    14.000 to 15.000  b: read -> 4",
        "when b's read returned, the state can only have been: 1 or 3 or 5 or 6 or 7 or 8 or 9",
        "(8 other operations on it are irrelevant and omitted)",
    ]


def test_keys_are_checked_independently() -> None:
    lost = Operation("a", 0, None, "write", "x", 5)
    violation = find_violation([lost, *(Operation("b", 1, 2, "read", key, None, 5) for key in ("x", "y"))], Register())
    assert violation is not None
    assert violation.key == "y"


@pytest.mark.thorough
def test_long_concurrent_history_is_checked_quickly() -> None:
    """Six concurrent clients for a thousand rounds. The cost per operation must not grow with the history."""
    history = [
        op(f"c{client}", 10 * round_number, 10 * round_number + 5, "write", client)
        for round_number in range(1000)
        for client in range(6)
    ]
    assert find_violation(history, Register()) is None


# Comparison with a brute-force search


def is_linearizable_by_brute_force(history: Sequence[Operation]) -> bool:
    """Try every order that respects real time, of all answered operations and any subset of the others."""
    answered = [number for number, operation in enumerate(history) if operation.has_response]
    for count in range(len(answered), len(history) + 1):
        for order in permutations(range(len(history)), count):
            if set(answered) <= set(order) and respects_real_time(history, order) and explains_results(history, order):
                return True
    return False


def respects_real_time(history: Sequence[Operation], order: Sequence[int]) -> bool:
    """Return True if no operation is ordered after one that was called after it returned."""
    for position, later in enumerate(order):
        for earlier in order[:position]:
            answered_at = history[later].return_at
            if answered_at is not None and answered_at < history[earlier].call_at:
                return False
    return True


def explains_results(history: Sequence[Operation], order: Sequence[int]) -> bool:
    states = {Register.initial}
    for number in order:
        states = {after for state in states for after in Register().apply(state, history[number])}
    return bool(states)


@st.composite
def operations(draw: st.DrawFn) -> Operation:
    kind = draw(st.sampled_from(["write", "read", "read", "swap", "toss"]))
    call = draw(st.integers(0, 8))
    ret = draw(st.one_of(st.none(), st.integers(0, 6).map(lambda length: call + length)))
    value = st.integers(0, 2)
    argument = {"write": value, "swap": st.tuples(value, value)}.get(kind, st.none())
    result = {"read": value, "swap": st.booleans()}.get(kind, st.none())
    return op(draw(st.sampled_from("ab")), call, ret, kind, draw(argument), draw(result))


@settings(max_examples=400, deadline=None)
@given(st.lists(operations(), max_size=5))
@pytest.mark.lengthy
def test_verdict_matches_brute_force_search(history: list[Operation]) -> None:
    violation = find_violation(history, Register())
    assert (violation is None) == is_linearizable_by_brute_force(history)
    if violation is not None:
        assert violation.culprit in violation.operations


@pytest.mark.lengthy
@settings(max_examples=200, deadline=None)
@given(st.lists(operations(), max_size=6))
def test_reported_operations_are_minimal(history: list[Operation]) -> None:
    history = [replace(operation, client=f"c{number}") for number, operation in enumerate(history)]
    violation = find_violation_for_object("x", history, Register())
    if violation is None:
        return
    minimal = [operation if operation in violation.operations else unanswered(operation) for operation in history]
    assert find_non_linearizable_response(minimal, Register()) is not None
    for operation in violation.operations:
        without = [unanswered(other) if other is operation else other for other in minimal]
        assert find_non_linearizable_response(without, Register()) is None


def unanswered(operation: Operation) -> Operation:
    return replace(operation, return_at=None, result=None)
