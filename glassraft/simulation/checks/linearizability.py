"""A linearizability checker for histories of client operations.

Each operation must appear to take effect at one instant between its call and its response. An operation without a
response may take effect at any later instant, or never.

The search is Wing and Gong's algorithm in Lowe's just-in-time form. It processes calls and responses in time
order and keeps the set of possible (linearized operations, state) pairs, so that nothing is tried twice. An
operation is linearized only when a response cannot be explained without it. Each key is checked separately, which
keeps the histories short (Herlihy and Wing's locality property).

A failure reports a minimal history that contradicts itself. An omitted response counts as never received, so omitting
one cannot create a contradiction.
"""

from collections import defaultdict
from collections.abc import Hashable, Iterable, Sequence
from dataclasses import dataclass, replace
from itertools import groupby
from operator import attrgetter
from typing import Any, Protocol


@dataclass(frozen=True, slots=True)
class Operation:
    """One call as its client observed it. Times are in seconds, on a clock that all clients share.

    `return_at` is None if no response arrived. The operation may then take effect at any time after the call, or
    never, and `result` is meaningless.
    """

    client: str
    call_at: float
    return_at: float | None
    kind: str
    key: Hashable
    argument: Any = None
    result: Any = None

    @property
    def has_response(self) -> bool:
        return self.return_at is not None


class SequentialModel[State: Hashable](Protocol):
    """The sequential specification of one object, such as a job, against which a history is checked."""

    initial: State

    def apply(self, state: State, operation: Operation) -> Iterable[State]:
        """Return the states that can follow if the operation runs in `state` and gives its recorded result.

        Return no states if that result is impossible. An operation without a response may have had any result, so
        the returned states must cover all of them.
        """


@dataclass(frozen=True, slots=True)
class LinearizabilityViolation:
    """A minimal set of operations on one object that has no linearization."""

    key: Hashable
    operations: tuple[Operation, ...]
    """The operations that contradict each other, in call order."""
    culprit: Operation
    """The first operation whose response cannot be explained."""
    possible_states: tuple[Any, ...]
    """The states that the object could have been in just before the first response that cannot be explained."""
    omitted_count: int
    """Number of completed operations on the object that are left out because they are irrelevant to the violation."""

    def __str__(self) -> str:
        states = " or ".join(sorted(str(state) for state in self.possible_states))
        lines = [f"no sequential order explains the responses for {self.key}:"]
        lines += [f"  {format_operation(operation)}" for operation in self.operations]
        lines.append(
            f"when {self.culprit.client}'s {self.culprit.kind} returned, the state can only have been: {states}"
        )
        if self.omitted_count:
            lines.append(f"({self.omitted_count} other operations on it are irrelevant and omitted)")
        return "\n".join(lines)


def format_operation(operation: Operation) -> str:
    argument = "" if operation.argument is None else f" {operation.argument}"
    times, result = f"{operation.call_at:8.3f}          ", "no response"
    if operation.return_at is not None:
        times, result = f"{operation.call_at:8.3f} to {operation.return_at:.3f}", f"{operation.result}"
    return f"{times}  {operation.client}: {operation.kind}{argument} -> {result}"


def find_violation[State: Hashable](
    history: Iterable[Operation], model: SequentialModel[State]
) -> LinearizabilityViolation | None:
    """Return a violation for the first object whose history is not linearizable, or None if there is none."""
    for key, operations in group_by_object(history).items():
        violation = find_violation_for_object(key, operations, model)
        if violation is not None:
            return violation
    return None


def group_by_object(history: Iterable[Operation]) -> dict[Hashable, list[Operation]]:
    """Group operations by the object (`key`) that they act on, and sort each group by call time."""
    groups: dict[Hashable, list[Operation]] = defaultdict(list)
    for operation in history:
        groups[operation.key].append(operation)
    return {key: sorted(part, key=attrgetter("call_at")) for key, part in groups.items()}


def find_violation_for_object[State: Hashable](
    key: Hashable, operations: Sequence[Operation], model: SequentialModel[State]
) -> LinearizabilityViolation | None:
    """Return a minimal violation among the operations on one object, or None if they are linearizable."""
    if find_non_linearizable_response(operations, model) is None:
        return None
    minimal = _minimise_history(operations, model)
    unexplained = find_non_linearizable_response(minimal, model)
    assert unexplained is not None, "the omitted operations changed the result"
    completed = tuple(operation for operation in minimal if operation.has_response)
    return LinearizabilityViolation(
        key=key,
        operations=completed,
        culprit=unexplained.operation,
        possible_states=tuple(unexplained.possible_states),
        omitted_count=sum(operation.has_response for operation in operations) - len(completed),
    )


