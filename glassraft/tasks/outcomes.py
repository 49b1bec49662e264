"""Exceptions that a task raises or returns to control what happens to its job, and the one that interrupts it.

They do not derive from `GlassraftError`, so a task that catches client errors does not swallow them by accident.
invocation.py converts them to outcomes.
"""

from datetime import timedelta

from glassraft.errors import BadArgument
from glassraft.jobqueue.validators import DAY_MS, MAX_DURATION_MS
from glassraft.tasks.times import Duration, duration_to_ms
from glassraft.util.real_numbers import to_builtin_number


class Snooze(Exception):
    """An exception that a task raises or returns to run its job again later, without using up an attempt.

    A job that snoozes 1,000 times in a row is dead.

    Example:

        @task
        def fetch(url: str) -> str:
            if not is_available(url):
                raise Snooze(60)
            return download(url)
    """

    def __init__(self, seconds: Duration, reason: str = "") -> None:
        """Create a request to run the job again after a delay.

        Args:
            seconds: The delay, as seconds or another duration such as `"10m"`. A negative number or `timedelta`
                counts as 0.
            reason: Explanation to record in the job's history. The default states the delay.

        Raises:
            BadArgument: `seconds` is not a valid duration, or exceeds 3,650 days.
        """
        # Validate here, so that an invalid delay fails the task instead of the code that reports it.
        seconds = seconds.total_seconds() if isinstance(seconds, timedelta) else to_builtin_number(seconds)
        if isinstance(seconds, int | float):
            seconds = 0.0 if seconds < 0 else float(seconds)
        delay_ms = duration_to_ms(seconds)
        self.seconds = delay_ms / 1_000
        if delay_ms > MAX_DURATION_MS:
            raise BadArgument(
                f"a job can snooze for at most {MAX_DURATION_MS // DAY_MS:,} days, not for {self.seconds:,.0f} s: "
                "pass a delay, not a point in time"
            )
        super().__init__(reason or f"snoozed for {self.seconds:g} s")


class Cancel(Exception):
    """An exception that a task raises or returns to cancel its own job. The message is recorded as the reason."""


class GiveUp(Exception):
    """An exception that a task raises or returns to fail permanently. The job is dead without further attempts."""


class JobTimedOut(SystemExit):
    """An exception that the worker raises inside a sync task at the job's timeout, if the task runs in a job process.

    The task has five seconds to clean up before its process is killed. The attempt fails even if the task returns a
    result, but the task can raise `GiveUp`, `Cancel` or `Snooze` instead. This is a `SystemExit`, so `except Exception`
    does not swallow it, and psycopg cancels the statement that it is waiting for.

    Example:

        @task(timeout=60)
        def render(name: str) -> None:
            try:
                render_to(name)
            except JobTimedOut:
                os.remove(name)
                raise
    """
