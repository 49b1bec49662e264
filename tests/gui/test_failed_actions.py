"""The controllers report a request or a start as failed only if it has."""

from contextlib import closing
from unittest.mock import Mock

import pytest

from glassraft.errors import NoQuorum
from glassraft.gui.controllers.node_and_network_actions import _send_request
from glassraft.gui.controllers.node_processes import NodeProcessControls
from glassraft.supervisor import ProcessExit
from tests.support.live_cluster import write_config


def test_request_is_reported_as_failed_only_if_it_raises():
    has_failed = []
    assert _send_request(lambda: "submitted", has_failed.append) == "submitted"
    with pytest.raises(NoQuorum):
        _send_request(Mock(side_effect=NoQuorum("no leader")), has_failed.append)
    assert has_failed == [False, True]


@pytest.mark.parametrize(
    ("was_ready", "ending", "expected"), [(False, None, {1: "reason"}), (True, None, {}), (False, "killed", {})]
)
def test_start_has_failed_only_if_node_exited_by_itself_before_it_was_ready(
    tmp_path, ports, was_ready, ending, expected
):
    end = ProcessExit("n1", 100, 3, ending, "reason", (), was_ready=was_ready)
    process = Mock(alive=False, last_exit=end)
    supervisor = Mock(config=write_config(tmp_path, ports.take(1)), statuses=lambda: [1], node=lambda id: process)
    with closing(NodeProcessControls(supervisor)) as controls:
        assert controls.take_failed_starts() == expected
        assert controls.take_failed_starts() == {}
