"""Tests of what is imported before the first node serves. In a fresh clone, every imported module is compiled."""

import subprocess
import sys

import pytest

from glassraft.config import Config
from glassraft.util.entry_script_paths import SCRIPTS_DIR
from tests.support.loaded_modules import UNUSED_BY_NODE_COMMAND, list_modules_of_node

UNUSED_AT_STARTUP = (
    "asyncio",
    "tkinter",
    "glassraft.cli",
    "glassraft.embedded",
    "glassraft.evaluation",
    "glassraft.lab",
    "glassraft.learning",
    "glassraft.playground",
    "glassraft.simulation",
    "glassraft.tasks",
    "glassraft.worker",
)
UNUSED_BY_SCRIPT = {
    "node": (
        "glassraft.client",
        "glassraft.explain",
        "glassraft.gui",
        "glassraft.narration.narrator",
        "glassraft.supervisor",
    ),
    "cluster": (
        "visualizer",
        "glassraft.gui.model",
        "glassraft.gui.narration",
        "glassraft.gui.playback",
        "glassraft.gui.scene",
        "glassraft.gui.statements",
        "glassraft.storage.queue_store",
    ),
}


@pytest.mark.thorough
@pytest.mark.skipif(sys.version_info < (3, 15), reason="needs lazy imports")
@pytest.mark.parametrize("script", UNUSED_BY_SCRIPT)
def test_script_does_not_import_packages_that_startup_does_not_use(script: str) -> None:
    command = [sys.executable, "-c", f"import sys, {script}; print(*sys.modules)"]
    loaded = subprocess.run(command, cwd=SCRIPTS_DIR, capture_output=True, text=True, check=True).stdout.split()
    assert script in loaded
    assert set(loaded) & {*UNUSED_AT_STARTUP, *UNUSED_BY_SCRIPT[script]} == set()


@pytest.mark.lengthy
def test_node_command_does_not_import_what_other_commands_need(config: Config) -> None:
    loaded = list_modules_of_node(sys.executable, "-m", "glassraft", "node", config=config, directory=SCRIPTS_DIR)
    assert "glassraft.raft.server" in loaded
    assert loaded & {*UNUSED_AT_STARTUP, *UNUSED_BY_NODE_COMMAND} == {"glassraft.cli"}


@pytest.mark.thorough
@pytest.mark.skipif(sys.version_info < (3, 15), reason="needs lazy imports")
@pytest.mark.parametrize("module", ["doctor", "inspect_jobs", "manage_jobs", "submit"])
def test_everyday_command_does_not_import_the_code_of_a_node(module: str) -> None:
    command = [sys.executable, "-c", f"import sys, glassraft.cli.commands.{module}; print(*sys.modules)"]
    loaded = subprocess.run(command, cwd=SCRIPTS_DIR, capture_output=True, text=True, check=True).stdout.split()
    assert set(loaded) & {"glassraft.raft", "glassraft.events.replay", "glassraft.storage.repair"} == set()
