"""Interning of values as small integers, so that a cluster state is cheap to compare and to store."""

from typing import Any, Protocol


class CrossProcessInternTable(Protocol):
    """A table that maps values to integer IDs and is owned by another process."""

    def intern(self, value: Any) -> int:
        """Return the ID of a value, assigning a new ID if necessary."""

    def get_value_by_id(self, value_id: int) -> Any: ...


class InternTable[T]:
    """A one-to-one mapping between values and integer IDs, counted from 0."""

    def __init__(self, remote: CrossProcessInternTable | None = None) -> None:
        self._ids: dict[T, int] = {}
        self._values: dict[int, T] = {}
        self._remote = remote

    def intern(self, value: T) -> int:
        value_id = self._ids.get(value)
        if value_id is None:
            value_id = self._remote.intern(value) if self._remote else len(self._ids)
            self._store_value(value_id, value)
        return value_id

    def __getitem__(self, value_id: int) -> T:
        if value_id not in self._values:
            assert self._remote, f"no value has the ID {value_id}"
            self._store_value(value_id, self._remote.get_value_by_id(value_id))
        return self._values[value_id]

    def _store_value(self, value_id: int, value: T) -> None:
        self._ids[value], self._values[value_id] = value_id, value
