"""The error that reports a problem in a student's file, in terms of that file alone."""

from collections.abc import Iterable
from typing import NamedTuple


class StudentFrame(NamedTuple):
    """A call in the student's file: the line number, the function's name and the text of the line."""

    line: int
    function: str
    text: str


class StudentError(Exception):
    """A student's file cannot be loaded, or its code raised an exception, never returned or misused the interface.

    Attributes:
        message: The problem and, where one is known, the remedy.
        line: The line of the student's file that is responsible, if it is known.
        frames: The calls in the student's file that led there, outermost first.
        filename: The student's file.
        node_id: The node that was running the code, or None if the file was being loaded.
        exception_name: The class name of the exception that the code raised, or "" for any other problem.
    """

    def __init__(
        self,
        message: str,
        line: int | None = None,
        frames: Iterable[StudentFrame] = (),
        filename: str = "",
        node_id: int | None = None,
        exception_name: str = "",
    ) -> None:
        super().__init__(message)
        self.message = message
        self.line = line
        self.frames = tuple(frames)
        self.filename = filename
        self.node_id = node_id
        self.exception_name = exception_name

    def __str__(self) -> str:
        place = ", ".join(filter(None, (self.filename, f"line {self.line}" if self.line else "")))
        return f"{place}: {self.message}" if place else self.message

    def format_with_frames(self) -> str:
        """Return the message, followed by a traceback that shows only the student's code."""
        calls = (f"  line {frame.line}, in {frame.function}\n    {frame.text}" for frame in self.frames)
        return "\n".join((str(self), *calls))
