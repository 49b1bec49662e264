"""A trial run of node.py after its code has changed, as in a fresh clone or after a student's edit.

Without it, every node would compile the same modules, or print the same traceback. The bytecode of node.py records
the time of the last successful trial, so unchanged code costs no process.
"""

__lazy_modules__ = ["py_compile"]

import py_compile
import sys
import threading
from contextlib import closing, suppress
from importlib.util import cache_from_source
from pathlib import Path

from glassraft.supervisor.child_process import ChildProcess, ProcessSpawner
from glassraft.supervisor.console_status_output import print_error
from glassraft.util.build_id import find_source_files
from glassraft.util.entry_script_paths import SCRIPTS_DIR

NODE_SCRIPT = SCRIPTS_DIR / "node.py"

POLL_INTERVAL_S = 0.05


def is_node_code_loadable(is_cancelled: threading.Event) -> bool:
    """Return False if the trial is cancelled, or if it fails. Print the error of a failed one."""
    command = [sys.executable, str(NODE_SCRIPT), "--help"]
    with closing(ProcessSpawner("trial")) as spawner:
        trial = ChildProcess(spawner.spawn(command), "trial", on_line=lambda line: None, on_exit=lambda trial: None)
        while not trial.wait(POLL_INTERVAL_S):
            if is_cancelled.is_set():
                trial.kill()
    if trial.returncode != 0:
        if not is_cancelled.is_set():
            print_error("\n".join(["node.py cannot be loaded:", *trial.stderr_tail()]))
        return False
    with suppress(OSError):  # The installation may be read-only.
        py_compile.compile(str(NODE_SCRIPT))
    return True


def needs_trial() -> bool:
    """Return whether the code has changed since the last successful trial."""
    if sys.dont_write_bytecode:
        return False
    try:
        tried_at = Path(cache_from_source(NODE_SCRIPT)).stat().st_mtime
        files = find_source_files().values()
        directories = {file.parent for file in files}  # They show that a file was renamed or deleted.
        return any(path.stat().st_mtime > tried_at for path in (NODE_SCRIPT, *files, *directories))
    except OSError:
        return True
