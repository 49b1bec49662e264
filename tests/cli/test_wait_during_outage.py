"""Commands that wait for jobs use the user's whole patience, and report what they had submitted if the wait ends."""

import subprocess
import sys
from pathlib import Path
from random import Random
from unittest.mock import Mock

import pytest

from glassraft.cli import exit_codes, main, options
from glassraft.cli.app import build_parser
from glassraft.client.client import JobQueue
from glassraft.embedded.transport import EmbeddedTransport
from glassraft.errors import NoQuorum
from glassraft.rpc.leader_search import LeaderSearch
from tests.support.broken_outputs import open_broken_output
from tests.support.scripts import ROOT


class OutageTransport:
    """A transport whose Wait requests fail unless their timeout outlasts an outage, after which all jobs succeed."""

    timeout_s = 60.0

    def __init__(self, inner):
        self.inner = inner
        self.queue = JobQueue(inner)
        self.outage_s = 0

    def call(self, method, *params, **kwargs):
        if method == "Ping":
            return {"cluster": "one"}
        if method == "Wait":
            if kwargs["timeout_s"] + kwargs["wait_s"] < self.outage_s:
                raise NoQuorum("no leader")
            for job in self.queue.take("w", count=10):
                self.queue.complete(job["id"], job["token"], 7)
        return self.inner.call(method, *params, **kwargs)

    def close(self):
        """Do nothing; the fixture closes the embedded queue."""


@pytest.fixture
def transport(monkeypatch, tmp_path):
    transport = OutageTransport(EmbeddedTransport())
    monkeypatch.setattr(options, "open_queue", lambda _: JobQueue(transport))
    monkeypatch.chdir(tmp_path)
    Path("jobs.jsonl").write_text('{"task": "step"}\n' * 2)
    yield transport
    transport.queue.close()


SUBMISSIONS = ["submit step --unchecked --wait", "submit --from jobs.jsonl --unchecked --wait"]


@pytest.mark.parametrize("command", ["wait {}", "result {}", *SUBMISSIONS])
@pytest.mark.parametrize(("flags", "status"), [("", 0), ("--within 55", 0), ("--within 45", exit_codes.NO_QUORUM)])
def test_wait_outlasts_an_outage_within_the_users_limits(transport, command, flags, status):
    transport.outage_s = 50
    job = transport.queue.submit("step")
    assert main(f"{command.format(job)} {flags}".split()) == status


@pytest.mark.parametrize("command", SUBMISSIONS)
@pytest.mark.parametrize("flags", ["", "--json"])
def test_submission_is_reported_if_the_wait_fails(transport, capsys, command, flags):
    transport.outage_s = 1_000
    assert main(f"{command} {flags}".split()) == exit_codes.NO_QUORUM
    errors = capsys.readouterr().err
    assert "may still run" in errors
    assert all(job["id"] in errors for job in transport.queue.list()["jobs"])


def test_ctrl_c_counts_each_job_of_a_file_once(transport, capsys, monkeypatch):
    Path("jobs.jsonl").write_text('{"task": "step", "key": "a"}\n{"task": "step"}\n{"task": "step", "key": "a"}\n')
    monkeypatch.setattr(JobQueue, "wait", Mock(side_effect=KeyboardInterrupt))
    assert main(SUBMISSIONS[1].split()) == 130
    last, first = (job["id"] for job in transport.queue.list()["jobs"])
    assert f"2 jobs ({first} to {last}) were submitted and may still run" in capsys.readouterr().err


INTERRUPTED_WAIT = """
import sys
from unittest.mock import Mock
from glassraft import JobQueue, task
from glassraft.cli import main, options

task(name="step")(lambda: None)  # An unknown task would cause a warning before the wait.
JobQueue.cluster_id = Mock(return_value="one")
JobQueue.wait = JobQueue.finishing = Mock(side_effect=KeyboardInterrupt)
options.open_queue = lambda _: JobQueue.embedded()
sys.exit(main())
"""


@pytest.mark.lengthy
@pytest.mark.parametrize("command", ["wait c16j00", SUBMISSIONS[1]])
def test_ctrl_c_exits_with_status_130_if_stderr_is_a_closed_pipe(transport, command, monkeypatch):
    monkeypatch.setenv("PYTHONPATH", str(ROOT))
    monkeypatch.delenv("PYTHONUNBUFFERED", raising=False)
    with open_broken_output("closed") as descriptor:
        process = subprocess.run([sys.executable, "-c", INTERRUPTED_WAIT, *command.split()], stderr=descriptor)
    assert process.returncode == 130


@pytest.mark.parametrize(
    ("flags", "reports_outage_early", "gives_up"),
    [("", False, True), ("--patience 60", False, False), ("--patience 60", True, True)],
)
def test_only_an_explicit_patience_outlasts_refused_connections(flags, reports_outage_early, gives_up):
    arguments = build_parser("stats").parse_args(f"stats --cluster 127.0.0.1:1 {flags}".split())
    with options.open_queue(arguments, reports_outage_early=reports_outage_early) as queue:
        search = LeaderSearch(queue._transport.known_nodes, "Stats", is_write=False, now=0, deadline=15, rng=Random(0))
    search.on_no_response(0, 0, "refused", sent=False, timed_out=False)
    assert search.should_give_up(5) == gives_up
