"""One-line descriptions of unexpected exceptions, with the file and line that raised them.

The terminal also gets the traceback. A node's log has one line per event, so it gets only this description.
"""

import os
import traceback
from pathlib import Path
from typing import Final

from glassraft.errors import GlassraftError

MAX_FRAMES: Final = 4
"""Number of calls in a description. The mistake is often in a caller of the function that raised the exception."""

_PROJECT_DIR: Final = Path(__file__).resolve().parents[2]
_STANDARD_LIBRARY_DIR: Final = Path(os.__file__).resolve().parent


class WrappedBug(Exception):
    """A base for errors that Glassraft raises in place of an unexpected exception, which is their `__cause__`."""


def is_bug(error: BaseException) -> bool:
    """Return True unless the error is one that correct code expects, and whose message has the remedy."""
    return isinstance(error, WrappedBug) or not isinstance(error, GlassraftError | TimeoutError)


def unwrap(error: BaseException) -> BaseException:
    """Return the exception whose traceback leads to the mistake."""
    return error.__cause__ if isinstance(error, WrappedBug) and error.__cause__ else error


def describe_exception(error: BaseException) -> str:
    """Return text such as "KeyError: 'x' at node.py:12 in put, called from node.py:40 in run"."""
    error = unwrap(error)
    frames = [frame for frame in traceback.extract_tb(error.__traceback__) if not _is_in_python(frame.filename)]
    calls = [f"{format_source_path(each.filename)}:{each.lineno} in {each.name}" for each in reversed(frames)]
    place = f" at {', called from '.join(calls[:MAX_FRAMES])}" if calls else ""
    return f"{type(error).__name__}: {error}{place}"


def describe_error(error: BaseException) -> str:
    """Return the message of an expected error, or the description of a bug."""
    return f"a bug in the code raised {describe_exception(error)}" if is_bug(error) else str(error)


def format_source_path(file: str) -> str:
    """Return the path of a source file, relative to the checkout if it is in it."""
    path = Path(file).resolve()
    return path.relative_to(_PROJECT_DIR).as_posix() if path.is_relative_to(_PROJECT_DIR) else file


def _is_in_python(file: str) -> bool:
    path = Path(file).resolve()
    return file.startswith("<") or (path.is_relative_to(_STANDARD_LIBRARY_DIR) and "site-packages" not in path.parts)
