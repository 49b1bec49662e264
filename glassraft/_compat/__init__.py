"""Keeps programs written against earlier releases working, by applying the aliases in aliases.txt.

An old path imports the same module object as the current path, and `python -m` accepts either. members.py
restores members and parameters. `glassraft/__init__.py` imports this file, so Python 3.6 must be able to run it.
"""

import os
import sys
from importlib import import_module
from importlib.machinery import ModuleSpec
from types import ModuleType

TYPE_CHECKING = False  # Importing typing would take longer than the rest of `import glassraft`.

if TYPE_CHECKING:
    from collections.abc import Sequence
    from types import CodeType
    from typing import Any

PREFIX = "glassraft."

_COMMANDS = {
    "evaluation.competitors.cli": "peers",
    "evaluation.job_trace": "job-trace",
    "evaluation.nemesis.cli": "faults",
    "evaluation.power_loss.cli": "power-loss",
    "evaluation.report.cli": "all",
}
"""The evaluation commands other than benchmarks. Like the benchmarks, each was released with its own `main`."""


def _read_aliases() -> "tuple[dict[str, str], dict[str, str]]":
    """Return the current path of each old module, and the text of each current module's section.

    A section is parsed only when it is needed, which keeps imports fast.
    """
    file = os.path.join(os.path.dirname(__file__), "aliases.txt")
    text = __spec__.loader.get_data(file).decode("utf-8")  # type: ignore[union-attr]  # It also reads from a ZIP file.
    moved, *others = (section.partition("]") for section in text.split("\n[")[1:])
    words = moved[2].split()
    modules = dict(zip(words[::3], words[2::3]))  # noqa: B905  # Python 3.6 has no `strict`.
    for old in modules:
        while modules[old] in modules:  # The module moved more than once.
            modules[old] = modules[modules[old]]
    sections: dict[str, str] = {}
    for module, _, lines in others:
        module = modules.get(module, module)
        sections[module] = sections.get(module, "") + lines + "\n"
    return modules, sections


MODULES, SECTIONS = _read_aliases()


def current_path(path: str) -> str:
    """Translate the path of a module-level name, such as "replica.turn.LONG_TURN_S". A current path is unchanged."""
    module, _, name = path.rpartition(".")
    module = MODULES.get(module, module)
    other_module, _, name = _aliases_in(module, "=").get(name, name).rpartition(":")
    return f"{MODULES.get(other_module, other_module) or module}.{name}"


def add_script_aliases(script: str, namespace: "dict[str, object]") -> None:
    """Add the old names of a top-level script, which starts to load before the import hook exists.

    The script's section is named after its path in the wheel, such as `programs.node`.
    """
    for old, new in _aliases_in(f"programs.{script}", "=").items():
        module, _, name = new.partition(":")
        namespace[old] = getattr(import_module(PREFIX + module), name)


def _evaluation_command(module: str) -> "str | None":
    """Return the NAME in `python -m glassraft.evaluation NAME` if a current module implements such a command."""
    package, _, name = module.rpartition(".")
    return name.replace("_", "-") if package == "evaluation.benchmarks" else _COMMANDS.get(module)


def _aliases_in(module: str, *operators: str) -> "dict[str, str]":
    """Return the left and right sides of the lines in a module's section that have one of the operators."""
    lines = (line.split(None, 2) for line in SECTIONS.get(module, "").splitlines() if line)
    return {old: new for old, operator, new in lines if operator in operators}


class AliasFinder:
    """An import hook that resolves old module paths, and adds the old names to a module when it is loaded."""

    def __init__(self) -> None:
        self._moved_packages = {MODULES.get(old.rpartition(".")[0]) for old in MODULES}

    def find_spec(
        self, fullname: str, path: "Sequence[str] | None", target: "ModuleType | None" = None
    ) -> "ModuleSpec | None":
        if not fullname.startswith(PREFIX):
            return None
        module = fullname[len(PREFIX) :]
        if module in MODULES:
            return ModuleSpec(fullname, _OldPathLoader(PREFIX + MODULES[module]))  # type: ignore[arg-type]
        if module in SECTIONS or module in self._moved_packages or _evaluation_command(module):
            for finder in sys.meta_path:
                if type(finder).__module__ == __name__ or not hasattr(finder, "find_spec"):
                    continue
                spec = finder.find_spec(fullname, path, target)
                if spec is not None:
                    spec.loader = _OldNamesLoader(spec.loader)  # type: ignore[assignment]
                    return spec
        return None


class _OldPathLoader:
    """Loads an old module path by importing the current one."""

    def __init__(self, current: str) -> None:
        self._current = current

    def create_module(self, spec: ModuleSpec) -> None:
        return None

    def exec_module(self, module: ModuleType) -> None:
        # An import returns whatever sys.modules holds once this method is done.
        sys.modules[module.__name__] = import_module(self._current)

    def get_code(self, fullname: str) -> "CodeType":
        """Return the code that `python -m OLD_PATH` runs."""
        command = _evaluation_command(self._current[len(PREFIX) :])
        module, arguments = (PREFIX + "evaluation", [command]) if command else (self._current, [])
        source = (
            f"import runpy, sys; sys.argv[1:1] = {arguments!r}; "
            f"runpy.run_module({module!r}, run_name=__name__, alter_sys=True)"
        )
        return compile(source, __file__, "exec")


class _OldNamesLoader:
    """Wraps a module's real loader, and adds the module's old names after it has run."""

    def __init__(self, loader: "Any") -> None:
        self._loader = loader

    def __getattr__(self, name: str) -> "Any":
        return getattr(self._loader, name)

    def exec_module(self, module: "Any") -> None:
        module.__loader__ = module.__spec__.loader = self._loader
        self._loader.exec_module(module)
        _add_old_names(module)
        path = module.__name__[len(PREFIX) :]
        if any(not old.isidentifier() for old in _aliases_in(path, "=", "->")):
            import_module(PREFIX + "_compat.members").restore(module, _aliases_in(path, "="), _aliases_in(path, "->"))


def _add_old_names(module: ModuleType) -> None:
    """Give the module a `__getattr__` (PEP 562) that resolves its old names, and those of its old submodules."""
    path = module.__name__[len(PREFIX) :]
    namespace = vars(module)
    own_getattr = namespace.get("__getattr__")
    command = _evaluation_command(path)

    def old_main(arguments: "Sequence[str] | None" = None) -> "Any":
        dispatcher = import_module(PREFIX + "evaluation.__main__")
        return dispatcher.main([command, *(sys.argv[1:] if arguments is None else arguments)])

    def get_old_name(name: str) -> object:
        if name == "__path__":  # Every `from MODULE import` asks for it, so searching the tables slows startup.
            raise AttributeError(name)
        if name == "main" and command:
            return old_main
        renamed, retired = _aliases_in(path, "="), _aliases_in(path, ":=")
        if name in retired:
            return namespace.setdefault(name, eval(retired[name], namespace))
        if name in renamed:
            other_module, _, current = renamed[name].rpartition(":")
            return getattr(import_module(PREFIX + (other_module or path)), current)
        for old_package, package in MODULES.items():
            if package == path and f"{old_package}.{name}" in MODULES:
                return import_module(PREFIX + MODULES[f"{old_package}.{name}"])
        if own_getattr is not None:
            return own_getattr(name)
        raise AttributeError(f"module {module.__name__!r} has no attribute {name!r}")

    namespace["__getattr__"] = get_old_name
    if "__all__" in namespace:
        namespace["__all__"] = [*namespace["__all__"], *filter(str.isidentifier, _aliases_in(path, "=", ":="))]
