"""Dask runs code for anyone who can connect, so the manual's commands must not expose it."""

import re

from tests.support.scripts import ROOT


def test_dask_commands_listen_only_on_loopback() -> None:
    manual = "\n".join(page.read_text("utf-8") for page in [ROOT / "README.md", *(ROOT / "docs").rglob("*.md")])
    commands = re.findall(r"\bdask (?:scheduler|worker) .*", manual)
    assert commands
    for command in commands:
        assert "--host 127.0.0.1 --dashboard-address 127.0.0.1:" in command
