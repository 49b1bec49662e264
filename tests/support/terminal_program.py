"""A program that runs in the foreground of a pseudo-terminal, for tests that type at its prompts."""

import os
import select
import subprocess
import sys
from collections.abc import Iterator, Sequence
from contextlib import contextmanager
from pathlib import Path

READ_TIMEOUT_S = 60.0


class TerminalProgram:
    """A running program. `text` is what has been read from its terminal."""

    def __init__(self, process: "subprocess.Popen[bytes]", screen: int) -> None:
        self.process = process
        self.text = ""
        self._screen = screen
        self._position = 0

    def type(self, line: str) -> None:
        os.write(self._screen, f"{line}\n".encode())

    def press_ctrl_c(self) -> None:
        os.write(self._screen, b"\x03")

    def read_until(self, wanted: str) -> str:
        """Return the output from the end of the previous match to the end of the next one."""
        start = self._position
        while wanted not in self.text[start:]:
            assert self._read(), self.text
        self._position = self.text.index(wanted, start) + len(wanted)
        return self.text[start : self._position]

    def wait(self) -> int:
        """Read the remaining output, and return the exit status."""
        while self._read():
            pass
        return self.process.wait(READ_TIMEOUT_S)

    def _read(self) -> bool:
        assert select.select([self._screen], [], [], READ_TIMEOUT_S)[0], self.text
        try:
            data = os.read(self._screen, 65_536)
        except OSError:  # Linux reports the end of the output as an error.
            return False
        self.text += data.decode(errors="replace")
        return bool(data)


@contextmanager
def run_on_terminal(
    *arguments: str | Path, directory: Path, python: Sequence[str | Path] = (sys.executable,)
) -> Iterator[TerminalProgram]:
    """Run the command `python` with `arguments` in `directory` during the block."""
    screen, device = os.openpty()
    environment = {**os.environ, "TERM": "dumb", "PYTHONBREAKPOINT": ""}
    process = subprocess.Popen(
        [*python, *arguments], cwd=directory, env=environment, preexec_fn=lambda: os.login_tty(device)
    )
    os.close(device)
    try:
        yield TerminalProgram(process, screen)
    finally:
        process.kill()
        os.close(screen)
        process.wait()
