"""`Commit`, which submits the jobs of a transaction that has been committed, and collects their failures.

Django skips all callbacks after one that raises. A failure is therefore logged at once, but raised only when the other
jobs and the application's own callbacks have had their turn.
"""

from collections.abc import Callable

from glassraft.client.client import JobQueue
from glassraft.django.error_log import log_error
from glassraft.errors import GlassraftError, NoQuorum, OutcomeUnknown


class Commit:
    """The state that the callbacks of one commit share."""

    def __init__(self) -> None:
        self.callback_error: BaseException | None = None
        """The exception of a callback because of which Django has skipped the later ones."""
        self._first_failure: Exception | None = None
        self._unavailable_queues: list[JobQueue] = []

    def submit[T](self, description: str, queue: JobQueue | None, submit: Callable[[], T]) -> T | None:
        """Call `submit` and return its value, or log the loss of its job and return None.

        `queue` receives the job. It is None for a task of another backend.
        """
        if self.callback_error is not None:
            log_skipped_job(description, self.callback_error)
            return None
        try:
            # If each job waited, the web server could kill the process at its own timeout, and nothing would be logged.
            if queue in self._unavailable_queues:
                raise NoQuorum("the cluster was unavailable")
            return submit()
        except BaseException as error:
            is_certain = isinstance(error, GlassraftError) and not isinstance(error, OutcomeUnknown)
            loss = f"{description} {'was not' if is_certain else 'may not have been'} submitted"
            log_error(f"{loss} after the commit: {type(error).__name__}: {error}", error)
            if not isinstance(error, Exception):
                raise
            if isinstance(error, NoQuorum | OutcomeUnknown) and queue is not None:
                self._unavailable_queues.append(queue)
            if self._first_failure is None:
                self._first_failure = error
                error.add_note(
                    f"The transaction is committed, but {loss}. Do not repeat the transaction: submit its lost jobs, "
                    "each of which has been logged."
                )
            return None

    def raise_first_failure(self) -> None:
        if self._first_failure is not None:
            raise self._first_failure


def log_skipped_job(description: str, callback_error: BaseException) -> None:
    reason = f"an earlier commit callback raised {callback_error!r}"
    log_error(f"{description} was not submitted after the commit: {reason}", callback_error)
