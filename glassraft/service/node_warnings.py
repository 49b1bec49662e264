"""A node's warnings about itself: the limits at which it rejects work, and a stalled Raft loop.

Unlike the leader's health checks (replica/cluster_health.py), they arise on any node and outside the Raft loop.
"""

import threading
import time
from collections.abc import Callable
from typing import Final

from glassraft.jobqueue.machine.store import Rejection
from glassraft.jobqueue.stored_messages import reword_message
from glassraft.replica.replica import COMMIT_OR_READ_TIMEOUT_S
from glassraft.util.breakpoints import has_shown_debugger_prompt
from glassraft.util.non_raising_logging import WARNING_REPEAT_INTERVAL_S, log_warning

WARNING_LIFETIME_S: Final = 60.0
"""Seconds for which a warning stays active after its cause last occurred."""

CHECK_INTERVAL_S: Final = 1.0
MIN_LOGGED_PAUSE_S: Final = 3.0

STALLED_LOOP_REMEDY: Final = "check whether that host's disk is responding, and whether it is short of CPU or memory"

REMEDY_BY_LIMIT: Final = {
    "unfinished": "add workers, or raise the cluster setting max_unfinished",
    "sessions": "reuse clients, or raise the cluster setting max_sessions",
    "queues": "use fewer queues (the cluster setting max_queues limits those that hold jobs)",
}
"""Remedies by the field that names the limit in a rejection. The other limits' messages include their remedy."""


class NodeWarnings:
    """A node's active warnings. Each subject is logged at most once per `WARNING_REPEAT_INTERVAL_S`. Thread-safe."""

    def __init__(
        self, id: int, record: Callable[[str, str, bool], None], clock: Callable[[], float] = time.monotonic
    ) -> None:
        """Start without warnings. `record` logs a warning's subject, its message and whether it has ended."""
        self._id, self._record, self._clock = id, record, clock
        self._lock = threading.Lock()
        self._active: dict[str, tuple[str, float]] = {}
        """The latest message and the time of its expiry, by subject."""
        self._next_log_at: dict[str, float] = {}
        self._logged: set[str] = set()

    def report(self, subject: str, problem: str) -> None:
        """Start or prolong a warning. `subject` is one of a few constants, and `problem` follows the node's name."""
        subject, message, now = f"{subject} of n{self._id}", f"n{self._id} {problem}", self._clock()
        with self._lock:
            self._active[subject] = message, now + WARNING_LIFETIME_S
            if now < self._next_log_at.get(subject, now):
                return
            self._next_log_at[subject] = now + WARNING_REPEAT_INTERVAL_S
            self._logged.add(subject)
            self._record(subject, message, False)
        log_warning(message)  # A stalled Raft loop writes the log files only when it resumes.

    def report_limit(self, rejection: Rejection) -> None:
        """Report a command or a job that was rejected at one of the state machine's limits."""
        for limit in rejection.detail.keys() - {"queue"}:
            remedy = f"; {REMEDY_BY_LIMIT[limit]}" if limit in REMEDY_BY_LIMIT else ""
            self.report(f"{limit} limit", f"rejects work because {reword_message(rejection.message)}{remedy}")

    def log_pause(self, paused_s: float) -> None:
        """Log that the whole process did not run. That is already over, so it does not become an active warning."""
        causes = "its process was paused, or its host was suspended or overloaded"
        self._record(f"process of n{self._id}", f"n{self._id} did not run for about {paused_s:,.0f} s: {causes}", False)

    def active(self) -> dict[str, str]:
        """Return the messages of the active warnings by subject."""
        with self._lock:
            return {subject: message for subject, (message, _) in self._active.items()}

    def check(self, stalled_s: float) -> None:
        """Report a Raft loop that has been stalled for too long, and end the warnings that have expired."""
        if stalled_s > COMMIT_OR_READ_TIMEOUT_S and not has_shown_debugger_prompt():
            self.report("Raft loop", f"has made no progress for {stalled_s:,.0f} s: {STALLED_LOOP_REMEDY}")
        with self._lock:
            for subject, (message, expires_at) in list(self._active.items()):
                if expires_at <= self._clock():
                    del self._active[subject]
                    if subject in self._logged:
                        self._logged.remove(subject)
                        self._record(subject, message, True)


class Watchdog(threading.Thread):
    """The thread that checks a node's warnings, because a stalled Raft loop cannot report itself."""

    def __init__(
        self, warnings: NodeWarnings, stalled_for_s: Callable[[], float], clock: Callable[[], float] = time.monotonic
    ) -> None:
        super().__init__(name="watchdog", daemon=True)
        self._warnings, self._stalled_for_s = warnings, stalled_for_s
        self._stopping = threading.Event()
        self._clock = clock
        self._checked_at = clock()
        self._stalled_s = 0.0

    def run(self) -> None:
        self._checked_at = self._clock()
        while not self._stopping.wait(CHECK_INTERVAL_S):
            self.check()

    def check(self) -> None:
        """Check the warnings. If this check is late too, then the whole process stood still, not only the Raft loop."""
        now = self._clock()
        late_s = now - self._checked_at - CHECK_INTERVAL_S
        self._checked_at = now
        if late_s > MIN_LOGGED_PAUSE_S:
            self._warnings.log_pause(late_s)
        self._stalled_s = min(self._stalled_for_s(), self._stalled_s + CHECK_INTERVAL_S)
        self._warnings.check(self._stalled_s)

    def stop(self) -> None:
        self._stopping.set()
