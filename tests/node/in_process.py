"""Steps of a node that run in the test's own process, because a new process spends a second on its imports."""

import io
import sys
import threading
from contextlib import closing, redirect_stderr
from unittest.mock import patch

import node
from glassraft.config import Config
from glassraft.jobqueue.machine.cluster_ids import new_cluster_id
from glassraft.node.bootstrap import node_identity_from_config
from glassraft.node.shutdown import ShutdownRequest
from glassraft.raft.ready import HardState
from glassraft.storage import node_files
from tests.node.node_process import EXIT_TIMEOUT_S


def fail_to_start(config: Config, *options: str, id: int = 1) -> tuple[int, str]:
    """Run node.py's `main` for a start that must fail, and return the exit status and the error output.

    The signal handlers and other settings of this process stay as they are. A node that does start is stopped after
    `EXIT_TIMEOUT_S`.
    """
    shutdown = ShutdownRequest()
    timer = threading.Timer(EXIT_TIMEOUT_S, shutdown.request_shutdown, (0, "its start did not fail"))
    with (
        patch.object(sys, "argv", ["node.py", "--id", str(id), "--config", str(config.path), *options]),
        patch.object(node, "ShutdownRequest", lambda: shutdown),
        patch.object(node, "report_thread_errors"),
        patch.object(node.startup, "configure_process"),
        patch.object(node.startup, "raise_open_file_limit"),
        redirect_stderr(io.StringIO()) as errors,
    ):
        timer.start()
        try:
            return node.main(), errors.getvalue()
        finally:
            timer.cancel()


def create_cluster_files(config: Config, *ids: int) -> None:
    """Create the files of these nodes, as if their cluster had been bootstrapped and stopped in its first term."""
    config.make_folders()
    cluster_id = new_cluster_id()
    for id in ids:
        identity = node_identity_from_config(config, id, cluster_id)
        node_files.create(config.raft_file(id), config.queue_file(id), identity)
        with closing(node_files.open_files(config.raft_file(id), identity)) as files:
            files.raft.save_hard_state_and_log(HardState(term=1), None, [])
