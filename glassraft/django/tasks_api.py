"""The names of Django's tasks API, taken from `django.tasks` (Django 6) or else from its backport `django_tasks`."""

from importlib import import_module
from importlib.util import find_spec
from typing import Any, Final

from glassraft.util.suggested_commands import format_install_command

_IS_BUILT_IN: Final = find_spec("django.tasks") is not None
_PACKAGE: Final = "django.tasks" if _IS_BUILT_IN else "django_tasks"

if find_spec(_PACKAGE) is None:
    raise ImportError(f"before Django 6, the tasks API is separate: run {format_install_command('django')}")

_base: Final = import_module(f"{_PACKAGE}.base")
_exceptions: Final = import_module(f"{_PACKAGE}.exceptions")

BaseTaskBackend: Any = import_module(f"{_PACKAGE}.backends.base").BaseTaskBackend
InvalidTask: Any = _exceptions.InvalidTask if _IS_BUILT_IN else _exceptions.InvalidTaskError
Task: Any = _base.Task
TaskContext: Any = _base.TaskContext
TaskError: Any = _base.TaskError
TaskResult: Any = _base.TaskResult
TaskResultDoesNotExist: Any = _exceptions.TaskResultDoesNotExist
TaskResultStatus: Any = _base.TaskResultStatus
normalize_json: Any = import_module("django.utils.json" if _IS_BUILT_IN else "django_tasks.utils").normalize_json
signals: Any = import_module(f"{_PACKAGE}.signals")
task: Any = _base.task
task_backends: Any = import_module(_PACKAGE).task_backends
