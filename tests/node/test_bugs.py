"""Tests of how mistakes in an edited copy of the checkout are reported, and of the start after their correction."""

import shutil
import subprocess
import sys
from argparse import Namespace
from contextlib import closing

import pytest

from glassraft.errors import ConfigError
from glassraft.node.bootstrap import node_identity_from_config
from glassraft.node.preflight import run_preflight_checks
from glassraft.node.shutdown import EXIT_BUG
from glassraft.raft.ready import HardState
from glassraft.rpc.xmlrpc_faults import Fault
from glassraft.storage import node_files
from glassraft.storage.unused_files import is_unchanged_since_creation
from tests.node import node_process
from tests.support.live_cluster import eventually, write_config
from tests.support.scripts import ROOT


@pytest.fixture
def insert_line(tmp_path, monkeypatch):
    """Make nodes run from a copy of the checkout. Return a function that edits it and returns "file:line"."""
    copy = tmp_path / "checkout"
    shutil.copytree(ROOT / "glassraft", copy / "glassraft", ignore=shutil.ignore_patterns("gui", "evaluation", "web"))
    for script in ("node.py", "cluster.py"):
        shutil.copy(ROOT / script, copy)
    monkeypatch.setattr(node_process, "ROOT", copy)

    def insert(file, before, code):
        lines = (ROOT / file).read_text("utf-8").splitlines(keepends=True)
        index = next(index for index, line in enumerate(lines) if before in line)
        indent = lines[index].removesuffix(lines[index].lstrip())
        lines.insert(index, f"{indent}{code}\n")
        (copy / file).write_text("".join(lines), "utf-8")
        return f"{file}:{index + 1}"

    return insert


def read_log(config):
    return config.log_file(1).with_suffix(".log").read_text("utf-8")


def assert_reported_as_bug(config, node, place):
    assert node.wait_for_exit() == EXIT_BUG
    assert "Traceback" in node.errors
    for text in (node.errors.splitlines()[-1], read_log(config)):
        assert place in text
        assert "damage" not in text
    assert not (config.folders.data / "damaged").exists()


@pytest.mark.lengthy
@pytest.mark.parametrize("code", ["{}['key']", "self._store.read('SELECT * FROM kv')"])
def test_mistake_in_the_state_machine_is_reported_with_its_line(config, run_node, insert_line, code):
    place = insert_line("glassraft/jobqueue/machine/state_machine.py", "store.begin_log_entry(", code)
    assert_reported_as_bug(config, run_node(config, "--new-once"), place)


@pytest.mark.lengthy
def test_mistake_in_a_read_is_logged_and_the_node_continues(config, run_node, insert_line):
    code = "self._connection.execute('SELECT * FROM kv')"
    place = insert_line("glassraft/jobqueue/queries/reader.py", "queue = queue_reader.get_queue(", code)
    node = run_node(config, "--new-once").wait_until_leader()
    node.submit()
    with pytest.raises(Fault, match="no such table: kv"):
        node.call("GetQueue", "default")
    node.submit()
    assert node.stop() == 0
    assert place in node.errors
    assert place in read_log(config)
    assert "damage" not in read_log(config)


@pytest.mark.thorough
def test_mistake_in_a_background_thread_is_logged(config, run_node, insert_line):
    place = insert_line("glassraft/node/scrubber.py", "due_at = idle_due_at = 0.0", "typo")
    run_node(config, "--new-once").wait_until_leader()
    eventually(lambda: place in read_log(config))


@pytest.mark.lengthy
@pytest.mark.parametrize("before", ["self.watchdog = ", "self.scrubber.start()"])
def test_first_start_can_be_repeated_after_a_typo(config, run_node, insert_line, before):
    place = insert_line("node.py", before, "typo")
    assert_reported_as_bug(config, run_node(config, "--new-once"), place)
    insert_line("node.py", before, "pass")
    run_node(config, "--new-once").wait_until_leader()


@pytest.mark.lengthy
def test_typo_at_a_later_start_keeps_the_jobs(config, run_node, insert_line):
    node = run_node(config, "--new-once").wait_until_leader()
    job = node.submit()
    node.stop()
    place = insert_line("node.py", "self.replica.update_peers()", "typo")
    assert_reported_as_bug(config, run_node(config, "--new-once"), place)
    insert_line("node.py", "self.replica.update_peers()", "pass")
    node = run_node(config, "--new-once").wait_until_leader()
    assert eventually(lambda: node.call("Get", job))


@pytest.mark.lengthy
def test_launcher_does_not_wait_for_a_new_node_that_has_crashed(ports, tmp_path, insert_line):
    config = write_config(tmp_path, ports.take(2))
    place = insert_line("node.py", "files = start.open_files(", "assert options.id == 1")
    shutil.copytree(ROOT / "glassraft" / "gui", node_process.ROOT / "glassraft" / "gui")
    command = [sys.executable, node_process.ROOT / "cluster.py", "--headless", "--config", config.path]
    result = subprocess.run(command, capture_output=True, text=True, timeout=50)
    assert result.returncode == 2
    assert place in result.stdout


@pytest.fixture
def half_created(ports, tmp_path):
    """The configuration of three nodes, of which only n1 has files."""
    config = write_config(tmp_path, ports.take(3))
    config.make_folders()
    node_files.create(config.raft_file(1), config.queue_file(1), node_identity_from_config(config, 1, "c0ffee"))
    return config


def preflight(config, *, fresh=False):
    return run_preflight_checks(Namespace(tasks=[], nodes=None, fresh=fresh, restore=None, new_addresses=False), config)


def test_half_created_cluster_gets_the_command_that_starts_it(half_created):
    with pytest.raises(ConfigError, match=r"first start did not finish.* n1, .*--fresh"):
        preflight(half_created)
    assert half_created.nodes_with_files() == (1,)
    assert preflight(half_created, fresh=True).nodes_with_files() == ()


def test_node_that_has_voted_does_not_count_as_unused(half_created):
    raft_file = half_created.raft_file(1)
    with closing(node_files.open_files(raft_file, node_identity_from_config(half_created, 1, ""))) as files:
        files.raft.save_hard_state_and_log(HardState(1, 2), None, [])
    assert not is_unchanged_since_creation(raft_file)
    assert preflight(half_created).nodes_with_files() == (1,)
