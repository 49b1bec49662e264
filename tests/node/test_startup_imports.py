"""Tests of what is imported before the first node serves. In a fresh clone, every imported module is compiled."""

import subprocess
import sys
from unittest.mock import Mock

import pytest

import cluster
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


def test_error_in_the_code_of_a_node_is_printed_before_any_node_starts(
    config: Config, monkeypatch: pytest.MonkeyPatch, capsys: pytest.CaptureFixture[str]
) -> None:
    monkeypatch.setattr(sys, "dont_write_bytecode", False)
    supervisor = Mock(config=config, copying_s=0, statuses=dict)
    cluster.start_nodes(supervisor, Mock(), Mock())  # The first start leaves bytecode behind.
    supervisor.reset_mock()
    monkeypatch.setitem(sys.modules, "node", None)
    assert not cluster.start_nodes(supervisor, Mock(), Mock())
    assert capsys.readouterr().err.splitlines()[-1].startswith("ModuleNotFoundError")
    supervisor.start_all.assert_not_called()
