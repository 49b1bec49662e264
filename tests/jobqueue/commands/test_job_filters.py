"""Tests that no filter key can reach a node that would ignore it."""

from glassraft.jobqueue.commands.job_filters import FILTER_VALIDATORS

KEYS_OF_OLDEST_SERVED_VERSION = {
    *("state", "queue", "task", "tag", "partition", "before_ms", "batch"),
    *("worker", "arguments", "error", "since_ms", "error_pattern"),
}


def test_every_served_version_knows_every_key() -> None:
    assert FILTER_VALIDATORS.keys() == KEYS_OF_OLDEST_SERVED_VERSION, (
        "An older node would ignore a new key, and change more jobs than the leader. Make the RPC require a new state "
        "machine version for it."
    )
