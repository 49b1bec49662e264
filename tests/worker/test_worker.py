"""Tests of a worker with real child processes on an in-memory queue: outcomes, leases, cancellation and shutdown."""

import logging
import math
import os
import signal
import sys
import threading
import time
from collections.abc import Callable, Iterator
from contextlib import ExitStack, closing
from pathlib import Path
from queue import SimpleQueue

import pytest

from glassraft.errors import BadArgument
from glassraft.jobqueue import ids
from glassraft.jobqueue.commands import cluster_settings, commands
from glassraft.tasks import registry
from glassraft.tasks.current import NoJob, current_job
from glassraft.worker import LEASE_S, Worker, fetcher
from glassraft.worker.attempts import AbortReason, Attempt
from glassraft.worker.executors.base import InProcessHandle, ProcessSetup
from glassraft.worker.executors.process_slot import ProcessSlot
from glassraft.worker.reporter import Report
from glassraft.worker.signals import STOP_SIGNALS, stop_on_signals
from tests.support import in_memory_queue, sample_tasks
from tests.support.in_memory_queue import MachineQueue, Unreachable
from tests.support.live_cluster import eventually
from tests.support.scripts import start_script
from tests.support.workers import at_work, tasks_of

KNOWN = tasks_of(sample_tasks)

NO_BACKOFF = {"base_ms": 0}

Start = Callable[..., Worker]


@pytest.fixture
def queue() -> Iterator[MachineQueue]:
    with closing(MachineQueue()) as queue:
        yield queue


@pytest.fixture
def start(queue: MachineQueue, monkeypatch: pytest.MonkeyPatch) -> Iterator[Start]:
    """Return a function that starts a worker, which is stopped at teardown."""
    monkeypatch.setattr(fetcher, "TAKE_WAIT_S", 0.2)
    with ExitStack() as until_the_end:

        def start(slots: int = 1, grace_s: float = 10.0, **options: float) -> Worker:
            made = Worker(queue, KNOWN, slots=slots, name="w1", **options)  # type: ignore[arg-type]
            until_the_end.enter_context(at_work(made, grace_s=grace_s))
            return made

        yield start
        queue.outage.clear()


def test_jobs_are_run_and_their_results_kept(queue: MachineQueue, start: Start) -> None:
    jobs = [queue.submit("double", n) for n in (1, 2.5, "ab")] + [queue.submit("named.otherwise")]
    start()
    assert [queue.finished(job)["result"] for job in jobs[:3]] == [2, 5.0, "abab"]
    assert queue.finished(jobs[3])["result"] != os.getpid()


def test_a_worker_holds_no_more_jobs_than_it_has_free_slots(queue: MachineQueue, start: Start) -> None:
    jobs = [queue.submit("slow", 0.05) for _ in range(8)]
    start(slots=2)
    for job in jobs:
        assert queue.finished(job)["state"] == "succeeded"
    assert queue.most_taken <= 2
    spans = sorted((queue.get(job)["history"][1]["ms"], queue.get(job)["finished_ms"]) for job in jobs)
    for n in range(len(spans) - 2):
        assert spans[n + 2][0] >= min(spans[n][1], spans[n + 1][1])


def test_a_job_that_raises_fails_with_its_traceback(
    queue: MachineQueue, start: Start, caplog: pytest.LogCaptureFixture
) -> None:
    caplog.set_level(logging.INFO)
    job = queue.submit("fails", "the message", max_attempts=1)
    start()
    shown = queue.finished(job)
    assert shown["error"] == "ValueError: the message"
    traceback = shown["history"][-1]["traceback"]
    assert "in fails" in traceback
    assert "glassraft" not in traceback.replace(str(Path(sample_tasks.__file__).parents[2]), "")
    eventually(lambda: traceback.rstrip() in caplog.text)  # It is logged only after the queue has recorded it.


