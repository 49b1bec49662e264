"""A simulated cluster whose jobs meet every fate, and a user who submits jobs and causes faults at random."""

from collections.abc import Callable, Sequence
from functools import partial
from pathlib import Path
from random import Random
from typing import Any

from glassraft.gui.controllers import node_and_network_actions as actions
from glassraft.gui.windows.main import MainWindow
from glassraft.jobqueue.commands import commands
from glassraft.raft.settings import Settings as RaftSettings
from glassraft.replica.loop_inputs import CommandRequest, JobClaimRequest, RequestResultCallback
from glassraft.simulation.actors.clients import Session
from glassraft.simulation.actors.retrying_client_call import CallOutcome, ClientCall
from glassraft.simulation.random_world import RandomWorld
from glassraft.simulation.scenario.world import scenario_settings
from glassraft.simulation.settings import START_WALL_CLOCK_MS
from glassraft.simulation.world.node import Node
from glassraft.simulation.world.swappable_node_classes import UNMUTATED_NODE_COMPONENTS
from glassraft.simulation.world.world import make_node_in_memory
from tests.truth.state import ERROR_BY_FAILURE_KIND

START_TIME = START_WALL_CLOCK_MS / 1000
LARGE_BURST_JOBS = 200
LEASE_MS = 6_000
LONG_POLL_S = 3.0
BUTTON_WAIT_S = 10.0


