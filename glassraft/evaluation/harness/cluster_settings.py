"""The timeouts and Raft options with which a benchmark runs its temporary clusters."""

from dataclasses import asdict, dataclass, field

from glassraft.config.model import RaftOptions, Timings


@dataclass(frozen=True, slots=True)
class ClusterSettings:
    """The part of a configuration that a benchmark copies. It has no addresses, directories or secrets."""

    timings: Timings = field(default_factory=Timings)
    raft: RaftOptions = field(default_factory=RaftOptions)

    def __str__(self) -> str:
        low_ms, high_ms = self.timings.election_timeout_ms
        enabled = [name for name, is_enabled in asdict(self.raft).items() if is_enabled]
        options = f"Raft options {', '.join(enabled)}" if enabled else "all Raft options off"
        return f"heartbeat {self.timings.heartbeat_ms:,} ms, election timeout {low_ms:,} to {high_ms:,} ms, {options}"

    def to_config_sections(self) -> dict[str, object]:
        """Return the sections `timings` and `raft` of a config.json."""
        return asdict(self)

    def to_csv_columns(self) -> dict[str, int]:
        low_ms, high_ms = self.timings.election_timeout_ms
        return {
            "heartbeat_ms": self.timings.heartbeat_ms,
            "election_timeout_min_ms": low_ms,
            "election_timeout_max_ms": high_ms,
            **{name: int(is_enabled) for name, is_enabled in asdict(self.raft).items()},
        }


DEFAULT_CLUSTER_SETTINGS = ClusterSettings()
