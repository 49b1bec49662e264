"""A user's task replaces the sample task of the same name."""

import subprocess
import sys

from tests.support.scripts import ROOT


def test_own_task_replaces_a_sample(tmp_path):
    source = "from glassraft import task\n@task\ndef pi(digits): ...\n"
    (tmp_path / "mine.py").write_text(source, encoding="utf-8")
    command = [sys.executable, ROOT / "jobs.py", "tasks", "--tasks", "mine.py"]
    process = subprocess.run(command, cwd=tmp_path, capture_output=True, text=True)
    assert ("digits" in process.stdout, "samples:" in process.stdout) == (True, False), process.stderr
