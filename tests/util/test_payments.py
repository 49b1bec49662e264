"""Tests of the sample tasks' ledger."""

import os
import stat
import sys
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import pytest

from glassraft.util import payments
from glassraft.util.payments import PaymentLedger


def test_concurrent_payments_are_all_counted_and_only_one_idempotent_payment_is_made(tmp_path: Path) -> None:
    with ThreadPoolExecutor(8) as pool:
        list(pool.map(lambda _: PaymentLedger(tmp_path).pay("a"), range(20)))
        have_paid = list(pool.map(lambda _: PaymentLedger(tmp_path).pay_once("b"), range(20)))
    assert sum(have_paid) == 1
    assert [PaymentLedger(tmp_path).count_payments(job) for job in "abc"] == [20, 1, 0]


def test_full_ledger_forgets_whole_jobs_that_were_paid_longest_ago(tmp_path: Path, monkeypatch) -> None:
    monkeypatch.setattr(payments, "MAX_PAYMENTS", 4)
    ledger = PaymentLedger(tmp_path)
    for time, job in enumerate("abbac"):
        ledger.pay(job)
        os.utime(tmp_path / f"{job}.{ledger.count_payments(job)}", (time, time))
    assert sorted(os.listdir(tmp_path)) == ["a.1", "a.2", "c.1"]


@pytest.mark.skipif(sys.platform == "win32", reason="Windows has no modes")
def test_ledger_is_private_and_that_of_another_user_is_rejected(tmp_path: Path, monkeypatch) -> None:
    directory = tmp_path / "payments"
    PaymentLedger(directory).pay("a")
    assert [stat.S_IMODE(path.stat().st_mode) for path in (directory, directory / "a.1")] == [0o700, 0o600]
    monkeypatch.setattr(os, "geteuid", lambda: directory.stat().st_uid + 1)
    with pytest.raises(PermissionError, match="belongs to another user"):
        PaymentLedger(directory).pay("a")
