"""Tests of the node list with which a node starts after `cluster.py --nodes`."""

from pathlib import Path

import pytest

from glassraft.config import Config
from glassraft.node.bootstrap import node_identity_from_config
from glassraft.node.saved_node_count import apply_saved_node_count
from glassraft.storage import node_files
from tests.support.live_cluster import write_config

LISTED = 5


def create_cluster(directory: Path, *, saved: int, created: int, with_files: list[int]) -> Config:
    config = write_config(directory, [7401 + offset for offset in range(LISTED)])
    config.make_folders()
    config.derived_file().write_text(config.with_nodes(saved).to_json(), encoding="utf-8")
    for id in with_files:
        identity = node_identity_from_config(config.with_nodes(created), id, "c0ffee")
        node_files.create(config.raft_file(id), config.queue_file(id), identity)
    return config


@pytest.mark.parametrize(
    ("saved", "created", "with_files", "id", "expected"),
    [
        pytest.param(3, 3, [1, 2, 3], 1, 3, id="fewer nodes"),
        pytest.param(6, 6, [6], 6, 6, id="a node that is not listed"),
        pytest.param(3, 3, [1, 2], 1, 3, id="a peer is wiped"),
        pytest.param(3, 3, [1, 2], 3, LISTED, id="this node is wiped"),
        pytest.param(1, LISTED, [], 1, LISTED, id="wiped with an outdated list"),
        pytest.param(1, LISTED, [1], 1, LISTED, id="outdated list"),
    ],
)
def test_saved_count_applies_only_to_a_node_that_was_created_with_it(
    tmp_path: Path, saved: int, created: int, with_files: list[int], id: int, expected: int
) -> None:
    config = create_cluster(tmp_path, saved=saved, created=created, with_files=with_files)
    assert len(apply_saved_node_count(config, id).nodes) == expected


def test_saved_count_applies_to_a_node_with_a_damaged_raft_file(tmp_path: Path) -> None:
    config = create_cluster(tmp_path, saved=2, created=2, with_files=[1, 2])
    config.raft_file(1).write_bytes(b"damaged" * 1_000)
    assert len(apply_saved_node_count(config, 1).nodes) == 2
