"""Interning of values as small integers, so that a cluster state is cheap to compare and to store."""

from typing import Any, Generic, Protocol, TypeVar

Thing = TypeVar("Thing")


class Ask(Protocol):
    """An intern table that is owned by another process."""

    def number(self, thing: Any) -> int:
        """Return the ID of a value, assigning a new ID if necessary."""

    def thing(self, number: int) -> Any:
        """Return the value that has the given interned ID."""


class Numbers(Generic[Thing]):
    """A one-to-one mapping between values and integer IDs, counted from 0."""

    def __init__(self, ask: Ask | None = None) -> None:
        self._numbers: dict[Thing, int] = {}
        self._things: dict[int, Thing] = {}
        self._ask = ask

    def of(self, thing: Thing) -> int:
        """Return the ID of a value, assigning a new ID if necessary."""
        number = self._numbers.get(thing)
        if number is None:
            number = self._ask.number(thing) if self._ask else len(self._numbers)
            self._keep(number, thing)
        return number

    def __getitem__(self, number: int) -> Thing:
        if number not in self._things:
            assert self._ask, f"nothing has the number {number}"
            self._keep(number, self._ask.thing(number))
        return self._things[number]

    def _keep(self, number: int, thing: Thing) -> None:
        self._numbers[thing], self._things[number] = number, thing
