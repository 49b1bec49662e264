"""What a file of tasks imports from its own folder has to come from there, whatever else the process has loaded.

Python knows one module by a name. Where two folders each have a helpers.py, the second file of tasks would run the
first one's, so it is refused.
"""

import ast
import filecmp
import os
import sys
from collections.abc import Callable, Iterator
from importlib.util import find_spec
from pathlib import Path

from glassraft.errors import BadArgument


def check_neighbours(file: Path, folder: Path, source: Callable[[Path], Path | None]) -> None:
    """Raises BadArgument where this file, or a module beside it that it needs, would get another folder's module.

    `source` says which file Python runs for the module at a path, if any.
    """
    seen = {file}
    ahead = [file]
    while ahead:
        importing = ahead.pop()
        for name in _imported(importing):
            own = source(folder / name)
            if own is None or own in seen or name in sys.stdlib_module_names:
                continue
            seen.add(own)
            ahead.append(own)
            other = _found(name)
            if other and not os.path.samefile(other, own) and not filecmp.cmp(other, own, shallow=False):
                raise BadArgument(
                    f"{importing} imports {name}, and would get {other} instead of {own}: give one of them another "
                    "name, or the two files of tasks a worker each"
                )


def _imported(file: Path) -> Iterator[str]:
    """The first names of all that it imports by absolute names, also inside functions."""
    try:
        tree = ast.parse(file.read_bytes())
    except (SyntaxError, ValueError, OSError):  # importing it will say so
        return
    for node in ast.walk(tree):
        if isinstance(node, ast.Import):
            yield from (each.name.partition(".")[0] for each in node.names)
        elif isinstance(node, ast.ImportFrom) and node.module and not node.level:
            yield node.module.partition(".")[0]


def _found(name: str) -> str:
    """The file that Python has, or would take, for this name; "" where there is none."""
    try:
        spec = find_spec(name)
    except ValueError:  # a module without a spec
        return ""
    return spec.origin if spec and spec.origin and os.path.exists(spec.origin) else ""
