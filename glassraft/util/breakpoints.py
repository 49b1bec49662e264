"""`breakpoint()` in nodes, workers, job processes and simulated clusters.

Without a terminal, pdb reads the end of its input and raises `BdbQuit`, which would stop a node or fail a job. The hook
in this module skips the breakpoint instead, and reports how to get a prompt. It gives way to any other debugger.
"""

import atexit
import os
import sys
import threading
from collections.abc import Callable, Iterator
from contextlib import contextmanager, suppress
from dataclasses import dataclass
from types import FrameType
from typing import Any, Final, TextIO

from glassraft.util.non_raising_logging import log_warning


@dataclass(eq=False)
class _User:
    """A reason to handle breakpoints. Several workers may run in the threads of one application."""

    advice: str
    on_quit: Callable[[], None]
    has_quit: bool = False


class _Hook:
    """The replacement for `sys.breakpointhook`."""

    def __init__(self) -> None:
        self.users: list[_User] = []
        self.has_prompted = False
        self.terminal_settings: list[Any] | None = None
        """The terminal's settings before the first prompt."""
        self._reported: dict[str, object] = {}

    @property
    def __call__(self) -> Callable[..., object]:
        """The function that `breakpoint()` calls.

        A debugger stops in the frame that calls it. Unlike a method, a property leaves no frame of its own in between.
        """
        return sys.__breakpointhook__ if _has_other_debugger() else self._prompt_or_skip

    def _prompt_or_skip(self, *_: object, header: str | None = None, **__: object) -> None:
        frame = sys._getframe(1)
        users = list(self.users)
        if all(user.has_quit for user in users):
            return
        if has_usable_terminal():
            self.has_prompted = True
            self._save_terminal_settings()
            _open_prompt(frame, header, users)
        else:
            self._report_once(f"{frame.f_code.co_filename}:{frame.f_lineno}", users[0].advice)

    def _save_terminal_settings(self) -> None:
        if sys.platform != "win32" and self.terminal_settings is None:
            import termios

            self.terminal_settings = termios.tcgetattr(sys.stdin)
            atexit.register(restore_terminal)

    def _report_once(self, location: str, advice: str) -> None:
        token = object()
        if self._reported.setdefault(location, token) is token:  # atomic, so only one thread reports
            log_warning(f"skipped breakpoint() at {location}: this process has no terminal. For a prompt, {advice}")


_hook: Final = _Hook()
_users_lock: Final = threading.Lock()


def handle_breakpoints(
    advice: str = "run this program in a terminal, without redirection", on_quit: Callable[[], None] = sys.exit
) -> None:
    """Handle `breakpoint()` until this process exits, unless `sys.breakpointhook` has been replaced.

    Args:
        advice: The end of the sentence "For a prompt, ...". If there are several calls, the first one's is used.
        on_quit: Called in the debugged thread if the user quits pdb. Unless it raises an exception, that thread then
            continues. Later breakpoints are skipped.
    """
    _add_user(_User(advice, on_quit))


@contextmanager
def temporarily_handled_breakpoints(advice: str, on_quit: Callable[[], None]) -> Iterator[None]:
    """Like `handle_breakpoints`, but give an application its hook back after the block."""
    user = _User(advice, on_quit)
    _add_user(user)
    try:
        yield
    finally:
        with _users_lock:
            _hook.users.remove(user)
            if not _hook.users and sys.breakpointhook is _hook:
                sys.breakpointhook = sys.__breakpointhook__


def get_breakpoint_advice() -> str | None:
    """Return the advice that a skipped breakpoint prints, or None if this process does not handle breakpoints."""
    return next((user.advice for user in _hook.users), None)


def has_shown_debugger_prompt() -> bool:
    return _hook.has_prompted


def restore_terminal() -> None:
    """Turn the terminal's echo back on, which is off while a prompt waits in another thread.

    A normal exit does this automatically, but `os._exit` does not.
    """
    if sys.platform != "win32" and _hook.terminal_settings is not None and has_usable_terminal():
        import termios

        with suppress(termios.error):
            termios.tcsetattr(sys.stdin, termios.TCSANOW, _hook.terminal_settings)


def _add_user(user: _User) -> None:
    with _users_lock:
        _hook.users.append(user)
        if sys.breakpointhook is sys.__breakpointhook__:  # debugpy and PyCharm replace it, also if they attach later
            sys.breakpointhook = _hook


def _has_other_debugger() -> bool:
    """Return True if the user has chosen what Python's own hook does, or debugs the program with pdb."""
    if os.environ.get("PYTHONBREAKPOINT") and not sys.flags.ignore_environment:
        return True
    if sys.orig_argv[1:3] == ["-m", "pdb"]:
        return True
    pdb = sys.modules.get("pdb")
    last_debugger = getattr(getattr(pdb, "Pdb", None), "_last_pdb_instance", None)
    if isinstance(last_debugger, getattr(pdb, "_PdbServer", ())):  # `python -m pdb -p`, which has no public sign
        return True
    set_trace = getattr(pdb, "set_trace", None)
    return set_trace is not None and set_trace.__module__ != "pdb"  # pytest replaces this function


def has_usable_terminal() -> bool:
    """Return whether a debugger could prompt on standard input and output."""
    try:
        return _is_terminal(sys.stdin) and _is_terminal(sys.stdout)
    except AttributeError, OSError, ValueError:  # A stream may be missing, in memory or closed.
        return False


if sys.platform == "win32":

    def _is_terminal(stream: TextIO) -> bool:
        """Return True for a console. On Windows, `isatty` is true for the null device too."""
        import ctypes
        import msvcrt

        handle = ctypes.c_void_p(msvcrt.get_osfhandle(stream.fileno()))
        return bool(ctypes.WinDLL("kernel32").GetConsoleMode(handle, ctypes.byref(ctypes.c_ulong())))

else:

    def _is_terminal(stream: TextIO) -> bool:
        """Return True for a terminal, unless this process is in its background, where a read would suspend it."""
        try:
            return os.tcgetpgrp(stream.fileno()) == os.getpgrp()
        except OSError:  # This is not the controlling terminal, so it has no background.
            return stream.isatty()


def _open_prompt(frame: FrameType, header: str | None, users: list[_User]) -> None:
    import pdb  # slow to import, and rarely needed

    class Debugger(pdb.Pdb):
        def set_quit(self) -> None:
            """Notify the users instead of raising `BdbQuit`, which would be reported as a bug."""
            self.clear_all_breaks()
            self.set_continue()
            for user in users:
                user.has_quit = True
            for user in reversed(users):  # The first may exit.
                user.on_quit()

    debugger = Debugger(nosigint=True)  # Ctrl-C must still stop the process after `continue`.
    if header is not None:
        debugger.message(header)
    debugger.set_trace(frame)
