"""Finding the lines of a student's code that changed the node's state."""

import sys
from collections.abc import Callable
from types import FrameType
from typing import Any

from glassraft.lab.interface import STATE_ATTRIBUTES, Node
from glassraft.lab.snapshot_interface import Log

MAX_LINES_PER_CALL = 5_000
"""The executed lines after which recording stops, so that an endless loop soon reaches its step limit."""


class LineRecorder:
    """A tracer that finds the line of a student's code that last changed each attribute, to explain a failure.

    It stores these lines in `lines`, with the line at which the handler returned under the key "return", and the line
    that last shortened the log under "deletion". The attributes are compared after every line, which is slow, so only
    handler tests and the replay of a failure use this.
    """

    def __init__(self, raft: Node, student_globals: dict[str, Any], lines: dict[str, int]) -> None:
        self._raft = raft
        self._globals = student_globals
        self._lines = lines
        self.callers: dict[str, list[tuple[int, str]]] = {}
        """The line and function of each call that led to the last change of an attribute, innermost first."""
        self._values: dict[str, object] = {}
        self._lines_left = 0
        self._line = 0
        """The line that is being executed."""

    def run[R](self, handler: Callable[..., R], *args: object) -> R:
        """Call a handler and record its changes."""
        self._values = {name: _copy(vars(self._raft).get(name)) for name in STATE_ATTRIBUTES}
        self._lines_left = MAX_LINES_PER_CALL
        previous_tracer = sys.gettrace()
        sys.settrace(self._trace)
        try:
            return handler(*args)
        finally:
            if sys.gettrace() != self._trace:  # A debugger has replaced this tracer, so later changes are missing.
                self._lines.clear()
            sys.settrace(previous_tracer)

    def _trace(self, frame: FrameType, event: str, argument: object) -> Any:
        if frame.f_globals is not self._globals or self._lines_left <= 0:
            return None
        for name, known in self._values.items():
            value = vars(self._raft).get(name)
            if type(value) is not type(known) or value != known:
                self._values[name] = _copy(value)
                self._lines[name] = self._line
                if isinstance(value, list | Log) and isinstance(known, list | Log) and len(value) < len(known):
                    self._lines["deletion"] = self._line
                self.callers[name] = self._list_calls(frame)[2 if event == "call" else 1 :]
        if event == "line":
            self._line = frame.f_lineno
            self._lines_left -= 1
        elif event == "return":
            self._lines["return"] = frame.f_lineno
            if frame.f_back is not None and frame.f_back.f_globals is self._globals:
                self._line = frame.f_back.f_lineno  # The caller may assign the result to an attribute.
        return self._trace

    def _list_calls(self, frame: FrameType | None) -> list[tuple[int, str]]:
        calls = []
        while frame is not None and frame.f_globals is self._globals:
            calls.append((frame.f_lineno, frame.f_code.co_name))
            frame = frame.f_back
        return calls


def _copy(value: object) -> object:
    return value.copy() if isinstance(value, list | dict | Log) else value
