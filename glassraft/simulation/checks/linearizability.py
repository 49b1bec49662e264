"""A linearizability checker for histories of client operations.

Each operation must appear to take effect at one instant between its call and its response. An operation without a
response may take effect at any later instant, or never.

The search is Wing and Gong's algorithm in Lowe's just-in-time form. It processes calls and responses in time
order and keeps the set of possible (linearized operations, state) pairs, so that nothing is tried twice. An
operation is linearized only when a response cannot be explained without it. Each key is checked separately, which
keeps the histories short (Herlihy and Wing's locality property).
"""

from collections import defaultdict
from collections.abc import Hashable, Iterable, Sequence
from dataclasses import dataclass, replace
from itertools import groupby
from operator import attrgetter
from typing import Any, Protocol, TypeVar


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
    def is_answered(self) -> bool:
        return self.return_at is not None


State = TypeVar("State", bound=Hashable)


class Model(Protocol[State]):
    """The sequential specification of the object behind one key."""

    initial: State

    def apply(self, state: State, operation: Operation) -> Iterable[State]:
        """Return the states that can follow if the operation runs in `state` and gives its recorded result.

        Return no states if that result is impossible. An operation without a response may have had any result, so
        the returned states must cover all of them.
        """


@dataclass(frozen=True, slots=True)
class Violation:
    """A minimal set of operations on one key that has no linearization."""

    key: Hashable
    part: tuple[Operation, ...]
    """The operations that contradict each other, in call order."""
    culprit: Operation
    """The first operation whose response cannot be explained."""
    possible: tuple[Any, ...]
    """The states that were possible just before the culprit's response."""
    left_out: int
    """Number of completed operations on the key that are irrelevant to the violation."""

    def __str__(self) -> str:
        states = " or ".join(sorted(str(state) for state in self.possible))
        lines = [f"no order explains what the clients of {self.key} were told:"]
        lines += [f"  {describe(operation)}" for operation in self.part]
        lines.append(
            f"when {self.culprit.client}'s {self.culprit.kind} was answered it can only have been: {states}"
        )
        if self.left_out:
            lines.append(f"({self.left_out} other operations on it make no difference)")
        return "\n".join(lines)


def describe(operation: Operation) -> str:
    """Format an operation as one line with its times, client, kind, argument and result."""
    argument = "" if operation.argument is None else f" {operation.argument}"
    when, came = f"{operation.call_at:8.3f}          ", "never answered"
    if operation.return_at is not None:
        when, came = f"{operation.call_at:8.3f} to {operation.return_at:.3f}", f"{operation.result}"
    return f"{when}  {operation.client}: {operation.kind}{argument} -> {came}"


def check(history: Iterable[Operation], model: Model[State]) -> Violation | None:
    """Return the violation for the first key that is not linearizable, or None if all keys are."""
    for key, operations in by_key(history).items():
        violation = check_key(key, operations, model)
        if violation is not None:
            return violation
    return None


def by_key(history: Iterable[Operation]) -> dict[Hashable, list[Operation]]:
    """Group operations by key, and sort each group by call time."""
    parts: dict[Hashable, list[Operation]] = defaultdict(list)
    for operation in history:
        parts[operation.key].append(operation)
    return {key: sorted(part, key=attrgetter("call_at")) for key, part in parts.items()}


def check_key(key: Hashable, operations: Sequence[Operation], model: Model[State]) -> Violation | None:
    """Return a minimal violation among one key's operations, or None if they are linearizable."""
    if first_unexplained(operations, model) is None:
        return None
    part = _shortest_part(operations, model)
    unexplained = first_unexplained(part, model)
    assert unexplained is not None, "what was left out made a difference"
    told = tuple(operation for operation in part if operation.is_answered)
    return Violation(
        key=key,
        part=told,
        culprit=unexplained.operation,
        possible=tuple(unexplained.possible),
        left_out=sum(operation.is_answered for operation in operations) - len(told),
    )


@dataclass(frozen=True, slots=True)
class Unexplained:
    """An operation whose result is impossible, and the states that were possible before its response."""

    operation: Operation
    possible: frozenset[Any]


Configuration = tuple[int, State]
"""A search state: a bit mask of the linearized operations that have not returned, and the model state."""


def first_unexplained(operations: Sequence[Operation], model: Model[State]) -> Unexplained | None:
    """Return the first response that no linearization can explain, or None if there is none."""
    configurations: set[Configuration[State]] = {(0, model.initial)}
    called: list[int] = []
    for number, is_answer in _events(operations):
        if not is_answer:
            called.append(number)
            continue
        may_precede = _Choices(operations, [other for other in called if other != number])
        explained, reached = _explain(number, configurations, may_precede, model)
        if not explained:
            return Unexplained(operations[number], frozenset(state for _, state in reached))
        configurations = explained
        called.remove(number)
    return None


def _events(operations: Sequence[Operation]) -> list[tuple[int, bool]]:
    """Return calls and responses as (operation index, is_response) in time order, calls first on ties."""
    calls = [(operation.call_at, False, number) for number, operation in enumerate(operations)]
    answers = [
        (operation.return_at, True, number)
        for number, operation in enumerate(operations)
        if operation.return_at is not None
    ]
    return [(number, is_answer) for _, is_answer, number in sorted(calls + answers)]


class _Choices:
    """The operations that have been called but have not returned, and so may be linearized next."""

    def __init__(self, operations: Sequence[Operation], open_: Sequence[int]) -> None:
        self.operations = operations
        alike = groupby(sorted(open_, key=self._likeness), key=self._likeness)
        self._groups = [list(numbers) for _, numbers in alike]

    def _likeness(self, number: int) -> tuple[str, int]:
        operation = self.operations[number]
        if operation.is_answered:
            return "", number
        return f"{operation.kind} {operation.argument!r}", -1

    def after(self, happened: int) -> Iterable[int]:
        """Yield the operations that may be linearized next, and only one of any identical in-doubt ones."""
        for group in self._groups:
            for number in group:
                if not happened >> number & 1:
                    yield number
                    break


def _explain(
    number: int, configurations: set[Configuration[State]], choices: _Choices, model: Model[State]
) -> tuple[set[Configuration[State]], set[Configuration[State]]]:
    """Linearize operation `number`. Return the search states after its response and those before it."""
    operation = choices.operations[number]
    explained: set[Configuration[State]] = set()
    tried = set(configurations)
    to_try = list(configurations)
    while to_try:
        happened, state = to_try.pop()
        if happened >> number & 1:
            explained.add((happened & ~(1 << number), state))
            continue
        explained.update((happened, after) for after in model.apply(state, operation))
        for other in choices.after(happened):
            for after in model.apply(state, choices.operations[other]):
                configuration = (happened | 1 << other, after)
                changes_nothing = after == state and not choices.operations[other].is_answered
                if not changes_nothing and configuration not in tried:
                    tried.add(configuration)
                    to_try.append(configuration)
    return explained, tried


def _shortest_part(operations: Sequence[Operation], model: Model[State]) -> list[Operation]:
    """Remove as many responses as possible while the history remains non-linearizable.

    An operation whose response is removed may still take effect, so a removal never creates a violation. Later
    responses are removed first, because the write is usually more informative than the reads that observed it.
    """
    part = list(operations)
    for number, operation in reversed(list(enumerate(part))):
        if operation.is_answered:
            part[number] = replace(operation, return_at=None, result=None)
            if first_unexplained(part, model) is None:
                part[number] = operation
    return part
