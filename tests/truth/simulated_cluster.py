"""A simulation that takes the place of real nodes behind the main window, as its event source and its controls."""

import json
from collections.abc import Iterator, Sequence
from dataclasses import replace

from glassraft.events import decode_event
from glassraft.gui.controllers.base import ClusterOperation, NetworkLink, NodeOperation, ReadOnlyClusterControls
from glassraft.gui.event_sources.base import (
    ConnectionState,
    EntrySummary,
    EventBatch,
    EventBatchOrStatusUpdate,
    JobQueueOverview,
    NodeConnectionStatus,
    wall_clock,
)
from glassraft.gui.event_sources.job_details import MAX_JOBS_PER_FETCH, summarise_job
from glassraft.gui.event_sources.live_cluster import JOB_QUEUE_POLL_INTERVAL_S, MAX_JOBS_IN_QUEUE_OVERVIEW
from glassraft.jobqueue.states import FINISHED_STATES
from glassraft.replica.loop_inputs import HoldRequest
from glassraft.service.log_summary import read_newest_entries, summarise_entries
from glassraft.simulation.world.node import Node
from tests.truth.activity import START_TIME, BusyWorld
from tests.truth.recording import RING_SIZE, Recorder, describe_links


class ControlsWithoutLauncher(ReadOnlyClusterControls):
    """The controls of a window whose nodes were started by hand. It can submit jobs, but cause no fault."""

    def __init__(self) -> None:
        super().__init__("the nodes were started by hand")

    def can_perform_operation(self, action: ClusterOperation, id: int) -> tuple[bool, str]:
        return action == "submit", ""


class SimulatedCluster(ReadOnlyClusterControls):
    """Polls simulated nodes as a window polls real ones, except that it notices a kill or a pause at once."""

    is_live = True

    def __init__(self, world: BusyWorld, recorder: Recorder) -> None:
        super().__init__("the simulation does not support that")
        self._world = world
        self._recorder = recorder
        self._read_positions = dict.fromkeys(world.nodes, 0)
        self._is_polling = False
        self.unpolled_nodes: set[int] = set()
        """The nodes whose events do not reach the window for now."""
        self._updates: list[EventBatchOrStatusUpdate] = []
        self._overview_due = 0.0
        self._overview = JobQueueOverview({})
        self._summarised_processes: set[tuple[int, int]] = set()

    # The `EventSource` protocol

    def start(self) -> None:
        self._is_polling = True
        for node in self._world.nodes.values():
            self._report_status(node)

    def stop(self) -> None: ...

    def take_pending_updates(self) -> list[EventBatchOrStatusUpdate]:
        now = wall_clock()
        self._world.run(now - START_TIME - self._world.time.now)
        updates, self._updates = self._updates, []
        return [*updates, *self._poll_events(now), *self._poll_queue(now)]

    def _report_status(self, node: Node) -> None:
        state: ConnectionState = "refusing" if node.replica is None else "silent" if node.paused else "running"
        self._updates.append(NodeConnectionStatus(node.id, state, wall_clock()))

    def _poll_events(self, now: float) -> Iterator[EventBatch]:
        for node in self._world.running_nodes:
            if not node.paused and node.id not in self.unpolled_nodes:
                yield self._read_events(node, now)

    def _read_events(self, node: Node, now: float) -> EventBatch:
        node.event_writer.flush()
        lines, self._read_positions[node.id] = node.event_writer.since(self._read_positions[node.id], RING_SIZE)
        return EventBatch(node.id, [decode_event(json.loads(line)) for line in lines], now, caught_up=False)

    def _poll_queue(self, now: float) -> Iterator[JobQueueOverview]:
        node = self._world.newest_leader
        if node is None or node.paused or now < self._overview_due:
            return
        self._overview_due = now + JOB_QUEUE_POLL_INTERVAL_S
        if node.machine.applied_index != self._overview.applied_index:
            node.commit_transaction()
            jobs = node.queue_reader.list_jobs(limit=MAX_JOBS_IN_QUEUE_OVERVIEW)["jobs"]
            stats = node.queue_reader.stats()
            finished = [row["id"] for row in jobs if row["state"] in FINISHED_STATES][:MAX_JOBS_PER_FETCH]
            details = [summarise_job(id, node.queue_reader.get_job(id)) for id in finished]
            index = stats["applied_index"]
            self._overview = JobQueueOverview(stats["states"], jobs, index, details, counts_index=index)
        yield replace(self._overview, entries=list(self._poll_entries()))

    def _poll_entries(self) -> Iterator[EntrySummary]:
        for node in self._world.running_nodes:
            if (node.id, node.incarnation) not in self._summarised_processes:
                self._summarised_processes.add((node.id, node.incarnation))
                rows = summarise_entries(read_newest_entries(node.running_replica), cluster_id="")
                yield from map(EntrySummary._make, rows)

    # The `ClusterControls` protocol

    def can_perform_operation(self, action: ClusterOperation, id: int) -> tuple[bool, str]:
        node = self._world.nodes.get(id)
        if node is None:
            return action in ("submit", "set_links"), ""
        if node.replica is None:
            return action == "restart", ""
        return action in ("kill", "resume" if node.paused else "pause"), ""

    def perform_node_operation(self, operation: NodeOperation, id: int) -> None:
        node = self._world.nodes[id]
        match operation:
            case "kill":
                self._world.kill_node(node)
            case "restart":
                self._world.restart_node(node)
            case "pause":
                node.paused = True
            case "resume":
                node.resume()
        self._recorder.record_fault(node)
        if operation == "restart" and self._is_polling:  # A real node logs its start before it responds to a poll.
            self._updates.append(self._read_events(node, wall_clock()))
        self._report_status(node)

    def set_network_link_faults(
        self, links: Sequence[NetworkLink], *, cut: bool, one_way: bool = False, delay_ms: int = 0, loss: int = 0
    ) -> None:
        """Cut or heal links. Nothing happens while a node is paused, because it could not receive the request."""
        if any(node.paused for node in self._world.running_nodes):
            return
        network = self._world.network
        ways = {*links} if one_way else {*links, *((other, one) for one, other in links)}
        if cut:
            network.add_link_cuts(sorted(ways - network.cut_links.keys()))
        else:
            network.remove_link_cuts(ways)
        for node in self._world.running_nodes:
            if any(node.id in way for way in ways):
                node.record_event("links", **describe_links(node))

    def submit_sample_jobs(self) -> None:
        self._world.submit_one_job()

    def submit_held_job(self) -> None:
        self._world.submit_slowly({"task": "resize"}, is_held=True)

    def send_next_copy(self, term: int, index: int, follower: int) -> None:
        if (leader := self._world.newest_leader) is not None:
            leader.deliver_input(HoldRequest(term, index, True, follower))

    def hold_submission(self, term: int, index: int, *, is_held: bool) -> None:
        if (leader := self._world.newest_leader) is not None:
            self._recorder.history.held_since.setdefault(index, wall_clock())
            leader.deliver_input(HoldRequest(term, index, is_held))

    def submit_many_jobs(self) -> None:
        self._world.submit_burst()
