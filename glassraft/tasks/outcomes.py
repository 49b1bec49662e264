"""What a task can say of its attempt instead of a result: raise one of these, or return it.

    @task
    def fetch(url: str) -> str:
        if not is_there_yet(url):
            raise Snooze(60)

They are no GlassraftErrors, so that a task which catches those does not swallow what it says itself.
Next: calling.py, which turns them into what is reported.
"""

from numbers import Real

from glassraft.tasks.job_specs import Duration, in_ms


class Snooze(Exception):
    """Not now: the job is given back and runs again after so long; the attempt does not count."""

    def __init__(self, seconds: Duration, reason: str = "") -> None:
        """Raises BadArgument for what is no time: whoever reads it later could not tell what came of the job."""
        if isinstance(seconds, Real):  # a time that has passed is now
            seconds = 0.0 if seconds < 0 else float(seconds)
        self.seconds = in_ms(seconds) / 1_000
        super().__init__(reason or f"snoozed for {self.seconds:g} s")


class Cancel(Exception):
    """No longer wanted: the job becomes cancelled, with the reason."""


class GiveUp(Exception):
    """No further attempt will help: the job is dead at once, with the reason."""
