"""The files in a submission that are not the student's work, although they can look like solutions or archives."""

from collections.abc import Collection, Iterable
from pathlib import Path, PurePath
from typing import Final

GENERATED_DIRECTORIES: Final = ("__MACOSX", "__pycache__", "site-packages")

_FOREIGN_PATHS_BY_MARKER: Final = {
    PurePath("glassraft/lab/skeleton.py"): (
        "tests",
        "glassraft/raft",
        "glassraft/lab/reference.py",
        "glassraft/lab/reference_snapshots.py",
    ),
    PurePath("pyvenv.cfg"): ("share",),
}
"""A file that marks a copy of Glassraft or a virtual environment, and where these have solutions or archives."""


def find_foreign_files(paths: Collection[Path]) -> set[Path]:
    """Return the paths that are editors' backups of others, or part of Glassraft or of a virtual environment."""
    known = set(paths)
    backups = {path for path in paths if path.name.endswith("~") and path.parent / path.name[:-1] in known}
    roots = set(_find_foreign_roots(paths))
    return backups | {path for path in paths if roots and not roots.isdisjoint((path, *path.parents))}


def _find_foreign_roots(paths: Collection[Path]) -> Iterable[Path]:
    for marker, names in _FOREIGN_PATHS_BY_MARKER.items():
        depth = len(marker.parts)
        for path in paths:
            if path.parts[-depth:] == marker.parts:
                yield from (path.parents[depth - 1] / name for name in names)


def is_generated(path: Path) -> bool:
    """Return True for what archivers, editors, Python and `cluster.py --raft` leave next to a submission."""
    is_cluster_data = path.name.endswith("-cluster") and path.with_name(f"{path.name[:-8]}.py").exists()
    return is_generated_name(path.name) or is_cluster_data


def is_generated_name(name: str) -> bool:
    return name.startswith(".") or name in GENERATED_DIRECTORIES
