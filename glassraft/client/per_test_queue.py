"""The queue that replaces the default cluster under Django's tests and the pytest plugin.

Neither Django nor unittest announces the start of a test. Each call therefore checks which test is running, and opens
an empty queue if that has changed. Tests that submit nothing open none.
"""

import os
import sys
import threading
import traceback
import unittest
from typing import Any, Final

from glassraft.embedded.transport import DEFAULT_TIMEOUT_S, EmbeddedTransport
from glassraft.errors import NoQueue


class PerTestTransport:
    """A transport to the running test's embedded queue. All threads share it, including that of a live server."""

    def __init__(self) -> None:
        self.timeout_s = DEFAULT_TIMEOUT_S
        self._lock = threading.RLock()
        self._test: object = None
        self._transport: EmbeddedTransport | None = None

    def call(self, method: str, *params: Any, **options: Any) -> Any:
        with self._lock:
            test = _identify_running_test()
            if self._transport is None or test != self._test:
                _check_test_runner(test)
                self.close()
                self._test = test
                self._transport = EmbeddedTransport()
                unittest.addModuleCleanup(self.close)  # The processes of `test --parallel` run no exit handlers.
            transport = self._transport
        return transport.call(method, *params, **options)

    def close(self) -> None:
        with self._lock:
            if self._transport is not None:
                self._transport.close()
                self._transport = None


def _check_test_runner(test: tuple[object, ...]) -> None:
    """Raise `NoQueue` in a script or shell, whose jobs would vanish. Django's runner also migrates before its tests."""
    if not any(test) and "django.test.runner" not in sys.modules:
        raise NoQueue(
            "Django's setup_test_environment() has hidden the cluster, but no test is running: call "
            "teardown_test_environment() to reach the cluster, or use glassraft.testing.isolated_queue()"
        )


def _identify_running_test() -> tuple[object, ...]:
    """Return a value that changes when pytest or a runner of unittest starts a test.

    A new `mail.outbox` is no such value, because tests also assign one to discard their mail.
    """
    pytest_name = os.environ.get("PYTEST_CURRENT_TEST", "").rpartition(" ")[0]  # The last word is the phase.
    results = [*vars(unittest.signals)["_results"]]  # Each runner has called `unittest.registerResult`.
    return pytest_name or _find_pytest_name_in_stacks(), [(result, result.testsRun) for result in results[-1:]]


def _find_pytest_name_in_stacks() -> str:
    """Return the name that pytest has put into the environment, which a test may have cleared, or ""."""
    for innermost in sys._current_frames().values():
        for frame, _ in traceback.walk_stack(innermost):
            if frame.f_code.co_name == "pytest_runtest_protocol" and "item" in frame.f_locals:
                return str(frame.f_locals["item"].nodeid)
    return ""


TRANSPORT: Final = PerTestTransport()
