"""Job leases age while a simulated cluster has a leader, and only then, although its log has no regular Ticks."""

from collections.abc import Iterator
from contextlib import contextmanager
from random import Random

import pytest

from glassraft.jobqueue.commands import commands
from glassraft.jobqueue.machine.state_machine_versions import STATE_MACHINE_V7
from glassraft.raft.messages import RequestVote
from glassraft.raft.settings import Settings
from glassraft.replica import idle_periods
from glassraft.replica.loop_inputs import NULL_REQUEST_FUTURE, CommandRequest, DeadlineReached, HoldRequest
from glassraft.simulation.checks.raft_invariants import PropertyViolation
from glassraft.simulation.random_world import RandomWorld
from glassraft.simulation.scenario.world import scenario_settings
from glassraft.simulation.world.swappable_node_classes import UNMUTATED_NODE_COMPONENTS
from glassraft.simulation.world.world import make_node_in_memory
from tests.replica.fakes import ReplicaHarness

LEASE_S = 12
STEP_S = 0.05
MAX_LOSS_PER_FAILOVER_S = 0.6
"""The last report is up to two heartbeats old, and a new leader's first one is sent after its no-op is committed."""


class ClusterWithDeadWorker:
    """A simulated cluster in which one job has been claimed. It measures for how long it has had a leader since."""

    def __init__(self, world):
        self.world = world
        self.led_s = 0.0
        world.run(3.0)
        self.send("Submit", commands.check_submit_jobs_command([{"task": "paint"}]))
        world.run(0.2)
        self.send("Take", commands.check_claim_jobs_command("w", ["default"], 1, LEASE_S * 1000, 0))
        world.run(STEP_S)

    def send(self, op, arguments):
        self.world.newest_leader.deliver_input(CommandRequest(op, arguments, NULL_REQUEST_FUTURE))

    @property
    def is_job_running(self):
        job = next(iter(self.world.queue_checks.jobs.values()))
        return job.state == "running"

    @property
    def operations(self):
        return [commands.parse_operation_name(each.command) for each in self.world.checks.applied_entries.values()]

    def run(self, seconds):
        """Let time pass, until the lease expires at the latest."""
        for _ in range(round(seconds / STEP_S)):
            self.world.run(STEP_S)
            if not self.is_job_running:
                return
            if self.world.leaders:
                self.led_s += STEP_S

    def restart(self, nodes, after_s):
        for node in nodes:
            node.stop(power=False)
        self.run(after_s)
        for node in nodes:
            node.start()

    def wait_for_leader(self):
        while not self.world.leaders:
            self.run(STEP_S)


@contextmanager
def open_cluster(size=3, seed=1) -> Iterator[ClusterWithDeadWorker]:
    world = RandomWorld(seed, scenario_settings(size, 0, Settings()), UNMUTATED_NODE_COMPONENTS, make_node_in_memory)
    try:
        yield ClusterWithDeadWorker(world)
    finally:
        for node in world.nodes.values():
            node.close()


@pytest.mark.parametrize("size", [2, 3])
def test_stable_leader_appends_only_the_tick_that_expires_the_lease(size):
    with open_cluster(size) as cluster:
        cluster.run(2 * LEASE_S)
        assert cluster.led_s == pytest.approx(LEASE_S, abs=0.2)
        assert cluster.operations == ["Noop", "Submit", "Take", "Tick"]


@pytest.mark.sampled(2)
@pytest.mark.parametrize("seed", [0, 1, *(pytest.param(each, marks=pytest.mark.thorough) for each in range(2, 16))])
def test_lease_ages_by_the_time_with_a_leader_under_frequent_failovers(seed):
    """The killed leader may restart in time to win the election, and has then forgotten its own reports."""
    random = Random(seed)
    with open_cluster(random.choice([3, 5]), seed) as cluster:
        failovers = 0
        while cluster.is_job_running:
            cluster.run(random.uniform(1.0, 4.0))
            cluster.restart([cluster.world.newest_leader], random.choice([0.0, 0.1, 3.0]))
            cluster.wait_for_leader()
            failovers += 1
            assert cluster.led_s < LEASE_S + failovers * MAX_LOSS_PER_FAILOVER_S
        assert cluster.led_s > LEASE_S - 0.2
        assert cluster.operations.count("Tick") == 1


