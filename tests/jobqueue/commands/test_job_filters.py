"""Tests that no filter key can reach a node that would ignore it."""

from glassraft.jobqueue.commands.job_filters import FILTER_VALIDATORS, FIRST_VERSION_BY_FILTER
from glassraft.jobqueue.machine.state_machine_versions import LATEST_STATE_MACHINE_VERSION

KEYS_BY_RELEASED_VERSION = {
    2: {"state", "queue", "task", "tag", "partition", "before_ms"},
    3: {"batch"},
    4: set(),
    5: {"worker", "arguments", "error", "since_ms"},
    6: {"error_pattern"},
    7: set(),
    8: set(),
    9: set(),
    10: set(),
    11: set(),
    12: set(),
}


def test_every_filter_key_declares_its_first_version() -> None:
    assert FIRST_VERSION_BY_FILTER.keys() == FILTER_VALIDATORS.keys()
    assert all(2 <= version <= LATEST_STATE_MACHINE_VERSION for version in FIRST_VERSION_BY_FILTER.values())


def test_released_versions_neither_gain_nor_lose_keys() -> None:
    for version, keys in KEYS_BY_RELEASED_VERSION.items():
        assert {key for key, first in FIRST_VERSION_BY_FILTER.items() if first == version} == keys
