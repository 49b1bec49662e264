"""Tests of what `doctor` reports about a node that has reached a limit or is stalled."""

from pathlib import Path
from unittest.mock import Mock

import pytest

from glassraft import Fault, JobQueue
from glassraft.cli.commands import doctor
from glassraft.cli.commands.doctor import parse_version
from glassraft.rpc.client import ConnectionFailed
from glassraft.rpc.client_credentials import NO_CREDENTIALS
from tests.conftest import MakeCluster
from tests.support.live_cluster import eventually, write_config


@pytest.mark.lengthy
def test_full_queue_is_logged_once_and_reported_with_remedy(make_cluster: MakeCluster) -> None:
    config = make_cluster(1).config
    with JobQueue(config.path) as queue:
        queue.set_cluster(max_unfinished=1)
        queue.submit("plus")
        for _ in range(3):
            with pytest.raises(Fault):
                queue.submit("plus")
    [finding] = doctor.check_warnings(doctor.check_nodes(config, NO_CREDENTIALS)[1])
    assert "raise the cluster setting max_unfinished" in finding.to_do
    eventually(lambda: config.log_file(1).with_suffix(".log").read_text("utf-8").count(finding.to_do) == 1)


@pytest.mark.parametrize(
    ("responses", "remedy"),
    [
        ([Fault.named("busy", "raise the limit")], "raise the limit"),
        ([{"id": 1}, ConnectionFailed("timed out", sent=True, timed_out=True)], "its Raft loop is stalled"),
    ],
)
def test_busy_or_stalled_node_is_reported_as_running(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch, responses: list[object], remedy: str
) -> None:
    monkeypatch.setattr(doctor.Connection, "call", Mock(side_effect=responses))
    config = write_config(tmp_path, [7401])
    [finding], _ = doctor.check_node(config, config.node(1), NO_CREDENTIALS)
    assert finding.is_so == doctor.OVERLOADED_STATUS
    assert remedy in finding.to_do


def test_versions_are_ordered_by_their_numbers() -> None:
    versions = ["0.1.0", "0.7.2", "0.7.10", "0.10.0"]
    assert sorted(["0.7.10", "0.10.0", "0.1.0", "0.7.2"], key=parse_version) == versions


@pytest.mark.parametrize(("version", "advice"), [("0.1.0", "upgrade the node"), ("99.0.0", "upgrade this client")])
def test_doctor_advises_upgrading_whichever_is_older(
    version: str, advice: str, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    response = {"id": 1, "version": version, "role": "leader", "term": 1, "leader_id": 1}
    monkeypatch.setattr(doctor.Connection, "call", Mock(return_value=response))
    config = write_config(tmp_path, [7401])
    findings, _ = doctor.check_node(config, config.node(1), NO_CREDENTIALS)
    assert [finding.to_do for finding in findings if finding.to_do] == [advice]


def test_disk_space_is_not_reported_if_the_data_directory_is_private(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    config = write_config(tmp_path, [7401])
    config.make_folders()
    config.raft_file(1).touch()
    assert len(list(doctor.check_local_disk(config))) == 1
    monkeypatch.setattr(Path, "glob", Mock(side_effect=PermissionError))  # File modes do not restrict root.
    assert list(doctor.check_local_disk(config)) == []