def test_restarted_node_gets_the_report_from_its_voter():
    with open_cluster() as cluster:
        cluster.run(8.0)
        leader = cluster.world.newest_leader
        voter, absent = (node for node in cluster.world.nodes.values() if node is not leader)
        absent.stop(power=False)
        cluster.restart([leader], 0.0)
        cluster.world.network.withhold_messages(lambda each: isinstance(each, RequestVote) and each.sender == voter.id)
        cluster.run(2 * LEASE_S)
        assert cluster.world.leaders == [leader]
        assert cluster.led_s == pytest.approx(LEASE_S, abs=MAX_LOSS_PER_FAILOVER_S)


def test_lease_does_not_age_while_the_majority_is_down():
    with open_cluster(5) as cluster:
        cluster.run(4.0)
        followers = [node for node in cluster.world.nodes.values() if node not in cluster.world.leaders]
        cluster.restart(followers[:3], 2 * LEASE_S)
        cluster.wait_for_leader()
        cluster.run(LEASE_S - 4.5)
        assert cluster.is_job_running
        cluster.run(1.5)
        assert not cluster.is_job_running


@pytest.mark.sampled(3)
@pytest.mark.parametrize("copies", [1, 2, 3])
def test_lease_does_not_age_during_a_hold_whose_leader_dies(copies):
    """The new leader lacks the held entry, inherits it uncommitted, or has it together with a Tick."""
    with open_cluster(5) as cluster:
        cluster.run(4.0)
        leader = cluster.world.newest_leader
        term, index = leader.server.current_term, leader.server.log.last_index + 1
        arguments = commands.check_submit_jobs_command([{"task": "paint", "queue": "unserved"}])
        submission = CommandRequest("Submit", arguments, NULL_REQUEST_FUTURE, "5e" * 16, 1, 1, term, starts_held=True)
        leader.deliver_input(submission)
        for _ in range(LEASE_S + 1):
            leader.deliver_input(HoldRequest(term, index, True))
            cluster.world.run(1.0)
        for follower in sorted(leader.server.peers)[: copies - 1]:
            leader.deliver_input(HoldRequest(term, index, True, follower))
            cluster.world.run(STEP_S)
        assert sum(node.server.log.last_index >= index for node in cluster.world.nodes.values()) == copies
        cluster.restart([leader], 0.0)
        cluster.run(2 * LEASE_S)
        assert cluster.led_s == pytest.approx(LEASE_S, abs=MAX_LOSS_PER_FAILOVER_S)


@pytest.mark.sampled(2)
@pytest.mark.parametrize("also_fails_over", [False, True])
def test_lease_expires_despite_frequent_restarts_of_all_nodes(also_fails_over):
    """The first restart loses the time since the claim, and each later leader change the time since the last Tick."""
    with open_cluster() as cluster:
        for _ in range(5):
            cluster.run(4.5)
            cluster.restart(list(cluster.world.nodes.values()), 60.0)
            cluster.wait_for_leader()
            if also_fails_over:
                cluster.run(0.2)
                cluster.restart([cluster.world.newest_leader], 0.0)
                cluster.wait_for_leader()
        assert not cluster.is_job_running
        assert LEASE_S < cluster.led_s < LEASE_S + 4.5 + 3 * 1.0


