"""Numbers for things that are compared often: a state is a few of them, and takes a few bytes.

Next: steps.py, whose servers and messages have numbers.
"""

from typing import Any, Generic, Protocol, TypeVar

Thing = TypeVar("Thing")


class Ask(Protocol):
    """Asks who gives the numbers, where that is another process."""

    def number(self, thing: Any) -> int:
        """The number of this thing."""

    def thing(self, number: int) -> Any:
        """The thing of this number."""


class Numbers(Generic[Thing]):
    """Each thing has one number, from 0 on, and each number one thing."""

    def __init__(self, ask: Ask | None = None) -> None:
        self._numbers: dict[Thing, int] = {}
        self._things: dict[int, Thing] = {}
        self._ask = ask

    def of(self, thing: Thing) -> int:
        """The thing's number."""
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
