"""Tests of `--new-addresses` and of cluster.py's preflight checks, on the files of stopped nodes."""

import argparse
import json
import shutil
import time
from contextlib import closing
from pathlib import Path

import pytest

from glassraft.auth.secret_generation import make_certificates
from glassraft.config import Config, load
from glassraft.errors import ConfigError, StorageError
from glassraft.node.address_change import apply_new_addresses_option, warn_if_addresses_are_ignored
from glassraft.node.arguments import parse_arguments
from glassraft.node.bootstrap import node_identity_from_config
from glassraft.node.forced_recovery import recover_as_single_node
from glassraft.node.preflight import run_preflight_checks
from glassraft.node.repair_record import RepairRecord, write_repair_record
from glassraft.raft.configuration import Address, Configuration, encode_configuration
from glassraft.raft.messages import Entry
from glassraft.storage import node_files, raft_store
from glassraft.storage.address_overrides import address_overrides_path
from glassraft.storage.forced_recovery import read_excluded_nodes
from glassraft.storage.node_identity import MissingOrMismatchedFile, read_latest_members
from glassraft.storage.repair import salvage_cluster, set_aside_files
from tests.storage.samples import START_MS, submit_entries
from tests.support.live_cluster import PortAllocator, write_config

FAR_FUTURE_MS = 4_000_000_000_000


