"""`Backend`, the implementation of Django's task backend interface."""

from collections.abc import Mapping, Sequence
from copy import deepcopy
from functools import cached_property
from typing import Any

from django.apps import apps
from django.core import checks
from django.tasks import signals
from django.tasks.backends.base import BaseTaskBackend
from django.tasks.exceptions import InvalidTask, TaskResultDoesNotExist

from glassraft.client.client import JobQueue
from glassraft.django import deferred, registration, results
from glassraft.django.clients import client_for
from glassraft.django.json_values import to_json_value
from glassraft.django.options import BackendOptions, TaskWithOptions, stored_options, task_name
from glassraft.django.registration import discover_tasks
from glassraft.errors import BadArgument
from glassraft.jobqueue.canonical_json import encode_in_order
from glassraft.jobqueue.commands.job_options import OPEN_OPTION_BITS, check_job
from glassraft.jobqueue.ids import is_deferred_id
from glassraft.jobqueue.validators import SizeLimits, TooLarge
from glassraft.rpc.xmlrpc_faults import Fault
from glassraft.tasks.job_handle import Job
from glassraft.tasks.job_specs import merge_shared_options
from glassraft.tasks.options import check_options
from glassraft.tasks.registry import TASKS
from glassraft.tasks.wire_jobs import job_to_wire
from glassraft.util.multi_value_mappings import LostValues


