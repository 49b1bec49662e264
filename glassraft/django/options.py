"""The backend's `OPTIONS` setting, and the task class that lets `@task` and `Task.using` accept job options."""

import os
from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field, fields, replace
from typing import Any, Final, Self

from django.core.exceptions import ImproperlyConfigured
from django.tasks import Task
from django.tasks.exceptions import InvalidTask

from glassraft.client.addresses import ClusterLocation
from glassraft.client.client import DEFAULT_TIMEOUT_S
from glassraft.errors import BadArgument
from glassraft.tasks.argument_copies import copy_plain_containers
from glassraft.tasks.job_specs import OPTIONS_REQUIRING_UNIQUE_KEY, drop_alternatives
from glassraft.tasks.options import check_options
from glassraft.tasks.registry import TASKS, Submittable
from glassraft.tasks.task_definition_location import MAIN_MODULE_NAMES

DEFAULT_JOB_OPTIONS: Final = {"max_attempts": 1}
"""Django's own backends never retry, so a task that was written for them may not be safe to run again."""
EXCEPTION_OPTIONS: Final = ("retry_on", "give_up_on")
"""The options that a worker reads from the task's definition. They are not stored with a job."""
_DJANGO_NAME_BY_OPTION: Final = {"queue": "queue_name", "at": "run_after", "priority": "priority"}
_DJANGO_FIELDS: Final = frozenset(each.name for each in fields(Task))


@dataclass(frozen=True, kw_only=True, init=False)
class TaskWithOptions(Task):
    """A Django task that also has Glassraft's job options, such as `max_attempts`, `timeout` and `key`."""

    job_options: Mapping[str, Any] = field(hash=False)

    def __init__(self, *, job_options: Mapping[str, Any] | None = None, **keywords: Any) -> None:
        django_keywords, options = _split_keywords(keywords)
        object.__setattr__(self, "job_options", copy_plain_containers(_override(job_options or {}, options)))
        super().__init__(**django_keywords)

    def using(self, **keywords: Any) -> Self:
        """Return a copy of the task with other values for Django's attributes or for job options."""
        django_keywords, options = _split_keywords(keywords)
        for name in options.keys() & EXCEPTION_OPTIONS:
            raise InvalidTask(f"task {task_name(self)}: {name} applies to every job, so pass it to @task")
        task: Self = super().using(**django_keywords)
        return replace(task, job_options=_override(self.job_options, options)) if options else task

    def to_submittable(self) -> Submittable[..., Any]:
        """Return the registered Glassraft task, with only the options in which this task differs from it."""
        registered = TASKS[task_name(self)]
        settings = getattr(self.get_backend(), "settings", BackendOptions())  # `using` can select any backend.
        options = stored_options(settings.options_for(self))
        changed = {name: value for name, value in options.items() if value != registered.job_options.get(name)}
        return Submittable(registered.name, registered.function, changed)


