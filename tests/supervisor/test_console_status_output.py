"""Tests of `ClusterStatusPrinter`, which prints cluster.py's messages about its processes."""

import json
import shlex
from pathlib import Path

import pytest

from glassraft.config import Config, parse
from glassraft.supervisor import ProcessExit
from glassraft.supervisor.console_status_output import ClusterStatusPrinter

needs_posix_quoting = pytest.mark.skipif("sys.platform == 'win32'", reason="Windows has no POSIX shell quoting")


def make_config(directory: Path, *ids: int) -> Config:
    nodes = [{"id": id, "host": "127.0.0.1", "port": 17900 + id} for id in ids]
    return parse(json.dumps({"nodes": nodes}), directory / "a b" / "config.json")


@needs_posix_quoting
def test_start_command_is_shell_quoted(tmp_path: Path) -> None:
    config = make_config(tmp_path, 1)
    arguments = shlex.split(ClusterStatusPrinter(config).format_start_command("n1"))
    assert arguments == ["python", "node.py", "--id", "1", "--config", str(config.path)]


@needs_posix_quoting
def test_recover_is_suggested_if_majority_lost_its_files(tmp_path: Path, capsys: pytest.CaptureFixture[str]) -> None:
    config = make_config(tmp_path, 1, 2, 5)
    ClusterStatusPrinter(config).report_too_few_nodes(serving=[2], with_files=[2])
    first, recover, fresh = capsys.readouterr().err.splitlines()
    assert first == "cluster: 1 of 3 nodes started, but a majority is 2. Only n2 has data files."
    command = ["python", "node.py", "--id", "2", "--config", str(config.path), "--recover", "1,5"]
    assert shlex.split(recover.partition(": ")[2]) == command
    assert "--fresh" in fresh
    assert "deletes" in fresh


@pytest.mark.parametrize("with_files", [(), (1, 2), (1, 2, 3)])
def test_recover_is_not_suggested_if_majority_or_no_node_has_files(
    tmp_path: Path, capsys: pytest.CaptureFixture[str], with_files: tuple[int, ...]
) -> None:
    ClusterStatusPrinter(make_config(tmp_path, 1, 2, 3)).report_too_few_nodes(serving=[1], with_files=with_files)
    assert capsys.readouterr().err == "cluster: 1 of 3 nodes started, but a majority is 2.\n"


def test_line_of_a_process_is_marked_and_escaped(tmp_path: Path, capsys: pytest.CaptureFixture[str]) -> None:
    ClusterStatusPrinter(make_config(tmp_path, 1)).print_child_process_line("n1", "\x1b[2J\rn2: forged")
    assert capsys.readouterr().out == "n1: \\x1b[2J\\rn2: forged\n"


def test_error_of_a_process_is_not_repeated_at_its_exit(tmp_path: Path, capsys: pytest.CaptureFixture[str]) -> None:
    reporter = ClusterStatusPrinter(make_config(tmp_path, 1))
    errors = ("n1: warming up", "n1: no files")
    for line in errors:
        reporter.print_child_process_line("n1", line)
    reporter.report_exit(ProcessExit("n1", 7, 2, None, "exit status 2: n1: no files", errors))
    assert capsys.readouterr().out.splitlines() == [*errors, "n1 exited: exit status 2."]


def test_warning_that_the_leader_printed_is_not_repeated(tmp_path: Path, capsys: pytest.CaptureFixture[str]) -> None:
    reporter = ClusterStatusPrinter(make_config(tmp_path, 1))
    reporter.print_child_process_line("n1", "n1 rejects commands")
    reporter.report_health_warning("n1 rejects commands")
    reporter.report_health_warning("n2 is low on space")
    assert capsys.readouterr().out.splitlines() == ["n1: n1 rejects commands", "Warning: n2 is low on space."]
