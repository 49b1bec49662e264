"""Tests that no error message prints the secret of a mistyped address. No node runs, and nothing connects."""

import json
import os
import subprocess
import sys
import traceback
from pathlib import Path
from typing import Any

import pytest

from glassraft import GlassraftError, JobQueue
from glassraft.cli.app import main
from glassraft.config import load
from glassraft.node.join import parse_join_address
from glassraft.util.secret_hiding import may_contain_secret
from tests.support.scripts import ROOT

HEAD, TAIL = "HeadHeadH", "TailTailT"
SECRET = HEAD + TAIL
GOOD = f"https://apps:{SECRET}@127.0.0.1:1"
MISTYPED = [
    *(f"{scheme}apps:{SECRET}@127.0.0.1" for scheme in ("", "https://", "htps://", "https:/", "https//", "HTTPS://")),
    *(f"{scheme}apps:{HEAD}{each}{TAIL}@127.0.0.1:1" for scheme in ("", "https://") for each in ",@/ \n"),
    *(f"{GOOD}{separator}{GOOD}" for separator in (";", " ", ",,", "")),
    *(f"{GOOD}{end}" for end in (",", "/0", "x", "/" + "x" * 300)),
    f'"{GOOD}"',
    f"[{GOOD}]:1",
    f"https://apps:{HEAD}#{TAIL}@127.0.0.1",
    f"https://apps:{HEAD}",
    f"https://:{SECRET}@127.0.0.1:1",
    f"https://{SECRET}@127.0.0.1:1",
    f"https://apps:{SECRET}:127.0.0.1:1",
    f"apps;{SECRET}@localhost",
    f"apps:{SECRET}",
    f"redis://:{SECRET}@127.0.0.1:1",
]


def assert_is_hidden(output: str) -> None:
    assert output
    assert HEAD not in output
    assert TAIL not in output


def format_error(function: Any, argument: object) -> str:
    with pytest.raises(GlassraftError) as caught:
        function(argument)
    return "".join(traceback.format_exception(caught.value)) + repr(caught.value)


@pytest.mark.parametrize("address", MISTYPED, ids=range(len(MISTYPED)))
def test_exception_and_its_causes_hide_the_secret(address: str) -> None:
    for location in (address, Path(address), [address], address.split(","), [(address, 1)], [(address, "1")]):
        assert_is_hidden(format_error(JobQueue, location))
    assert_is_hidden(format_error(parse_join_address, address))


@pytest.mark.parametrize("address", MISTYPED, ids=range(len(MISTYPED)))
def test_commands_hide_the_secret(
    address: str, monkeypatch: pytest.MonkeyPatch, capsys: pytest.CaptureFixture[str]
) -> None:
    assert main(["list", "--cluster", address]) == 2
    monkeypatch.setenv("GLASSRAFT_CLUSTER", address)
    assert [main([command]) for command in ("list", "doctor", "logs", "inspect")] == [2] * 4
    assert_is_hidden("".join(capsys.readouterr()))


@pytest.mark.sampled(5)
@pytest.mark.parametrize(
    "command",
    [
        ["jobs.py", "list", "--clutser", f"apps:{HEAD} x {TAIL}@127.0.0.1:1"],
        ["jobs.py", GOOD, "list"],
        ["jobs.py", "list", f"--clutser={GOOD}"],
        ["jobs.py", "list", "--cluster", f"https://apps:{HEAD}", f"{TAIL}@127.0.0.1:1"],
        ["jobs.py", "list", "--timeout", GOOD],
        ["jobs.py", "backup", "--check", GOOD],
        ["jobs.py", "lab", "--cluster", GOOD],
        ["cluster.py", "members", GOOD],
        ["cluster.py", "members", "--cluster", GOOD + ","],
        ["cluster.py", "add", "4", f"apps:{SECRET}@127.0.0.1:1", "--cluster", "127.0.0.1:1"],
        ["cluster.py", "--headless", "--config", GOOD],
        ["node.py", "--id", "1", "--cluster", GOOD],
        ["node.py", "--id", "1", "--config", GOOD],
        ["visualizer.py", "--cluster", GOOD],
    ],
    ids=lambda command: " ".join(command[:2]),
)
def test_misplaced_address_is_hidden(command: list[str], tmp_path: Path) -> None:
    script, *arguments = command
    environment = os.environ | {"GLASSRAFT_CLUSTER": "127.0.0.1:1"}
    process = subprocess.run(
        [sys.executable, ROOT / script, *arguments], cwd=tmp_path, env=environment, capture_output=True, text=True
    )
    assert process.returncode == 2, process.stderr
    assert_is_hidden(process.stdout + process.stderr)


@pytest.mark.parametrize("node", [GOOD, {"id": 1, "host": GOOD, "port": 1}], ids=["node", "host"])
def test_address_in_config_is_hidden(node: object, tmp_path: Path) -> None:
    (tmp_path / "config.json").write_text(json.dumps({"nodes": [node]}), encoding="utf-8")
    assert_is_hidden(format_error(load, tmp_path / "config.json"))


@pytest.mark.parametrize(
    "text",
    ["n1:7401;n2:7401", "https://n1", "fd00::1:7401", r"C:\Users\ada@corp\config.json", "ada@example.org", "12:00pm"],
)
def test_ordinary_mistakes_can_be_quoted(text: str) -> None:
    assert not may_contain_secret(text)


def test_existing_file_is_read_whatever_its_name(tmp_path: Path) -> None:
    path = tmp_path / f"{SECRET}@corp.json"
    path.write_text(json.dumps({"nodes": [{"id": 1, "host": "127.0.0.1", "port": 1}]}), encoding="utf-8")
    assert len(load(path).nodes) == 1
