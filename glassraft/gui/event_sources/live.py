"""The event source for a running cluster. It polls each node on its own thread, so that no node delays another.

A killed node refuses connections, a paused node accepts them but does not respond, and a network failure makes a
node unreachable. Each of these changes is delivered as a `NodeStatus`. Members that join later are polled too.
The polling threads never touch the window.
"""

import json
import os
import queue
import sys
import threading
import time
from collections.abc import Callable, Collection, Iterable, Mapping
from contextlib import suppress
from itertools import count
from pathlib import Path
from typing import Final

from glassraft.config import NodeAddress
from glassraft.events.reader import Event, read_after
from glassraft.gui.event_sources.base import Batch, Item, Overview, Standing, State, wall_clock
from glassraft.gui.event_sources.fast_scan import Skimmed, rare_in_routine, skim
from glassraft.gui.event_sources.poll_policy import GLANCE_S, SKIM_S, Attention, is_crowded, is_here
from glassraft.rpc.client import Connection, ConnectionFailed
from glassraft.rpc.client_credentials import OPEN, Access
from glassraft.rpc.faults import Fault
from glassraft.util import host_port

POLL_S = 0.06
RETRY_S = 0.3
CONNECT_TIMEOUT_S = 0.5
SILENT_AFTER_S = 0.6
STILL_SILENT_S = 1.5
"""Response timeout for polling a node that did not respond to the previous poll."""

STOOD_STILL_S = 0.3
"""If a timeout is noticed this many seconds late, this process was suspended (Ctrl-Z), and the node is not at fault."""

STOPS_WITHIN_S = 3.0
"""Seconds after a stopping node closes its port during which it may still write its `stop` event."""

LOOKS_EVERY_S = 0.02
"""Seconds between reads of a stopping node's event file."""

OVERVIEW_S = 1.0
NEWEST_JOBS = 60
MANY_EVENTS = 500
"""Number of events in a response at which the node may have more, and is polled again immediately."""

MAX_WAITING = 400
"""Maximum number of items queued for the window. Above it, polling pauses and the nodes retain their events."""


ANSWERS: Final[Collection[State]] = ("running", "closed")
"""Connection states in which a node responds. A node that denies access to events may still report on the queue."""

PASSING: Final = frozenset(("busy", "shutting_down", "timeout"))
"""RPC faults that pass too quickly to be worth showing to the user."""

UNREADABLE: Final = (LookupError, TypeError, ValueError)
"""Exceptions caused by a response in an unexpected format, such as one from another Glassraft version."""

UNTOLD: Final = (ConnectionFailed, Fault, *UNREADABLE)

LogFile = Callable[[int], Path | None]


def _elsewhere(id: int) -> Path | None:
    """Return None, for nodes whose event files are not on this host."""


class LiveSource:
    """A source that polls the `Events` RPC of the given nodes and of later members. It can start while all are down."""

    live = True

    def __init__(
        self,
        nodes: Iterable[NodeAddress],
        log_file: LogFile = _elsewhere,
        access: Access = OPEN,
        *,
        may_glance: bool = True,
    ) -> None:
        """Create the pollers. `log_file` locates local event files, and `allow_low_rate` permits low-rate polling."""
        self._items: queue.SimpleQueue[Item] = queue.SimpleQueue()
        self._stopping = threading.Event()
        self._nodes, self._log_file, self._access = tuple(nodes), log_file, access
        self.attention = Attention(may_glance=may_glance and is_crowded([node.host for node in self._nodes]))
        self._pollers: Mapping[int, _Poller] = {node.id: self._poller(node) for node in self._nodes}
        self._overview = _OverviewPoller(
            self._pollers, self._items, self._stopping, self._meet, access, self.attention
        )

    def start(self) -> None:
        for poller in self._pollers.values():
            poller.start()
        self._overview.start()

    def _poller(self, node: NodeAddress) -> "_Poller":
        log = self._log_file(node.id)
        return _Poller(node, self._items, self._stopping, log, self._access, self.attention)

    def _meet(self, members: Iterable[NodeAddress]) -> None:
        """Start a poller for each new member. Only the overview thread calls this, so no lock is needed."""
        for member in members:
            if member.id not in self._pollers:
                self.attention.may_glance &= is_here(member.host)
                poller = self._poller(member)
                self._pollers = {**self._pollers, member.id: poller}
                self._overview.pollers = self._pollers
                poller.start()

    def successor(self) -> "LiveSource | None":
        """If a different cluster has taken over the nodes' addresses, stop polling and return a new source for it."""
        if not any(poller.is_of_another for poller in self._pollers.values()):
            return None
        self._stopping.set()
        return LiveSource(self._nodes, self._log_file, self._access, may_glance=self.attention.may_glance)

    def take(self) -> list[Item]:
        return [self._items.get() for _ in range(self._items.qsize())]

    def stop(self) -> None:
        """Stop the polling threads. They are daemons, so one that is blocked in a request is abandoned after 0.2 s."""
        self._stopping.set()
        self.attention.attend()  # Wakes the sleeping pollers.
        for poller in self._pollers.values():
            poller.join(0.2)


