"""Tests of the detection of closed output with an imitation of macOS's `poll`."""

import select
import sys
import threading
from typing import TextIO

import pytest

from glassraft.util import stop_with_parent


@pytest.mark.skipif(sys.platform == "win32", reason="Windows has no poll")
@pytest.mark.parametrize(("event", "is_closed"), [("POLLHUP", True), ("POLLNVAL", False)])
def test_macos_discards_output_to_closed_pipe_but_not_to_device(
    monkeypatch: pytest.MonkeyPatch, event: str, is_closed: bool
) -> None:
    """macOS reports nothing unless an event is requested, and POLLNVAL for a working device such as /dev/tty."""

    class Poll(dict[int, int]):
        register = dict.__setitem__
        unregister = dict.__delitem__

        def poll(self) -> list[tuple[int, int]]:
            assert all(self.values()), "this would have waited forever"
            return [(descriptor, getattr(select, event)) for descriptor in self]

    discarded: list[TextIO] = []
    with monkeypatch.context() as patch:
        patch.setattr(select, "poll", Poll)
        patch.setattr(threading.Thread, "start", threading.Thread.run)
        patch.setattr(stop_with_parent, "redirect_to_devnull", discarded.append)
        stop_with_parent.discard_output_on_broken_pipe.__wrapped__()
    assert discarded == ([sys.stdout, sys.stderr] if is_closed else [])
