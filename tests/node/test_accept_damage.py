"""Tests of the advice that `--accept-damage` gives if another node has a better copy."""

import shlex

import pytest

from glassraft.errors import ConfigError
from glassraft.node.accept_damage import _check_copy_is_best
from glassraft.node.arguments import parse_arguments
from glassraft.raft.messages import LogPosition


def test_command_that_recovers_an_intact_node_is_accepted() -> None:
    intact = {"leader_id": 0, "last_log_term": 1, "last_log_index": 9}
    with pytest.raises(ConfigError, match="n2 has a better copy") as raised:
        _check_copy_is_best(1, LogPosition(1, 5), {2: intact}, (1, 2, 3))
    words = shlex.split(str(raised.value).rpartition(" and run ")[2].replace("IDS", "1,3"))
    assert parse_arguments(words[words.index("--id") :]).recover
