"""The journal that lets an interrupted `submit --from` resume without losing or duplicating jobs.

The journal is stored next to the job file until all jobs are submitted. One command is in flight at a time, and
is recorded with its session and sequence number before it is sent. After an interruption, it is resent with the
same session and number, so the nodes deduplicate it as long as the session has not expired.
"""

import hashlib
import json
import sqlite3
import time
from collections.abc import Sequence
from pathlib import Path
from typing import Final, NamedTuple

from glassraft.client.client import JobQueue
from glassraft.client.session import Session
from glassraft.errors import BadArgument, NoQuorum
from glassraft.rpc.faults import Fault
from glassraft.rpc.leader_search import SILENT_ON_EARLIER

SESSION_TTL_S: Final = 6 * 3_600
"""Seconds for which the nodes can deduplicate a resent command. Kept short because sessions are limited."""
SURE_S: Final = SESSION_TTL_S - 600

ENDING: Final = ".submitting"

_TABLE: Final = """CREATE TABLE IF NOT EXISTS commands (
    n INTEGER PRIMARY KEY, session TEXT, number INTEGER, sent_s REAL, jobs INTEGER, digest TEXT, text TEXT, ids TEXT)"""
"""The journal's schema, with one row per command. Row 0 represents the skipped jobs.

`digest` covers the cluster and all jobs so far. `text` is the request, kept until the response `ids` arrives.
"""


class UnderWay(NamedTuple):
    """A command that was sent and whose response has not arrived."""

    n: int
    session: str
    number: int
    sent_s: float
    jobs: int
    text: str


