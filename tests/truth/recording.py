"""Captures the state of simulated nodes whenever they write an event, and gives each node its readable log.

A Raft server changes several variables for one input, and its events are written afterwards. Its state is therefore
read as each change is traced, and is dated when the event of that change is written.
"""

import json
import math
from collections.abc import Callable, Iterable, Sequence
from dataclasses import replace
from pathlib import Path
from typing import Any

import pytest

from glassraft.events.network_fault_types import CUT_LINK_FAULT
from glassraft.events.writer import EventWriter
from glassraft.jobqueue.ids import format_job_id
from glassraft.jobqueue.machine.state_machine import EntryApplyResult
from glassraft.narration.node_log import NodeLog
from glassraft.narration.node_log_line import Line
from glassraft.raft.core import CoreServer
from glassraft.raft.messages import Entry, Message
from glassraft.raft.ready import TraceEvent
from glassraft.raft.server import Server
from glassraft.replica.event_recorder import EventRecorder
from glassraft.replica.loop_inputs import (
    CommandRequest,
    Input,
    JobClaimRequest,
    MembershipChangeRequest,
    ReadRequest,
    RequestResult,
    RequestResultCallback,
)
from glassraft.simulation.checks.raft_invariants import PropertyViolation
from glassraft.simulation.scenario.world import ScenarioWorld
from glassraft.simulation.world.event_recording import EVENT_RING_SIZE, MAX_EVENT_FILE_BYTES
from glassraft.simulation.world.membership_admin import RequestResultForwarder
from glassraft.simulation.world.node import Node
from glassraft.simulation.world.world import World
from tests.truth.state import History, TrueChange, TrueDisk, TrueEntry, TrueNode, TrueRequest

RING_SIZE = 600
"""The number of events that a node keeps for windows. It is small, so that a window that opens late misses some."""


def _read_server(server: Server) -> TrueNode:
    poll = server.pre_vote.current
    return TrueNode(
        id=server.id,
        role=server.role,
        term=server.current_term,
        voted_for=server.voted_for,
        leader_id=server.leader_id,
        votes=frozenset(filter(server.votes.get, server.votes)),
        pre_votes=frozenset(filter(poll.votes.get, poll.votes) if poll else ()),
        voters=server.voters,
        members=server.members,
        uncounted_followers=frozenset(id for id, each in server.progress.items() if each.lost_entry is not None),
        transfer_target=server.transfer.target if server.transfer else None,
        has_suspect_snapshot=server.snapshots.suspect is not None,
        election_deadline=server.election_deadline,
        election_timeout_s=server.election_timeout_s,
        monotonic_s=server.now,
        log=tuple(server.log.index_ranges_by_term),
        snapshot_index=server.log.base.index,
        last_index=server.log.last_index,
        durable_index=server.durable_index,
        commit_index=server.commit_index,
        paused_followers=server.flow_control.paused_followers if server.role == "leader" else frozenset(),
        last_reply_at={id: progress.last_reply_at for id, progress in server.progress.items()},
        match_index={id: progress.match_index for id, progress in server.progress.items()},
    )


def _read_disk(node: Node) -> TrueDisk:
    return TrueDisk(
        is_full=node.is_full,
        damaged_indexes=frozenset(node.disk.damaged_indexes),
        queue_damage=node.queue.damage.text if node.queue.damage else "",
        raft_damage=node.disk.unreadable_because,
        is_rolled_back=node in node.world.disk_damage._rollbacks,
        repair_stage=node.world.disk_damage.repair_stage(node),
    )


def _add_queue_deadlines(state: TrueNode, node: Node) -> TrueNode:
    return state._replace(timer_left_ms=(node.machine.next_timer_except_leases_ms() or math.inf) - node.clock.wall_ms())


def _read_time(node: Node) -> float:
    """Return the time as events have it, without advancing a scenario's clock."""
    world = node.world
    return round(world.last_event_timestamp if isinstance(world, ScenarioWorld) else world.event_timestamp(node), 6)


def describe_links(node: Node) -> dict[str, object]:
    """Return the fields in which a real node's `links` and `state` events report its cut links."""
    cut = sorted(node.world.network.cut_links)
    peers = [other for one, other in cut if one == node.id and (other, one) in cut]
    return {"cut": peers, "ways": [[*way, *CUT_LINK_FAULT] for way in cut if node.id in way]}


