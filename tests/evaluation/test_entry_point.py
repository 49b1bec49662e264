"""Who stops a program that measures finds nothing of it afterwards."""

import signal

import pytest

from glassraft.evaluation.harness.entry_point import SIGNALS, program


@program
def main(number, cleared):
    try:
        signal.raise_signal(number)
        return 3
    finally:
        signal.raise_signal(number)
        cleared.append(number)


@pytest.fixture(autouse=True)
def usual_signals():
    """Whatever the tests were started under."""
    before = {number: signal.signal(number, signal.SIG_DFL) for number in SIGNALS}
    yield
    for number, handler in before.items():
        signal.signal(number, handler)


@pytest.mark.parametrize("number", SIGNALS)
def test_a_signal_ends_it_once_it_has_cleared_up(number):
    cleared = []
    with pytest.raises(SystemExit) as end:
        main(number, cleared)
    assert (end.value.code, cleared) == (128 + number, [number])
    assert signal.getsignal(number) is signal.SIG_DFL


def test_an_ignored_signal_stays_ignored():
    signal.signal(SIGNALS[-1], signal.SIG_IGN)
    assert main(SIGNALS[-1], []) == 3
    assert signal.getsignal(SIGNALS[-1]) is signal.SIG_IGN
