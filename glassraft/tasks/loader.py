"""Import of task modules by file path or dotted name.

A file is imported under its normal name if possible. If that name refers to another module (a user's email.py) or
is invalid (tasks.v2.py), the file becomes a submodule of this module, named after its path:
`glassraft.tasks.loader./srv/mail/email%2Epy`. Any process with Glassraft can import that name, so the file's
functions and classes can be pickled.

Python keeps one module per name. If two directories each have a helpers.py, the second task file would silently
use the first directory's, so the loader rejects it.
"""

import ast
import filecmp
import importlib
import os
import sys
from collections.abc import Callable, Iterator, Sequence
from importlib.machinery import ModuleSpec
from importlib.util import find_spec, spec_from_file_location
from pathlib import Path
from types import ModuleType
from typing import Final
from urllib.parse import quote, unquote

from glassraft.errors import BadArgument

__path__: list[str] = []
"""An empty search path, which makes the import system treat this module as a package."""

_INIT: Final = "__init__.py"
_folders: Final[list[str]] = []
"""Directories that this module has added to `sys.path`, in order."""


def import_named(named: str) -> ModuleType:
    """Import a task module given as a file path, a package directory or a dotted name.

    A dotted name is looked up in the working directory first, and then on `sys.path`. Raise `BadArgument` if the
    file does not exist. Errors raised during the import propagate.
    """
    if named.endswith(".py") or "/" in named or os.sep in named:
        path = Path(os.path.abspath(named))
        file = _source(path)
        if file is None:
            raise BadArgument(f"there is no file {path}")
        root = _around_its_package(file)
    else:
        root = Path.cwd()
        file = _source(root.joinpath(*named.split(".")))
    _look_in(root)
    if file is None:
        return importlib.import_module(named)
    check_neighbours(file, root, _source)
    module = file.parent if file.name == _INIT else file.with_name(file.name.removesuffix(".py"))
    parts = module.relative_to(root).parts
    if not any("." in part for part in parts) and _is_found_as(".".join(parts), file):
        return importlib.import_module(".".join(parts))
    # Name a module in a package after the package's directory plus its relative path, so relative imports work.
    first = file if len(parts) == 1 and file.name != _INIT else root / parts[0]
    return importlib.import_module(".".join((__name__, *map(_quoted, (str(first), *parts[1:])))))


def _source(path: Path) -> Path | None:
    """Return the source file of the module at `path`: the file itself, its `__init__.py`, or `path` plus ".py"."""
    for file in (path, path / _INIT, path.with_name(f"{path.name}.py")):
        if file.suffix == ".py" and file.is_file():
            return file
    return None


def _around_its_package(file: Path) -> Path:
    """Return the directory that contains the file's outermost package, or the file itself if it has no package."""
    folder = file.parent
    while (folder / _INIT).is_file():
        folder = folder.parent
    return folder


def _look_in(folder: Path) -> None:
    """Add a directory to `sys.path` after the standard library, so that it cannot shadow standard modules."""
    if str(folder) in sys.path:
        return
    standard = Path(os.__file__).parent
    known = [str(standard), str(standard / "lib-dynload"), *_folders]
    place = max((n for n, each in enumerate(sys.path, 1) if each in known), default=len(sys.path))
    sys.path.insert(place, str(folder))
    _folders.append(str(folder))


def _is_found_as(name: str, file: Path) -> bool:
    """Return True if importing `name` would load exactly this file."""
    try:
        spec = find_spec(name)
    except (ModuleNotFoundError, ValueError):  # A parent is not a package, or the module has no spec.
        return False
    return spec is not None and spec.origin is not None and _is_same(spec.origin, file)


def _is_same(one: str, other: Path) -> bool:
    return os.path.exists(one) and os.path.samefile(one, other)


# Modules named after their file paths


def _quoted(text: str) -> str:
    return quote(text, safe="/ ").replace(".", "%2E")


class _ByFile:
    """An import finder of last resort for this module's submodules, whose names encode file paths."""

    @staticmethod
    def find_spec(
        fullname: str, path: Sequence[str] | None, target: ModuleType | None = None
    ) -> ModuleSpec | None:
        if not fullname.startswith(f"{__name__}."):
            return None
        called = unquote(fullname.rpartition(".")[2])
        for folder in path or ("",):
            at = Path(folder, called)
            if at.is_dir() and not (at / _INIT).is_file():  # A namespace package.
                spec = ModuleSpec(fullname, None, is_package=True)
                spec.submodule_search_locations = [str(at)]
                return spec
            file = _source(at)
            if file is not None:
                inside = [str(at)] if file.name == _INIT else None
                return spec_from_file_location(fullname, file, submodule_search_locations=inside)
        return None


sys.meta_path.append(_ByFile)


def check_neighbours(file: Path, folder: Path, source: Callable[[Path], Path | None]) -> None:
    """Raise `BadArgument` if the file, or a sibling that it imports, would get a module from another directory.

    `find_source` returns the source file of the module at a path, or None.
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
    """Yield the top-level module name of every absolute import in the file, including those inside functions."""
    try:
        tree = ast.parse(file.read_bytes())
    except (SyntaxError, ValueError, OSError):  # Importing the file will report the error.
        return
    for node in ast.walk(tree):
        if isinstance(node, ast.Import):
            yield from (each.name.partition(".")[0] for each in node.names)
        elif isinstance(node, ast.ImportFrom) and node.module and not node.level:
            yield node.module.partition(".")[0]


def _found(name: str) -> str:
    """Return the file from which Python has loaded or would load module `name`, or "" if there is none."""
    try:
        spec = find_spec(name)
    except ValueError:  # The module has no spec.
        return ""
    return spec.origin if spec and spec.origin and os.path.exists(spec.origin) else ""
