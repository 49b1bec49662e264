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

_PACKAGE_INIT_FILE_NAME: Final = "__init__.py"
_directories_added_to_sys_path: Final[list[str]] = []


def import_task_module(path_or_name: str) -> ModuleType:
    """Import a task module given as a file path, a package directory or a dotted name.

    A dotted name is looked up in the working directory first, and then on `sys.path`. Raise `BadArgument` if the
    file does not exist. Errors raised during the import propagate.
    """
    if path_or_name.endswith(".py") or "/" in path_or_name or os.sep in path_or_name:
        path = Path(os.path.abspath(path_or_name))
        file = _find_source_file(path)
        if file is None:
            raise BadArgument(f"the file {path} does not exist")
        root = _find_import_root(file)
    else:
        root = Path.cwd()
        file = _find_source_file(root.joinpath(*path_or_name.split(".")))
    _add_to_sys_path(root)
    if file is None:
        return importlib.import_module(path_or_name)
    check_import_conflicts(file, root, _find_source_file)
    module = file.parent if file.name == _PACKAGE_INIT_FILE_NAME else file.with_name(file.name.removesuffix(".py"))
    parts = module.relative_to(root).parts
    if not any("." in part for part in parts) and _is_importable_as(".".join(parts), file):
        return importlib.import_module(".".join(parts))
    # Name a module in a package after the package's directory plus its relative path, so relative imports work.
    first = file if len(parts) == 1 and file.name != _PACKAGE_INIT_FILE_NAME else root / parts[0]
    return importlib.import_module(".".join((__name__, *map(_escape_for_module_name, (str(first), *parts[1:])))))


def _find_source_file(path: Path) -> Path | None:
    """Return the source file of the module at `path`: the file itself, its `__init__.py`, or `path` plus ".py"."""
    for file in (path, path / _PACKAGE_INIT_FILE_NAME, path.with_name(f"{path.name}.py")):
        if file.suffix == ".py" and file.is_file():
            return file
    return None


def _find_import_root(file: Path) -> Path:
    """Return the directory from which the file is imported: the parent of its outermost package, or its own."""
    directory = file.parent
    while (directory / _PACKAGE_INIT_FILE_NAME).is_file():
        directory = directory.parent
    return directory


def _add_to_sys_path(directory: Path) -> None:
    """Add a directory to `sys.path` after the standard library, so that it cannot shadow standard modules."""
    if str(directory) in sys.path:
        return
    standard = Path(os.__file__).parent
    known = [str(standard), str(standard / "lib-dynload"), *_directories_added_to_sys_path]
    position = max((n for n, each in enumerate(sys.path, 1) if each in known), default=len(sys.path))
    sys.path.insert(position, str(directory))
    _directories_added_to_sys_path.append(str(directory))


def _is_importable_as(name: str, file: Path) -> bool:
    """Return True if importing `name` would load exactly this file."""
    try:
        spec = find_spec(name)
    except ModuleNotFoundError, ValueError:  # A parent is not a package, or the module has no spec.
        return False
    return spec is not None and spec.origin is not None and _is_same_file(spec.origin, file)


def _is_same_file(one: str, other: Path) -> bool:
    return os.path.exists(one) and os.path.samefile(one, other)


# Modules named after their file paths


def _escape_for_module_name(text: str) -> str:
    return quote(text, safe="/ ").replace(".", "%2E")


class _FilePathFinder:
    """An import finder of last resort that loads a task file under a module name that encodes the file's path."""

    @staticmethod
    def find_spec(fullname: str, path: Sequence[str] | None, target: ModuleType | None = None) -> ModuleSpec | None:
        if not fullname.startswith(f"{__name__}."):
            return None
        name = unquote(fullname.rpartition(".")[2])
        for directory in path or ("",):
            location = Path(directory, name)
            if location.is_dir() and not (location / _PACKAGE_INIT_FILE_NAME).is_file():  # A namespace package.
                spec = ModuleSpec(fullname, None, is_package=True)
                spec.submodule_search_locations = [str(location)]
                return spec
            file = _find_source_file(location)
            if file is not None:
                search_locations = [str(location)] if file.name == _PACKAGE_INIT_FILE_NAME else None
                return spec_from_file_location(fullname, file, submodule_search_locations=search_locations)
        return None


sys.meta_path.append(_FilePathFinder)


def check_import_conflicts(file: Path, directory: Path, find_source: Callable[[Path], Path | None]) -> None:
    """Raise `BadArgument` if a task file's import of a neighbour would get a same-named module from elsewhere.

    The neighbours that it imports are checked too. `find_source` returns the source file of the module at a path,
    or None.
    """
    seen = {file}
    pending = [file]
    while pending:
        importing = pending.pop()
        for name in _iter_imported_names(importing):
            sibling = find_source(directory / name)
            if sibling is None or sibling in seen or name in sys.stdlib_module_names:
                continue
            seen.add(sibling)
            pending.append(sibling)
            other = _find_module_file(name)
            if other and not os.path.samefile(other, sibling) and not filecmp.cmp(other, sibling, shallow=False):
                raise BadArgument(
                    f"{importing} imports {name}, but would get {other} instead of {sibling}: rename one of them, "
                    "or run a separate worker for each task file"
                )


def _iter_imported_names(file: Path) -> Iterator[str]:
    """Yield the top-level module name of every absolute import in the file, including those inside functions."""
    try:
        tree = ast.parse(file.read_bytes())
    except SyntaxError, ValueError, OSError:  # Importing the file will report the error.
        return
    for node in ast.walk(tree):
        if isinstance(node, ast.Import):
            yield from (each.name.partition(".")[0] for each in node.names)
        elif isinstance(node, ast.ImportFrom) and node.module and not node.level:
            yield node.module.partition(".")[0]


def _find_module_file(name: str) -> str:
    """Return the file from which Python has loaded or would load module `name`, or "" if there is none."""
    try:
        spec = find_spec(name)
    except ValueError:  # The module has no spec.
        return ""
    return spec.origin if spec and spec.origin and os.path.exists(spec.origin) else ""
