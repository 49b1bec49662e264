"""Tests that follow the manual's recipes through the faults that they are for, and count the effects.

Most of these recipes are prose. A test takes a step only if the page names it, so that removing the step from the page
gives a wrong count. test_idempotency.py has that page's example, and tests/django/project/recovery_cases.py Django's.
"""

import json
import re
import shlex
import sqlite3
import textwrap
import uuid
from contextlib import closing, nullcontext
from functools import partial
from pathlib import Path
from unittest.mock import Mock

import pytest

import jobs
from glassraft import CurrentJob, Fault, GiveUp, JobQueue, Snooze, chain, current_job, group, task
from glassraft.attempts.current_job_context import use_as_current_job
from glassraft.cli import main, options
from glassraft.testing import ManualClock, drain, isolated_queue
from tests.package.manual_page import ManualPage
from tests.support.examples import read_section


@pytest.fixture
def clock():
    return ManualClock()


@pytest.fixture(autouse=True)
def queue(clock, tmp_path, monkeypatch, tasks_as_before):
    monkeypatch.chdir(tmp_path)
    monkeypatch.setattr(JobQueue, "cluster_id", Mock(return_value="one"))
    with isolated_queue(clock) as queue:
        yield queue


@pytest.fixture
def run(capsys, monkeypatch):
    """Return a function that runs a command line on a queue, with the shell's `>` and `$(cat FILE)`."""

    def run(queue, command):
        monkeypatch.setattr(options, "open_queue", lambda _: nullcontext(queue))
        command, _, target = command.removeprefix("glassraft ").partition(" > ")
        status = main(shlex.split(re.sub(r"\$\(cat (.+?)\)", lambda match: Path(match[1]).read_text(), command)))
        output = capsys.readouterr().out
        if target:
            Path(target).write_text(output, encoding="utf-8")
        return status

    return run


@pytest.fixture
def effects():
    return []


@pytest.fixture
def record(queue, effects):
    """A task that appends its argument to `effects`, and returns it."""

    @task
    def record(value):
        effects.append(value)
        return value

    return record


# Command line


def test_file_is_submitted_once_if_the_interrupted_wait_is_repeated(queue, run, record, effects, monkeypatch):
    Path("jobs.jsonl").write_text("".join(f'{{"task": "record", "args": [{number}]}}\n' for number in range(20)))
    has_two_commands = "glassraft wait" in read_section("bulk-operations.md", "Resume an interrupted submission")
    commands = ["glassraft submit --from jobs.jsonl --wait"]
    if has_two_commands:
        commands = ManualPage("bulk-operations.md").block("glassraft wait")
    with monkeypatch.context() as patched:
        patched.setattr(JobQueue, "finishing", Mock(side_effect=KeyboardInterrupt))
        assert [run(queue, command) for command in commands][-1] == 130
    drain()
    status = run(queue, f"{commands[-1]} --within 0")
    drain()
    assert (effects, status) == (list(range(20)), 0)


def test_imported_export_runs_only_the_unfinished_jobs(queue, run, record, effects):
    paid = record.submit("paid")
    record.submit("cancelled").cancel()
    drain()
    unpaid = record.submit("unpaid")
    record.options(after=[paid, unpaid]).submit("last")
    assert run(queue, "glassraft export --full > export.jsonl") == 0

    recipe = read_section("backup.md", "Export jobs from a node's files")
    exported = [json.loads(line) for line in Path("export.jsonl").read_text("utf-8").splitlines()]
    if "remove that ID from its `after`" in recipe:
        for job in exported:
            job["after"] = [id for id in job.get("after", ()) if id != paid]
    Path("export.jsonl").write_text("\n".join(map(json.dumps, exported)), encoding="utf-8")

    with JobQueue.embedded() as new_queue:
        command = re.search("`(submit --from FILE.*?)`", recipe)[1].replace("FILE", "export.jsonl")
        assert run(new_queue, f"glassraft {command}") == 0
        drain(new_queue)
    assert effects == ["paid", "unpaid", "last"]


def test_own_task_file_runs_next_to_the_sample_tasks(queue, run):
    source = "from glassraft import task\n"
    if "Copy this file" in jobs.__doc__:
        source = Path(jobs.__file__).read_text("utf-8")
    Path("own_tasks.py").write_text(f"{source}\n@task\ndef answer(): return 42\n", encoding="utf-8")
    for call in ("answer", "primes 1 10"):
        run(queue, f"glassraft submit {call} --tasks own_tasks.py")
    assert [job.result() for job in drain()] == [42, 4]


# Keys


def test_outbox_runs_each_row_once_despite_repeated_submissions_and_reused_row_numbers(clock, record, effects):
    recipe = read_section("deduplication.md", "Submit from a database transaction (outbox)")
    key_column = "uuid" if "with its UUID as the `key`" in recipe else "rowid"
    with closing(sqlite3.connect(":memory:")) as db:
        db.execute("CREATE TABLE outbox (uuid TEXT, invoice INTEGER)")
        for invoices in (range(5), range(5, 10)):
            db.executemany("INSERT INTO outbox VALUES (?, ?)", [(uuid.uuid4().hex, each) for each in invoices])
            for _ in range(2):  # The program crashes before it notes that the rows are submitted.
                for key, invoice in db.execute(f"SELECT {key_column}, invoice FROM outbox"):
                    record.options(key=str(key), unique_for="30d").submit(invoice)
                drain()
            clock.move("7d")
            db.execute("DELETE FROM outbox")
    assert effects == list(range(10))


