"""A function that extracts the files that a release stored."""

import re
import tarfile
from pathlib import Path


def extract(archive: str, directory: Path) -> Path:
    with tarfile.open(Path(__file__).with_name(archive)) as files:
        files.extractall(directory, filter="data")
    return directory / re.split(r"[_.]", archive)[0]
