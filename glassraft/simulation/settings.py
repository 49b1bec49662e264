"""The parameters of a simulation run other than its faults: cluster size, timeouts and workload.

The parameters are drawn from the seed, so that different seeds exercise different configurations.
"""

from collections.abc import Callable
from dataclasses import dataclass, field, replace
from random import Random
from typing import TYPE_CHECKING, Final

from glassraft.raft.settings import Settings as RaftSettings

if TYPE_CHECKING:
    from glassraft.simulation.world.clock import NodeClock
    from glassraft.simulation.world.node import Node
    from glassraft.simulation.world.patch_production_limits import ConstantOverrides
    from glassraft.simulation.world.world import World

CLUSTER_SIZE_CHOICES: Final = (3, 3, 3, 3, 4, 5, 5, 7)

TASK_NAMES: Final = ("work", "rare")
"""Names of the two tasks that simulated jobs can run. In some runs, each worker supports only one of them."""

START_WALL_CLOCK_MS = 1_700_000_000_000
"""Unix time in milliseconds that an accurate wall clock shows at the start of a simulation."""

MAX_CLOCK_RATE = 1.1
"""Maximum rate of a node's clock, in clock seconds per simulated second."""
MIN_CLOCK_RATE = 0.9

NodeFactory = Callable[["World", int, "NodeClock", Random], "Node"]


@dataclass(frozen=True, slots=True)
class Settings:
    """The cluster configuration and the workload of one simulation run."""

    nodes: int
    standby_hosts: int
    """Number of standby hosts, which are not initial members but can be added to the cluster."""
    raft: RaftSettings
    batch_probability: float
    """Probability that a node briefly delays an incoming message or request, to process several together."""
    client_concurrency: tuple[int, ...]
    """Maximum number of concurrent calls for each client."""
    client_interval_s: float
    """Mean number of seconds between a client's calls."""
    client_loss_rate: float
    """Probability that a message between a client and a node is lost while faults are being injected."""
    clock_skew_s: float
    """Maximum initial difference between the wall clocks of two nodes, in seconds."""
    call_timeout_s: float
    """Seconds for which a client retries a call before it gives up."""
    workers: int
    max_schedules: int = 0
    """Maximum number of periodic job schedules in the run."""
    mixed_workload: bool = False
    """Whether the run uses all queue operations, such as cancellations and dependencies, or only plain jobs."""
    named_maps: bool = False
    """Whether the workload includes named maps, which are interrupted and repeated."""
    workflow_retries: bool = False
    """Whether the workload includes workflows that an operator cancels and then retries."""
    declarations: bool = False
    """Whether the tasks' declarations change during the run. This needs the mixed workload."""
    prefetch: bool = False
    """Whether workers claim extra jobs ahead of their free slots, and follow the rules that bound the starts."""
    specialised_workers: bool = False
    """Whether the run has two workers that each support a different task."""
    detects_leader_exit: bool = False
    """Whether followers detect that the leader's process has exited, without waiting for an election timeout."""
    network_delay_factor: float = 1.0
    """How many times longer than usual a message between two nodes travels."""
    bounds: "ConstantOverrides" = field(default_factory=dict)
    """The values that replace production constants in this run, by the constant's dotted path."""
    real_workers: bool = False
    """Whether workers run the real `WorkerCore` instead of a model, on a workload of their own."""


def choose_random_settings(random: Random, nodes: int | None = None) -> Settings:
    """Return random settings for a run. If `nodes` is given, it fixes the size of the cluster."""
    min_timeout_s = random.choice((0.4, 0.5, 0.7))
    check_quorum = random.random() < 0.7
    raft = RaftSettings(
        heartbeat_s=min_timeout_s / random.choice((2.0, 2.5, 3.0)),
        election_shortest_s=min_timeout_s,
        election_longest_s=2 * min_timeout_s,
        batch_entries=random.choice((1, 2, 8, 512)),
        batch_bytes=random.choice((400, 1 << 20)),
        uncommitted_entries=random.choice((4, 10_000, 10_000)),
        pre_vote=random.random() < 0.7,
        check_quorum=check_quorum,
        lease_reads=check_quorum and random.random() < 0.5,
        kept_entries=random.choice((4, 4, 15, 10_000)),
        kept_for_snapshot=random.choice((30, 200)),
        compact_entries=random.choice((3, 10)),
        chunk_bytes=random.choice((2_000, 8_000, 100_000)),
        snapshot_again_s=1.0,
    )
    return Settings(
        nodes=nodes or random.choice(CLUSTER_SIZE_CHOICES),
        standby_hosts=random.choice((0, 1, 2)),
        raft=raft,
        batch_probability=random.choice((0.0, 0.5, 0.9)),
        client_concurrency=random.choice(((1, 1), (1, 2), (3,))),
        client_interval_s=random.choice((0.3, 0.45, 0.7)),
        client_loss_rate=random.choice((0.0, 0.02, 0.1)),
        clock_skew_s=random.choice((0.05, 0.05, 4.0)),
        call_timeout_s=random.choice((2.0, 5.0, 15.0)),
        workers=random.choice((1, 2)),
    )


def with_slow_links(settings: Settings, random: Random) -> Settings:
    """Return the settings with pipelining, and with links so slow and clients so busy that batches overlap.

    The higher threshold for a slow link is close to the actual round trip, so that pipelining starts and stops.
    Batches and snapshot chunks grow with the entries per round trip, or else a new node could never catch up.
    """
    delay_factor, load_factor = 4, 2
    size_factor = delay_factor * load_factor
    raft = replace(
        settings.raft,
        pipeline_batches=random.choice((2, 8, 8)),
        pipeline_bytes=random.choice((1_000, 32 * 1024)),
        slow_link_s=random.choice((0.008, 0.008, 0.03)),
        slow_link_after_s=0.1,
        batch_entries=size_factor * settings.raft.batch_entries,
        batch_bytes=size_factor * settings.raft.batch_bytes,
        chunk_bytes=size_factor * settings.raft.chunk_bytes,
    )
    return replace(
        settings,
        raft=raft,
        network_delay_factor=delay_factor,
        client_interval_s=settings.client_interval_s / load_factor,
    )