def test_correction_of_a_job_that_waits_for_a_retry_runs_once(queue, clock, effects):
    @task(unique_for="30d", on_conflict="replace")
    def send_invoice(address):
        if "@" not in address:
            raise ConnectionError(address)
        effects.append(address)

    job = send_invoice.options(key="invoice 17").submit("ada")
    drain()
    job.cancel()
    if "cancel and purge" in read_section("deduplication.md", "Handle a conflict"):
        queue.purge(job)
    send_invoice.options(key="invoice 17").submit("ada@example.org")
    clock.move("1d")
    drain()
    assert effects == ["ada@example.org"]


def test_chain_that_is_submitted_twice_runs_each_step_once(record, effects):
    recipe = read_section("deduplication.md", "Keys in workflows")
    first, second = (record.options(key=f"step {step}", unique_for="1d") for step in (1, 2))
    if "Each step of a chain needs its own key and `unique_for`" not in recipe:
        second = record
    for _ in range(2):
        chain(first.spec(1), second.spec(2))
        drain()
    assert effects == [1, 2]


# Workflows


def test_continued_batches_have_each_job_and_their_last_step_once(queue, record, effects):
    recipe = read_section("workflows.md", "Collect jobs in a batch")

    @task
    def total():
        effects.append(f"total {sum(current_job().results().values())}")

    def choose_options(batch, position):
        job_options = {"unique_for": "7d"} if "`unique_for`" in recipe else {}
        for key in re.findall(r'`f"(.+?)"`', recipe):
            job_options["key"] = key.format(batch=batch, position=position)
        return job_options

    def fill_batch(day, is_interrupted=False):
        with queue.batch(day) as batch:
            for number in range(1, 5):
                if is_interrupted and number == 3:
                    raise ConnectionError
                batch.submit(record.options(**choose_options(batch, number)), number)
            total.options(after=[batch], **choose_options(batch, 5)).submit()

    for day in ("Monday", "Tuesday"):
        with pytest.raises(ConnectionError):
            fill_batch(day, is_interrupted=True)
        drain()
        fill_batch(day)
        with pytest.raises(Fault) as raised:
            fill_batch(day)
        assert raised.value.name == "batch_closed"
        drain()
    assert effects == [1, 2, 3, 4, "total 10"] * 2


def test_last_step_with_an_error_callback_does_its_work_after_a_retry(queue, record, effects):
    gives_up = "raise `GiveUp`" in read_section("celery-and-rq.md", "Workflows and signals")

    @task(max_attempts=1)
    def fail_once():
        if current_job().attempt == 1:
            raise ConnectionError
        return 3

    @task(on_dependency="run")
    def total():
        results = current_job().results()
        if len(results) == 2:
            effects.append(f"total {sum(results.values())}")
            return
        effects.append("error callback")
        if gives_up:
            raise GiveUp("a result is missing")

    group(record.spec(4), fail_once.spec(), then=total.spec())
    drain()
    queue.retry_where(state="dead").wait(30)
    drain()
    assert effects == [4, "error callback", "total 7"]


# Attempts


@pytest.mark.parametrize("fails_once", [False, True])
def test_task_with_a_checkpoint_submits_one_follow_up_job_per_row(clock, record, effects, fails_once, monkeypatch):
    page = ManualPage("workers.md")
    [snippet] = re.findall(r"^ {4}if current_job\(\).*\n(?: {8}.*\n)+", page.path.read_text("utf-8"), re.MULTILINE)
    recipe = read_section("workers.md", "Graceful shutdown").partition("raise Snooze(0)")[2]
    checkpoints = [0]

    @task
    def import_rows(count):
        job = current_job()
        submit = job.submit if "with `current_job().submit`" in recipe else job.submit_on_success
        for row in range(checkpoints[-1], count):
            monkeypatch.setattr(CurrentJob, "worker_is_stopping", Mock(return_value=(job.attempt, row) == (1, 4)))
            save_checkpoint = partial(checkpoints.append, row)
            exec(
                textwrap.dedent(snippet),
                {"current_job": current_job, "Snooze": Snooze, "save_checkpoint": save_checkpoint},
            )
            if fails_once and (job.attempt, row) == (2, 7):
                raise ConnectionError
            submit(record.options(key=f"{job.id} {row}", unique_for="1d") if "`unique_for`" in recipe else record, row)

    import_rows.submit(10)
    drain()
    clock.move("1h")
    drain()
    assert (checkpoints, effects) == ([0, 4], list(range(10)))


def test_stalled_attempt_does_not_truncate_the_file_of_a_result(queue, clock):
    attributes = re.findall(
        r"`current_job\(\)\.(\w+)`", read_section("submit-jobs.md", "Serialization and size limits")
    )

    def choose_file():
        return Path("-".join(str(getattr(current_job(), each)) for each in attributes))

    @task
    def export_report():
        choose_file().write_bytes(b"x" * 1_000)
        return str(choose_file())

    job = export_report.submit()
    [stalled] = queue.take("stalled worker")
    for _ in range(2):  # The lease ends, and then the backoff.
        clock.move("1h")
    drain()
    with use_as_current_job(stalled):
        choose_file().write_bytes(b"x")  # The attempt resumes, and is killed after its first write.
    assert len(Path(job.result(0)).read_bytes()) == 1_000