def test_a_job_that_fails_is_tried_again(queue: MachineQueue, start: Start) -> None:
    job = queue.submit("fails", max_attempts=3, backoff=NO_BACKOFF)
    start()
    assert queue.finished(job)["attempt"] == 3


def test_a_job_that_ends_its_program_only_fails(queue: MachineQueue, start: Start) -> None:
    job = queue.submit("exits", max_attempts=1)
    start()
    assert queue.finished(job)["error"] == "SystemExit: enough"


def test_a_result_that_is_not_json_fails_with_a_clear_error(queue: MachineQueue, start: Start) -> None:
    job = queue.submit("strange", max_attempts=1)
    start()
    assert queue.finished(job)["error"].startswith("strange returned what cannot be kept: result: not a JSON value")


def test_wrong_arguments_fail_with_a_clear_error(queue: MachineQueue, start: Start) -> None:
    job = queue.submit("double", 1, 2, max_attempts=1)
    start()
    assert "takes 1 positional argument but 2 were given" in queue.finished(job)["error"]


def test_a_crash_takes_no_other_job_down(queue: MachineQueue, start: Start, tmp_path: Path) -> None:
    flag = tmp_path / "go on"
    other = queue.submit("waits_for", str(flag))
    start(slots=2)
    queue.until(other, lambda shown: shown["state"] == "running")
    crash = queue.submit("crashes", max_attempts=2, backoff=NO_BACKOFF)
    assert "the process that ran it died" in queue.finished(crash)["error"]
    flag.touch()
    assert queue.finished(other)["attempt"] == 1
    assert queue.finished(queue.submit("double", 4))["result"] == 8


def test_a_job_that_runs_too_long_is_ended(queue: MachineQueue, start: Start) -> None:
    job = queue.submit("slow", 60, timeout_ms=1_000, max_attempts=1)
    start()
    assert queue.finished(job)["error"] == "timed out: it ran longer than 1 s"
    assert queue.finished(queue.submit("double", 4))["result"] == 8


def test_the_time_that_a_process_takes_to_start_is_not_its_job_s() -> None:
    """Imports may take longer than the job's timeout, and the job would then die without ever starting."""
    attempt = Attempt({"id": "c16j00", "token": 5, "timeout_ms": 1_000}, 10.0, 30.0)
    assert attempt.timeout_at == math.inf
    attempt.start(InProcessHandle(), 15.0)
    assert attempt.timeout_at == 16.0


def test_a_process_outlives_a_job_that_was_ended_before_it_began(
    queue: MachineQueue, monkeypatch: pytest.MonkeyPatch
) -> None:
    job = {"id": "c16j00", "token": 5, "timeout_ms": None}
    attempt = Attempt(job, 10.0, 30.0)
    attempt.abort(AbortReason.LEASE_LOST, 11.0)
    worker = Worker(queue, KNOWN, slots=1, name="w1")
    monkeypatch.setattr(worker, "ended", lambda *_: None)
    monkeypatch.setattr(ProcessSlot, "close", lambda _: pytest.fail("nobody ended it"))
    worker._runner._run_in_slot(ProcessSlot(ProcessSetup(())), attempt)  # type: ignore[attr-defined]


def nobody_writes(pipe: int) -> bool:
    try:
        return os.read(pipe, 1) == b""
    except BlockingIOError:
        return False


@pytest.mark.thorough
@pytest.mark.skipif(sys.platform == "win32", reason="there are no process groups")
@pytest.mark.parametrize(("crashes", "error"), [(False, "timed out"), (True, "the process that ran it died")], ids=str)
def test_what_a_job_started_ends_with_it(
    queue: MachineQueue, start: Start, tmp_path: Path, crashes: bool, error: str
) -> None:
    """Otherwise the subprocess would keep running alongside the next attempt."""
    pipe = tmp_path / "pipe"
    os.mkfifo(pipe)
    job = queue.submit("starts_another", str(pipe), crashes, timeout_ms=3_000, max_attempts=1)
    held = os.open(pipe, os.O_RDONLY | os.O_NONBLOCK)
    try:
        start()
        assert error in queue.finished(job)["error"]
        assert eventually(lambda: nobody_writes(held)), "what it started keeps the other side open"
    finally:
        os.close(held)


