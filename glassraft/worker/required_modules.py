"""The modules that a job process must import."""

import sys
from collections.abc import Iterable
from typing import Any

from glassraft.attempts.hooks import modules_with_hooks
from glassraft.tasks.registry import USER_LISTED_TASK_MODULES, Task
from glassraft.tasks.task_definition_location import MAIN_MODULE_NAMES


def modules_of(tasks: Iterable[Task[..., Any]]) -> list[str]:
    """Return the modules that register `tasks` and all hooks, in the order to import them, without the main script."""
    modules = {name for task in tasks for name in (task.place.module, getattr(task.function, "__module__", ""))}
    first = dict.fromkeys([*filter(sys.modules.__contains__, USER_LISTED_TASK_MODULES), *modules_with_hooks()])
    return [*first, *sorted(modules - {"", *MAIN_MODULE_NAMES, *USER_LISTED_TASK_MODULES, *first})]
