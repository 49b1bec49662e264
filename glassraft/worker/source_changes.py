"""A warning for source files that change while a worker runs.

Running processes keep the code that they have imported, while a new job process imports the files as they are now. One
worker can then run two versions of a task.
"""

import os
import site
import sys
import sysconfig
import time
from collections.abc import Collection, Iterator
from types import ModuleType
from typing import Final

import glassraft
from glassraft.worker.logger import LOGGER

SOURCE_CHECK_INTERVAL_S: Final = 2.0
MAX_FILES_NAMED: Final = 3


def read_file_version(file: str) -> tuple[int, int] | None:
    """Return a value that changes when a file is edited or replaced, or None if the file is missing."""
    try:
        status = os.stat(file)
    except OSError:
        return None
    return status.st_mtime_ns, status.st_size


def describe_files(files: Collection[str]) -> str:
    """List the first few of some files for a message."""
    more = len(files) - MAX_FILES_NAMED
    return ", ".join(sorted(files)[:MAX_FILES_NAMED]) + (f" and {more} more" if more > 0 else "")


def iter_application_files(task_modules: Collection[str]) -> Iterator[str]:
    """Yield the files of the task modules and of all other imported modules that are not installed libraries."""
    directories = (
        sysconfig.get_path("stdlib"),
        *site.getsitepackages(),
        site.getusersitepackages(),
        os.path.dirname(glassraft.__file__),
    )
    libraries = tuple(os.path.join(each, "") for each in directories)
    for name, module in sys.modules.copy().items():
        # Ordinary attribute access would make a lazy module load itself.
        is_module = issubclass(type(module), ModuleType)
        file = object.__getattribute__(module, "__dict__").get("__file__") if is_module else None
        if isinstance(file, str) and file.endswith(".py") and (name in task_modules or not file.startswith(libraries)):
            yield os.path.abspath(file)


class SourceChangeWarning:
    """A check that logs one warning when any of the application's imported files changes."""

    def __init__(self, task_modules: Collection[str]) -> None:
        self._versions = {file: read_file_version(file) for file in iter_application_files(task_modules)}
        self._original_versions = tuple(self._versions.items())
        self._next_check_at = 0.0

    def has_source_changed(self) -> bool:
        """Return True if a file has changed since the worker was created. Any thread may call this."""
        return any(read_file_version(file) != version for file, version in self._original_versions)

    def check_if_due(self) -> None:
        """Warn of the files that have changed since the worker was created, once per file."""
        if time.monotonic() < self._next_check_at:
            return
        self._next_check_at = time.monotonic() + SOURCE_CHECK_INTERVAL_S
        changed = [file for file, version in self._versions.items() if read_file_version(file) != version]
        for file in changed:
            del self._versions[file]
        if changed:
            LOGGER.warning(
                "%s changed after this worker started, so jobs may run the old code or a mix of old and new: restart "
                "the command that runs this worker",
                describe_files(changed),
            )
