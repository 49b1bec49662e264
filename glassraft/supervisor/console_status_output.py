"""The output of cluster.py: its status messages and the lines of its processes.

They are printed as whole lines from any thread, and tolerate a closed output.
"""

import threading
from collections import deque
from collections.abc import Sequence

from glassraft.config import Config
from glassraft.config.reader import find_default_path_for_command
from glassraft.supervisor.leader_discovery import VoterPollResult
from glassraft.supervisor.restartable_process import ProcessExit, describe_exit
from glassraft.util import console, non_raising_logging
from glassraft.util.suggested_commands import format_command

REMEMBERED_LINES = 100
"""Number of the processes' latest lines that a warning is compared with, so that it is not printed twice."""

LAUNCHER_NAME = "cluster"

OUTPUT_LOCK = threading.Lock()


def print_status(text: str, source: str = LAUNCHER_NAME) -> None:
    """Print a message from the process named `source` to stdout, with control characters escaped."""
    with OUTPUT_LOCK:
        non_raising_logging.log_info(console.escape_controls_keeping_newlines(text), source)


def print_error(text: str) -> None:
    with OUTPUT_LOCK:
        non_raising_logging.log_warning(console.escape_controls_keeping_newlines(f"{LAUNCHER_NAME}: {text}"))


class ClusterStatusPrinter:
    """A printer of console messages about a local cluster, such as leader changes and exits. Any thread may use it."""

    def __init__(self, config: Config) -> None:
        self.config = config
        self.stopping = False
        self._started = False
        self._latest_lines: deque[str] = deque(maxlen=REMEMBERED_LINES)

    def report_started(self, serving: Sequence[int]) -> None:
        """Print the address of each node that is serving after startup."""
        self._started = True
        for node_id in serving:
            print_status(f"n{node_id} is listening on {self.config.node(node_id)}")

    def report_too_few_nodes(
        self, serving: Sequence[int], with_files: Sequence[int], voters: Sequence[int] = ()
    ) -> None:
        """Report that too few voters started, with recovery instructions if a majority has lost its files.

        By default, every node is a voter.
        """
        config = self.config
        voters = voters or config.members()
        majority = len(voters) // 2 + 1
        serving = [id for id in serving if id in voters]
        with_files = [id for id in with_files if id in voters]
        noun = "nodes" if len(voters) == len(config.nodes) else "voters"
        lines = [f"{len(serving)} of {len(voters)} {noun} started, but a majority is {majority}."]
        if 0 < len(with_files) < majority and not config.student_raft:
            remaining = " and ".join(f"n{id}" for id in with_files)
            lost = ",".join(str(id) for id in voters if id not in with_files)
            survivor = f"n{with_files[0]}"
            lines[0] += f" Only {remaining} {'has' if len(with_files) == 1 else 'have'} data files."
            lines += [
                f"    If the other nodes' files are permanently lost, recover the jobs that {survivor} has: "
                f"{self.format_start_command(survivor)} --recover {lost}",
                "    --fresh starts a new cluster and also deletes these files, which are the last copy of all jobs.",
            ]
        print_error("\n".join(lines))

    def report_leader_change(self, poll: VoterPollResult) -> None:
        """Report a new leader, or that the cluster has had no leader for some time."""
        if self.stopping:
            return
        if poll.leader is not None:
            print_status(f"n{poll.leader.id} is the leader in term {poll.leader.term}.")
            return
        responding = f"{poll.answering} of {poll.voters} nodes reachable"
        if poll.answering < poll.majority:
            summary = f"No quorum: {responding}, {poll.majority} needed to commit."
        else:
            summary = f"No leader: {responding}; {poll.majority} of them must be able to reach each other to elect one."
            if file := self.config.student_raft:
                summary += f" If they can, check the elections in {file.name}: {format_command('lab test', file)}"
        print_status(
            summary + "".join(f" n{id} is waiting for repair, and does not count." for id in poll.under_repair)
        )

    def report_health_warning(self, text: str) -> None:
        """Print a warning about the cluster's health that the leader reported, such as low disk space.

        The leader has already printed the warnings about itself.
        """
        if not self.stopping and text not in self._latest_lines.copy():
            print_status(f"Warning: {text}.")

    def report_exit(self, exit_info: ProcessExit) -> None:
        """Report why a process exited, and how it can be restarted. Its own error has been printed already."""
        if self.stopping and exit_info.ending is not None:
            return
        reason = describe_exit(exit_info.returncode, exit_info.ending, errors=())
        lines = [f"{exit_info.name} exited: {reason}."]
        if exit_info.again_s is not None:
            lines.append(f"    Restarting it in {exit_info.again_s:g} s.")
        elif exit_info.ending is None and self._started and not self.stopping:
            lines.append(
                "    It will not be restarted automatically. To restart it, run: "
                f"{self.format_start_command(exit_info.name)}"
            )
        print_status("\n".join(lines))

    def format_start_command(self, name: str) -> str:
        """Return the shell command that starts the named node manually."""
        config = () if self.config.path == find_default_path_for_command() else ("--config", self.config.path)
        return format_command("node --id", name[1:], *config)

    def print_child_process_line(self, name: str, line: str) -> None:
        """Print a line of a process's output, prefixed with the process's name."""
        self._latest_lines.append(line)
        print_status(f"{name}: {line.removeprefix(f'{name}: ')}", source=name)
