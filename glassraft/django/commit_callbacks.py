"""Commit callbacks that Django cannot drop unnoticed once their transaction has committed.

Django's `on_commit` has two gaps. If a callback raises, the later ones are discarded. And if autocommit is off,
callbacks run only when it is turned on again, which may never happen. Django has no signal for either case, so this
module wraps three methods of each connection object for which it makes a callback. Other callbacks are not affected.
"""

from collections.abc import Callable
from dataclasses import dataclass
from functools import partial
from typing import Any


@dataclass
class _Callback:
    on_commit: Callable[[BaseException | None], None]
    is_in_manual_transaction: bool
    has_run: bool = False

    def run(self, earlier_error: BaseException | None = None) -> None:
        if not self.has_run:
            self.has_run = True
            self.on_commit(earlier_error)


def make_commit_callback(connection: Any, on_commit: Callable[[BaseException | None], None]) -> Callable[[], None]:
    """Return a callback to register with Django's `on_commit`, inside an atomic block of `connection`.

    If the block is committed, `on_commit` is called once. Its argument is None, or the exception of an earlier callback
    because of which Django skipped this one.
    """
    callback = _Callback(on_commit, is_in_manual_transaction=not connection.commit_on_exit)
    connection.run_and_clear_commit_hooks = partial(_run_all_callbacks, connection)
    if callback.is_in_manual_transaction:
        connection.commit = partial(_commit, connection)
        if connection.vendor == "sqlite":
            connection.savepoint_commit = partial(_release_sqlite_savepoint, connection)
    return callback.run


def _find_callback(entry: tuple[Any, Any, bool]) -> _Callback | None:
    """Return the callback in an entry of Django's `run_on_commit`, or None if other code registered it."""
    owner = getattr(entry[1], "__self__", None)
    return owner if isinstance(owner, _Callback) else None


def _run_all_callbacks(connection: Any) -> None:
    callbacks = [*filter(None, map(_find_callback, connection.run_on_commit))]
    try:
        type(connection).run_and_clear_commit_hooks(connection)
    except BaseException as error:
        for callback in callbacks:
            callback.run(error)
        raise


def _commit(connection: Any) -> None:
    type(connection).commit(connection)
    _run_callbacks_of_manual_transaction(connection)


def _release_sqlite_savepoint(connection: Any, savepoint_id: str) -> None:
    """Release a savepoint. In SQLite, that commits if the savepoint was the transaction's first statement."""
    type(connection).savepoint_commit(connection, savepoint_id)
    if connection.in_atomic_block and not connection.connection.in_transaction:
        _run_callbacks_of_manual_transaction(connection)


def _run_callbacks_of_manual_transaction(connection: Any) -> None:
    due, remaining = [], []
    for entry in connection.run_on_commit:
        callback = _find_callback(entry)
        if callback is not None and callback.is_in_manual_transaction:
            due.append(callback)
        else:
            remaining.append(entry)
    connection.run_on_commit = remaining
    for position, callback in enumerate(due):
        try:
            callback.run()
        except BaseException as error:
            for skipped in due[position + 1 :]:
                skipped.run(error)
            raise
