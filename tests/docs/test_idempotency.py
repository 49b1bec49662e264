"""Tests that run the example of docs/how-to/idempotency.md through lost attempts, stalls, restores and new clusters."""

import re
import shutil
import sqlite3
from contextlib import closing, contextmanager

import pytest

from glassraft import JobQueue, current_job, task, using
from glassraft.attempts.current_job_context import use_as_current_job
from glassraft.tasks.registry import TASKS
from glassraft.testing import ManualClock, drain
from tests.support.examples import read_section, run_examples
from tests.support.scripts import ROOT

PAGE = ROOT / "docs" / "how-to" / "idempotency.md"


class Bank:
    """The page's tasks and their database, which starts without accounts."""

    def __init__(self, directory):
        self.names = run_examples(PAGE, directory)
        self.deposit = self.names["deposit"]
        self.clock = ManualClock()
        self._file = directory / "bank.db"
        self.execute("DELETE FROM accounts")
        self.execute("DELETE FROM totals")

    def execute(self, statement):
        with closing(sqlite3.connect(self._file)) as db, db:
            return db.execute(statement).fetchall()

    def read_balance_and_total(self):
        return self.execute("SELECT (SELECT cents FROM accounts), (SELECT cents FROM totals)")[0]

    @contextmanager
    def open_queue(self, path=None):
        with JobQueue.embedded(path, clock=self.clock) as queue, using(queue):
            yield queue

    def run_retries(self):
        """Let leases and then backoffs end, and return the tasks that ran."""
        for _ in range(2):
            self.clock.move("1h")
        return [job.refresh()["task"] for job in drain(raise_errors=True)]


@pytest.fixture
def bank(tmp_path, tasks_as_before):
    return Bank(tmp_path)


def run_without_reporting(claimed):
    """Run an attempt whose worker is killed before it reports the outcome."""
    with use_as_current_job(claimed):
        TASKS[claimed["task"]].function(*claimed["args"])


def test_attempt_that_is_lost_after_its_commit_causes_one_deposit_and_one_follow_up_job(bank):
    with bank.open_queue() as queue:
        bank.deposit.submit("p1", "ada", 500)
        run_without_reporting(*queue.take("killed"))
        assert bank.run_retries() == ["deposit", "report_total"]
    assert bank.read_balance_and_total() == (500, 500)


@pytest.mark.parametrize("write", ["INSERT ON deposits", "INSERT ON accounts", "UPDATE ON accounts"])
def test_attempt_that_is_interrupted_before_any_write_causes_one_deposit(bank, write):
    bank.execute(f"CREATE TRIGGER interrupt BEFORE {write} BEGIN SELECT raise(ABORT, 'interrupted'); END")
    with bank.open_queue():
        bank.deposit.submit("p1", "ada", 500)
        with pytest.raises(sqlite3.IntegrityError, match="interrupted"):
            drain(raise_errors=True)
        bank.execute("DROP TRIGGER interrupt")
        assert bank.run_retries() == ["deposit", "report_total"]
    assert bank.read_balance_and_total() == (500, 500)


@pytest.mark.parametrize("submitter", ["outbox", "parent job"])
def test_payments_that_are_submitted_again_after_a_restore_are_deposited_once(bank, submitter, tmp_path):
    payments = [f"p{number}" for number in range(5)]

    @task
    def pay_all():
        for payment in payments:
            current_job().submit_on_success(bank.deposit, payment, "ada", 100)

    with bank.open_queue(tmp_path / "backup.db"):
        if submitter == "parent job":
            pay_all.submit()
    for _ in range(2):
        shutil.copyfile(tmp_path / "backup.db", tmp_path / "queue.db")
        with bank.open_queue(tmp_path / "queue.db"):
            if submitter == "outbox":
                for payment in payments:
                    bank.deposit.options(key=payment, unique_for="30d").submit(payment, "ada", 100)
            assert bank.run_retries().count("deposit") == 5
    assert bank.read_balance_and_total() == (500, 500)


def test_new_payments_after_a_restore_are_deposited_and_reported(bank, tmp_path):
    with bank.open_queue(tmp_path / "backup.db"):
        pass
    for day, count in enumerate((5, 2)):
        shutil.copyfile(tmp_path / "backup.db", tmp_path / "queue.db")
        with bank.open_queue(tmp_path / "queue.db"):
            for number in range(count):
                bank.deposit.submit(f"day {day}, p{number}", "ada", 100)
                drain(raise_errors=True)
    assert bank.read_balance_and_total() == (700, 700)


def deposit_and_claim_follow_up_job(bank, queue):
    """Run a first deposit, and return the claim of its follow-up job."""
    bank.deposit.submit("p1", "ada", 100)
    [claimed] = queue.take("worker")
    with use_as_current_job(claimed) as job:
        bank.deposit.function(*claimed["args"])
    queue.complete(claimed["id"], claimed["token"], submit=job._follow_up_jobs)
    [follow_up] = queue.take("worker")
    return follow_up


def test_retry_of_an_older_job_does_not_overwrite_a_newer_total(bank):
    with bank.open_queue() as queue:
        deposit_and_claim_follow_up_job(bank, queue)
        bank.deposit.submit("p2", "ada", 20)
        drain(raise_errors=True)
        assert bank.run_retries() == ["report_total"]
    assert bank.read_balance_and_total() == (120, 120)


def test_stalled_attempt_does_not_overwrite_a_newer_total(bank):
    def stall_before_the_write():
        stalled_job = current_job()
        bank.names["current_job"] = current_job
        bank.deposit.submit("p2", "ada", 20)
        drain(raise_errors=True)
        return stalled_job

    with bank.open_queue() as queue:
        claimed = deposit_and_claim_follow_up_job(bank, queue)
        bank.names["current_job"] = stall_before_the_write
        with pytest.raises(RuntimeError, match="higher token"):
            run_without_reporting(claimed)
        assert bank.read_balance_and_total() == (120, 120)
        assert bank.run_retries() == ["report_total"]
    assert bank.read_balance_and_total() == (120, 120)


def test_report_fails_on_a_new_cluster_until_the_stored_tokens_are_reset(bank, tmp_path):
    with bank.open_queue(tmp_path / "queue.db"):
        bank.deposit.submit("old", "ada", 500)
        drain(raise_errors=True)
    with bank.open_queue():  # A temporary queue's tokens start as low as those of a new cluster.
        bank.deposit.submit("new", "ada", 20)
        _, report = drain()
        assert report.state == "scheduled"
        assert "higher token" in report.refresh()["error"]
        assert bank.read_balance_and_total() == (520, 500)
        [reset] = re.findall(r"`(UPDATE .+?)`", read_section(PAGE.name, "Fencing tokens"))
        bank.execute(reset)
        assert bank.run_retries() == ["report_total"]
    assert bank.read_balance_and_total() == (520, 520)
