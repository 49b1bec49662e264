"""Tests of the `worker` command's log output."""

import logging
import os
import subprocess
import sys
from pathlib import Path

import pytest

from glassraft import JobQueue
from glassraft.cli import worker_logging
from glassraft.worker.logger import LOGGER
from tests.conftest import MakeCluster
from tests.support.live_cluster import eventually
from tests.support.scripts import ROOT


def test_worker_logger_is_reenabled_after_task_module_configures_logging(monkeypatch: pytest.MonkeyPatch) -> None:
    """By default, `logging.config` disables all existing loggers."""
    monkeypatch.setattr(logging.root, "handlers", [])
    monkeypatch.setattr(worker_logging, "discard_output_on_broken_pipe", lambda: None)
    monkeypatch.setattr(LOGGER, "disabled", True)
    level = logging.root.level
    try:
        worker_logging.log_to_stdout()
    finally:
        logging.root.setLevel(level)
    assert not LOGGER.disabled


@pytest.mark.sampled(2)
@pytest.mark.parametrize("is_journal", [True, False])
def test_each_line_has_a_priority_in_the_journal(tmp_path: Path, is_journal: bool) -> None:
    source = """
import logging
from glassraft.cli.worker_logging import log_to_stdout
log_to_stdout("debug")
for level in (10, 20, 30):
    logging.log(level, "text")
logging.error("failed", exc_info=ValueError("\\x1b[2J"))
"""
    with (tmp_path / "log").open("wb") as log:
        status = os.fstat(log.fileno())
        journal = f"{status.st_dev}:{status.st_ino}" if is_journal else "1:2"
        environment = {**os.environ, "JOURNAL_STREAM": journal}
        subprocess.run([sys.executable, "-c", source], stdout=log, env=environment, cwd=ROOT, check=True)
    lines = (tmp_path / "log").read_text().splitlines()
    priorities = [line[:3] for line in lines if line.startswith("<")]
    assert priorities == (["<7>", "<6>", "<4>", "<3>", "<3>"] if is_journal else [])
    assert lines[-1].endswith("ValueError: \\x1b[2J")


@pytest.mark.lengthy
@pytest.mark.parametrize(("level", "told"), [("info", True), ("warning", False)])
def test_warning_log_level_omits_successful_jobs(make_cluster: MakeCluster, level: str, told: bool) -> None:
    config = make_cluster(1).config.path
    command = [sys.executable, ROOT / "jobs.py", "worker", "--config", config, "--supervised", "--log-level", level]
    with (
        JobQueue(config) as queue,
        subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True, cwd=ROOT) as worker,
    ):
        good = queue.submit("primes", 1, 100)
        bad = queue.submit("flaky", 1, max_attempts=1)
        eventually(lambda: len(queue.wait([good, bad], 1)) == 2, 60)
        out, _ = worker.communicate(timeout=60)  # The worker exits when its stdin closes.
    assert worker.returncode == 0
    assert (f"{good} primes started" in out, f"{good} primes succeeded" in out) == (told, told)
    assert f"{bad} flaky failed" in out


@pytest.mark.parametrize(("level", "expected"), [(None, ["warning"]), ("info", ["info", "warning"]), ("error", [])])
def test_only_an_explicit_level_overrides_the_applications_logging(
    level: str | None, expected: list[str], monkeypatch: pytest.MonkeyPatch, capsys: pytest.CaptureFixture[str]
) -> None:
    console = logging.StreamHandler()
    console.setLevel(logging.WARNING)
    mail = logging.NullHandler(logging.ERROR)
    monkeypatch.setattr(logging.root, "handlers", [console, mail])
    monkeypatch.setattr(worker_logging, "discard_output_on_broken_pipe", lambda: None)
    original_level = logging.root.level
    try:
        logging.root.setLevel(logging.WARNING)
        worker_logging.log_to_stdout(level)
        LOGGER.info("info")
        LOGGER.warning("warning")
    finally:
        logging.root.setLevel(original_level)
    output = capsys.readouterr()
    assert ((output.out + output.err).split(), mail.level) == (expected, logging.ERROR)


def test_record_appears_once_whether_or_not_its_own_logger_prints_it() -> None:
    source = """
import logging
from glassraft.cli.worker_logging import log_to_stdout
console = logging.StreamHandler()
console.setLevel("WARNING")
console.addFilter(lambda record: record.msg != "filtered")
logging.getLogger("shop").addHandler(console)
log_to_stdout()
logging.getLogger("shop.stock").info("below-level")
for message in ("filtered", "printed"):
    logging.getLogger("shop.stock").warning(message)
"""
    process = subprocess.run([sys.executable, "-c", source], capture_output=True, text=True, cwd=ROOT, check=True)
    assert [line.split()[-1] for line in process.stdout.splitlines()] == ["below-level", "filtered"]
    assert process.stderr == "printed\n"


@pytest.mark.lengthy
def test_burst_runs_a_chain_and_leaves_a_delayed_job(make_cluster: MakeCluster) -> None:
    config = make_cluster(1).config.path
    with JobQueue(config) as queue:
        first = queue.submit("primes", 1, 100)
        jobs = [first, queue.submit("primes", 1, 10, after=[first]), queue.submit("primes", 1, 10, delay=3_600)]
        command = [sys.executable, ROOT / "jobs.py", "worker", "--config", config, "--burst"]
        subprocess.run(command, stdin=subprocess.DEVNULL, cwd=ROOT, timeout=120, check=True)
        assert [job.state for job in jobs] == ["succeeded", "succeeded", "scheduled"]
