"""Tests of a worker's log, which they give the responses of a real queue."""

import json
import re
import stat
import sys
import time
from pathlib import Path
from types import SimpleNamespace

import pytest

from glassraft import JobQueue
from glassraft.errors import NoQuorum
from glassraft.jobqueue.commands.records import Completion, Failure, Renewal
from glassraft.jobqueue.ids import format_job_id
from glassraft.narration.node_and_job_wording import parse_job_name
from glassraft.worker import log_file
from glassraft.worker.core import actions, events
from glassraft.worker.log_file import WorkerLog

CLAIM = actions.SendClaim(1, 0, 0.0, False, (), {})


def make_log(path: Path, client=None, max_bytes: int = 1_000_000) -> WorkerLog:
    return WorkerLog(path, "w1", client, max_bytes=max_bytes, keep=1)


def read_messages(path: Path) -> list[str]:
    lines = path.read_text("utf-8").splitlines()
    pattern = r'time=\S+ level=(?:info|warning) kind=\w+ msg=(".*")(?: omitted=\d+)?'
    return [json.loads(re.fullmatch(pattern, line)[1]) for line in lines]


def test_log_has_the_queues_tokens_states_and_rejections_but_no_results_or_errors(tmp_path: Path) -> None:
    path = tmp_path / "worker-1.log"
    log = make_log(path)

    def claim() -> int:
        jobs = queue.take("w1")
        log.record(CLAIM, events.Claimed(jobs))
        return jobs[0]["token"]

    def report(outcome) -> None:
        log.record(actions.SendOutcomes([outcome]), events.Reported(queue._worker_client.report([outcome])))

    def renew(token: int) -> None:
        log.record(actions.SendRenewals([Renewal(job, token)]), events.Renewed(queue.extend("w1", [(job, token)])))

    with JobQueue.embedded() as queue:
        job = queue.submit("mail", "a secret", backoff={"delays": [0]}).id
        old = claim()
        renew(old)
        report(Failure(job, old, "a secret"))
        new = claim()
        renew(old)
        report(Completion(job, old, "a secret"))
        report(Completion(job, new, "a secret"))
    log.record_failure(CLAIM, NoQuorum("no leader"))
    log.close()
    stale = f"token {old} is stale, so w1 has lost the lease"
    assert [re.sub(r"job \w+", "job J", message) for message in read_messages(path)] == [
        f"w1 claims job J (mail) with token {old}, for attempt 1",
        f"w1 reports job J as failed with token {old}, and it will run again",
        f"w1 claims job J (mail) with token {new}, for attempt 2",
        f"the leader rejects w1's renewal of job J: {stale}, and it stops the task",
        f"the leader rejects w1's report of job J as done: {stale}, and the report has no effect",
        f"w1 reports job J as done with token {new}, and its state is now succeeded",
        "w1 cannot claim jobs (NoQuorum)",
        "w1 shuts down",
    ]


def claimed(id: str = "c16j00", task: str = "nap") -> dict[str, object]:
    return {"id": id, "task": task, "token": 9, "attempt": 1}


def test_jobs_have_the_nodes_names_and_a_task_name_cannot_forge_a_line(tmp_path: Path) -> None:
    calls = []
    log = make_log(tmp_path / "log", SimpleNamespace(call=lambda name, **_: calls.append(name) or {"cluster": "12-a"}))
    first, second = (format_job_id(parse_job_name(name, "12-a")) for name in ("2", "7.1"))
    log.record(CLAIM, events.Claimed([claimed(first), claimed(second, 'a"\nb')]))
    log.close()
    messages = read_messages(tmp_path / "log")
    assert [message.partition(" (")[0] for message in messages] == [
        "w1 claims job 2",
        "w1 claims job 7.1",
        "w1 shuts down",
    ]
    assert calls == ["Ping"]


def test_backlog_is_counted_instead_of_listed(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    now = 0.0
    monkeypatch.setattr(log_file, "time", SimpleNamespace(time=time.time, monotonic=lambda: now))
    log = make_log(tmp_path / "log")
    log.record(CLAIM, events.Claimed([claimed()] * 500))
    now = 1.0
    log.record(CLAIM, events.Claimed([claimed()]))
    log.close()
    *listed, last, _ = (tmp_path / "log").read_text("utf-8").splitlines()
    assert len(listed) == log_file.MAX_BURST_LINES
    assert last.endswith(f" omitted={500 - len(listed)}")


def test_log_is_bounded_and_private(tmp_path: Path) -> None:
    log = make_log(tmp_path / "worker-1.log", max_bytes=1_000)
    log.record(CLAIM, events.Claimed([claimed()] * 100))
    log.close()
    assert sorted(path.name for path in tmp_path.iterdir()) == ["worker-1.1.log", "worker-1.log"]
    for path in tmp_path.iterdir():
        assert path.stat().st_size < 1_200
        assert sys.platform == "win32" or stat.S_IMODE(path.stat().st_mode) == 0o600


@pytest.mark.skipif(sys.platform == "win32", reason="creates a symbolic link")
def test_link_is_not_followed_and_causes_one_warning(tmp_path: Path, caplog: pytest.LogCaptureFixture) -> None:
    (tmp_path / "other").write_text("kept")
    (tmp_path / "log").symlink_to(tmp_path / "other")
    log = make_log(tmp_path / "log")
    log.record_start(2)
    log.close()
    assert (tmp_path / "other").read_text() == "kept"
    assert caplog.text.count("this log may be incomplete") == 1
