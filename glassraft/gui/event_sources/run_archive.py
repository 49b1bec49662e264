"""Packed runs: ZIP archives that contain the event files of a finished run and the visualizer's source.

`python run.pyz` runs the bundled visualizer. `visualizer.py --logs run.pyz` reads only the event files.
"""

import tempfile
import zipfile
import zlib
from pathlib import Path
from shutil import copyfileobj
from typing import Final

from glassraft.errors import GlassraftError
from glassraft.events.rotating_log_files import is_event_file

ARCHIVE_MAIN_SCRIPT: Final = """\
import sys

import visualizer

if not {"--logs", "--play", "--playground", "--config"} & set(sys.argv):
    sys.argv[1:1] = ["--logs", sys.argv[0]]
sys.exit(visualizer.main())
"""
"""Source of the archive's `__main__.py`, which shows the archived run unless the arguments select another source."""


def pack_run_archive(directory: Path, file: Path, checkout: Path) -> None:
    """Write a run's event files and the visualizer's source to a runnable ZIP `file`. Raises `GlassraftError`."""
    sources = [checkout / name for name in ("visualizer.py", "LICENSE", "glassraft/_aliases.txt")]
    sources += sorted(checkout.glob("glassraft/**/*.py"))
    if not all(path.is_file() for path in sources):
        raise GlassraftError("packing a run needs the visualizer's source files; run --pack from a checkout")
    try:
        with zipfile.ZipFile(file, "w", zipfile.ZIP_DEFLATED, strict_timestamps=False) as archive:
            for path in sorted(directory.iterdir()):
                if is_event_file(path.name):
                    archive.write(path, path.name)
            archive.writestr("__main__.py", ARCHIVE_MAIN_SCRIPT)
            for path in sources:
                archive.write(path, path.relative_to(checkout).as_posix())
    except OSError as error:
        raise GlassraftError(f"cannot write {file}: {error.strerror or error}") from error


def unpack_run_archive(file: Path) -> "tempfile.TemporaryDirectory[str]":
    """Extract the event files of a run archive into a temporary directory. Raises `GlassraftError` if it is invalid."""
    if is_event_file(file.name):
        raise GlassraftError(f"{file} is a single node's event file; specify the directory that contains it")
    directory = tempfile.TemporaryDirectory(prefix="glassraft-run-")
    try:
        with zipfile.ZipFile(file) as archive:
            for member in archive.infolist():
                if is_event_file(member.filename):
                    with archive.open(member) as packed, (Path(directory.name) / member.filename).open("wb") as plain:
                        copyfileobj(packed, plain)
    except (zipfile.BadZipFile, zlib.error, EOFError, RuntimeError, OSError) as error:
        directory.cleanup()
        reason = error.strerror if isinstance(error, OSError) and error.strerror else error
        raise GlassraftError(f"{file} is not a packed run, or is truncated or damaged: {reason}") from error
    return directory
