"""Reading of large event logs in a child process, while the caller processes the events already read.

Parsing takes a third of the total time. A thread could not do it in parallel, because of the GIL.
"""

import contextlib
import multiprocessing
from collections.abc import Iterator
from itertools import islice
from pathlib import Path
from typing import Final, NamedTuple

from glassraft.events.merge import EventMergeFunction, read_all
from glassraft.events.reader import Event
from glassraft.events.rotating_log_files import find_event_files
from glassraft.util.pipe_connection import Connection

MIN_LOG_BYTES_FOR_CHILD_PROCESS: Final = 20_000_000
"""Minimum size of the logs for using a child process. Smaller logs are read faster than a process starts."""

EVENT_BATCH_SIZE: Final = 1024


class _EndOfStream(NamedTuple):
    """The child process's last message: descriptions of skipped data, and any error that ended reading."""

    skipped: list[str]
    error: OSError | None = None


def read_events_in_background(
    directory: Path, merge_streams: EventMergeFunction, skipped: list[str]
) -> Iterator[Event]:
    """Yield the merged events of all nodes. For large logs, a child process parses them ahead of the caller."""
    size = sum(path.stat().st_size for files in find_event_files(directory).values() for _age, path in files)
    if size < MIN_LOG_BYTES_FOR_CHILD_PROCESS:
        yield from read_all(directory, merge_streams, skipped)
        return
    context = multiprocessing.get_context("spawn")
    receiver, sender = context.Pipe(duplex=False)
    process = context.Process(target=_send_event_batches, args=(directory, merge_streams, sender), daemon=True)
    with contextlib.closing(receiver):
        process.start()
        sender.close()
        while not isinstance(batch := _receive_event_batch(receiver), _EndOfStream):
            yield from batch
    process.join()
    skipped += batch.skipped
    if batch.error is not None:
        raise batch.error


def _receive_event_batch(receiver: Connection) -> "list[Event] | _EndOfStream":
    try:
        batch: list[Event] | _EndOfStream = receiver.recv()
    except EOFError, OSError:  # The child exited between two messages, or while sending one.
        return _EndOfStream(["the remaining events: the process that was reading them exited"])
    return batch


def _send_event_batches(directory: Path, merge_streams: EventMergeFunction, sender: Connection) -> None:
    skipped: list[str] = []
    with contextlib.suppress(BrokenPipeError, KeyboardInterrupt):  # The parent has stopped reading.
        try:
            events = read_all(directory, merge_streams, skipped)
            while batch := list(islice(events, EVENT_BATCH_SIZE)):
                sender.send(batch)
        except OSError as error:
            sender.send(_EndOfStream(skipped, error))
        else:
            sender.send(_EndOfStream(skipped))
