"""Tests of the model checker's output about a counterexample and its recording."""

import re

from glassraft.raft import replication
from glassraft.raft.core import CoreServer
from glassraft.simulation.__main__ import main


def test_a_counterexample_can_show_a_message_with_a_client_command(monkeypatch, capsys):
    merge_entries = replication._merge_entries
    monkeypatch.setattr(replication, "_merge_entries", lambda server, entries: merge_entries(server, entries[:1]))

    assert main(["--exhaustive", "--by-messages", "--nodes", "2", "--terms", "1", "--crashes", "0"]) == 1

    assert "[1@1 (no-op), 2@1 x1]" in capsys.readouterr().out


def test_no_recording_is_announced_or_left_if_no_server_starts(monkeypatch, capsys, tmp_path):
    def fail(*args, **kwargs):
        raise AttributeError("a typing mistake")

    monkeypatch.setattr(CoreServer, "__init__", fail)

    assert main(["--exhaustive", "--record", str(tmp_path)]) == 1

    assert "Nothing was recorded" in capsys.readouterr().out
    assert not list(tmp_path.iterdir())


def test_recording_ends_with_the_details_of_the_violation(tmp_path):
    options = "--exhaustive --broken vote-forgotten-at-a-crash --terms 1 --entries 0"

    assert main([*options.split(), "--record", str(tmp_path)]) == 1

    assert re.search(r"BROKEN Votes are durable: n\d restarts with", (tmp_path / "node-1.jsonl").read_text("utf-8"))