@pytest.mark.thorough
def test_leases_are_kept_while_jobs_run(queue: MachineQueue, start: Start, tmp_path: Path) -> None:
    flag = tmp_path / "go on"
    job = queue.submit("waits_for", str(flag))
    start(lease_s=1.0)
    first = queue.until(job, lambda shown: shown["state"] == "running")["lease_until_ms"]
    queue.until(job, lambda shown: shown["lease_until_ms"] > first + 1_000)  # Beyond the original lease.
    assert queue.extends >= 4
    flag.touch()
    assert queue.finished(job)["attempt"] == 1


@pytest.mark.thorough
def test_a_job_s_own_lease_is_kept_however_long_the_worker_s_is(
    queue: MachineQueue, start: Start, tmp_path: Path
) -> None:
    flag = tmp_path / "go on"
    job = queue.submit("waits_for", str(flag), lease_ms=1_000)
    start(lease_s=3_600.0)
    first = queue.until(job, lambda shown: shown["state"] == "running")["lease_until_ms"]
    queue.until(job, lambda shown: shown["lease_until_ms"] > first + 1_000)
    flag.touch()
    assert queue.finished(job)["attempt"] == 1


def test_an_attempt_that_outlasts_its_limit_was_said_to_be_started() -> None:
    """Otherwise an attempt that cannot be stopped before its lease expires would not count as a failure."""
    job = {"id": "c16j00", "token": 5, "timeout_ms": 1_000}
    attempt = Attempt(job, 10.0, 30.0)
    attempt.start(InProcessHandle(), 12.0)
    assert (attempt.renew_at, attempt.timeout_at) == (12.5, 13.0)


def test_a_job_whose_lease_is_lost_is_ended(queue: MachineQueue, start: Start, tmp_path: Path) -> None:
    flag = tmp_path / "go on"
    job = queue.submit("waits_for", str(flag), max_attempts=1)
    start(lease_s=1.0)
    queue.until(job, lambda shown: shown["history"][-1]["event"] == "taken")
    queue.fail(job, queue.get(job)["token"], "given up elsewhere", "")
    assert queue.finished(queue.submit("double", 4))["result"] == 8  # The slot is free again.


def test_a_job_can_read_that_it_is_to_stop(queue: MachineQueue, start: Start, tmp_path: Path) -> None:
    flag = tmp_path / "begun"
    job = queue.submit("stops_when_told", str(flag))
    start(lease_s=3.0)
    queue.until(job, lambda shown: flag.exists())
    queue.command("Cancel", commands.check_cancel([job]))
    shown = queue.finished(job)
    assert (shown["state"], shown["result"]) == ("succeeded", f"stopped {job}")
    again = queue.submit("stops_when_told", str(tmp_path / "again"))  # Runs in the same process.
    queue.until(again, lambda shown: (tmp_path / "again").exists())
    assert queue.get(again)["state"] == "running"
    queue.command("Cancel", commands.check_cancel([again]))
    queue.finished(again)


def test_a_cancelled_job_that_raises_is_cancelled(queue: MachineQueue, start: Start, tmp_path: Path) -> None:
    job = queue.submit("slow", 60, timeout_ms=1_000)
    start(lease_s=3.0)
    queue.until(job, lambda shown: shown["state"] == "running")
    queue.command("Cancel", commands.check_cancel([job]))
    assert queue.finished(job)["state"] == "cancelled"


