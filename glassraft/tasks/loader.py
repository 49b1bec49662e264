"""Finds the module that somebody names for its tasks, by its file or by its dotted name, and imports it as itself.

Where Python would import another module by that name (the standard library's email beside an email.py, or another
folder's tasks.py), or none (tasks.v2.py), the file is a submodule of this one, which is called as the file is:
`glassraft.tasks.loader./srv/mail/email%2Epy`. Any process that has Glassraft can import that, so what
stands in the file can be pickled, too. Next: tasks.py, where its functions are registered.

What a file of tasks imports from its own folder has to come from there, whatever else the process has loaded.

Python knows one module by a name. Where two folders each have a helpers.py, the second file of tasks would run the
first one's, so it is refused.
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
"""That makes a package of this module, for the import system."""

_INIT: Final = "__init__.py"
_folders: Final[list[str]] = []
"""Those that were put on Python's path for the files in them, the first one first."""


def import_named(named: str) -> ModuleType:
    """The module that `named` means: a file or a package's folder by its path, or a module by its dotted name.

    A name is looked for in this folder first, and then where Python looks. Raises BadArgument where there is no such
    file, and whatever importing raises.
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
    # Of a module in a package: that, by its folder, and the way from there, so that relative imports work.
    first = file if len(parts) == 1 and file.name != _INIT else root / parts[0]
    return importlib.import_module(".".join((__name__, *map(_quoted, (str(first), *parts[1:])))))


def _source(path: Path) -> Path | None:
    """What Python runs for the module at `path`: the file itself, a package's, or the one with .py behind it."""
    for file in (path, path / _INIT, path.with_name(f"{path.name}.py")):
        if file.suffix == ".py" and file.is_file():
            return file
    return None


def _around_its_package(file: Path) -> Path:
    """The folder in which the file is, or the outermost package that holds it."""
    folder = file.parent
    while (folder / _INIT).is_file():
        folder = folder.parent
    return folder


def _look_in(folder: Path) -> None:
    """What stands beside the file can be imported; the standard library's modules stay what they are."""
    if str(folder) in sys.path:
        return
    standard = Path(os.__file__).parent
    known = [str(standard), str(standard / "lib-dynload"), *_folders]
    place = max((n for n, each in enumerate(sys.path, 1) if each in known), default=len(sys.path))
    sys.path.insert(place, str(folder))
    _folders.append(str(folder))


def _is_found_as(name: str, file: Path) -> bool:
    """Whether Python imports this very file by this name."""
    try:
        spec = find_spec(name)
    except (ModuleNotFoundError, ValueError):  # a parent that is no package; a module without a spec
        return False
    return spec is not None and spec.origin is not None and _is_same(spec.origin, file)


def _is_same(one: str, other: Path) -> bool:
    return os.path.exists(one) and os.path.samefile(one, other)


# Modules that are called as their files are


def _quoted(text: str) -> str:
    return quote(text, safe="/ ").replace(".", "%2E")


class _ByFile:
    """Finds what Python's own finders do not: asked last, and only for submodules of this module."""

    @staticmethod
    def find_spec(
        fullname: str, path: Sequence[str] | None, target: ModuleType | None = None
    ) -> ModuleSpec | None:
        """As importlib.abc.MetaPathFinder."""
        if not fullname.startswith(f"{__name__}."):
            return None
        called = unquote(fullname.rpartition(".")[2])
        for folder in path or ("",):
            at = Path(folder, called)
            if at.is_dir() and not (at / _INIT).is_file():  # a namespace package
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