class _Poller(threading.Thread):
    """A thread that polls one node for its events."""

    def __init__(
        self,
        node: NodeAddress,
        items: "queue.SimpleQueue[Item]",
        stopping: threading.Event,
        log: Path | None,
        access: Access,
        attention: Attention,
    ) -> None:
        super().__init__(name=f"poll n{node.id}", daemon=True)
        self.node = node
        self.state: State | None = None
        self.is_of_another = False
        """Whether the node has reported a different cluster ID than before."""
        self._items, self._stopping, self._log = items, stopping, log
        self._connection = Connection(
            node.host, node.port, connect_timeout_s=CONNECT_TIMEOUT_S, access=access
        )
        self._attention = attention
        self._glanced = 0.0
        """The time up to which the node's events have been fast-scanned."""
        self._since = self._pid = 0
        self._cluster_id = ""

    def run(self) -> None:
        while not self._stopping.is_set():
            pause_s = self._poll()
            if pause_s:
                self._stopping.wait(pause_s)
        self._connection.close()

    def _poll(self) -> float:
        """Poll the node once, and return the seconds to wait before the next poll."""
        if self._items.qsize() > MAX_WAITING:
            return POLL_S
        if self._attention.glance(now := wall_clock(), SKIM_S) == self._glanced:
            self._attention.doze(self._glanced + SKIM_S - now + 0.001)
            return 0.0
        timeout_s = STILL_SILENT_S if self.state == "silent" else SILENT_AFTER_S
        try:
            more = self._events(now, timeout_s)
        except ConnectionFailed as error:
            if error.timed_out and error.sent and wall_clock() > now + timeout_s + STOOD_STILL_S:
                return 0.0
            state = _state_of(error)
            if state == "refusing" != self.state and self._since and self._log is not None:
                self._read_its_last(self._log)
            self._stands(state, str(error))
            return RETRY_S
        except Fault as fault:
            self._stands("running" if fault.name in PASSING else "closed", fault.message)
            return RETRY_S
        except UNREADABLE as error:
            self._stands("closed", f"its events cannot be read, as of another version ({error!r})")
            return RETRY_S
        self._stands("running")
        return 0.0 if more else POLL_S

    def _events(self, asked_at: float, timeout_s: float) -> bool:
        """Fetch the node's new events and queue them for the window. Return True if the node may have more."""
        attention = self._attention
        answer = self._connection.call("Events", self._since, timeout_s=timeout_s)
        text, following = answer["events"], int(answer["next"])
        attention.came(self.node.id, len(text))
        rare = rare_in_routine(text, following - self._since) if attention.may_glance else None
        if rare is None:
            attention.attend()
        elif (until := attention.glance(asked_at, SKIM_S)) is not None:
            return self._hand_over_skimmed(skim(text, rare, until), following, until)
        events = json.loads(text)
        self._since = following
        more = len(events) >= MANY_EVENTS
        self._hand_over(events, caught_up=not more)
        return more

    def _hand_over_skimmed(self, skimmed: Skimmed | None, following: int, until: float) -> bool:
        """Queue a scanned batch. Return True if more events may precede `until`; the next scan fetches later ones."""
        if skimmed is not None:
            self._since = skimmed.seq
            self._items.put(skimmed)
            if skimmed.seq == following:
                return True
        self._glanced = until
        return False

    def _hand_over(self, events: list[Event], *, caught_up: bool) -> None:
        for event in events:
            if event["event"] == "state":  # A node writes one after each start.
                before, self._cluster_id = self._cluster_id, event.get("cluster_id", "")
                self.is_of_another |= before not in ("", self._cluster_id)
                self._pid = event.get("pid", 0)
        if events:
            self._items.put(Batch(self.node.id, events, wall_clock(), caught_up))

    def _read_its_last(self, log: Path) -> None:
        """Read the final events of a node that has stopped serving from its event file.

        Wait for the process to exit, because only a final `stop` event distinguishes a clean shutdown from a kill.
        """
        deadline, is_over = time.monotonic() + STOPS_WITHIN_S, False
        while not is_over:
            is_over = (
                not _runs(self._pid) or time.monotonic() > deadline or self._stopping.wait(LOOKS_EVERY_S)
            )
            with suppress(OSError):
                if events := read_after(log, self._since):
                    self._since = events[-1]["seq"]
                    self._hand_over(events, caught_up=False)
                    is_over = is_over or events[-1]["event"] == "stop"

    def _stands(self, state: State, why: str = "") -> None:
        if state != "running":
            self._attention.came(self.node.id, 0)
        if state != self.state:
            self._attention.attend()
            self.state = state
            self._items.put(Standing(self.node.id, state, wall_clock(), why))


