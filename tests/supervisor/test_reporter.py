"""Tests of `Reporter`, which prints cluster.py's messages about its processes."""

import json
import shlex
from pathlib import Path

import pytest

from glassraft.config import Config, parse
from glassraft.supervisor.reporter import Reporter

pytestmark = pytest.mark.skipif("sys.platform == 'win32'", reason="cmd quotes otherwise")


def config_of(folder: Path, *ids: int) -> Config:
    nodes = [{"id": id, "host": "127.0.0.1", "port": 17900 + id} for id in ids]
    return parse(json.dumps({"nodes": nodes}), folder / "a b" / "config.json")


def test_what_starts_a_node_again_can_be_pasted(tmp_path: Path) -> None:
    config = config_of(tmp_path, 1)
    words = shlex.split(Reporter(config).format_start_command("n1"))
    assert words == ["python", "node.py", "--id", "1", "--config", str(config.path)]


def test_where_a_majority_lost_its_files_the_last_copy_is_kept(
    tmp_path: Path, capsys: pytest.CaptureFixture[str]
) -> None:
    config = config_of(tmp_path, 1, 2, 5)
    Reporter(config).report_too_few_nodes(serving=[2], with_files=[2])
    first, recover, fresh = capsys.readouterr().err.splitlines()
    assert first == "cluster: 1 of 3 nodes started, 2 are needed. Only n2 has files."
    command = ["python", "node.py", "--id", "2", "--config", str(config.path), "--recover", "1,5"]
    assert shlex.split(recover.partition(": ")[2]) == command
    assert "--fresh" in fresh
    assert "deletes" in fresh


@pytest.mark.parametrize("with_files", [(), (1, 2), (1, 2, 3)])
def test_where_a_majority_has_its_files_or_nobody_ever_had_any_nothing_is_given_up(
    tmp_path: Path, capsys: pytest.CaptureFixture[str], with_files: tuple[int, ...]
) -> None:
    Reporter(config_of(tmp_path, 1, 2, 3)).report_too_few_nodes(serving=[1], with_files=with_files)
    assert capsys.readouterr().err == "cluster: 1 of 3 nodes started, 2 are needed.\n"
