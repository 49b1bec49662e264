"""A thread-local value that also works if gevent patches the standard library after the value was created.

That is the order of events under `gunicorn --preload`. The patch replaces `threading.local` with a class that has a
value per greenlet, but an existing instance would still give all greenlets of a thread the same value.
"""

import threading


class ThreadLocalValue[T]:
    """One value per thread, or per greenlet once `threading` has been patched. Patching discards the values."""

    def __init__(self) -> None:
        self._local = threading.local()

    def get(self) -> T | None:
        """Return the caller's value, or None if it has not set one."""
        if type(self._local) is not threading.local:
            self._local = threading.local()
        return getattr(self._local, "value", None)

    def set(self, value: T) -> None:
        """Set the caller's value. Call `get` first."""
        self._local.value = value
