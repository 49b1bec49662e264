"""Copying the logs of a temporary cluster, so that they outlive it."""

import sys
from pathlib import Path
from typing import Final

from glassraft.util.private_files import DIRECTORY_MODE, private_opener

LOG_FILE_PATTERNS: Final = ("node-*.jsonl", "node-*.log")
MAX_FILE_BYTES: Final = 16 * 1024 * 1024
"""The size at which a copy ends. A benchmark's nodes may write far more, because its metrics need every event."""


def replace_logs(source: Path, target: Path) -> None:
    """Replace the nodes' logs in the directory `target` with private copies of those in `source`.

    The old logs are deleted first, because a cluster with fewer nodes would not overwrite them all. Other files stay.
    """
    target.mkdir(DIRECTORY_MODE, exist_ok=True)
    for path in _list_logs(target):
        path.unlink()
    for path in _list_logs(source):
        with path.open("rb") as original, open(target / path.name, "xb", opener=private_opener) as copy:
            content = original.read(MAX_FILE_BYTES)
            if original.read(1):
                content = content[: content.rfind(b"\n") + 1]
                print(f"evaluation: {path.name} is too large, so only its beginning is kept", file=sys.stderr)
            copy.write(content)


def _list_logs(directory: Path) -> list[Path]:
    return [path for pattern in LOG_FILE_PATTERNS for path in directory.glob(pattern)]
