"""The check that jobs will run the functions and hooks that the worker's own process has registered.

Another process registers them by importing their modules, so it misses whatever happens under the main guard. It
compares descriptions with the worker's after its start hooks, which may register more.
"""

from collections import Counter
from collections.abc import Iterable, Mapping
from typing import Any

from glassraft.attempts.hooks import describe_hooks
from glassraft.errors import BadArgument
from glassraft.tasks.registry import TASKS, Task
from glassraft.worker.function_description import FunctionDescription, describe_function


class RegistrationMismatch(BadArgument):
    """A process that runs jobs lacks a hook or Django setting of the worker, or has another function for a task."""


def check_tasks_are_registered(tasks: Mapping[str, Task[..., Any]]) -> None:
    """Raise `BadArgument` if the jobs with a task's name would not run that task's function."""
    for name, task in tasks.items():
        if not isinstance(task, Task):
            raise BadArgument(
                f"Worker(tasks=...) needs a task that @task returned for {name!r}, not a {type(task).__name__} object: "
                "pass the task itself, and set job options in @task(...) or when you submit a job"
            )
        registered = TASKS.get(name)
        if registered is None or not _have_same_function(task, registered):
            raise BadArgument(
                f"jobs of {name!r} would not run the function given in Worker(tasks=...), which only selects among "
                "the registered tasks: register it under that name with @task(name=...)"
            )


def _have_same_function(task: Task[..., Any], registered: Task[..., Any]) -> bool:
    if task.function == registered.function:
        return True
    is_imported_again = registered.place.is_reload_of(task.place)
    return is_imported_again and describe_function(task.function).matches(describe_function(registered.function))


def describe_functions(tasks: Iterable[Task[..., Any]]) -> list[tuple[str, FunctionDescription]]:
    """Return each task's name, with a description of its function."""
    return [(task.name, describe_function(task.function)) for task in tasks]


def find_mismatch(hooks: Iterable[str], functions: Iterable[tuple[str, FunctionDescription]]) -> str:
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
        if name in TASKS and not (found := describe_function(TASKS[name].function)).matches(expected):
            return (
                f"jobs of {name!r} would run {found}, which their processes import, instead of {expected}: {remedy}. "
                "If the file has changed, restart the worker and its executor"
            )
    return ""