def _runs(pid: int) -> bool:
    """Return whether a local process exists. Always False on Windows, where `os.kill` could terminate it."""
    if sys.platform == "win32" or not pid:
        return False
    try:
        os.kill(pid, 0)
    except ProcessLookupError:
        return False
    except PermissionError:
        pass
    return True


def _state_of(error: ConnectionFailed) -> State:
    """Map a connection error to a state: "refusing" if refused or reset, "silent" if unanswered, else "unreachable"."""
    if isinstance(error.__cause__, ConnectionError):
        return "refusing"
    return "silent" if error.sent else "unreachable"


class _OverviewPoller(threading.Thread):
    """A thread that polls running nodes for the job counts, the newest jobs and the cluster's members."""

    def __init__(
        self,
        pollers: Mapping[int, _Poller],
        items: "queue.SimpleQueue[Item]",
        stopping: threading.Event,
        meet: Callable[[Iterable[NodeAddress]], None],
        access: Access,
        attention: Attention,
    ) -> None:
        super().__init__(name="poll the queue", daemon=True)
        self.pollers, self._items, self._stopping, self._meet = pollers, items, stopping, meet
        self._connections: dict[int, Connection] = {}
        self._access, self._attention = access, attention
        self._turns = count()

    def run(self) -> None:
        while not self._stopping.wait(self._pause_s()):
            running = [each.node for each in self.pollers.values() if each.state in ANSWERS]
            if not running:
                continue
            with suppress(*UNTOLD):
                self._items.put(self._ask(running[0]))
            # Ask the nodes round-robin, because a lagging or removed node has a stale member list.
            with suppress(*UNTOLD):
                self._meet(self._members(running[next(self._turns) % len(running)]))
        for connection in self._connections.values():
            connection.close()

    def _pause_s(self) -> float:
        """Return the seconds between polls. The interval is longer during low-rate polling, which draws less often."""
        return OVERVIEW_S if self._attention.glance(wall_clock()) is None else GLANCE_S

    def _connection(self, node: NodeAddress) -> Connection:
        if node.id not in self._connections:
            self._connections[node.id] = Connection(node.host, node.port, access=self._access)
        return self._connections[node.id]

    def _members(self, node: NodeAddress) -> Iterable[NodeAddress]:
        """Yield the addresses of the cluster's members, as reported by `node`."""
        addresses = self._connection(node).call("State", timeout_s=2.0)["addresses"]
        for id, address in addresses.items():
            yield NodeAddress(int(id), *host_port.from_text(address))

    def _ask(self, node: NodeAddress) -> Overview:
        connection = self._connection(node)
        stats = json.loads(connection.call("Stats", True, timeout_s=2.0)["stats"])
        newest = connection.call("List", json.dumps({"limit": NEWEST_JOBS}), True, timeout_s=2.0)
        return Overview(stats["states"], json.loads(newest["jobs"]))
