"""A build ID that distinguishes builds of the queue with the same version number."""

import hashlib
import threading
from contextlib import suppress
from functools import cache
from pathlib import Path
from typing import Final

SKIPPED_DIRECTORIES: Final = frozenset(
    ("evaluation", "gui", "lab", "learning", "playground", "simulation", "site", "programs", "__pycache__")
)
"""The packages that are no part of the queue, and the scripts, which a checkout keeps outside the package."""


def find_source_files() -> dict[str, Path]:
    """Return the source files of the nodes, workers and clients, by their path within the package."""
    package = Path(__file__).parents[1]
    files: dict[str, Path] = {}
    for directory, subdirectories, names in package.walk():
        subdirectories[:] = set(subdirectories) - SKIPPED_DIRECTORIES
        prefix = directory.relative_to(package).as_posix()
        files |= {f"{prefix}/{name}": directory / name for name in names if name.endswith(".py")}
    return files


@cache
def compute_build_id() -> str:
    """Return a short hash of the queue's source that does not depend on its location or line endings.

    The first call reads the files, which takes seconds with a virus scanner or on a network drive.
    """
    digest = hashlib.sha256()
    for name, path in sorted(find_source_files().items()):
        digest.update(name.encode() + b"\0" + path.read_bytes().replace(b"\r\n", b"\n"))
    return digest.hexdigest()[:10]


def compute_build_id_in_background() -> None:
    """Compute the ID for `get_known_build_id`. A node does so while it waits for its first election."""

    def compute() -> None:
        with suppress(OSError):  # The files are being replaced, or the node's user may not read them.
            compute_build_id()

    threading.Thread(target=compute, name="build ID", daemon=True).start()


def get_known_build_id() -> str:
    """Return the build ID without reading a file, or "" if it has not been computed."""
    return compute_build_id() if compute_build_id.cache_info().currsize else ""
