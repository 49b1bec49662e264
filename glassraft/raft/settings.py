"""The tunable parameters of a Raft server."""

from dataclasses import dataclass


@dataclass(frozen=True, slots=True)
class Settings:
    """Timeouts, batch sizes and switches for the extensions. Times are in seconds, and sizes in bytes."""

    heartbeat_s: float = 0.1
    election_shortest_s: float = 0.6
    election_longest_s: float = 1.2
    hurry_shortest_s: float = 0.02
    hurry_longest_s: float = 0.1
    """The range of election timeouts when the leader's process is known to have exited. It must fit an election."""
    batch_entries: int = 512
    batch_bytes: int = 1024 * 1024
    rest_every_s: float = 0.0
    """The interval at which a follower that no majority needs is sent its entries. With 0, every follower is sent
    them immediately, as in the paper (§5.3).
    """
    uncommitted_entries: int = 10_000
    """The number of uncommitted entries at which a leader starts to reject proposals."""
    pre_vote: bool = True
    """Whether a server checks that it could win before it starts an election (diss. §9.6)."""
    check_quorum: bool = True
    """Whether a leader without a majority steps down, and voters stay with a live leader (diss. §6.2)."""
    kept_entries: int = 10_000
    """The number of recent entries that compaction retains (§7). This setting and the next two are reduced if
    entries are large (`Log.scale_entry_count_by_average_size`).
    """
    kept_for_snapshot: int = 200_000
    """The maximum number of entries retained for a follower that is receiving a snapshot and will need them next."""
    compact_entries: int = 1_000
    """The number of entries that one compaction step discards."""
    chunk_bytes: int = 256 * 1024
    """The size of one snapshot chunk."""
    snapshot_again_s: float = 10.0
    """The delay before a snapshot is created again, after a failure or after a follower found it damaged."""
    silent_given_up_s: float = 60.0
    """How long entries are retained for an unresponsive follower that was receiving a snapshot."""
    lease_reads: bool = False
    """Whether a leader serves reads under a lease, without contacting a majority (diss. §6.4.1). This assumes
    that clock rates differ by at most `rules.MAX_CLOCK_DRIFT_FACTOR`. All servers must use the same value.
    """
    pipeline_batches: int = 1
    """The number of batches that may be in flight to a follower whose link is slow (diss. §10.2.2)."""
    pipeline_bytes: int = 32 * 1024
    """The total size of the commands in those batches. The transport should keep messages of this size in order."""
    slow_link_s: float = 0.008
    slow_link_after_s: float = 1.0
    """A link counts as slow once no round trip has been shorter than `slow_link_s` for one or two such periods."""

    def __post_init__(self) -> None:
        if self.lease_reads and not self.check_quorum:
            raise ValueError(
                "lease_reads needs check_quorum: a read lease relies on voters rejecting other candidates while "
                "they have a leader"
            )


DEFAULT_SETTINGS = Settings()
