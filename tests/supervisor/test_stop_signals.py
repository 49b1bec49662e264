"""Tests of stop signals that arrive while the window is open."""

import signal
from contextlib import suppress

import pytest

from glassraft.supervisor import StopSignals


@pytest.fixture
def signals():
    handlers = {number: signal.getsignal(number) for number in signal.valid_signals()}
    yield StopSignals()
    for number, handler in handlers.items():
        if signal.getsignal(number) != handler:
            signal.signal(number, handler)


def test_second_signal_interrupts_if_the_first_was_swallowed(signals):
    with signals.interrupting():
        with suppress(KeyboardInterrupt):
            signal.raise_signal(signal.SIGTERM)
        with pytest.raises(KeyboardInterrupt):
            signal.raise_signal(signal.SIGTERM)


def test_second_signal_is_queued_during_the_cleanup_after_the_first(signals):
    with suppress(KeyboardInterrupt), signals.interrupting():
        try:
            signal.raise_signal(signal.SIGTERM)
        finally:
            signal.raise_signal(signal.SIGTERM)
    assert signals.wait()
