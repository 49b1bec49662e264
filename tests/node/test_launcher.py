"""cluster.py counts only voters in a majority, and `--fresh` deletes nothing if the start must fail."""

import hashlib
import shutil
import sys
from contextlib import closing
from dataclasses import replace
from queue import SimpleQueue
from unittest.mock import Mock, patch

import pytest

import cluster
from glassraft.auth.secret_generation import make_certificates
from glassraft.errors import ConfigError, GlassraftError
from glassraft.jobqueue import backup_file
from glassraft.node.bootstrap import node_identity_from_config
from glassraft.node.preflight import read_voters, run_preflight_checks, undo_unfinished_first_start
from glassraft.raft.configuration import Configuration, encode_configuration
from glassraft.raft.messages import Entry
from glassraft.storage import node_files, raft_store
from glassraft.storage.node_identity import FileInUse
from glassraft.supervisor import LeaderWatch, leader_discovery
from glassraft.supervisor.cluster_start import ClusterStart
from glassraft.supervisor.console_status_output import ClusterStatusPrinter
from tests.support.live_cluster import eventually, write_config
from tests.support.queue_driver import new_queue


@pytest.fixture
def config(ports, tmp_path, monkeypatch):
    """Four nodes, of which n2 has files. They list n1 to n3 as voters, and n4 as a learner."""
    monkeypatch.setattr(raft_store, "WAL_CHECKPOINT_THRESHOLD_PAGES", 100)  # saves writing 8 MB
    config = write_config(tmp_path, ports.take(4))
    node_files.create(config.raft_file(2), config.queue_file(2), node_identity_from_config(config, 2, "c0ffee"))
    text = encode_configuration(Configuration((1, 2, 3), (4,)), config.addresses(), 0)
    with open_n2(config) as files:
        files.raft.save_hard_state_and_log(None, None, [Entry(1, 1, "configuration", text)])
    return config


def open_n2(config):
    return closing(node_files.open_files(config.raft_file(2), node_identity_from_config(config, 2, "")))


def start(config, running):
    supervisor = Mock(config=config, copying_s=0, statuses=lambda: dict.fromkeys(running, "running"))
    with (
        patch.object(sys, "dont_write_bytecode", True),
        closing(ClusterStart(supervisor, ClusterStatusPrinter(config), read_voters(config))) as start,
    ):
        start.begin()
        eventually(lambda: start.is_over)
    return not start.has_failed


def test_stopped_learner_does_not_prevent_the_start(config):
    assert start(config, running=[1, 2])


def test_running_learner_does_not_replace_a_voter(config, capsys):
    assert not start(config, running=[2, 4])
    message = capsys.readouterr().err
    assert "1 of 3 voters started, but a majority is 2." in message
    assert "--recover 1,3\n" in message


def test_leader_is_reported_while_learners_are_down(config, monkeypatch):
    def connect(host, port, **options):
        connection = Mock()
        connection.receive.return_value = {"id": 1, "role": "leader", "term": 1}
        connection.call.return_value = {"members": [1], "troubles": {}}
        if port != config.node(1).port:
            connection.connect.side_effect = GlassraftError("connection refused")
        return connection

    monkeypatch.setattr(leader_discovery, "Connection", connect)
    polls = SimpleQueue()
    with closing(LeaderWatch(config, polls.put)):
        poll = polls.get(timeout=10)
    assert (poll.leader.id, poll.voters) == (1, 1)


@pytest.fixture
def assert_fresh_is_rejected(monkeypatch):
    def check(config, *options, error=ConfigError, match=None):
        monkeypatch.setattr(sys, "argv", ["cluster.py", "--fresh", *options])
        with pytest.raises(error, match=match):
            run_preflight_checks(cluster.parse_arguments(), config)
        assert config.raft_file(2).exists()

    return check


def test_fresh_with_new_addresses_deletes_nothing(config, assert_fresh_is_rejected):
    assert_fresh_is_rejected(config, "--new-addresses", match="--new-addresses")


def test_fresh_deletes_nothing_while_an_unlisted_node_runs(config, assert_fresh_is_rejected):
    with open_n2(config):
        assert_fresh_is_rejected(config, "--nodes", "1", error=FileInUse)


@pytest.mark.parametrize("has_matching_sha256", [False, True], ids=["damaged file", "backup of a damaged queue"])
def test_fresh_deletes_nothing_if_the_backup_is_damaged(
    config, assert_fresh_is_rejected, tmp_path, has_matching_sha256
):
    with new_queue() as queue:
        queue.submit(args=["account-1000"])
        intact = queue.connection.serialize()
    backup = backup_file.write(tmp_path / "backup", [intact], hashlib.sha256(intact).hexdigest(), 0, "1.2")
    damaged = intact.replace(b"account-1000", b"account-1001")
    trailer = backup.path.read_bytes().removeprefix(intact).decode()
    if has_matching_sha256:
        trailer = trailer.replace(backup.sha256, hashlib.sha256(damaged).hexdigest())
    backup.path.write_bytes(damaged + trailer.encode())
    problem = "do not match their checksum" if has_matching_sha256 else "SHA-256 checksum mismatch"
    assert_fresh_is_rejected(config, "--restore", str(backup.path), error=backup_file.BadBackup, match=problem)


def test_fresh_deletes_nothing_if_the_secrets_are_missing(config, assert_fresh_is_rejected, tmp_path):
    assert_fresh_is_rejected(replace(config, secrets=tmp_path / "missing.json"), match=r"missing\.json")


@pytest.mark.thorough
@pytest.mark.skipif(not shutil.which("openssl"), reason="needs openssl")
def test_fresh_deletes_nothing_if_a_certificate_is_missing(config, assert_fresh_is_rejected, tmp_path):
    make_certificates(tmp_path / "tls", config.cluster, {1: "127.0.0.1"})
    assert_fresh_is_rejected(replace(config, tls=tmp_path / "tls"), match=r"node-2\.pem")


@pytest.mark.parametrize("created", [[1], [1, 2]], ids=["unfinished", "finished"])
def test_only_an_unfinished_first_start_is_undone(ports, tmp_path, created):
    config = write_config(tmp_path, ports.take(2))
    for id in created:
        node_files.create(config.raft_file(id), config.queue_file(id), node_identity_from_config(config, id, "c0ffee"))
    undo_unfinished_first_start(config)
    assert config.nodes_with_files() == ((1, 2) if len(created) == 2 else ())


def test_first_start_is_not_undone_if_a_node_has_used_its_files(config):
    undo_unfinished_first_start(config)
    assert config.nodes_with_files() == (2,)
