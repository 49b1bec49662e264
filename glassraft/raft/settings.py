"""What an operator may tune of a server."""

from dataclasses import dataclass


@dataclass(frozen=True, slots=True)
class Settings:
    """What an operator may tune. Times in seconds, sizes in bytes of commands."""

    heartbeat_s: float = 0.1
    election_shortest_s: float = 0.6
    election_longest_s: float = 1.2
    hurry_shortest_s: float = 0.02
    hurry_longest_s: float = 0.1
    """Election timeouts where a leader's process is known to have ended: long enough for an election."""
    batch_entries: int = 512
    batch_bytes: int = 1024 * 1024
    rest_every_s: float = 0.0
    """Followers that no majority needs get entries so often at most, and then many at a time. 0: all as soon as there
    are any, as the paper has it (§5.3)."""
    uncommitted_entries: int = 10_000
    """A leader that cannot commit refuses proposals once so many wait."""
    pre_vote: bool = True
    """Ask whether an election could be won before it begins (diss. §9.6)."""
    check_quorum: bool = True
    """A leader that no majority answers steps down, and voters stand by one that they hear (diss. §6.2)."""
    kept_entries: int = 10_000
    """So many of the newest entries stay in the log when it is compacted (§7). This and the next two are for entries
    of usual size: of large ones there are fewer (Log.scale_for_entry_size)."""
    kept_for_snapshot: int = 200_000
    """So many at most while a follower gets a snapshot, which must find what follows it when it has it."""
    compact_entries: int = 1_000
    """How many entries go from the log at a time."""
    chunk_bytes: int = 256 * 1024
    """So much of a snapshot goes in one message: far below what a slow link moves in an election timeout."""
    snapshot_again_s: float = 10.0
    """After so long a snapshot that could not be made is tried again, and one that may be damaged made anew."""
    silent_given_up_s: float = 60.0
    """What a follower needs after its snapshot is kept in the log no longer than this once it has gone silent."""
    lease_reads: bool = False
    """A leader answers reads without asking while voters must stand by it (diss. §6.4.1). It trusts that no
    clock runs faster than another by more than `rules.CLOCK_DRIFT`; all servers must have it alike."""

    def __post_init__(self) -> None:
        if self.lease_reads and not self.check_quorum:
            raise ValueError(
                "lease_reads needs check_quorum: a lease is the time that voters stand by their leader"
            )


DEFAULT_SETTINGS = Settings()
