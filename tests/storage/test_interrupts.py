"""Ctrl-C at each function call of a storage operation reaches the caller, and leaves no transaction open."""

import gc
import inspect
import re
import sys
from collections.abc import Callable, Iterator
from contextlib import closing
from itertools import count
from pathlib import Path
from types import FrameType

import pytest

import glassraft
from glassraft.embedded.queue_file import open_queue_file
from glassraft.jobqueue.commands.commands import encode_noop
from glassraft.raft.messages import Entry
from glassraft.storage.queue_store import QueueStore
from tests.support.queue_driver import QueueDriver


def interrupt_each_call(operation: Callable[[], object]) -> Iterator[KeyboardInterrupt]:
    """Repeat an operation, and interrupt it one call later each time, until it finishes.

    Each interrupt is yielded while its traceback is alive, so the garbage collector cannot have cleaned up.
    """
    operation()  # Fill the caches, so that every repetition makes the same calls.
    calls_left = 0

    def count_down(frame: FrameType, event: str, argument: object) -> None:
        nonlocal calls_left
        if event == "c_return" and getattr(argument, "__name__", "") == "__enter__":
            return  # Python must not deliver a signal between acquiring a lock and entering its `with` block.
        if event in ("call", "c_return") and not frame.f_code.co_flags & inspect.CO_GENERATOR:
            calls_left -= 1
            if calls_left == 0:
                raise KeyboardInterrupt

    for position in count(1):
        calls_left = position
        try:
            gc.disable()  # Python ignores an exception in a finalizer or a callback of the garbage collector.
            sys.setprofile(count_down)
            try:
                operation()
            finally:
                sys.setprofile(None)
                gc.enable()
        except KeyboardInterrupt as interrupt:
            yield interrupt
        else:
            assert calls_left > 0, "the interrupt was swallowed"
            return


@pytest.fixture
def store(tmp_path: Path) -> Iterator[QueueStore]:
    with closing(open_queue_file(tmp_path / "queue.db")) as opened:
        yield opened


def apply_noop(store: QueueStore) -> None:
    store.apply_entries([Entry(store.machine.applied_index + 1, 1, "noop", encode_noop(0))])


def test_interrupt_during_rollback_reaches_caller(store: QueueStore) -> None:
    assert list(interrupt_each_call(store.rollback))


def test_discarding_old_interrupts_does_not_roll_back_later_command(store: QueueStore) -> None:
    interrupts = []
    for interrupt in interrupt_each_call(lambda: apply_noop(store)):
        interrupts.append(interrupt)
        store.rollback()
    del interrupt, interrupts
    store.commit_transaction()
    with store.open_reader() as reader:
        assert reader.stats()["applied_index"] == 1


def test_interrupted_search_by_pattern_ends_its_transaction() -> None:
    with closing(QueueDriver()) as queue:
        queue.submit(max_attempts=1)
        queue.fail(*queue.take_one(), "order 1")
        for _ in interrupt_each_call(lambda: queue.reader.list_jobs(error_pattern="order *")):
            assert not queue.connection.in_transaction


def test_query_that_was_interrupted_does_not_make_later_reads_stale(store: QueueStore) -> None:
    cursors = []

    def read_one_row() -> None:
        with store.open_reader() as reader:
            cursors.append(reader._connection.execute("SELECT name FROM sqlite_master"))
            raise KeyboardInterrupt

    with pytest.raises(KeyboardInterrupt):
        read_one_row()
    apply_noop(store)
    store.commit_transaction()
    with store.open_reader() as reader:
        assert reader.stats()["applied_index"] == 1
    cursors.clear()


def test_sqlite_is_given_no_python_callbacks() -> None:
    """The sqlite3 module discards an exception in a callback, or replaces it with an `OperationalError`."""
    registration = re.compile(
        rb"\.(create_(function|aggregate|window_function|collation)|set_(authorizer|progress_handler|trace_callback))\("
    )
    sources = Path(glassraft.__file__).parent.rglob("*.py")
    assert [path for path in sources if registration.search(path.read_bytes())] == []
