"""Loading of the task modules named by --tasks or the GLASSRAFT_TASKS environment variable."""

import argparse
import os
from collections.abc import Sequence
from pathlib import Path
from traceback import extract_tb, format_exception_only
from types import ModuleType
from typing import Final

from glassraft.errors import BadArgument
from glassraft.tasks.loader import import_named
from glassraft.tasks.registry import NAMED, TASKS

TASKS_VARIABLE: Final = "GLASSRAFT_TASKS"


def add_task_modules(made: argparse.ArgumentParser) -> None:
    made.add_argument(
        "--tasks",
        action="append",
        metavar="MODULE",
        help=f"a FILE.py or a module with tasks, again for more ({TASKS_VARIABLE}, with commas)",
    )


def load_tasks(options: argparse.Namespace) -> None:
    """Import the task modules, raising `BadArgument` on failure. --unchecked ignores GLASSRAFT_TASKS."""
    usual = "" if getattr(options, "unchecked", False) else os.environ.get(TASKS_VARIABLE, "")
    named: Sequence[str] = options.tasks or usual.split(",")
    for module in filter(None, map(str.strip, named)):
        _import(module)


def _import(module: str) -> None:
    """Import one task module, converting any error into a one-line `BadArgument`."""
    before = dict(TASKS)
    try:
        found = import_named(module)
        if before == TASKS and not _has_tasks(found):
            raise BadArgument("it has no task: put @task before a function (from glassraft import task)")
        NAMED[found.__name__] = None
    except BadArgument as error:
        raise BadArgument(f"--tasks {module}: {error}") from error
    except ImportError as error:
        is_itself = error.name in (module, module.partition(".")[0])
        if "no known parent package" in str(error):
            raise BadArgument(
                f"--tasks {module}: {error}; as a part of its folder it is {_dotted(module)}"
            ) from None
        where = f"it is looked for in {Path.cwd()}" if is_itself else f"which {Path(module).stem} imports"
        raise BadArgument(f"--tasks {module}: {error}, {where}") from None
    except SyntaxError as error:
        if error.filename is None:  # Python gives no location for null bytes, as in a UTF-16 file
            raise BadArgument(f"--tasks {module}: {error.msg}; save it as UTF-8 text") from None
        raise BadArgument(f"--tasks {module}: {error.msg}, at {error.filename}:{error.lineno}") from None
    except Exception as error:
        last = extract_tb(error.__traceback__)[-1]
        what = "".join(format_exception_only(error)).strip()
        raise BadArgument(f"--tasks {module}: {what}, at {last.filename}:{last.lineno}") from error


def _dotted(file: str) -> str:
    path = Path(file).resolve()
    return f"--tasks {path.parent.name}.{path.stem}, from {path.parent.parent}"


def _has_tasks(module: ModuleType) -> bool:
    """Return True if a registered task belongs to `module` or to a module that it imports."""
    named = {each.__name__ for each in vars(module).values() if isinstance(each, ModuleType)}
    holders = tuple(f"{name}." for name in (module.__name__, *named))
    return any(
        each in vars(module).values() or f"{each.place.module}.".startswith(holders)
        for each in TASKS.values()
    )
