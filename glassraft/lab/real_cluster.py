"""Running a student's Raft in real node processes, for `cluster.py --raft` and `node.py --raft`.

`Config.with_student_raft` gives the cluster its own directories, and node/student_raft.py refuses what Figure 2
lacks. This module loads the student's file and reports its errors.
"""

import argparse
import contextlib
import sqlite3
from collections.abc import Iterable, Iterator
from typing import Any

from glassraft.config import Config
from glassraft.errors import ConfigError, GlassraftError, StorageError
from glassraft.lab.adapter import server_class
from glassraft.lab.errors import StudentError
from glassraft.lab.loading import Submission, calls_persist, load_file
from glassraft.lab.student_node import StudentNode
from glassraft.node.bootstrap import node_identity_from_config
from glassraft.node.preflight import is_port_in_use, run_preflight_checks
from glassraft.node.repair import NodeRepair
from glassraft.node.shutdown import EXIT_BUG, shut_down_after_failure
from glassraft.node.student_raft import fresh_start_instructions, reject_options
from glassraft.raft.server import Server
from glassraft.replica.state_divergence_check import StateMachineDiverged
from glassraft.storage import node_files
from glassraft.storage.node_identity import DamagedFile, DiskFailed
from glassraft.supervisor.console_status_output import print_status
from glassraft.util.non_raising_logging import log_warning
from glassraft.util.suggested_commands import format_command


def prepare_cluster(arguments: argparse.Namespace, config: Config) -> Config:
    """Check the student's file, run the preflight checks, and print whose Raft runs and where its data is.

    Raises:
        GlassraftError: The file cannot be loaded, or the cluster cannot start.
    """
    reject_options(config, {"--restore": arguments.restore})
    with _reporting_as_config_error():
        submission = _load_quietly(config)
        first, *peers = config.members()
        StudentNode(submission, first, tuple(peers), on_print=lambda text: None)
    _check_ports(config if arguments.nodes is None else config.with_nodes(arguments.nodes))
    config = run_preflight_checks(arguments, config)
    directory, name = config.folders.data.parent, submission.path.name
    with contextlib.suppress(OSError):  # The directory is usually inside the student's repository.
        (directory / ".gitignore").write_text("*\n", encoding="ascii")
    state = "continues with its earlier data" if config.nodes_with_files() else "is new"
    print_status(
        f"The nodes run your Raft, {submission.path}.\n"
        f"    This cluster {state}, in {directory}. To delete that data, start with --fresh.\n"
        f"    While it runs, every client and worker of {config.nodes[0]} reaches this cluster.\n"
        "    Its jobs are separate from those of any other cluster that you run on these ports.\n"
        f"    A node reads {name} when it starts, so restart the nodes after an edit.\n"
        f"    To submit a job: {format_command('--config', config.path, 'submit', 'primes', 1, 1000)}"
    )
    if not calls_persist(submission):
        print_status(f"    {name} does not call persist() yet, so the state is saved after every handler.")
    return config


def _check_ports(config: Config) -> None:
    """Raise `ConfigError` if a port is in use. Changing config.json, the usual remedy, would move both clusters."""
    for node in filter(is_port_in_use, config.nodes):
        raise ConfigError(
            f"{node} is in use: is another cluster running on this host? Your Raft has its own data, but not its own "
            "ports. Stop the other cluster, or list other ports in a file and pass --config FILE"
        )


def load_server_class(config: Config) -> type[Server]:
    """Return the `Server` that runs the student's file. This and its constructor raise `ConfigError` for a mistake."""
    with _reporting_as_config_error():
        submission = _load_quietly(config)
    adapter: Any = server_class(submission, persist_automatically=not calls_persist(submission))

    class NodeServer(adapter):  # type: ignore[misc]
        def __init__(self, id: int, members: Iterable[int], **options: Any) -> None:
            with _reporting_as_config_error():
                super().__init__(id, members, **options)

    return NodeServer


def _load_quietly(config: Config) -> Submission:
    assert config.student_raft is not None
    return load_file(config.student_raft, on_print=lambda text: None)


@contextlib.contextmanager
def _reporting_as_config_error() -> Iterator[None]:
    try:
        yield
    except StudentError as error:
        _log_frames(error)
        raise ConfigError(str(error)) from None


def _log_frames(error: StudentError) -> None:
    """Log the student's calls before the message, because cluster.py shows a node's last line as its exit reason."""
    for frame in error.frames:
        log_warning(f"line {frame.line}, in {frame.function}: {frame.text}")


class NoRepair(NodeRepair):
    """Opens a node's files as they are, and ends the node after any failure.

    A repair needs extensions that the lab lacks. It would also hide the mistakes of a student's Raft, which can
    look like damage, for example if it deletes an entry that the job queue has applied.
    """

    def open_files(self, failure: BaseException | None = None) -> node_files.NodeFiles | None:
        if failure is not None:
            return None
        config, raft_file = self._config, self._raft_file
        if not raft_file.exists():
            raise ConfigError(
                f"{raft_file} does not exist. If n{self._id} has never run, start it with --new-once. "
                + fresh_start_instructions(config)
            )
        try:
            files = node_files.open_files(raft_file, node_identity_from_config(config, self._id, ""))
        except DamagedFile as error:
            raise GlassraftError(self._explain(f"its files are damaged or inconsistent ({error})")) from error
        return self._prepare_to_run(files, None)

    def report_failure(self, error: BaseException) -> None:
        if isinstance(error, StudentError):
            _log_frames(error)
            self._shutdown.request_shutdown(EXIT_BUG, str(error))
        elif isinstance(error, DiskFailed | sqlite3.OperationalError):
            shut_down_after_failure(self._shutdown, error)
        elif isinstance(error, StateMachineDiverged):
            problem = "the nodes have applied different commands, which breaks State Machine Safety (Figure 3)"
            self._shutdown.request_shutdown(EXIT_BUG, self._explain(problem))
        else:
            kind = "its files are damaged or inconsistent" if isinstance(error, StorageError) else "it cannot continue"
            self._shutdown.request_shutdown(EXIT_BUG, self._explain(f"{kind} ({type(error).__name__}: {error})"))

    def _explain(self, problem: str) -> str:
        return (
            f"{problem}. A mistake in {self._config.cluster} can cause this; to look for one, use the grader "
            f"({format_command('lab test', self._config.student_raft)}). {fresh_start_instructions(self._config)}"
        )