@pytest.mark.thorough
def test_a_job_that_does_not_listen_is_ended_soon_after_its_lease(
    queue: MachineQueue, start: Start, monkeypatch: pytest.MonkeyPatch
) -> None:
    """The worker must not wait for the next regular Extend, which would take twenty minutes here."""
    monkeypatch.setattr(in_memory_queue, "PACE", 1.0)
    queue.command("SetCluster", cluster_settings.check_set_cluster({"cancel_grace_ms": 2_000}))
    job = queue.submit("slow", 60)
    start(lease_s=3_600.0)
    queue.until(job, lambda shown: shown["state"] == "running")
    queue.command("Cancel", commands.check_cancel([job]))
    assert queue.finished(job)["state"] == "cancelled"
    assert queue.finished(queue.submit("double", 4))["result"] == 8  # The only slot is free again.


def test_a_job_hands_on_when_it_succeeds(queue: MachineQueue, start: Start) -> None:
    failing = queue.submit("hands_on", -5, max_attempts=1)
    job = queue.submit("hands_on", 4)
    start()
    assert queue.finished(job)["result"] == 4
    assert queue.finished(failing)["state"] == "dead"
    with queue.lock:
        [handed_on] = queue.reader.list(task="double")["jobs"]
    assert queue.finished(handed_on["id"])["result"] == 10


def test_a_job_fails_at_once_that_hands_on_to_what_comes_after_a_job_that_is_gone(
    queue: MachineQueue, start: Start
) -> None:
    """If this were treated as a lost lease, the job would rerun after every lease expiry."""
    gone = ids.to_text(ids.make_id(9_999, 0))
    job = queue.submit("hands_on_to_nobody", gone, max_attempts=1)
    start()
    shown = queue.finished(job, timeout_s=LEASE_S / 2)
    assert shown["state"] == "dead"
    assert shown["error"].endswith(f"there is no job {gone} that it could come after")


def test_only_a_job_has_a_current_job() -> None:
    with pytest.raises(NoJob, match="was called, not submitted"):
        current_job()


def test_an_outage_is_ridden_out(queue: MachineQueue, start: Start, tmp_path: Path) -> None:
    flag = tmp_path / "go on"
    job = queue.submit("waits_for", str(flag))
    later = queue.submit("double", 4)
    start()
    queue.until(job, lambda shown: Path(str(flag) + ".begun").exists())
    queue.outage.set()
    flag.touch()
    eventually(lambda: queue.refused.count("Complete") >= 2)
    queue.outage.clear()
    assert queue.finished(job)["attempt"] == 1
    assert queue.finished(later)["result"] == 8


def test_an_unknown_task_is_given_back_with_the_reason(queue: MachineQueue, start: Start) -> None:
    job = queue.submit("unheard of")
    start()
    shown = queue.until(job, lambda shown: shown["state"] == "scheduled")
    assert shown["failures"] == 0
    assert shown["error"] == "worker w1 knows no task 'unheard of'"
    assert shown["at_ms"] - shown["history"][-1]["ms"] == 1_000


def test_an_unknown_task_is_given_back_for_longer_each_time(
    queue: MachineQueue, monkeypatch: pytest.MonkeyPatch
) -> None:
    reports: list[Report] = []
    ignorant = Worker(queue, {}, slots=1, name="w1")
    monkeypatch.setattr(ignorant._reporter, "report", reports.append)
    for releases in (0, 1, 2, 8, 9, 900):
        job = {"id": "c16j00", "token": 5, "task": "unheard of", "timeout_ms": None}
        job |= {"queue": "q", "releases": releases}
        ignorant._start_attempt(Attempt(job, 0.0, 1.0))
    assert [report.arguments[0] for report in reports] == [1, 2, 4, 256, 300, 300]


def test_a_job_that_still_runs_after_a_second_is_said_to_be_started(
    queue: MachineQueue, start: Start, tmp_path: Path
) -> None:
    """The next Extend is due after a third of the lease. A job that finishes within a second needs none."""
    flag = tmp_path / "go on"
    start(lease_s=3_600.0)
    assert queue.finished(queue.submit("double", 4))["result"] == 8
    assert queue.extends == 0
    job = queue.submit("waits_for", str(flag))
    queue.until(job, lambda shown: queue.extends == 1)
    time.sleep(0.5)
    flag.touch()
    assert queue.finished(job)["attempt"] == 1
    assert queue.extends == 1