class Backend(BaseTaskBackend):
    """A backend for `django.tasks` that stores each task call as a job in a Glassraft cluster.

    Example:

        TASKS = {"default": {"BACKEND": "glassraft.django.Backend", "OPTIONS": {"CLUSTER": "n1:7401,n2:7401"}}}

    Methods that reach the cluster can raise the errors listed on `JobQueue`.
    """

    task_class = TaskWithOptions
    supports_defer = True
    supports_async_task = True
    supports_get_result = True
    supports_priority = True

    @cached_property
    def settings(self) -> BackendOptions:
        """The backend's `OPTIONS`. They are parsed on first use, so that a system check can report a mistake."""
        return BackendOptions.parse(self.alias, self.options)

    @property
    def queue(self) -> JobQueue:
        """The client for the backend's cluster."""
        return client_for(self.settings)

    def validate_task(self, task: Any) -> None:
        """Check a task and its job options, and register it. Django calls this for `@task` and for `Task.using`.

        Raises:
            InvalidTask: The task or one of its options is invalid.
        """
        super().validate_task(task)
        try:
            options = results.without_deferred_dependencies(self.settings.options_for(task))
            check_options(task_name(task), stored_options(options))
            registration.register(task, self)
        except BadArgument as error:
            raise InvalidTask(f"task {task_name(task)}: {error}") from None

    def build_job_spec(self, task: Any, args: Sequence[Any], kwargs: Mapping[str, Any]) -> dict[str, Any]:
        """Check a call of a task, and return its job spec.

        Raises:
            InvalidTask: The task or one of its options is invalid.
            BadArgument: The arguments do not fit the task's signature, or the task's options require a key.
            TypeError: An argument is not JSON-serializable.
        """
        self.validate_task(task)
        self.settings.check_key_is_given(task)
        name = task_name(task)
        TASKS[name].check_call(args, kwargs)
        call = {
            "task": name,
            "args": [_normalise_argument(name, position, value) for position, value in enumerate(args, 1)],
            "kwargs": {keyword: _normalise_argument(name, keyword, value) for keyword, value in kwargs.items()},
        }
        # The registered defaults may be another backend's, so None cancels those that do not apply to this call.
        cancelled = dict.fromkeys(TASKS[name].job_options)
        if not isinstance(task, TaskWithOptions):  # A worker registers such a task with its own backend's options.
            cancelled |= {option.removesuffix("_ms"): None for option in OPEN_OPTION_BITS}
        return cancelled | merge_shared_options(stored_options(self.settings.options_for(task)), call)

    def enqueue(self, task: Any, args: Sequence[Any], kwargs: Mapping[str, Any]) -> Any:
        """Submit a job and return its `TaskResult`, or that of the existing job that holds its `key`.

        With the option `ENQUEUE_ON_COMMIT`, a call inside a transaction submits the job only after the commit.
        If that fails, the commit raises the error once all its callbacks have run.
        """
        spec = self.build_job_spec(task, args, kwargs)
        # A task may pass its own job's tags on, but a result's ID must belong to one job.
        spec["tags"] = [tag for tag in spec.get("tags") or () if not is_deferred_id(tag)] or None
        queue = self.queue
        if open_connections := deferred.list_connections_in_transaction():
            if self.settings.enqueue_on_commit:
                return self._enqueue_on_commit(queue, task, spec, open_connections)
            if self.settings.enqueue_on_commit is None and queue.cluster is not None:
                deferred.log_hint_once(self.alias)
        job = deferred.submit_spec(queue, spec, known_job_ids={})
        return self._announce(queue, task, spec, job)

    def _enqueue_on_commit(
        self, queue: JobQueue, task: Any, spec: Mapping[str, Any], open_connections: Sequence[Any]
    ) -> Any:
        result = results.new_result(task, results.make_deferred_id(), deepcopy(spec["args"]), deepcopy(spec["kwargs"]))
        tagged_spec = {**spec, "tags": [*(spec["tags"] or ()), result.id]}
        _check_before_commit(tagged_spec, queue)

        def on_submitted(job: Job[Any]) -> None:
            submitted = self._announce(queue, task, tagged_spec, job)
            object.__setattr__(result, "id", submitted.id)  # It differs if another job holds the key.

        deferred.defer(queue, tagged_spec, result.id, open_connections, on_submitted)
        return result

    def _announce(self, queue: JobQueue, task: Any, spec: Mapping[str, Any], job: Job[Any]) -> Any:
        """Send `task_enqueued` for a job that has been submitted, and return its result."""
        if job.how == "new" and queue.cluster is not None:
            result = results.EnqueuedTaskResult.of(task, job, spec)
        else:  # The job may have run already.
            result = results.result_of_job(task, job.refresh())
        if job.how != "existing":
            signals.task_enqueued.send(type(self), task_result=result)
        return result

    def get_result(self, result_id: str) -> Any:
        """Return the current `TaskResult` of a job.

        Raises:
            TaskResultDoesNotExist: The job does not exist (yet), has been pruned, or is not of a known Django task.
        """
        try:
            job = self.queue.get(results.find_job_id(self.queue, result_id))
        except (Fault, BadArgument) as error:
            if isinstance(error, Fault) and error.name not in ("not_found", "bad_argument"):
                raise
            raise TaskResultDoesNotExist(result_id) from None
        if job["task"] not in registration.DJANGO_TASKS:
            discover_tasks(self.alias)  # The name in a job is never imported, because any client can choose it.
        if job["task"] not in registration.DJANGO_TASKS:
            raise TaskResultDoesNotExist(
                f"job {result_id} runs {job['task']!r}, which is not a Django task of this project: if it should be, "
                "add its module to the backend's TASK_MODULES option"
            )
        return results.result_of_job(results.task_of_job(registration.DJANGO_TASKS[job["task"]], job, self.alias), job)

    def check(self, **kwargs: Any) -> list[Any]:
        """Report a missing app. The app registers the other system checks."""
        if apps.is_installed("glassraft.django"):
            return []
        message = f"TASKS[{self.alias!r}] uses Glassraft, but its app, which has the worker command, is not installed."
        return [checks.Warning(message, hint='Add "glassraft.django" to INSTALLED_APPS.', id="glassraft.W001")]


def _check_before_commit(spec: Mapping[str, Any], queue: JobQueue) -> None:
    """Raise `BadArgument` for an invalid job while its transaction can still be rolled back."""
    job = job_to_wire(results.without_deferred_dependencies(spec))
    try:
        check_job(job)
    except TooLarge:  # The cluster may allow more than the default.
        check_job(job, SizeLimits(max_payload_bytes=queue.get_cluster()["settings"]["payload_bytes"]))


def _normalise_argument(task: str, parameter: str | int, value: Any) -> Any:
    try:
        value = to_json_value(value)
        encode_in_order(value)  # Django's check allows integer keys and NaN.
    except LostValues as error:
        raise TypeError(f"task {task}, argument {parameter}: {error}") from None
    except (TypeError, ValueError, BadArgument) as error:
        message = f"task {task}, argument {parameter}: {error}; pass a JSON value, such as a primary key or a string"
        raise TypeError(message) from None
    return value