@pytest.mark.parametrize("seed", [0, *(pytest.param(each, marks=pytest.mark.thorough) for each in range(1, 8))])
def test_lease_expires_within_its_duration_after_the_last_leader_change(seed):
    """The nodes that remember the idle time may all be down."""
    random = Random(seed)
    with open_cluster(random.choice([3, 5]), seed) as cluster:
        nodes = list(cluster.world.nodes.values())
        cluster.run(random.uniform(1.0, LEASE_S - 2.0))
        for node in nodes:
            if node in cluster.world.leaders or random.random() < 0.7:
                cluster.restart([node], 0.0)
        for node in random.sample(nodes, len(nodes) // 2):
            node.stop(power=False)
        cluster.wait_for_leader()
        cluster.run(LEASE_S + 0.2)
        assert not cluster.is_job_running


def test_idle_time_counts_although_one_of_the_two_remaining_clocks_is_slow():
    with open_cluster() as cluster:
        leader = cluster.world.newest_leader
        slow, absent = (node for node in cluster.world.nodes.values() if node is not leader)
        absent.stop(power=False)
        slow.clock.step_wall_clock(-120_000)
        cluster.run(8.0)
        cluster.restart([leader], 3.0)
        cluster.run(2 * LEASE_S)
        assert cluster.led_s == pytest.approx(LEASE_S, abs=MAX_LOSS_PER_FAILOVER_S)


def test_restart_of_a_single_node_delays_an_expiry_by_at_most_a_tick():
    with open_cluster(1) as cluster:
        cluster.run(8.5)
        cluster.restart(list(cluster.world.nodes.values()), 60.0)
        cluster.run(2 * LEASE_S)
        assert LEASE_S < cluster.led_s < LEASE_S + 1.0


def test_regular_ticks_after_a_restart_end_when_the_inherited_lease_is_due():
    with open_cluster() as cluster:
        cluster.restart(list(cluster.world.nodes.values()), 1.0)
        cluster.wait_for_leader()
        cluster.run(2.5)
        [job] = cluster.world.queue_checks.jobs.values()
        cluster.send("Extend", commands.check_extend_leases_command("w", [[job.id_text, job.token]], 60_000))
        cluster.run(LEASE_S)
        ticks = cluster.operations.count("Tick")
        cluster.run(10.0)
        assert cluster.is_job_running
        assert cluster.operations.count("Tick") == ticks > 0


def test_leader_appends_regular_ticks_until_every_node_is_upgraded():
    leader = ReplicaHarness()
    leader.queue.connection.execute("UPDATE applied SET machine_version = ?", (STATE_MACHINE_V7,))
    leader.queue.machine.reload()
    leader.become_leader()
    leader.submit()
    leader.run_once(leader.make_take(wait_s=0)[0])
    for _ in range(5):
        leader.acknowledge()
        leader.advance_clock(1.0)
        leader.run_once(DeadlineReached())
    operations = [commands.parse_operation_name(entry.command) for entry in leader.disk.entries]
    assert operations == ["Noop", "Submit", "Take", *["Tick"] * 5]


def test_leader_reports_no_idle_time_while_an_entry_is_uncommitted():
    """A renewal could be waiting behind that entry."""
    leader = ReplicaHarness()
    leader.become_leader()
    leader.submit()
    leader.run_once(leader.make_take(wait_s=0)[0])
    leader.acknowledge()
    leader.advance_clock(0.5)
    leader.run_once(DeadlineReached())
    reported = leader.replica.idle_periods.latest
    leader.run_once(leader.make_submit()[0])
    leader.advance_clock(0.5)
    leader.run_once(DeadlineReached())
    assert leader.replica.idle_periods.latest == reported is not None


@pytest.mark.parametrize(
    ("error_ms", "invariant"), [(1_000, "No lease is lost to an outage"), (-1_000, "Leases age under a leader")]
)
def test_simulator_detects_a_wrong_idle_time(monkeypatch, error_ms, invariant):
    with open_cluster() as cluster:
        cluster.run(4.0)
        begin_term = idle_periods.IdlePeriodTracker.begin_term
        monkeypatch.setattr(idle_periods.IdlePeriodTracker, "begin_term", lambda *args: begin_term(*args) + error_ms)
        with pytest.raises(PropertyViolation, match=invariant):
            cluster.restart([cluster.world.newest_leader], 5.0)


def test_stall_of_an_earlier_term_is_not_excluded_from_the_leases_a_second_time():
    tracker = idle_periods.IdlePeriodTracker()
    tracker.stalled_ms = 8_000
    tracker.begin_term(last_index=3)
    assert tracker.stalled_ms == 0