@pytest.mark.skipif(sys.platform == "win32", reason="Windows has no SIGTERM to raise")
def test_the_first_signal_lets_jobs_finish_and_the_second_ends_them(queue: MachineQueue) -> None:
    before = [signal.getsignal(number) for number in STOP_SIGNALS]
    told = Worker(queue, KNOWN, slots=1, name="w1")
    with stop_on_signals(told.on_signal):
        signal.raise_signal(signal.SIGTERM)
        assert told._stopping.wait(10)
        assert not told._stopping_now.is_set()
        signal.raise_signal(signal.SIGINT)
        assert told._stopping_now.wait(10)
    assert [signal.getsignal(number) for number in STOP_SIGNALS] == before


@pytest.fixture
def hangup() -> Iterator[signal.Signals]:
    """Return SIGHUP with its default handler installed, even if the tests run under nohup."""
    usual = signal.signal(signal.SIGHUP, signal.SIG_DFL)
    yield signal.SIGHUP
    signal.signal(signal.SIGHUP, usual)


@pytest.mark.skipif(sys.platform == "win32", reason="Windows has no SIGHUP")
def test_a_closed_terminal_lets_jobs_finish(queue: MachineQueue, hangup: signal.Signals) -> None:
    """Closing a terminal sends SIGHUP twice: once from the shell and once from the kernel."""
    told: SimpleQueue[str] = SimpleQueue()
    with stop_on_signals(lambda: told.put("stop")):
        assert callable(signal.getsignal(hangup))
        signal.raise_signal(hangup)
        assert told.get(timeout=10) == "stop"
        signal.raise_signal(hangup)
        signal.raise_signal(signal.SIGTERM)
        assert told.get(timeout=10) == "stop"
    assert told.empty()
    assert signal.getsignal(hangup) is signal.SIG_DFL


@pytest.mark.skipif(sys.platform == "win32", reason="Windows has no SIGHUP")
def test_a_worker_under_nohup_goes_on_without_its_terminal(hangup: signal.Signals) -> None:
    signal.signal(hangup, signal.SIG_IGN)
    with stop_on_signals(lambda: None):
        assert signal.getsignal(hangup) is signal.SIG_IGN


@pytest.mark.skipif(sys.platform == "win32", reason="Windows has no SIGINT to send")
def test_a_worker_of_a_program_s_own_stops_with_its_first_signal(tmp_path: Path) -> None:
    """The script ends with `Worker(queue).run()` and installs no signal handlers itself."""
    go_on = tmp_path / "go on"
    program = start_script(
        "import logging, pathlib, time\n"
        "from glassraft import JobQueue, Worker, task\n"
        "logging.basicConfig(level=logging.INFO)\n"
        "@task\n"
        "def waits():\n"
        "    print('waits', flush=True)\n"
        f"    while not pathlib.Path({str(go_on)!r}).exists():\n"
        "        time.sleep(0.01)\n"
        "    return 'done'\n"
        "with JobQueue.embedded() as queue:\n"
        "    job = queue.submit(waits)\n"
        "    Worker(queue).run()\n"
        "    print(job.result(0))\n",
        tmp_path,
    )
    assert program.stdout is not None
    assert program.stderr is not None
    assert program.stdout.readline() == "waits\n"
    program.send_signal(signal.SIGINT)
    assert any("takes no more jobs; what runs (1 now) may go on for 25 s" in line for line in program.stderr)
    go_on.touch()
    out, said = program.communicate(timeout=30)
    assert (program.returncode, out) == (0, "done\n"), said


