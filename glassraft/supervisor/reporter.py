"""Status messages of cluster.py. They are printed as whole lines from any thread, and tolerate a closed output."""

import threading
from collections.abc import Sequence

from glassraft.config import DEFAULT_PATH, Config
from glassraft.supervisor.leader_probe import Picture
from glassraft.supervisor.process import Exit
from glassraft.util import console, diagnostics
from glassraft.util.console import command_line

SHOWN_ERROR_LINES = 12

OUTPUT = threading.Lock()


def say(text: str) -> None:
    """Print a message to stdout, with control characters escaped."""
    with OUTPUT:
        diagnostics.log_info(console.in_lines(text))


def complain(text: str) -> None:
    """Print an error message to stderr, with control characters escaped."""
    with OUTPUT:
        diagnostics.log_warning(console.in_lines(f"cluster: {text}"))


class Reporter:
    """Callbacks that print a message for each event in a supervised cluster. They run on many threads."""

    def __init__(self, config: Config) -> None:
        self.config = config
        self.stopping = False
        self._started = False

    def started(self, serving: Sequence[int]) -> None:
        """Print the address of each node that is serving after startup."""
        self._started = True
        for node_id in serving:
            say(f"n{node_id} serves {self.config.node(node_id)}")

    def too_few(self, serving: Sequence[int], with_files: Sequence[int]) -> None:
        """Report that too few nodes started, with recovery instructions if a majority has lost its files."""
        config = self.config
        lines = [f"{len(serving)} of {len(config.nodes)} nodes started, {config.majority} are needed."]
        if 0 < len(with_files) < config.majority:
            left = " and ".join(f"n{id}" for id in with_files)
            lost = ",".join(str(id) for id in config.members() if id not in with_files)
            survivor = f"n{with_files[0]}"
            lines[0] += f" Only {left} {'has' if len(with_files) == 1 else 'have'} files."
            lines += [
                f"    If the others' are lost for good, {survivor} goes on with the jobs that it has: "
                f"{self.command(survivor)} --recover {lost}",
                "    --fresh begins anew, and deletes these files, too: the last copy of all jobs.",
            ]
        complain("\n".join(lines))

    def leads(self, picture: Picture) -> None:
        """Report a new leader, or that the cluster has had no leader for some time."""
        if self.stopping:
            return
        if picture.leader is not None:
            say(f"n{picture.leader.id} leads in term {picture.leader.term}.")
            return
        answer = f"{picture.answering} of {picture.voters} nodes answer"
        if picture.answering < picture.majority:
            say(f"No quorum: {answer}, {picture.majority} are needed to commit anything.")
        else:
            say(f"No leader: {answer}, and {picture.majority} of them must reach each other.")

    def warns(self, text: str) -> None:
        """Print a health warning from the leader."""
        if not self.stopping:
            say(f"Warning: {text}.")

    def exited(self, end: Exit) -> None:
        """Report why a process exited, its last stderr lines if it failed, and how it can be restarted."""
        if self.stopping and end.ending is not None:
            return
        lines = [f"{end.name} ended: {end.reason}."]
        if end.ending is None and len(end.last_errors) > 1:
            lines += [f"    {line}" for line in end.last_errors[-SHOWN_ERROR_LINES:-1]]
        if end.again_s is not None:
            lines.append(f"    It is started again in {end.again_s:g} s.")
        elif end.ending is None and self._started and not self.stopping:
            lines.append(f"    It is not started again by itself. To do so: {self.command(end.name)}")
        say("\n".join(lines))

    def command(self, name: str) -> str:
        """Return the shell command that starts the named node manually."""
        config = () if self.config.path == DEFAULT_PATH else ("--config", self.config.path)
        return command_line("python", "node.py", "--id", name[1:], *config)

    def said(self, name: str, line: str) -> None:
        """Print a line of a process's output, prefixed with the process's name."""
        say(f"{name}: {line.removeprefix(f'{name}: ')}")
