"""What is in of a file's jobs, written down beside the file until all are: whoever goes on submits none twice.

One command is under way at a time, and is written down with its session and number before it is sent. After an
interruption it is sent again under the same ones, which does nothing twice while the nodes know the session. So a kill
at any moment neither loses nor doubles a job. Next: from_file.py, which submits.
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
"""For so long the nodes know what was under way. There are only so many sessions, so it is no longer."""
SURE_S: Final = SESSION_TTL_S - 600

ENDING: Final = ".submitting"

_TABLE: Final = """CREATE TABLE IF NOT EXISTS commands (
    n INTEGER PRIMARY KEY, session TEXT, number INTEGER, sent_s REAL, jobs INTEGER, digest TEXT, text TEXT, ids TEXT)"""
"""A row for each command. `digest` is of the cluster and all jobs up to the command's last; `text` is what was sent,
and there until `ids` are, which are the answer. The row 0 stands for the jobs that were skipped."""


class UnderWay(NamedTuple):
    """A command whose answer nobody has heard yet."""

    n: int
    session: str
    number: int
    sent_s: float
    jobs: int
    text: str


class Journal:
    """One file's, for one cluster. Where it cannot be written, or another program has it, it ends with this one."""

    def __init__(self, path: Path, cluster: str) -> None:
        self.path = path
        self.lasts = True
        try:
            path.touch(mode=0o600)  # it has the jobs' arguments
            self._open(path)
        except (OSError, sqlite3.Error):
            self.lasts = False
            self._open(":memory:")
        self._cluster = cluster.encode()
        self._digest = hashlib.sha256(self._cluster)
        self._session = Session(SESSION_TTL_S).id
        self._number = 0
        self.held = 0
        """Of the jobs submitted now, so many were there before: they have the key."""

    def _open(self, path: Path | str) -> None:
        self._rows = sqlite3.connect(path, timeout=0, isolation_level=None)
        try:
            self._rows.execute("PRAGMA locking_mode=EXCLUSIVE")  # held until it is closed
            self._rows.execute("BEGIN EXCLUSIVE")
            self._rows.execute(_TABLE)
            self._rows.execute("COMMIT")
        except sqlite3.Error:
            self._rows.close()
            raise

    def close(self) -> None:
        """What is unfinished stays in its file; where nothing is, there is none."""
        (rows,) = self._rows.execute("SELECT count(*) FROM commands").fetchone()
        self._rows.close()
        if self.lasts and not rows:
            self.path.unlink(missing_ok=True)

    def forget(self) -> None:
        """All is in. The rows go before the file, which another program may have opened by now."""
        self._rows.execute("DELETE FROM commands")

    @property
    def submitted(self) -> int:
        """How many jobs are in for sure, with those that were skipped."""
        (count,) = self._rows.execute("SELECT total(jobs) FROM commands WHERE ids IS NOT NULL").fetchone()
        return int(count)

    @property
    def ids(self) -> list[str]:
        """The jobs that are in, in the file's order."""
        rows = self._rows.execute("SELECT ids FROM commands WHERE ids IS NOT NULL ORDER BY n")
        return [id for (ids,) in rows for id in json.loads(ids)]

    @property
    def under_way(self) -> UnderWay | None:
        """What was sent last, if its answer never came."""
        columns = "n, session, number, sent_s, jobs, text"
        row = self._rows.execute(f"SELECT {columns} FROM commands WHERE ids IS NULL").fetchone()
        return row and UnderWay(*row)

    def go_on(self, queue: JobQueue, jobs: Sequence[str], skip: int | None) -> None:
        """Begin after the first `skip` jobs; or go on, where that was begun before, and settle what was under way.

        Raises BadArgument where these are other jobs than those submitted, or nobody can know any more what is in,
        unless `skip` says where to begin; and what JobQueue.submit_many raises.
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
        """Ask again for what was under way, if these are the jobs that were submitted."""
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
        """Submit one command's jobs, the next ones; `texts` are what is sent of them. Returns their ids.

        Raises what JobQueue.submit_many raises.
        """
        self._number += 1
        text = f"[{','.join(texts)}]"
        n = self._write(None, self._number, jobs, text)
        command = UnderWay(n, self._session, self._number, time.time(), len(jobs), text)
        try:
            return self._send(queue, command)
        except (NoQuorum, Fault):  # it surely was not done, and was not sent before
            self._drop(command)
            raise

    def told(self) -> str:
        """How far it has come, and how to go on by hand."""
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
            if fault.name not in SILENT_ON_EARLIER:  # it is this number's answer: none of the jobs is in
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
        """Of the cluster, all jobs before, and these."""
        for job in jobs:
            self._digest.update(job.encode() + b"\n")
        return self._digest.hexdigest()