@dataclass(frozen=True, slots=True)
class BackendOptions:
    """The `OPTIONS` of one entry of the `TASKS` setting, where the names are in upper case."""

    cluster: ClusterLocation | None = field(default=None, repr=False)  # An address may contain a secret.
    timeout: float = DEFAULT_TIMEOUT_S
    job_options: Mapping[str, Any] = field(default_factory=dict)
    job_options_by_task: Mapping[str, Mapping[str, Any]] = field(default_factory=dict)
    task_modules: Sequence[str] = ()
    enqueue_on_commit: bool | None = None

    @classmethod
    def parse(cls, alias: str, options: Mapping[str, Any]) -> "BackendOptions":
        """Check the names and types of the options. Raise `ImproperlyConfigured` if one is wrong."""
        for name, value in options.items():
            if name not in _TYPE_AND_EXAMPLE_BY_OPTION:
                raise ImproperlyConfigured(
                    f"TASKS[{alias!r}] has the unknown option {name!r}; expected one of "
                    f"{', '.join(_TYPE_AND_EXAMPLE_BY_OPTION)} (options such as max_attempts belong in JOB_OPTIONS)"
                )
            expected_type, example = _TYPE_AND_EXAMPLE_BY_OPTION[name]
            is_per_task = name == "JOB_OPTIONS_BY_TASK"
            if not isinstance(value, expected_type) or (
                is_per_task and not all(isinstance(each, Mapping) for each in value.values())
            ):
                raise ImproperlyConfigured(f"the option {name} of TASKS[{alias!r}] must be like {example}")
        return cls(**{name.lower(): value for name, value in options.items()})

    def options_for(self, task: Any) -> dict[str, Any]:
        """Return the options of a task's jobs. The task's own options override those in the settings.

        Raises:
            BadArgument: An option is one that Django's task has under its own name.
        """
        options = self._merge_options(task)
        if isinstance(handler := options.get("on_dead"), Task):
            handler_options = stored_options(self._merge_options(handler))
            options["on_dead"] = Submittable(task_name(handler), handler.func, handler_options)
        return options

    def check_key_is_given(self, task: Any) -> None:
        """Raise `BadArgument` if a task's own options require a key, and it has none. `JOB_OPTIONS` need none."""
        own = {**self.job_options_by_task.get(task_name(task), {}), **getattr(task, "job_options", {})}
        for name in OPTIONS_REQUIRING_UNIQUE_KEY:
            if own.get(name) is not None and self._merge_options(task).get("key") is None:
                raise BadArgument(f"task {task_name(task)}: {name} requires a key: call using(key=...)")

    def _merge_options(self, task: Any) -> dict[str, Any]:
        options = _override(DEFAULT_JOB_OPTIONS, self.job_options)
        options = _override(options, self.job_options_by_task.get(task_name(task), {}))
        options = _override(options, getattr(task, "job_options", {}))
        _reject_django_attributes(options)
        start = {} if task.run_after is None else {"at": task.run_after}
        return _override(options, {"queue": task.queue_name, "priority": int(task.priority), **start})


_TYPE_AND_EXAMPLE_BY_OPTION: Final[Mapping[str, tuple[Any, str]]] = {
    "CLUSTER": (str | os.PathLike | list | tuple | None, '"n1:7401,n2:7401,n3:7401" or "/etc/glassraft/config.json"'),
    "TIMEOUT": (int | float, "15, a number of seconds"),
    "ENQUEUE_ON_COMMIT": (bool, "True"),
    "JOB_OPTIONS": (Mapping, '{"max_attempts": 5}'),
    "JOB_OPTIONS_BY_TASK": (Mapping, '{"shop.tasks.send_receipt": {"max_attempts": 5}}'),
    "TASK_MODULES": (list | tuple, '["shop.reports"]'),
}


def task_name(task: Any) -> str:
    """Return the name by which jobs refer to a Django task: its dotted path, which is the same in every process."""
    module = task.func.__module__
    return f"{'__main__' if module in MAIN_MODULE_NAMES else module}.{task.func.__qualname__}"


def stored_options(options: Mapping[str, Any]) -> dict[str, Any]:
    """Return the options that are stored with a job."""
    return {name: value for name, value in options.items() if name not in EXCEPTION_OPTIONS}


def check_options_in_settings(options: Mapping[str, Any]) -> None:
    """Raise `BadArgument` if a set of job options from the settings is invalid."""
    _reject_django_attributes(options)
    check_options("any", stored_options(options))


def _reject_django_attributes(options: Mapping[str, Any]) -> None:
    for name in options.keys() & _DJANGO_NAME_BY_OPTION.keys():
        raise BadArgument(f"{name} is not a job option of a Django task: set the task's {_DJANGO_NAME_BY_OPTION[name]}")


def _split_keywords(keywords: Mapping[str, Any]) -> tuple[dict[str, Any], dict[str, Any]]:
    """Separate the attributes of Django's task from job options."""
    return (
        {name: value for name, value in keywords.items() if name in _DJANGO_FIELDS},
        {name: value for name, value in keywords.items() if name not in _DJANGO_FIELDS},
    )


def _override(options: Mapping[str, Any], overrides: Mapping[str, Any]) -> dict[str, Any]:
    return {**drop_alternatives(options, overrides), **overrides}
