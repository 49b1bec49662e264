"""Smoke test on Windows: `python cluster.py` in a console under Wine opens its window, prints, and stops on Ctrl-C.

A pipe would hide faults that only a console has, so Wine runs in a pseudo-terminal. The test installs conda-forge's
Python for Windows with micromamba, in a temporary directory, and uses its own ports, display and Wine prefix. It needs
wine, micromamba, Xvfb and xdotool, and exits with status 0 if every step succeeds.
"""

import os
import platform
import shutil
import subprocess
import sys
import tempfile
from collections.abc import Iterator
from contextlib import closing, contextmanager
from pathlib import Path

ROOT = Path(__file__).resolve().parents[1]
sys.path.insert(0, str(ROOT))

from glassraft import JobQueue  # noqa: E402 - needs the sys.path entry above
from tests.support.live_cluster import PortAllocator, write_config  # noqa: E402
from tests.support.terminal_program import run_on_terminal  # noqa: E402

PROGRAMS = ("wine", "wineserver", "micromamba", "Xvfb", "xdotool")
NODE_COUNT = 3
TIMEOUT_S = 120
GREETING = "Grüße"
"""One word, because Wine may draw a space by moving the cursor."""

TASKS = f"""
from glassraft import task

@task(name="greet")
def greet():
    print("{GREETING}")
"""


def windows_path(path: Path) -> str:
    return "Z:" + str(path).replace("/", "\\")


def install_python(directory: Path) -> None:
    options = ["--yes", "--quiet", "--platform", "win-64", "--override-channels", "--channel", "conda-forge"]
    subprocess.run(["micromamba", "create", *options, "--prefix", directory, "python=3.11"], check=True)


@contextmanager
def virtual_display() -> Iterator[None]:
    command = ["Xvfb", "-displayfd", "1", "-screen", "0", "1366x768x24", "-nolisten", "tcp", "-noreset"]
    with subprocess.Popen(command, stdout=subprocess.PIPE, stderr=subprocess.DEVNULL, text=True) as server:
        try:
            os.environ["DISPLAY"] = ":" + server.stdout.readline().strip()
            yield
        finally:
            server.terminate()


@contextmanager
def wine_prefix(directory: Path, python_directory: Path) -> Iterator[None]:
    """Create a Windows system in `directory`, and end all of its processes after the block."""
    home = windows_path(python_directory)
    os.environ.update(
        WINEPREFIX=str(directory),
        WINEDEBUG="-all",
        WINEDLLOVERRIDES="mscoree,mshtml=",  # Wine would offer to download these.
        WINEPATH=rf"{home};{home}\Library\bin",
        TCL_LIBRARY=rf"{home}\Library\lib\tcl8.6",
        TK_LIBRARY=rf"{home}\Library\lib\tk8.6",
    )
    try:
        subprocess.run(["wine", "wineboot"], stderr=subprocess.DEVNULL, timeout=TIMEOUT_S, check=True)
        yield
    finally:
        subprocess.run(["wineserver", "--kill"], check=False)
        subprocess.run(["wineserver", "--wait"], check=False)


def run_cluster(python: Path, directory: Path, ports: list[int]) -> None:
    config = write_config(directory, ports, heartbeat_ms=300, election_timeout_ms=(1_500, 3_000))
    tasks = directory / "greetings.py"
    tasks.write_text(TASKS, encoding="utf-8")
    arguments = ["cluster.py", "--config", windows_path(config.path), "--tasks", windows_path(tasks)]
    with run_on_terminal(*arguments, directory=ROOT, python=["wine", python]) as console:
        console.read_until("leader")
        print("a leader was elected", flush=True)
        find_window = ["xdotool", "search", "--sync", "--onlyvisible", "--name", "Glassraft"]
        subprocess.run(find_window, stdout=subprocess.DEVNULL, timeout=TIMEOUT_S, check=True)
        print("the window is open", flush=True)
        with JobQueue(config.path, timeout_s=TIMEOUT_S) as queue:
            queue.submit("greet", max_attempts=1).result(TIMEOUT_S)
        console.read_until(GREETING)
        print("a task has printed", flush=True)
        console.press_ctrl_c()
        console.read_until("Stopping")
        assert console.wait() == 0, console.text
        assert "Traceback" not in console.text, console.text
        print("Ctrl-C has stopped the cluster", flush=True)


def main() -> int:
    if (sys.platform, platform.machine()) != ("linux", "x86_64"):
        print("skipped: this test needs Linux on x86-64")
        return 0
    if missing := [program for program in PROGRAMS if shutil.which(program) is None]:
        print(f"{sys.argv[0]}: install {', '.join(missing)} first", file=sys.stderr)
        return 1
    with tempfile.TemporaryDirectory() as name, closing(PortAllocator()) as ports:
        directory = Path(name)
        install_python(directory / "python")
        with virtual_display(), wine_prefix(directory / "wine", directory / "python"):
            run_cluster(directory / "python" / "python.exe", directory / "cluster", ports.take(NODE_COUNT))
    return 0


if __name__ == "__main__":
    sys.exit(main())