class _CollectedLog(NodeLog):
    """A node's readable log that keeps its lines in a list, and does not hide its own errors."""

    def __init__(self, node: Node, directory: Path, lines: list[Line]) -> None:
        super().__init__(node.id, directory / f"node-{node.id}.log", max_bytes=MAX_EVENT_FILE_BYTES, keep=0)
        self._simulated_node = node
        self._collected = lines

    def write_lines(self, lines: Sequence[Line]) -> None:
        if self._simulated_node.replica is not None:
            self._collected += lines

    def _warn_once(self, error: Exception) -> None:
        raise error


class Recorder:
    """Fills a `History` from the one simulation that runs while `patch` is in effect."""

    world: World

    def __init__(self, history: History, patch: pytest.MonkeyPatch) -> None:
        self.history = history
        self.node_logs: dict[tuple[int, int], list[Line]] = {}
        self._patch = patch
        self._traced_states: dict[int, TrueNode] = {}
        """The server's state after each trace event that has not been written yet, by the event's `id`."""
        self._state_being_written: TrueNode | None = None
        self._append_times: dict[tuple[int, int], float] = {}
        """The leader's monotonic time at which it appended each uncommitted entry, by index and term."""
        for name in ("trace", "append", "truncate"):
            self._call_after(CoreServer, name, self._on_server_changed)
        self._call_after(CoreServer, "append", self._on_appended)
        self._call_after(World, "on_entry_applied", self._on_applied)
        self._call_after(Node, "stop", self._on_stopped)
        self._call_after(EventRecorder, "record_sent_message", self._on_sent)
        self._call_after(PropertyViolation, "__init__", lambda error, *_: history.violations.append(error.property))
        self._wrap(EventRecorder, "record_trace_events", self._write_trace_events)
        self._wrap(Node, "run_raft_loop", self._run_raft_loop)
        patch.setattr(Node, "_open_event_file", lambda node: self._open_event_file(node))

    def _wrap(self, owner: type, name: str, wrapper: Callable[..., None]) -> None:
        original = getattr(owner, name)
        self._patch.setattr(owner, name, lambda *args, **kwargs: wrapper(original, *args, **kwargs))

    def _call_after(self, owner: type, name: str, callback: Callable[..., None]) -> None:
        def call_both(original: Callable[..., None], /, *args: Any, **kwargs: Any) -> None:
            original(*args, **kwargs)
            callback(*args)

        self._wrap(owner, name, call_both)

    # Nodes and network

    def _open_event_file(self, node: Node) -> EventWriter:
        self.world = node.world
        directory = node.world.record_dir
        assert directory is not None
        lines = self.node_logs.setdefault((node.id, node.incarnation), [])

        def date_event() -> float:
            ts = round(node.world.event_timestamp(node), 6)
            self._record_state(node, ts, writer.seq)
            return ts

        writer = EventWriter(
            node.id,
            directory / f"node-{node.id}.jsonl",
            max_bytes=MAX_EVENT_FILE_BYTES,
            keep=0,
            ring=RING_SIZE if self.history.setting in ("live", "late", "recorded") else EVENT_RING_SIZE,
            whole_state=lambda: node._state_for_event_file() | describe_links(node),
            now=date_event,
            mono=node.clock.monotonic,
            observer=_CollectedLog(node, directory, lines),
        )
        return writer

    def _on_server_changed(self, server: Server, *_: object) -> None:
        self._traced_states[id(server.trace_events[-1])] = _read_server(server)

    def _write_trace_events(
        self, write: Callable[..., None], recorder: EventRecorder, events: Iterable[TraceEvent]
    ) -> None:
        for event in events:
            self._state_being_written = self._traced_states.pop(id(event))
            write(recorder, [event])
        self._state_being_written = None

    def _on_sent(self, recorder: EventRecorder, message: Message, id: str) -> None:
        self.history.messages[id] = message

    def _on_stopped(self, node: Node) -> None:
        self.record_fault(node)

    def record_fault(self, node: Node) -> None:
        """Record a change of a node's process or links, for which the node may write no event."""
        if not isinstance(node.world, ScenarioWorld):  # A scenario writes an event for every fault.
            self._record_state(node, _read_time(node), node.event_writer.seq + 1)

    def _record_state(self, node: Node, ts: float, seq: int) -> None:
        history = self.history
        states = history.states.setdefault(node.id, [TrueNode(node.id)])
        previous = states[-1]
        if node.world.network.cut_links.keys() != history.cuts[-1][1]:
            history.cuts.append((ts, frozenset(node.world.network.cut_links)))
        if node.replica is None:
            return states.append(previous._replace(process="killed", disk=_read_disk(node), ts=ts, seq=seq))
        state = self._state_being_written or _read_server(node.server)
        if state.role == "leader":
            history.leaders[state.term] = node.id
            self._record_commit_latencies(node, state, previous.commit_index + 1)
        if previous.paused_followers:
            state = _add_queue_deadlines(state, node)
        states.append(
            state._replace(
                disk=_read_disk(node),
                applied_index=node.machine.applied_index,
                highest_commit_index=max(previous.highest_commit_index, state.commit_index),
                highest_applied_index=max(previous.highest_applied_index, node.machine.applied_index),
                process="paused" if node.paused else "running",
                incarnation=node.incarnation,
                ts=ts,
                seq=seq,
            )
        )

    # Entries and jobs

    def _on_appended(self, server: Server, *entries: Entry) -> None:
        if server.role != "leader":
            return
        now = _read_time(self.world.nodes[server.id])
        for entry in entries:
            self._append_times[entry.index, entry.term] = server.now
            command = json.loads(entry.command)
            operation = command.get("op", "Configuration")
            request = command.get("s", ""), command.get("n", 0)
            self.history.entries[entry.index, entry.term] = TrueEntry(
                entry.index, entry.term, operation, command.get("a", {}), now, request
            )

    def _record_commit_latencies(self, node: Node, state: TrueNode, first: int) -> None:
        for index in range(first, state.commit_index + 1):
            if (appended_at := self._append_times.pop((index, state.term), None)) is not None:
                self.history.commit_latencies_s[index] = node.clock.monotonic() - appended_at

    def _on_applied(self, world: World, node: Node, entry: Entry, outcome: EntryApplyResult) -> None:
        history = self.history
        history.applied_at[node.id, node.incarnation][entry.index] = _read_time(node)
        if entry.index in history.committed:
            return
        history.committed[entry.index] = history.entries[entry.index, entry.term]
        history.changes_by_index[entry.index] = []
        causes = [cause for count, cause, _ in outcome.causes for _ in range(count)]
        rows = node.machine.find_jobs_by_ids([number for number, _, _ in outcome.transitions])
        for (number, before, after), cause in zip(outcome.transitions, causes, strict=True):
            row = rows[number]
            change = TrueChange(
                format_job_id(number),
                entry.index,
                before,
                after,
                cause,
                row.task,
                row.worker,
                row.attempt,
                row.failures,
            )
            history.changes_by_index[entry.index].append(change)
            history.changes_by_job[change.job].append(change)
        for _, numbers in outcome.removed:
            for number in numbers:
                self._record_removal(format_job_id(number), entry.index)

    def _record_removal(self, job: str, index: int) -> None:
        latest = self.history.changes_by_job[job][-1]
        change = latest._replace(log_index=index, before=latest.after, after="", cause="deleted")
        self.history.changes_by_index[index].append(change)
        self.history.changes_by_job[job].append(change)

    # Requests

    def _run_raft_loop(self, run: Callable[[Node], None], node: Node) -> None:
        if node.paused:
            return
        first = len(self.history.requests)
        for position, item in enumerate(node.inbox):
            if isinstance(item, CommandRequest):
                node.inbox[position] = self._watch_request(node, item)
            elif isinstance(item, JobClaimRequest):
                item.command = self._watch_request(node, item.command)
            elif isinstance(item, ReadRequest | MembershipChangeRequest):
                node.inbox[position] = self._watch_read_or_change(node, item)
        run(node)
        for request in self.history.requests[first:]:
            request.is_answered_locally = request.result is not None

    def _watch_request(self, node: Node, command: CommandRequest) -> CommandRequest:
        arguments = json.loads(command.arguments)
        request = TrueRequest(node.id, command.op, arguments, _read_time(node), (command.session, command.number))
        return command._replace(completion=self._watch_response(node, request, command.completion))

    def _watch_read_or_change(self, node: Node, item: ReadRequest | MembershipChangeRequest) -> Input:
        if isinstance(item, ReadRequest):
            request = TrueRequest(node.id, "Read", {}, _read_time(node), ("", 0))
            return ReadRequest(self._watch_response(node, request, item.completion))
        request = TrueRequest(node.id, "Configuration", {item.change: item.server}, _read_time(node), ("", 0))
        return replace(item, completion=self._watch_response(node, request, item.completion))

    def _watch_response(
        self, node: Node, request: TrueRequest, completion: RequestResultCallback
    ) -> RequestResultForwarder:
        self.history.requests.append(request)

        def respond(result: RequestResult) -> None:
            request.answered_at = _read_time(node)
            request.result = result
            request.known_leader = node.server.leader_id
            completion.deliver_result(result)

        return RequestResultForwarder(respond)
