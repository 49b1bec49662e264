"""Commands that wait for jobs use the user's whole patience, and report what they had submitted before an outage."""

from pathlib import Path
from random import Random

import pytest

from glassraft.cli import exit_codes, main, options
from glassraft.cli.app import build_parser
from glassraft.client.client import JobQueue
from glassraft.embedded.transport import EmbeddedTransport
from glassraft.errors import NoQuorum
from glassraft.rpc.leader_search import LeaderSearch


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
