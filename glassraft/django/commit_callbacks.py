"""Commit callbacks that Django cannot drop unnoticed once their transaction has committed.

Django's `on_commit` has two gaps. If a callback raises, the later ones are discarded. And if autocommit is off,
callbacks run only when it is turned on again, which may never happen. Django has no signal for either case, so this
module wraps three methods of each connection object for which it makes a callback. Other callbacks are not affected.
The wrappers also raise the error of a failed submission, once all callbacks have run.
"""

from collections.abc import Callable, Iterator, Sequence
from contextlib import contextmanager
from dataclasses import dataclass
from functools import partial
from typing import Any

from glassraft.django.commit import Commit


@dataclass
class _Callback:
    on_commit: Callable[[Commit], None]
    is_in_manual_transaction: bool
    commit: Commit | None = None
    has_run: bool = False

    def run(self) -> None:
        if self.commit is None:  # A test calls it without a commit, as `captureOnCommitCallbacks` does.
            with _share_commit([self]):
                self.run()
        elif not self.has_run:
            self.has_run = True
            self.on_commit(self.commit)


def make_commit_callback(connection: Any, on_commit: Callable[[Commit], None]) -> Callable[[], None]:
    """Return a callback to register with Django's `on_commit`, inside an atomic block of `connection`.

    If the block is committed, `on_commit` is called once, even if Django skips the callback.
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


@contextmanager
def _share_commit(callbacks: Sequence[_Callback]) -> Iterator[None]:
    """Give the callbacks that the block runs one `Commit`, and then raise its first failure."""
    commit = Commit()
    for callback in callbacks:
        callback.commit = commit
    try:
        yield
    except BaseException as error:
        commit.callback_error = error
        for callback in callbacks:
            callback.run()
        raise
    commit.raise_first_failure()


def _run_all_callbacks(connection: Any) -> None:
    with _share_commit([*filter(None, map(_find_callback, connection.run_on_commit))]):
        type(connection).run_and_clear_commit_hooks(connection)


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
    with _share_commit(due):
        for callback in due:
            callback.run()
