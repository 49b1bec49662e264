"""The ledger of the sample tasks that pay: the outside world, in which a job that runs twice has two effects.

Each payment is an empty file, named after its job and its number. Creating a file that must not exist is atomic, so
processes need no lock. A worker that is paused while it held one would block all the others.
"""

import os
import sys
from collections import defaultdict
from contextlib import suppress
from itertools import count
from pathlib import Path
from typing import Final

from glassraft.util.private_files import DIRECTORY_MODE, private_opener
from glassraft.util.state_directory import find_state_directory

MAX_PAYMENTS: Final = 1_000
"""Number of payments above which the ledger forgets the jobs that were paid longest ago."""


class PaymentLedger:
    """The payments that this user's jobs have made on this host. Methods raise `OSError` if it cannot be written."""

    def __init__(self, directory: Path | None = None) -> None:
        self._directory = directory or find_state_directory() / "payments"

    def pay(self, job: str) -> None:
        """Record a payment, even if the job has made one before."""
        for number in count(1):
            if self._record(job, number):
                return

    def pay_once(self, job: str) -> bool:
        """Record a payment unless the job has made one, and return whether this call has paid."""
        return self._record(job, 1)

    def count_payments(self, job: str) -> int:
        return next(number for number in count() if not self._path(job, number + 1).exists())

    def _path(self, job: str, number: int) -> Path:
        return self._directory / f"{job}.{number}"

    def _record(self, job: str, number: int) -> bool:
        self._directory.mkdir(DIRECTORY_MODE, parents=True, exist_ok=True)
        if sys.platform != "win32" and self._directory.lstat().st_uid != os.geteuid():
            raise PermissionError(f"the ledger {self._directory} belongs to another user: set HOME to your own")
        try:
            open(self._path(job, number), "xb", opener=private_opener).close()
        except FileExistsError:
            return False
        self._forget_oldest_jobs(except_job=job)
        return True

    def _forget_oldest_jobs(self, except_job: str) -> None:
        names = os.listdir(self._directory)
        excess = len(names) - MAX_PAYMENTS
        if excess <= 0:
            return
        payments_by_job: dict[str, list[tuple[int, Path]]] = defaultdict(list)
        for path in (self._directory / name for name in names):
            with suppress(OSError):  # Another process has deleted it.
                payments_by_job[path.stem].append((path.stat().st_mtime_ns, path))
        payments_by_job.pop(except_job, None)
        for payments in sorted(payments_by_job.values(), key=max):
            if excess <= 0:
                return
            excess -= len(payments)
            for _, path in payments:
                with suppress(OSError):
                    path.unlink()
