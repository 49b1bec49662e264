"""The live source: asks every node for its events, a thread a node, so that none holds up another.

A node that is killed refuses, one that is paused accepts and says nothing, one behind a broken
network is not to be reached: each becomes a Standing. Whoever the nodes say has joined is asked
from then on, too. Nothing here touches the window; `take` returns at once. Next: source.py, what
is handed over.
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
"""How long a node that was silent is listened to before it is asked again."""

STOOD_STILL_S = 0.3
"""Where a wait ends so much too late, it was this program that stood still, as after Ctrl-Z, and not the node."""

STOPS_WITHIN_S = 3.0
"""So long after it has ceased to listen a node that stops may still write that it does."""

LOOKS_EVERY_S = 0.02
"""How often its file is looked at meanwhile."""

OVERVIEW_S = 1.0
NEWEST_JOBS = 60
MANY_EVENTS = 500
"""An answer with so many may not be all that the node has: it is asked again at once."""

MAX_WAITING = 400
"""Batches that the window has not taken yet; beyond it polling waits, and the node keeps its events."""


ANSWERS: Final[Collection[State]] = ("running", "closed")
"""Who tells no events may still tell of the queue."""

PASSING: Final = frozenset(("busy", "shutting_down", "timeout"))
"""Faults that are over before anybody has read them."""

UNREADABLE: Final = (LookupError, TypeError, ValueError)
"""What comes of an answer that is not what was asked for, as a node of another version may give."""

UNTOLD: Final = (ConnectionFailed, Fault, *UNREADABLE)

LogFile = Callable[[int], Path | None]


def _elsewhere(id: int) -> Path | None:
    """The nodes' event files are elsewhere."""


class LiveSource:
    """Polls Events(since) on every node, these and whoever joins. Starting it needs no node to be up."""

    live = True

    def __init__(
        self,
        nodes: Iterable[NodeAddress],
        log_file: LogFile = _elsewhere,
        access: Access = OPEN,
        *,
        may_glance: bool = True,
    ) -> None:
        """`log_file` says where a node's event file is, if it is on this machine. `may_glance`: see attention.py."""
        self._items: queue.SimpleQueue[Item] = queue.SimpleQueue()
        self._stopping = threading.Event()
        self._nodes, self._log_file, self._access = tuple(nodes), log_file, access
        self.attention = Attention(may_glance=may_glance and is_crowded([node.host for node in self._nodes]))
        self._pollers: Mapping[int, _Poller] = {node.id: self._poller(node) for node in self._nodes}
        self._overview = _OverviewPoller(
            self._pollers, self._items, self._stopping, self._meet, access, self.attention
        )

    def start(self) -> None:
        """Begin to poll."""
        for poller in self._pollers.values():
            poller.start()
        self._overview.start()

    def _poller(self, node: NodeAddress) -> "_Poller":
        log = self._log_file(node.id)
        return _Poller(node, self._items, self._stopping, log, self._access, self.attention)

    def _meet(self, members: Iterable[NodeAddress]) -> None:
        """These belong to the cluster; called by the overview's thread, the only one that adds pollers."""
        for member in members:
            if member.id not in self._pollers:
                self.attention.may_glance &= is_here(member.host)
                poller = self._poller(member)
                self._pollers = {**self._pollers, member.id: poller}
                self._overview.pollers = self._pollers
                poller.start()

    def successor(self) -> "LiveSource | None":
        """Where another cluster runs at the nodes' addresses by now: what tells of it. This source has ended then."""
        if not any(poller.is_of_another for poller in self._pollers.values()):
            return None
        self._stopping.set()
        return LiveSource(self._nodes, self._log_file, self._access, may_glance=self.attention.may_glance)

    def take(self) -> list[Item]:
        """What has come in since the last call. Never waits."""
        return [self._items.get() for _ in range(self._items.qsize())]

    def stop(self) -> None:
        """End the threads; each is a daemon, and one that waits for an answer is not waited for long."""
        self._stopping.set()
        self.attention.attend()  # wakes those that doze
        for poller in self._pollers.values():
            poller.join(0.2)


