"""Where a task is registered: the module whose run makes it known, and the line that people are told.

The function alone says too little: all that one decorator makes without functools.wraps, or one factory, look alike.
"""

import os
import sys
from collections.abc import Callable
from dataclasses import dataclass, field
from types import CodeType, FrameType
from typing import Any, Final

_REGISTERING: Final = ("glassraft.tasks.registry", __name__)
PROGRAM: Final = ("__main__", "__mp_main__")
"""As it is called in the process that was started, and in one that this started to run functions of the same file."""


@dataclass(frozen=True, slots=True)
class Place:
    """Of one task."""

    module: str
    """The one that another process has to run to know the task."""
    file: str
    line: int
    run: CodeType | None = field(default=None, repr=False)
    """The module's code: each time that a file is read, it is another object."""
    namespace: dict[str, Any] | None = field(default=None, repr=False)

    def __str__(self) -> str:
        return f"{self.file}:{self.line}"

    @property
    def is_of_program(self) -> bool:
        """Whether it is no module that can be imported, but what Python was started with."""
        return self.module in PROGRAM

    def is_run_again(self, other: "Place") -> bool:
        """Whether both are of one text that was run twice: as a program and as a module, reloaded, or typed anew."""
        if self.run is None or self.run is other.run:
            return False
        return self.namespace is other.namespace or _is_same_file(self.run, other.run)


def _is_same_file(one: CodeType, other: CodeType | None) -> bool:
    if other is None or one.co_filename.startswith("<"):
        return False
    return os.path.realpath(one.co_filename) == os.path.realpath(other.co_filename)


def place_of(function: Callable[..., Any]) -> Place:
    """For whoever registers `function` now."""
    of_function = getattr(function, "__module__", "")
    frame: FrameType | None = sys._getframe(1)
    while frame is not None and frame.f_globals.get("__name__") in _REGISTERING:
        frame = frame.f_back
    caller = frame
    while frame is not None and frame.f_code.co_name != "<module>":
        frame = frame.f_back
    if frame is None:  # in a thread
        line = caller.f_lineno if caller else 0
        return Place(of_function, caller.f_code.co_filename if caller else "", line)
    module = frame.f_globals.get("__name__", "")
    said = frame if module == of_function or caller is None else caller
    return Place(module, said.f_code.co_filename, said.f_lineno, frame.f_code, frame.f_globals)
