"""Which build this is: two with one version number can differ."""

import hashlib
from functools import cache
from pathlib import Path


@cache
def build() -> str:
    """The beginning of a hash of the package's source, wherever it lies."""
    package = Path(__file__).parents[1]
    found = hashlib.sha256()
    for path in sorted(package.rglob("*.py")):
        name = path.relative_to(package).as_posix()
        if not name.startswith("programs/"):  # beside the package in a checkout
            found.update(name.encode() + b"\0" + path.read_bytes().replace(b"\r\n", b"\n"))
    return found.hexdigest()[:10]