class _Poller(threading.Thread):
    """One node's thread."""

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
        """Whether the node belongs to another cluster than it did before."""
        self._items, self._stopping, self._log = items, stopping, log
        self._connection = Connection(
            node.host, node.port, connect_timeout_s=CONNECT_TIMEOUT_S, access=access
        )
        self._attention = attention
        self._glanced = 0.0
        """The moment up to which the node was skimmed."""
        self._since = self._pid = 0
        self._cluster_id = ""

    def run(self) -> None:
        """Poll until told to stop."""
        while not self._stopping.is_set():
            pause_s = self._poll()
            if pause_s:
                self._stopping.wait(pause_s)
        self._connection.close()

    def _poll(self) -> float:
        """One call; returns how long to wait before the next."""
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
        """Hand over what is new; whether there may be more."""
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
        """Whether there may be more up to that moment. What happened after it is asked for again at the next."""
        if skimmed is not None:
            self._since = skimmed.seq
            self._items.put(skimmed)
            if skimmed.seq == following:
                return True
        self._glanced = until
        return False

    def _hand_over(self, events: list[Event], *, caught_up: bool) -> None:
        for event in events:
            if event["event"] == "state":  # there is one after each start
                before, self._cluster_id = self._cluster_id, event.get("cluster_id", "")
                self.is_of_another |= before not in ("", self._cluster_id)
                self._pid = event.get("pid", 0)
        if events:
            self._items.put(Batch(self.node.id, events, wall_clock(), caught_up))

    def _read_its_last(self, log: Path) -> None:
        """What a node wrote at its end nobody can ask it for; its file has it.

        Also whether it was killed: one that stops says so last, and its process is there until then.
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
    """Whether there is such a process on this machine. On Windows that is not asked: there the question may end it."""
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
    """Refused, or broken off as by a process that ends: nobody listens. No answer: it is paused. Else the network."""
    if isinstance(error.__cause__, ConnectionError):
        return "refusing"
    return "silent" if error.sent else "unreachable"


class _OverviewPoller(threading.Thread):
    """Asks one node that runs for the queue's counts and the newest jobs, and the next one who is a member."""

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
        """Ask until told to stop."""
        while not self._stopping.wait(self._pause_s()):
            running = [each.node for each in self.pollers.values() if each.state in ANSWERS]
            if not running:
                continue
            with suppress(*UNTOLD):
                self._items.put(self._ask(running[0]))
            with suppress(*UNTOLD):  # each in turn: some may not know yet, or no longer learn
                self._meet(self._members(running[next(self._turns) % len(running)]))
        for connection in self._connections.values():
            connection.close()

    def _pause_s(self) -> float:
        """No answer is fetched that would not be shown."""
        return OVERVIEW_S if self._attention.glance(wall_clock()) is None else GLANCE_S

    def _connection(self, node: NodeAddress) -> Connection:
        if node.id not in self._connections:
            self._connections[node.id] = Connection(node.host, node.port, access=self._access)
        return self._connections[node.id]

    def _members(self, node: NodeAddress) -> Iterable[NodeAddress]:
        """Where the members are, as this node has it."""
        addresses = self._connection(node).call("State", timeout_s=2.0)["addresses"]
        for id, address in addresses.items():
            yield NodeAddress(int(id), *host_port.from_text(address))

    def _ask(self, node: NodeAddress) -> Overview:
        connection = self._connection(node)
        stats = json.loads(connection.call("Stats", True, timeout_s=2.0)["stats"])
        newest = connection.call("List", json.dumps({"limit": NEWEST_JOBS}), True, timeout_s=2.0)
        return Overview(stats["states"], json.loads(newest["jobs"]))
