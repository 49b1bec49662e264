"""Tests of the log line about a node that does not start."""

import re
import socket
from contextlib import closing

import pytest

import node
from glassraft.errors import GlassraftError
from glassraft.node.arguments import parse_arguments
from glassraft.node.bootstrap import node_identity_from_config
from glassraft.node.failed_start import log_failed_start
from glassraft.node.shutdown import ShutdownRequest
from glassraft.storage import node_files


@pytest.fixture
def fail_to_start(config, monkeypatch):
    """Create n1's files. Return a function that starts n1, expects an error and returns the files of its logs."""
    config.make_folders()
    node_files.create(config.raft_file(1), config.queue_file(1), node_identity_from_config(config, 1, "c0ffee"))
    monkeypatch.setattr("sys.argv", ["node.py", "--id", "1", "--config", str(config.path)])

    def start() -> dict[str, str]:
        with pytest.raises(GlassraftError):
            node.run(parse_arguments(), ShutdownRequest())
        return {path.name: path.read_text("utf-8") for path in config.folders.logs.iterdir()}

    return start


def test_taken_port_is_logged_as_an_error_without_an_event(config, fail_to_start):
    with socket.create_server(config.addresses()[1]):
        logs = fail_to_start()
    assert logs.keys() == {"node-1.log"}
    assert re.fullmatch(rf".* level=error .*fails to start as process .*{config.node(1).port}.*\n", logs["node-1.log"])


@pytest.mark.thorough
def test_second_process_leaves_the_logs_of_a_running_node_alone(config, fail_to_start):
    with closing(node_files.open_files(config.raft_file(1), node_identity_from_config(config, 1, ""))):
        assert fail_to_start() == {}


def test_restart_loop_cannot_fill_the_disk(config):
    config.make_folders()
    path = config.log_file(1).with_suffix(".log")
    size = 2 * config.limits.event_file_bytes + 1
    with path.open("wb") as file:
        file.truncate(size)
    log_failed_start(config, 1, GlassraftError("no"))
    assert path.stat().st_size == size