@pytest.fixture
def old(ports: PortAllocator, tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Config:
    """The configuration of three stopped nodes, each with five log entries."""
    monkeypatch.setattr(raft_store, "WAL_CHECKPOINT_THRESHOLD_PAGES", 100)  # saves writing 8 MB per node
    config = write_config(tmp_path, ports.take(3))
    for id in config.members():
        node_files.create(config.raft_file(id), config.queue_file(id), node_identity_from_config(config, id, "c0ffee"))
        with open_node(config, id) as files:
            files.raft.save_hard_state_and_log(None, None, submit_entries(1, 5))
    return config


@pytest.fixture
def new(old: Config, ports: PortAllocator) -> Config:
    """The same nodes at other ports."""
    return write_config(old.path.parent, ports.take(3))


def open_node(config: Config, id: int = 1) -> closing[node_files.NodeFiles]:
    return closing(node_files.open_files(config.raft_file(id), node_identity_from_config(config, id, "")))


def move(config: Config, *options: str) -> None:
    apply_new_addresses_option(config, parse_arguments(["--id", "1", "--new-addresses", *options]))


def append_configuration(config: Config, addresses: dict[int, Address], at_ms: int, id: int = 1) -> None:
    text = encode_configuration(Configuration(tuple(addresses)), addresses, at_ms)
    with open_node(config, id) as files:
        files.raft.save_hard_state_and_log(None, None, [Entry(files.log.last.index + 1, 1, "configuration", text)])


def addresses_in_use(config: Config, id: int = 1) -> dict[int, Address]:
    with open_node(config, id) as files:
        addresses = files.raft.load_addresses()
    assert read_latest_members(config.raft_file(id))[1] == addresses
    return addresses


def preflight(config: Config, *, new_addresses: bool = False) -> Config:
    options = {"tasks": [], "nodes": None, "restore": None, "fresh": False, "new_addresses": new_addresses}
    return run_preflight_checks(argparse.Namespace(config=config.path, **options))


def test_refusal_names_the_option_and_the_end_of_the_log(new: Config) -> None:
    with pytest.raises(MissingOrMismatchedFile, match=r"its log ends at entry 5 of term 1, .* --new-addresses"):
        open_node(new)


def test_change_can_be_repeated_and_followed_by_another(old: Config, new: Config, ports: PortAllocator) -> None:
    for config in (new, new, write_config(old.path.parent, ports.take(3)), old):
        move(config)
        assert addresses_in_use(config) == config.addresses()
    with pytest.raises(MissingOrMismatchedFile, match="--new-addresses"):
        open_node(new)


def test_only_entries_from_after_the_change_replace_the_addresses(old: Config, new: Config) -> None:
    move(new)
    append_configuration(new, old.addresses(), START_MS)
    assert addresses_in_use(new) == new.addresses()
    rejoined = new.addresses() | {2: old.addresses()[2]}
    append_configuration(new, rejoined, FAR_FUTURE_MS)
    assert addresses_in_use(new) == rejoined


def test_change_overrides_stored_entries_even_if_the_clock_is_behind(old: Config, new: Config) -> None:
    append_configuration(old, old.addresses(), FAR_FUTURE_MS)
    move(new)
    assert addresses_in_use(new) == new.addresses()


def test_ignored_addresses_cause_a_warning(old: Config, new: Config, capsys: pytest.CaptureFixture[str]) -> None:
    append_configuration(old, old.addresses(), START_MS)
    for config in (old, new):
        with open_node(config) as files:
            warn_if_addresses_are_ignored(config, files.raft)
        assert ("--new-addresses" in capsys.readouterr().err) == (config is new)


@pytest.mark.parametrize("count", [2, 4])
def test_other_members_are_rejected(old: Config, ports: PortAllocator, count: int) -> None:
    edited = write_config(old.path.parent, ports.take(count))
    with pytest.raises(ConfigError, match="the stored members are n1, n2, n3, and"):
        move(edited)
    with pytest.raises(ConfigError, match="the stored members are n1, n2, n3, and"):
        preflight(edited, new_addresses=True)
    assert not address_overrides_path(old.raft_file(1)).exists()


def test_repeated_option_is_accepted_after_a_membership_change(new: Config) -> None:
    move(new)
    append_configuration(new, {id: new.addresses()[id] for id in (1, 2)}, time.time_ns() // 1_000_000)
    move(new)


@pytest.mark.parametrize("options", [["--new"], ["--join", "127.0.0.1:1"], ["--recover", "2,3"], ["--port", "1"]])
def test_conflicting_option_is_rejected(config: Config, options: list[str]) -> None:
    with pytest.raises(ConfigError, match="omit --new, --join"):
        move(config, *options)


def test_node_without_files_is_rejected(config: Config) -> None:
    with pytest.raises(ConfigError, match="has no readable files of n1"):
        move(config)


def test_unfinished_or_damaged_address_file_is_replaced(old: Config, new: Config) -> None:
    path = address_overrides_path(old.raft_file(1))
    path.with_name(path.name + ".new").write_text('{"cluster_id": "c0')
    assert addresses_in_use(old) == old.addresses()
    move(new)
    path.write_text(path.read_text().replace("127.0.0.1", "127.0.0.3"))
    with pytest.raises(StorageError, match=r"is damaged or was edited: .* --new-addresses"):
        open_node(new)
    move(new)
    assert addresses_in_use(new) == new.addresses()


def test_node_with_damaged_raft_file_learns_the_new_addresses(new: Config) -> None:
    new.raft_file(1).write_bytes(b"damaged" * 1_000)
    move(new)
    assert salvage_cluster(new.raft_file(1)) == ("c0ffee", new.addresses(), (1, 2, 3))


def test_recovery_fences_the_new_addresses_and_then_forgets_them(new: Config, ports: PortAllocator) -> None:
    move(new)
    (port,) = ports.take(1)
    recover_as_single_node(new, 1, {2, 3}, port=port)
    with open_node(new) as files:
        assert [each.address for each in read_excluded_nodes(files.raft.connection)] == [*map(str, new.nodes[1:])]
    assert addresses_in_use(new) == {1: ("127.0.0.1", port)}


@pytest.mark.thorough
@pytest.mark.skipif(not shutil.which("openssl"), reason="needs openssl")
def test_certificate_for_the_old_host_is_rejected(new: Config) -> None:
    new.path.write_text(json.dumps(json.loads(new.path.read_text().replace(".0.1", ".0.2")) | {"tls": "tls"}))
    config = load(new.path)
    make_certificates(new.path.parent / "tls", config.cluster, {1: "old.example"})
    with pytest.raises(ConfigError, match=r"would reject .*node-1\.pem .* --node 1=127\.0\.0\.2"):
        move(config)
    make_certificates(new.path.parent / "tls", config.cluster, {1: "127.0.0.2"})
    move(config)


def test_preflight_moves_all_nodes_including_one_that_missed_a_removal(old: Config, ports: PortAllocator) -> None:
    append_configuration(old, old.addresses(), START_MS, id=2)
    for id in (1, 3):
        append_configuration(old, old.addresses(), START_MS, id)
    append_configuration(old, {id: old.addresses()[id] for id in (1, 2)}, START_MS + 1)
    new = write_config(old.path.parent, ports.take(2))
    assert preflight(new).addresses() == {id: old.addresses()[id] for id in (1, 2)}
    assert preflight(new, new_addresses=True).addresses() == preflight(new).addresses() == new.addresses()
    with open_node(new, 2) as files:
        assert files.raft.load_addresses() == old.addresses() | new.addresses()


def test_preflight_skips_damaged_files_and_changes_no_database(old: Config) -> None:
    port = str(old.node(3).port).encode()
    old.raft_file(1).write_bytes(old.raft_file(1).read_bytes().replace(port, b"1" * len(port)))
    old.raft_file(2).write_bytes(b"damaged" * 1_000)
    before = {path: path.read_bytes() for path in old.folders.data.iterdir()}
    assert preflight(old).addresses() == old.addresses()
    assert {path: path.read_bytes() for path in before} == before


def test_preflight_includes_node_that_has_left_for_its_repair(old: Config, ports: PortAllocator) -> None:
    for id in (1, 3):
        append_configuration(old, {each: old.addresses()[each] for each in (1, 3)}, START_MS, id)
    set_aside_files(old.raft_file(2))
    assert preflight(old).members() == (1, 3)
    addresses = {str(each.id): str(each) for each in old.nodes}
    write_repair_record(old.repair_file(2), RepairRecord("set_aside", "test", "c0ffee", "", 1, addresses, [1, 2, 3]))
    assert preflight(old).addresses() == old.addresses()
    new = write_config(old.path.parent, ports.take(3))
    assert preflight(new, new_addresses=True).addresses() == preflight(new).addresses() == new.addresses()
