"""Tests of the priority prefixes that log lines carry when they go to the systemd journal."""

import os
import subprocess
import sys
from pathlib import Path

SCRIPT = "from glassraft.util.diagnostics import log_info, log_warning; log_info('a'); log_warning('b\\nc')"


def test_lines_have_levels_in_the_journal_alone(tmp_path: Path) -> None:
    with (tmp_path / "journal").open("w+") as journal:
        found = os.fstat(journal.fileno())
        told = {"JOURNAL_STREAM": f"{found.st_dev}:{found.st_ino}"}
        command = [sys.executable, "-c", SCRIPT]
        subprocess.run(command, stdout=journal, stderr=journal, env=os.environ | told, check=True)
        journal.seek(0)
        assert journal.read() == "<6>a\n<4>b\n<4>c\n"
        done = subprocess.run(command, capture_output=True, text=True, env=os.environ | told, check=True)
        assert (done.stdout, done.stderr) == ("a\n", "b\nc\n")