def test_stopping_lets_jobs_finish_and_takes_no_more(queue: MachineQueue, start: Start, tmp_path: Path) -> None:
    flag = tmp_path / "go on"
    job = queue.submit("waits_for", str(flag))
    stopping = start()
    queue.until(job, lambda shown: Path(str(flag) + ".begun").exists())
    more = queue.submit("double", 1)
    stopping.stop()
    flag.touch()
    assert queue.finished(job)["result"] == "seen"
    eventually(lambda: all(thread.name != stopping.name for thread in threading.enumerate()))
    assert queue.get(more)["state"] == "ready"


def test_stopping_gives_back_what_outlasts_the_grace(queue: MachineQueue, start: Start) -> None:
    job = queue.submit("slow", 60)
    stopping = start(grace_s=0.3)
    queue.until(job, lambda shown: shown["state"] == "running")
    stopping.stop()
    shown = queue.until(job, lambda shown: shown["state"] == "ready")
    assert (shown["failures"], shown["history"][-1]["event"]) == (0, "released")


def test_stopping_at_once_gives_everything_back(queue: MachineQueue, start: Start) -> None:
    jobs = [queue.submit("slow", 60) for _ in range(2)]
    stopping = start(slots=2, grace_s=60.0)
    for job in jobs:
        queue.until(job, lambda shown: shown["state"] == "running")
    stopping.stop_now()
    for job in jobs:
        assert queue.until(job, lambda shown: shown["state"] == "ready")["failures"] == 0


def test_a_worker_s_settings_are_checked(queue: MachineQueue) -> None:
    with pytest.raises(BadArgument, match="slots"):
        Worker(queue, KNOWN, slots=-1)
    with pytest.raises(BadArgument, match="queue must be"):
        Worker(queue, KNOWN, queues=["a", ""])


def test_a_worker_serves_the_queues_that_its_tasks_name(queue: MachineQueue) -> None:
    mails = registry.Task("mails", sample_tasks.double.function, {"queue": "mail"})
    assert Worker(queue, KNOWN).queues == ["default"]
    assert Worker(queue, {**KNOWN, "mails": mails}).queues == ["default", "mail"]
    assert Worker(queue, {**KNOWN, "mails": mails}, queues=["other"]).queues == ["other"]


def test_a_task_stays_a_function() -> None:
    assert sample_tasks.double(4) == 8
    assert registry.TASKS["double"].call == "double(value: Any) -> Any"
    assert registry.TASKS["double"].summary == "Twice the value."


def test_a_call_is_checked_against_the_signature() -> None:
    registry.TASKS["double"].check_call([1], {})
    with pytest.raises(BadArgument, match=r"too many positional arguments; it is called double\("):
        registry.TASKS["double"].check_call([1, 2], {})


def test_a_last_attempt_is_told_of_before_it_begins(queue: MachineQueue, start: Start) -> None:
    """This ensures that a job with `max_attempts=1` never runs twice, whatever happens to its worker."""
    start()
    queue.finished(queue.submit("double", 1))
    assert queue.extends == 0
    queue.finished(queue.submit("double", 1, max_attempts=1))
    assert queue.extends == 1


def test_a_last_attempt_does_not_begin_where_nobody_can_be_told(
    queue: MachineQueue, start: Start, monkeypatch: pytest.MonkeyPatch
) -> None:
    extend = queue.extend

    def fails_once(*_: object, **__: object) -> None:
        monkeypatch.setattr(queue, "extend", extend)
        raise Unreachable("no leader")

    monkeypatch.setattr(queue, "extend", fails_once)
    job = queue.submit("double", 1, max_attempts=1)
    start()
    shown = queue.finished(job)
    assert (shown["state"], shown["attempt"]) == ("succeeded", 2)
    assert [row["event"] for row in shown["history"]][1:3] == ["taken", "released"]


def test_a_worker_s_queues_are_names(queue: MachineQueue) -> None:
    assert Worker(queue, queues="mail").queues == ["mail"]
    with pytest.raises(BadArgument, match="one queue at least"):
        Worker(queue, queues=[])
    with pytest.raises(BadArgument, match=r"Worker\(JobQueue\('config\.json'\)\)"):
        Worker("config.json")  # type: ignore[arg-type]
