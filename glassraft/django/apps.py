"""The configuration of the app `glassraft.django`, and its system checks. No check contacts the cluster."""

from collections.abc import Iterator
from typing import Any

from django.apps import AppConfig
from django.conf import settings
from django.core import checks
from django.core.exceptions import ImproperlyConfigured

from glassraft.client.client import JobQueue
from glassraft.django.clients import glassraft_backends
from glassraft.django.options import check_options_in_settings
from glassraft.errors import BadArgument, GlassraftError
from glassraft.queue_choice import SOURCES


class GlassraftConfig(AppConfig):
    """The app that provides the worker command and the system checks."""

    name = "glassraft.django"
    label = "glassraft"
    verbose_name = "Glassraft"

    def ready(self) -> None:
        """Register the checks, and let Glassraft's own tasks submit to the cluster in the settings."""
        checks.register(check_settings, "glassraft")
        SOURCES.django_settings = _queue_from_settings


def _queue_from_settings() -> JobQueue | None:
    return next((backend.queue for backend in glassraft_backends()), None)


def check_settings(**_: Any) -> list[Any]:
    """Return the problems with the Glassraft backends and with the databases that jobs use."""
    try:
        problems = [problem for backend in glassraft_backends() for problem in _check_backend(backend)]
    except ImproperlyConfigured as error:
        problems = [checks.Error(str(error), id="glassraft.E001")]
    return [*problems, *_check_databases()]


def _check_backend(backend: Any) -> Iterator[Any]:
    per_task = backend.settings.job_options_by_task
    option_sets = {f"JOB_OPTIONS_BY_TASK[{name!r}]": options for name, options in per_task.items()}
    for label, options in {"JOB_OPTIONS": backend.settings.job_options, **option_sets}.items():
        try:
            check_options_in_settings(options)
        except BadArgument as error:
            yield checks.Error(f"{label} of TASKS[{backend.alias!r}] is invalid: {error}", id="glassraft.E002")
    try:
        _ = backend.queue
    except GlassraftError as error:  # Only a warning, because commands such as `migrate` need no cluster.
        yield checks.Warning(
            f"TASKS[{backend.alias!r}] has no usable cluster: {error}",
            hint="Set its CLUSTER option to the nodes' addresses or to the path of config.json.",
            id="glassraft.W002",
        )


def _check_databases() -> Iterator[Any]:
    for alias, database in settings.DATABASES.items():
        is_persistent = database.get("CONN_MAX_AGE", 0) != 0 and "sqlite" not in database.get("ENGINE", "")
        if is_persistent and not database.get("CONN_HEALTH_CHECKS"):
            yield checks.Warning(
                f"DATABASES[{alias!r}] keeps connections open without health checks, so one attempt at a job fails "
                "for each connection that the database closes.",
                hint="Set CONN_HEALTH_CHECKS to True.",
                id="glassraft.W003",
            )
