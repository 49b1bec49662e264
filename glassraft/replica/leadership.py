"""The state that a node keeps only while it is the leader."""

from dataclasses import dataclass, field

from glassraft.replica.cluster_health import HealthMonitor
from glassraft.replica.command_retries import AppendedCommands
from glassraft.replica.peer_status import PeerStatusTable
from glassraft.replica.periodic_job_scheduler import PeriodicJobScheduler


@dataclass(slots=True)
class Leadership:
    """One term as the leader. None of this holds in a later term, because another leader may overwrite its entries.

    Raft's own leader state, such as nextIndex, is in the `Server`.
    """

    last_tick_index: int = 0
    """The index of the latest Tick or no-op. Until it is applied, timers' due times are outdated."""
    version_upgrade_index: int = 0
    appended_commands: AppendedCommands = field(default_factory=AppendedCommands)
    scheduler: PeriodicJobScheduler = field(default_factory=PeriodicJobScheduler)
    peer_statuses: PeerStatusTable = field(default_factory=PeerStatusTable)
    diverged_followers: set[int] = field(default_factory=set)
    """The followers whose latest report showed another state machine digest than the leader's."""
    health: HealthMonitor = field(default_factory=HealthMonitor)
