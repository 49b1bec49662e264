"""The simulation behind the landing page: five nodes, the client of the Submit button, and a worker."""

from collections.abc import Callable
from functools import partial
from pathlib import Path
from typing import Final

from glassraft.jobqueue.commands import commands
from glassraft.jobqueue.commands.job_options import DEFAULT_QUEUE
from glassraft.raft.settings import Settings as RaftSettings
from glassraft.replica.loop_inputs import CommandRequest, JobClaimRequest, RequestResultCallback
from glassraft.simulation.actors.clients import Session
from glassraft.simulation.actors.retrying_client_call import CallOutcome, ClientCall
from glassraft.simulation.random_world import RandomWorld
from glassraft.simulation.settings import Settings
from glassraft.simulation.world.node import Node
from glassraft.simulation.world.swappable_node_classes import UNMUTATED_NODE_COMPONENTS
from glassraft.simulation.world.world import make_node_in_memory

CLUSTER_LIFETIME_S: Final = 600.0
"""Seconds after which the cluster is replaced. Logs, jobs and history all grow, and this bounds them together."""

SETTINGS: Final = Settings(
    nodes=5,
    standby_hosts=0,
    raft=RaftSettings(heartbeat_s=0.6, election_shortest_s=1.5, election_longest_s=3.0, pre_vote=False),
    batch_probability=0.0,
    client_concurrency=(),
    client_interval_s=1.0,
    client_loss_rate=0.0,
    clock_skew_s=0.0,
    call_timeout_s=CLUSTER_LIFETIME_S,
    workers=0,
)
"""The timers are slow enough to watch, elections are those of the paper, and no client gives up."""

JOB_DURATION_S: Final = 20.0
"""Seconds for which a job runs, which is enough to replace the leader before it ends."""

RESPONSE_WAIT_S: Final = 30.0
"""Seconds for which a request waits at one node: for slow replication, or for a job to claim."""

WORKER_NAME: Final = "w1"
LEASE_MS: Final = 60_000
"""Longer than any job, so that no renewals move through the picture."""
JOBS_PER_CLAIM: Final = 10


class LandingWorld(RandomWorld):
    """A simulation whose only jobs and faults are those of the user. Its nodes write their events to `directory`."""

    def __init__(self, directory: Path) -> None:
        super().__init__(0, SETTINGS, UNMUTATED_NODE_COMPONENTS, make_node_in_memory, directory)
        self.is_fault_free = False  # Otherwise the checks expect progress, even without a majority.
        self.pending_submissions = 0
        self._known_nodes = self.make_client_node_list()
        # The worker is drawn from the first picture on, so that the first job does not move the nodes.
        self.nodes[1].record_event("worker", worker=WORKER_NAME, kind="start")
        self._claim_jobs()

    def kill_node(self, node: Node) -> None:
        self._stop_process(node, power=False)
        for call in list(self.open_calls):
            call.reset_connection(node)

    # The client

    def submit_job(self, on_end: Callable[[bool], None]) -> None:
        """Submit a job that the current leader replicates slowly. A retry with another leader is not slowed.

        `on_end` is called with whether the submission has failed.
        """
        arguments = commands.check_submit_jobs_command([{"task": "nap"}])
        _, make_command = Session(self.client_random).make_numbered_request_factory("Submit", arguments)
        term = 0 if self.newest_leader is None else self.newest_leader.server.current_term

        def make_request(node: Node, completion: RequestResultCallback) -> CommandRequest:
            return make_command(node, completion)._replace(slow_in_term=term)

        self.pending_submissions += 1
        ClientCall(self, self._known_nodes, make_request, partial(self._on_submitted, on_end), wait_s=RESPONSE_WAIT_S)

    def _on_submitted(self, on_end: Callable[[bool], None], outcome: CallOutcome) -> None:
        self.pending_submissions -= 1
        on_end(outcome.value is None)

    # The worker. Unlike the simulator's own, it never fails, releases or abandons a job.

    def _claim_jobs(self) -> None:
        arguments = commands.check_claim_jobs_command(WORKER_NAME, [DEFAULT_QUEUE], JOBS_PER_CLAIM, LEASE_MS)
        _, make_command = Session(self.client_random).make_numbered_request_factory("Take", arguments)

        def make_request(node: Node, completion: RequestResultCallback) -> JobClaimRequest:
            deadline = node.clock.monotonic() + RESPONSE_WAIT_S
            return JobClaimRequest(make_command(node, completion), (DEFAULT_QUEUE,), JOBS_PER_CLAIM, deadline)

        ClientCall(self, self._known_nodes, make_request, self._on_claimed, wait_s=RESPONSE_WAIT_S)

    def _on_claimed(self, outcome: CallOutcome) -> None:
        if outcome.value is not None:
            for job, token in outcome.value["jobs"]:
                self.call_later(JOB_DURATION_S, partial(self._complete_job, job, token))
        self._claim_jobs()

    def _complete_job(self, job: str, token: int) -> None:
        arguments = commands.check_complete_jobs_command([[job, token, "ok"]])

        def make_request(node: Node, completion: RequestResultCallback) -> CommandRequest:
            return CommandRequest("Complete", arguments, completion)

        ClientCall(self, self._known_nodes, make_request, lambda outcome: None, wait_s=RESPONSE_WAIT_S)