@dataclass(frozen=True, slots=True)
class NonLinearizableResponse:
    """An operation whose result is impossible, and the states that were possible before its response."""

    operation: Operation
    possible_states: frozenset[Any]


type PartialLinearization[State] = tuple[int, State]
"""One partial linearization: a bit mask of the pending operations already linearized, and the object's state."""


def find_non_linearizable_response[State: Hashable](
    operations: Sequence[Operation], model: SequentialModel[State]
) -> NonLinearizableResponse | None:
    """Return the first response that no linearization can explain, or None if there is none."""
    search_states: set[PartialLinearization[State]] = {(0, model.initial)}
    pending: list[int] = []
    for number, is_response in _events_in_time_order(operations):
        if not is_response:
            pending.append(number)
            continue
        may_precede = _PendingOperations(operations, [other for other in pending if other != number])
        explained, reached = _linearize_operation(number, search_states, may_precede, model)
        if not explained:
            return NonLinearizableResponse(operations[number], frozenset(state for _, state in reached))
        search_states = explained
        pending.remove(number)
    return None


def _events_in_time_order(operations: Sequence[Operation]) -> list[tuple[int, bool]]:
    """Return calls and responses as (operation index, is_response) in time order, calls first on ties."""
    calls = [(operation.call_at, False, number) for number, operation in enumerate(operations)]
    responses = [
        (operation.return_at, True, number)
        for number, operation in enumerate(operations)
        if operation.return_at is not None
    ]
    return [(number, is_response) for _, is_response, number in sorted(calls + responses)]


class _PendingOperations:
    """The operations that have been called but have not returned, and so may be linearized next."""

    def __init__(self, operations: Sequence[Operation], pending: Sequence[int]) -> None:
        self.operations = operations
        groups = groupby(sorted(pending, key=self._equivalence_key), key=self._equivalence_key)
        self._groups = [list(numbers) for _, numbers in groups]

    def _equivalence_key(self, number: int) -> tuple[str, int]:
        operation = self.operations[number]
        if operation.has_response:
            return "", number
        return f"{operation.kind} {operation.argument!r}", -1

    def next_candidates(self, linearized: int) -> Iterable[int]:
        """Yield the operations that may be linearized next. Of identical unanswered operations, yield only one."""
        for group in self._groups:
            for number in group:
                if not linearized >> number & 1:
                    yield number
                    break


def _linearize_operation[State: Hashable](
    number: int,
    search_states: set[PartialLinearization[State]],
    pending: _PendingOperations,
    model: SequentialModel[State],
) -> tuple[set[PartialLinearization[State]], set[PartialLinearization[State]]]:
    """Linearize operation `number`. Return the partial linearizations that explain its result, and all those tried."""
    operation = pending.operations[number]
    explained: set[PartialLinearization[State]] = set()
    tried = set(search_states)
    to_try = list(search_states)
    while to_try:
        linearized, state = to_try.pop()
        if linearized >> number & 1:
            explained.add((linearized & ~(1 << number), state))
            continue
        explained.update((linearized, after) for after in model.apply(state, operation))
        for other in pending.next_candidates(linearized):
            for after in model.apply(state, pending.operations[other]):
                search_state = (linearized | 1 << other, after)
                changes_nothing = after == state and not pending.operations[other].has_response
                if not changes_nothing and search_state not in tried:
                    tried.add(search_state)
                    to_try.append(search_state)
    return explained, tried


def _minimise_history[State: Hashable](
    operations: Sequence[Operation], model: SequentialModel[State]
) -> list[Operation]:
    """Remove as many responses as possible while the history remains non-linearizable.

    An operation whose response is removed may still take effect, so a removal never creates a violation. Later
    responses are removed first, because the write is usually more informative than the reads that observed it.
    """
    minimal = list(operations)
    for number, operation in reversed(list(enumerate(minimal))):
        if operation.has_response:
            minimal[number] = replace(operation, return_at=None, result=None)
            if find_non_linearizable_response(minimal, model) is None:
                minimal[number] = operation
    return minimal