class BusyWorld(RandomWorld):
    """A cluster with one client, which acts on request, and a worker that completes, fails or abandons its jobs."""

    def __init__(self, random: Random, directory: Path) -> None:
        raft = RaftSettings(
            heartbeat_s=0.4,
            election_shortest_s=1.0,
            election_longest_s=random.choice((1.05, 2.0, 2.0)),  # A narrow range splits votes.
            pre_vote=random.random() < 0.5,
            check_quorum=random.random() < 0.5,
            batch_entries=random.choice((2, 512, 512)),
            kept_entries=random.choice((6, 10_000, 10_000, 10_000)),
            compact_entries=5,
        )
        settings = scenario_settings(random.choice((1, 2, 3, 3, 3, 4, 5, 5, 6, 7)), 0, raft)
        super().__init__(random.random(), settings, UNMUTATED_NODE_COMPONENTS, make_node_in_memory, directory)
        self.is_fault_free = False  # Otherwise the simulator expects progress, even without a majority.
        self._job_random = self.random_stream("jobs")
        self._known_nodes = self.make_client_node_list()
        self._jobs: list[str] = []
        self.call_later(random.choice((0.0, 0.0, 15.0)), self._claim_jobs)

    def event_timestamp(self, node: Node) -> float:
        return START_TIME + self.time.now

    def kill_node(self, node: Node) -> None:
        self._stop_process(node, power=False)
        for call in list(self.open_calls):
            call.reset_connection(node)

    def send(self, operation: str, arguments: str, done: Callable[[CallOutcome], None] = lambda outcome: None) -> None:
        _, make_request = Session(self._job_random).make_numbered_request_factory(operation, arguments)
        ClientCall(self, self._known_nodes, make_request, done)

    # The client

    def submit_jobs(self, count: int) -> None:
        jobs = [self._make_job() for _ in range(count)]
        self.send("Submit", commands.check_submit_jobs_command(jobs), self._on_submitted)

    def submit_one_job(self) -> None:
        """Submit a job like the window's button, which asks for slow replication, or else like any other client."""
        if self._job_random.random() < 0.4:
            return self.submit_jobs(1)
        self.submit_slowly()

    def submit_slowly(self, job: dict[str, Any] | None = None, *, is_held: bool = False) -> None:
        leader = self.newest_leader
        term = 0 if leader is None else leader.server.current_term
        arguments = commands.check_submit_jobs_command([job or self._make_job()])
        _, make_command = Session(self._job_random).make_numbered_request_factory("Submit", arguments)

        def make_request(node: Node, completion: RequestResultCallback) -> CommandRequest:
            return make_command(node, completion)._replace(slow_in_term=term, starts_held=is_held)

        ClientCall(self, self._known_nodes, make_request, self._on_submitted, wait_s=BUTTON_WAIT_S)

    def submit_burst(self) -> None:
        """Submit a few jobs in overlapping requests, or hundreds in one or several. A run can afford hundreds once."""
        bursts = [(2, 1), (3, 1), (1, 4), (8, 1)]
        if len(self._jobs) < LARGE_BURST_JOBS:
            bursts += [(1, LARGE_BURST_JOBS), (8, LARGE_BURST_JOBS // 8)]
        requests, size = self._job_random.choice(bursts)
        for number in range(requests):
            self.call_later(number * 0.004, partial(self.submit_jobs, size))

    def _make_job(self) -> dict[str, Any]:
        random = self._job_random
        job = {
            "task": random.choice(("resize", "send_mail")),
            "max_attempts": random.choice((1, 2, 3)),
            "backoff": {"delays_ms": [random.choice((0, 2_000, 60_000))]},
        }
        options = [{}, {}, {}, {}, {"delay_ms": 3_000}, {"delay_ms": 600_000}, {"after": self._jobs[-1:]}]
        options += [{"queue": "unserved"}, {"queue": "unserved", "start_within_ms": 4_000}]
        return job | random.choice(options)

    def _on_submitted(self, outcome: CallOutcome) -> None:
        if outcome.value is None:
            return
        random = self._job_random
        jobs = outcome.value["jobs"]
        self._jobs += jobs
        if random.random() < 0.25:
            cancel = partial(self.send, "Cancel", commands.check_cancel_jobs_command(jobs[::2]))
            self.call_later(random.uniform(0.0, 6.0), cancel)
        if random.random() < 0.2:
            retry = partial(self.send, "Retry", commands.check_retry_jobs_command(jobs[::3]))
            self.call_later(random.uniform(4.0, 12.0), retry)

    # The worker

    def _claim_jobs(self) -> None:
        count = 100
        arguments = commands.check_claim_jobs_command("w1", ["default"], count, LEASE_MS)
        _, make_command = Session(self._job_random).make_numbered_request_factory("Take", arguments)

        def make_request(node: Node, completion: RequestResultCallback) -> JobClaimRequest:
            deadline = node.clock.monotonic() + LONG_POLL_S
            return JobClaimRequest(make_command(node, completion), ("default",), count, deadline)

        ClientCall(self, self._known_nodes, make_request, self._on_claimed, wait_s=LONG_POLL_S)

    def _on_claimed(self, outcome: CallOutcome) -> None:
        random = self._job_random
        claims = outcome.value["jobs"] if outcome.value else []
        for group in filter(None, (claims[::2], claims[1::2])):
            self.call_later(random.choice((0.0, 0.5, 3.0, 5.0)), partial(self._end_attempts, group))
        pause_s = random.choice((0.01, 0.5)) if outcome.rejection is None else 2.0
        self.call_later(pause_s, self._claim_jobs)

    def _end_attempts(self, claims: Sequence[Sequence[Any]]) -> None:
        match self._job_random.choices(("complete", "fail", "release", "let the lease expire"), (4, 5, 1, 1))[0]:
            case "complete":
                self.send(
                    "Complete",
                    commands.check_complete_jobs_command([[job, token, f"sent {token}"] for job, token in claims]),
                )
            case "fail":
                failures = [[job, token, _choose_error(token), "", True] for job, token in claims]
                self.send("Fail", commands.check_fail_jobs_command(failures))
            case "release":
                self.send("Release", commands.check_release_jobs_command([[*each, 1_000] for each in claims]))


def interrupt_slow_replication(window: MainWindow, random: Random) -> None:
    """Kill the leader, or cut it off, either alone or with the followers that have its delayed entry."""
    model = window.model
    leader = model.leader
    holders = [id for id in model.node_ids if model.node(id).term_at(leader.slow_index) == leader.term]
    if random.random() < 0.7:
        window.runner.run_on_node(actions.KILL_NODE_ACTION, leader.id)
    else:
        window.runner.partition_network(random.choice(([leader.id], holders)))


def act_at_random(window: MainWindow, random: Random) -> None:
    """Do one of the things that the window offers. Faults often hit the leader, and are usually repaired soon."""
    runner = window.runner
    model = window.model
    ids = model.node_ids
    victim = model.leader.id if model.leader and random.random() < 0.6 else random.choice(ids)
    half = random.sample(ids, (len(ids) + 1) // 2)

    def kill(*victims: int) -> None:
        for id in victims:
            runner.run_on_node(actions.KILL_NODE_ACTION, id)

    def repair() -> None:
        runner.heal_all_links()
        for id in ids:
            runner.run_node_action_with_fallbacks((actions.RESTART_NODE_ACTION, actions.RESUME_NODE_ACTION), id)

    def strand_a_job() -> None:
        runner.partition_network([victim])
        runner.submit_sample_jobs()

    links = model.network_links_of_node(victim)
    has_fault = not all(map(model.is_node_running, ids)) or any(model.has_link_fault(*link) for link in links)
    weights = {
        runner.submit_sample_jobs: 10,
        runner.submit_many_jobs: 2,
        partial(kill, victim): 3,
        partial(kill, *half): 1,
        partial(runner.run_on_node, actions.PAUSE_NODE_ACTION, victim): 0.5,
        partial(runner.partition_network, half): 1,
        strand_a_job: 1.5,
        repair: 14 if has_fault else 0,
    }
    if links:
        weights[partial(runner.change_network_link, *random.choice(links), actions.CUT_LINK_ONE_WAY_ACTION)] = 0.5
    random.choices(list(weights), list(weights.values()))[0]()


def _choose_error(token: int) -> str:
    errors = (f"ValueError: secret {token}", *ERROR_BY_FAILURE_KIND.values())
    return errors[token % len(errors)]
