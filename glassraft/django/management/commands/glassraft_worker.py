"""`manage.py glassraft_worker`, which runs the project's tasks until it is stopped."""

import argparse
import os
from functools import partial
from pathlib import Path
from typing import Any

from django.core.exceptions import ImproperlyConfigured
from django.core.management.base import BaseCommand, CommandError
from django.db import connections

from glassraft.cli.commands.run_worker import add_worker_options, run_worker
from glassraft.cli.exit_codes import exit_status_for_error
from glassraft.client.addresses import default_cluster_location, parse_cluster_location
from glassraft.config import load
from glassraft.django.clients import find_backend
from glassraft.django.registration import discover_tasks
from glassraft.errors import BadArgument, GlassraftError
from glassraft.tasks.registry import TASKS


class Command(BaseCommand):
    """`glassraft worker`, with the tasks, the queues and the cluster taken from the project."""

    help = "Start a Glassraft worker for the tasks of the installed apps and the queues in the TASKS setting."

    def add_arguments(self, parser: argparse.ArgumentParser) -> None:
        parser.add_argument(
            "--backend",
            metavar="ALIAS",
            help="the entry of the TASKS setting whose cluster to serve (default: the first that uses Glassraft)",
        )
        add_worker_options(parser)

    def handle(self, *args: Any, **options: Any) -> None:
        try:
            backend = find_backend(options["backend"])
        except ImproperlyConfigured as error:
            raise CommandError(error) from error
        discover_tasks(backend.alias)
        connections.close_all()  # Jobs run in other threads or processes, which have their own connections.
        try:
            if not TASKS:
                raise BadArgument(
                    "no tasks were found: define them in the tasks.py of an installed app, or list their modules in "
                    f"the option TASK_MODULES of TASKS[{backend.alias!r}]"
                )
            options["queues"] = options["queues"] or _all_queues(backend)
            if options["concurrency"] is None:
                options["concurrency"] = _concurrency_in_config(backend)
            run_worker(argparse.Namespace(**options), backend.queue, initializer=partial(discover_tasks, backend.alias))
        except GlassraftError as error:
            raise CommandError(error, returncode=exit_status_for_error(error)) from error


def _all_queues(backend: Any) -> list[str]:
    """Return the backend's queues and those of the tasks, with equal weights, as values of --queues."""
    names = backend.queues | {task.job_options.get("queue", "default") for task in TASKS.values()}
    return ['"{}=1"'.format(name.replace('"', '""')) for name in sorted(names)]


def _concurrency_in_config(backend: Any) -> int | None:
    """Return `worker.slots` of the cluster's config.json, or None if the cluster is not given as a file."""
    cluster = backend.settings.cluster or default_cluster_location()
    location = parse_cluster_location(os.fspath(cluster)) if isinstance(cluster, str | os.PathLike) else None
    return load(location).worker.slots if isinstance(location, Path) else None
