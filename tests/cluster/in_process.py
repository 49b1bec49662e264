"""A function that runs cluster.py in the test's own process, because a new one spends a second on its imports."""

import io
import sys
from contextlib import redirect_stderr, redirect_stdout
from unittest.mock import patch

import cluster
from glassraft.config import Config


def run_without_nodes(config: Config, *options: str) -> tuple[int, list[str]]:
    """Run a subcommand, or a start that must be rejected. Return the exit status and the lines of both streams."""
    output = io.StringIO()
    with (
        patch.object(sys, "argv", ["cluster.py", "--config", str(config.path), "--headless", *options]),
        patch.object(cluster, "StopSignals", side_effect=AssertionError("the start was not rejected")),
        redirect_stdout(output),
        redirect_stderr(output),
    ):
        return cluster.main(), output.getvalue().splitlines()
