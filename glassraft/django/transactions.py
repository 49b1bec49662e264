"""Submission of a job when the database transaction commits."""

from collections.abc import Callable
from functools import partial
from typing import Any

from django.db import transaction
from django.tasks import Task

from glassraft.client.client import JobQueue
from glassraft.django.backend import Backend
from glassraft.django.commit import Commit
from glassraft.django.commit_callbacks import make_commit_callback
from glassraft.django.json_values import to_json_value
from glassraft.django.options import task_name
from glassraft.queue_choice import default_queue
from glassraft.tasks.argument_copies import copy_job_spec
from glassraft.tasks.job_specs import build_job_spec
from glassraft.tasks.wire_jobs import encode_job


def submit_on_commit(task: Any, /, *args: Any, **kwargs: Any) -> None:
    """Submit a job when the default database's transaction commits, or at once outside a transaction.

    A worker could otherwise start the job before the rows that it needs are visible. Nothing is submitted after a
    rollback. The arguments are checked and copied now, so that a mistake still rolls the transaction back.

    The commit and the submission are not atomic. If the submission fails, the transaction stays committed, the loss is
    logged, and the commit raises the error once all its callbacks have run. The job is also lost if the process dies
    between the two.

    Args:
        task: A Django task or a Glassraft task, possibly with options.
        *args: Positional arguments for the task.
        **kwargs: Keyword arguments for the task.

    Raises:
        BadArgument: The arguments do not fit the task's signature, or are not JSON-serializable.
        TypeError: An argument of a Django task is not JSON-serializable.
    """
    if isinstance(task, Task):
        queue = None
        if isinstance(backend := task.get_backend(), Backend):
            encode_job(backend.build_job_spec(task, args, kwargs))
            queue = backend.queue
        json_args, json_kwargs = to_json_value([args, kwargs])
        _submit_after_commit(task_name(task), queue, lambda: task.enqueue(*json_args, **json_kwargs))
    else:
        spec = copy_job_spec(build_job_spec(task, args, kwargs))
        queue = default_queue()
        encode_job(spec)
        _submit_after_commit(spec["task"], queue, partial(queue.submit_many, [spec]))


def _submit_after_commit(name: str, queue: JobQueue | None, submit: Callable[[], object]) -> None:
    def on_commit(commit: Commit) -> None:
        commit.submit(f"task {name}", queue, submit)

    connection = transaction.get_connection()
    if connection.in_atomic_block:
        transaction.on_commit(make_commit_callback(connection, on_commit))
    else:
        transaction.on_commit(submit)  # Django calls it at once, or rejects it if autocommit is off.
