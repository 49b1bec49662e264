"""Merging of the events of several nodes into one stream in which no effect precedes its cause.

`merge` sorts by Lamport clock. This orders concurrent events arbitrarily, so the events of a partitioned node
appear far too early. `merge_by_time` sorts by wall-clock time as far as causality allows. Its order is closer to
what happened, but only as accurate as the nodes' clocks.
"""

import contextlib
import functools
import heapq
from collections.abc import Callable, Iterable, Iterator
from itertools import chain, islice, takewhile, tee
from pathlib import Path
from typing import Final

from glassraft.events.reader import Event, NodeEventFiles, list_node_ids

_SENT_TS_RESOLUTION_S: Final = 0.001

_MAX_EVENTS_SEARCHED_FOR_SEND: Final = 100_000
"""Bounds the memory for a search in a directory with several runs, where the Lamport clocks start again from 0."""


def merge(iterables: Iterable[Iterable[Event]]) -> Iterator[Event]:
    """Lazily merge the nodes' ordered event streams into one, sorted by Lamport clock, node ID and sequence number."""
    return heapq.merge(*iterables, key=_lamport_order_key)


def merge_by_time(streams: Iterable[Iterable[Event]]) -> Iterator[Event]:
    """Merge one event stream per node by wall-clock time, but never yield a `receive` before its `send`."""
    heads: dict[int, tuple[float, int, int, Event, Iterator[Event]]] = {}
    """Each node's next event and stream, preceded by the sort key: timestamp, Lamport clock and node ID."""

    def advance(stream: Iterator[Event]) -> None:
        event = next(stream, None)
        if event is not None:
            heads[event["node"]] = event["ts"], event["clock"], event["node"], event, stream

    def is_ready(event: Event) -> bool:
        sender = heads.get(event["from"]) if event["event"] == "receive" else None
        if sender is None or sender[1] > event["sent"]:
            return True
        # The send is still to come by the Lamport clock. If it is past by the sender's wall clock, then either that
        # clock was set back, or a crash lost the send and the restarted node is reusing its Lamport clock.
        is_past = sender[0] > event.get("sent_ts", sender[0]) + _SENT_TS_RESOLUTION_S
        return is_past and is_send_lost(event["from"], event["sent"], str(event.get("id")))

    @functools.cache
    def is_send_lost(sender: int, clock: int, id: str) -> bool:
        stream, ahead = tee(heads[sender][4])
        heads[sender] = (*heads[sender][:4], stream)
        events = chain([heads[sender][3]], islice(ahead, _MAX_EVENTS_SEARCHED_FOR_SEND))
        return all(event.get("id") != id for event in takewhile(lambda event: event["clock"] <= clock, events))

    for each in streams:
        advance(iter(each))
    while heads:
        event = min(heads.values())[3]
        # The event with the lowest Lamport clock is always ready, so the search succeeds.
        if not is_ready(event):
            event = next(head[3] for head in sorted(heads.values()) if is_ready(head[3]))
        advance(heads.pop(event["node"])[4])
        yield event


EventMergeFunction = Callable[[Iterable[Iterable[Event]]], Iterator[Event]]


def read_all(folder: Path, merged: EventMergeFunction = merge, unread: list[str] | None = None) -> Iterator[Event]:
    """Read the events of all nodes in a log directory as one stream.

    If the directory holds the logs of several clusters, only the cluster that wrote last is read. Files are read
    lazily, so errors are raised during iteration.

    Args:
        folder: The directory that contains the node-N.jsonl files.
        merged: The function that merges the nodes' streams: `merge` (Lamport order) or `merge_by_time`.
        unread: A list that receives descriptions of skipped data, such as torn lines and missing events. It is
            complete once the iterator is exhausted.

    Returns:
        An iterator of events, each a dictionary with the fields described in docs/events.md.

    Raises:
        OSError: The directory or one of its event files cannot be read.
    """
    unread = [] if unread is None else unread
    with contextlib.ExitStack() as stack:
        all_files = [
            stack.enter_context(contextlib.closing(NodeEventFiles(folder, node))) for node in list_node_ids(folder)
        ]
        newest = max(all_files, key=lambda files: (files.cluster_id != "", files.last_ts), default=None)
        cluster_files = [files for files in all_files if newest and files.cluster_id in ("", newest.cluster_id)]
        if len(cluster_files) < len(all_files):
            others = ", ".join(f"n{files.node}" for files in all_files if files not in cluster_files)
            unread.append(f"the files of {others} belong to another cluster")
        yield from merged(files.read_events(unread) for files in cluster_files)


def _lamport_order_key(event: Event) -> tuple[int, int, int]:
    return event["clock"], event["node"], event["seq"]
