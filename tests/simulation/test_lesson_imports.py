"""A scenario runs without the random workload, which is imported only on demand."""

import subprocess
import sys

import pytest

from tests.support.scripts import ROOT


def run_after_scenario(line, statements):
    """Run one line of a scenario in a new process, and return the words that `statements` then print."""
    program = f"from glassraft.simulation.scenario import run_transcript\nrun_transcript({line!r})\n{statements}"
    run = subprocess.run([sys.executable, "-c", program], cwd=ROOT, capture_output=True, text=True, timeout=60)
    assert run.returncode == 0, run.stderr
    return run.stdout.split()


@pytest.mark.thorough
def test_scenario_loads_no_actors_faults_or_mutants():
    modules = set(run_after_scenario("cluster 3 leader=n1", "import sys; print(*sys.modules)"))
    assert "glassraft.simulation.world" in modules
    assert not modules & {f"glassraft.simulation.{name}" for name in ("actors", "faults", "mutants", "single_run")}


@pytest.mark.thorough
def test_override_is_undone_in_a_module_that_it_caused_to_be_imported():
    name = "MAX_PENDING_COMMANDS_PER_SESSION"
    statements = f"from glassraft.simulation.actors.clients import {name}; print({name} > 1)"
    assert run_after_scenario(f"cluster 3 jobqueue.commands.commands.{name}=1", statements) == ["True"]