class Journal:
    """The submission record for one job file and cluster. Held in memory if its file is unwritable or locked."""

    def __init__(self, path: Path, cluster: str) -> None:
        self.path = path
        self.lasts = True
        try:
            path.touch(mode=0o600)  # the journal contains the jobs' arguments
            self._open(path)
        except (OSError, sqlite3.Error):
            self.lasts = False
            self._open(":memory:")
        self._cluster = cluster.encode()
        self._digest = hashlib.sha256(self._cluster)
        self._session = Session(SESSION_TTL_S).id
        self._number = 0
        self.held = 0
        """The number of jobs in this run whose key was already held by an existing job."""

    def _open(self, path: Path | str) -> None:
        self._rows = sqlite3.connect(path, timeout=0, isolation_level=None)
        try:
            # the lock is held until the connection closes
            self._rows.execute("PRAGMA locking_mode=EXCLUSIVE")
            self._rows.execute("BEGIN EXCLUSIVE")
            self._rows.execute(_TABLE)
            self._rows.execute("COMMIT")
        except sqlite3.Error:
            self._rows.close()
            raise

    def close(self) -> None:
        """Close the journal, and delete its file if it is empty."""
        (rows,) = self._rows.execute("SELECT count(*) FROM commands").fetchone()
        self._rows.close()
        if self.lasts and not rows:
            self.path.unlink(missing_ok=True)

    def forget(self) -> None:
        """Delete all rows once every job is submitted. Another process may open the file before it is removed."""
        self._rows.execute("DELETE FROM commands")

    @property
    def submitted(self) -> int:
        """The number of jobs that are known to be submitted, including skipped ones."""
        (count,) = self._rows.execute("SELECT total(jobs) FROM commands WHERE ids IS NOT NULL").fetchone()
        return int(count)

    @property
    def ids(self) -> list[str]:
        """The IDs of the submitted jobs, in file order."""
        rows = self._rows.execute("SELECT ids FROM commands WHERE ids IS NOT NULL ORDER BY n")
        return [id for (ids,) in rows for id in json.loads(ids)]

    @property
    def under_way(self) -> UnderWay | None:
        """The last command sent, if its response never arrived."""
        columns = "n, session, number, sent_s, jobs, text"
        row = self._rows.execute(f"SELECT {columns} FROM commands WHERE ids IS NULL").fetchone()
        return row and UnderWay(*row)

    def go_on(self, queue: JobQueue, jobs: Sequence[str], skip: int | None) -> None:
        """Resume an earlier submission, resolving any command in flight, or start after the first `skip` jobs.

        Unless `skip` is given, raise `BadArgument` if the jobs differ from the recorded ones or the last
        command's outcome cannot be determined any more. Errors of `JobQueue.submit_many` propagate.
        """
        (skipped,) = self._rows.execute("SELECT total(jobs) FROM commands WHERE n = 0").fetchone()
        try:
            if skip is None or skip == skipped:
                self._settle(queue, jobs)
                if self.submitted:
                    return
        except BadArgument:
            if skip is None:
                raise
        self._rows.execute("DELETE FROM commands")
        self._digest = hashlib.sha256(self._cluster)
        if skip:
            self._write(0, 0, jobs[:skip], None, ids="[]")

    def _settle(self, queue: JobQueue, jobs: Sequence[str]) -> None:
        """Check that `jobs` match the journal, then resend the command in flight, if any."""
        last = self._rows.execute("SELECT digest FROM commands ORDER BY n DESC LIMIT 1").fetchone()
        command = self.under_way
        known = jobs[: self.submitted + (command.jobs if command else 0)]
        if last and last[0] != self._digest_with(known):
            raise BadArgument(
                f"these are not the jobs, options or cluster with which this file was begun: {self.told()}; "
                f"without {self.path} it begins anew"
            )
        if command is None:
            return
        too_late = f"it was too long ago to ask whether all is in: {self.told()}"
        if abs(time.time() - command.sent_s) > SURE_S:
            raise BadArgument(too_late)
        try:
            self._send(queue, command)
        except Fault as fault:
            if fault.name == "session_expired":
                raise BadArgument(too_late) from None
            raise

    def submit(self, queue: JobQueue, jobs: Sequence[str], texts: Sequence[str]) -> Sequence[str]:
        """Submit the next `jobs` in one command and return their IDs. `payloads` holds the JSON to send for each.

        Errors of `JobQueue.submit_many` propagate.
        """
        self._number += 1
        text = f"[{','.join(texts)}]"
        n = self._write(None, self._number, jobs, text)
        command = UnderWay(n, self._session, self._number, time.time(), len(jobs), text)
        try:
            return self._send(queue, command)
        except (NoQuorum, Fault):  # this was the first send, and it certainly had no effect
            self._drop(command)
            raise

    def told(self) -> str:
        """Return a message that states how many jobs are submitted and how to resume with --skip."""
        submitted, under_way = self.submitted, self.under_way
        if under_way is None:
            return f"the first {submitted} jobs are in; --skip {submitted} goes on after them"
        after = submitted + under_way.jobs
        return (
            f"the first {submitted} jobs are in, and the {under_way.jobs} after them may be, which `list` shows: "
            f"--skip {after} goes on after those, --skip {submitted} with them"
        )

    def _write(
        self, n: int | None, number: int, jobs: Sequence[str], text: str | None, ids: str | None = None
    ) -> int:
        digest = self._digest_with(jobs)
        row = (n, self._session, number, time.time(), len(jobs), digest, text, ids)
        written = self._rows.execute("INSERT INTO commands VALUES (?, ?, ?, ?, ?, ?, ?, ?)", row)
        return written.lastrowid or 0

    def _send(self, queue: JobQueue, command: UnderWay) -> Sequence[str]:
        try:
            jobs = queue.submit_command(command.text, command.session, command.number)
        except Fault as fault:
            if fault.name not in SILENT_ON_EARLIER:  # a definitive rejection: none of the jobs was submitted
                self._drop(command)
            raise
        self.held += sum(job.how != "new" for job in jobs)
        self._rows.execute(
            "UPDATE commands SET text = NULL, ids = ? WHERE n = ?", (json.dumps(jobs), command.n)
        )
        return jobs

    def _drop(self, command: UnderWay) -> None:
        self._rows.execute("DELETE FROM commands WHERE n = ?", (command.n,))

    def _digest_with(self, jobs: Sequence[str]) -> str:
        """Add `jobs` to the running digest of the cluster and all earlier jobs, and return the digest."""
        for job in jobs:
            self._digest.update(job.encode() + b"\n")
        return self._digest.hexdigest()
