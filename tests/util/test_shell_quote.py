"""Tests of quoting commands so that users can paste them into a shell."""

import shlex

import pytest

from glassraft.util.console import quote_command

WORDS = ["python", "node.py", "--config", "/a folder/it's $HOME.json"]


def test_what_needs_no_quotes_has_none(monkeypatch: pytest.MonkeyPatch) -> None:
    for platform in ("linux", "win32"):
        monkeypatch.setattr("sys.platform", platform)
        assert quote_command("python", "node.py", "--id", 1) == "python node.py --id 1"


def test_a_shell_reads_the_same_words(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr("sys.platform", "linux")
    assert shlex.split(quote_command(*WORDS)) == WORDS


def test_windows_has_double_quotes(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr("sys.platform", "win32")
    assert quote_command("python", r"C:\a b\run.pyz") == r'python "C:\a b\run.pyz"'
