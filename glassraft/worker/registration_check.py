"""The check that jobs will run the functions and hooks that the worker's own process has registered.

Another process registers them by importing their modules, so it misses whatever happens under the main guard. It
compares descriptions with the worker's after its start hooks, which may register more.
"""

import os
from collections import Counter
from collections.abc import Iterable, Mapping
from typing import Any

from glassraft.errors import BadArgument
from glassraft.tasks.callables import iter_layers
from glassraft.tasks.hooks import describe_hooks
from glassraft.tasks.registry import TASKS, Task


class RegistrationMismatch(BadArgument):
    """A process that runs jobs lacks one of the worker's hooks, or has another function for one of its tasks."""


def check_tasks_are_registered(tasks: Mapping[str, Task[..., Any]]) -> None:
    """Raise `BadArgument` if the jobs with a task's name would not run that task's function."""
    for name, task in tasks.items():
        registered = TASKS.get(name)
        if registered is None or not _have_same_function(task, registered):
            raise BadArgument(
                f"jobs of {name!r} would not run the function given in Worker(tasks=...), which only selects among "
                "the registered tasks: register it under that name with @task(name=...)"
            )


def _have_same_function(task: Task[..., Any], registered: Task[..., Any]) -> bool:
    is_imported_again = registered.place.is_reload_of(task.place) and _describe(task) == _describe(registered)
    return task.function == registered.function or is_imported_again


def describe_functions(tasks: Iterable[Task[..., Any]]) -> list[tuple[str, str]]:
    """Return each task's name, with a description of its function that is the same in every process."""
    return [(task.name, _describe(task)) for task in tasks]


def _describe(task: Task[..., Any]) -> str:
    """Describe the function below any decorators. Its module is omitted, because one file can have two names."""
    layers = iter_layers(task.function, through_decorators=True)
    for code in reversed([each.__code__ for each in layers if hasattr(each, "__code__")]):
        if not code.co_filename.startswith("<"):  # Generated code may have another name in each process.
            return f"{code.co_name} at {os.path.basename(code.co_filename)}:{code.co_firstlineno}"
    return "a function without a source file"


def find_mismatch(hooks: Iterable[str], functions: Iterable[tuple[str, str]]) -> str:
    """Compare this process with the worker's descriptions, and return the first difference or "".

    A missing task does not count, because the worker leaves its jobs to other workers.
    """
    remedy = (
        'register it at the top level of an importable module, not under `if __name__ == "__main__":`, or run jobs '
        'in threads with Worker(queue, executor="threads")'
    )
    if missing := Counter(hooks) - Counter(describe_hooks()):
        return f"jobs would run without the hook {min(missing)}, which their processes do not import: {remedy}"
    for name, expected in functions:
        if name in TASKS and (found := _describe(TASKS[name])) != expected:
            return (
                f"jobs of {name!r} would run {found}, which their processes import, instead of {expected}: {remedy}. "
                "If the file has changed, restart the worker and its executor"
            )
    return ""
