"""Hooks: functions that run around each job, and when a process that runs jobs starts and stops.

A module registers hooks with the decorators here, and they then apply to every job that the process runs, in any
executor. A `Worker` can have further hooks of its own. hook_context.py calls the hooks of one job, and
process_hooks.py those of a process.
"""

import inspect
import sys
from collections.abc import Callable, Collection
from dataclasses import dataclass
from typing import TYPE_CHECKING, Final, NamedTuple

from glassraft.attempts.current_job_context import describe_current_job
from glassraft.errors import BadArgument
from glassraft.tasks.callables import find_source_function, is_generator_callable
from glassraft.tasks.task_definition_location import SourceLocation, find_registration_location

if TYPE_CHECKING:
    from glassraft.attempts.current_job_context import CurrentJob


@dataclass(frozen=True, slots=True)
class JobLifecycleHooks:
    """A worker's optional hooks. If tasks run in other processes, each hook must be an importable function."""

    before: "Callable[[CurrentJob], object] | None" = None
    """Hook called before the task."""
    after: "Callable[[CurrentJob], object] | None" = None
    """Hook called after the task, whatever its outcome, unless its process is killed."""
    on_failure: "Callable[[CurrentJob, BaseException], object] | None" = None
    """Hook called before `after` with any exception that fails the attempt, except `Snooze` and `Cancel`."""
    around: "Callable[[CurrentJob], object] | None" = None
    """Generator or context manager factory that encloses the task and the other hooks, and sees any exception."""


NO_HOOKS: Final = JobLifecycleHooks()


class _Registration(NamedTuple):
    kind: str
    function: Callable[..., object]
    place: SourceLocation


_PARAMETERS_BY_KIND: Final = {
    "around_job": ("job",),
    "before_job": ("job",),
    "on_job_failure": ("job", "error"),
    "after_job": ("job",),
    "on_process_start": (),
    "on_process_stop": (),
}
_registrations: Final[list[_Registration]] = []


def around_job[JobHook: "Callable[[CurrentJob], object]"](function: JobHook, /) -> JobHook:
    """Register a hook that encloses every job, including its other hooks. The first one registered is outermost.

    The hook sees the task's exception but cannot suppress or replace it. An exception before the `yield` fails the
    attempt, as in `before_job`. One after the task has returned makes the job dead, unless `retry_on` lists it.

    Example:

        @around_job
        def in_app_context(job):
            with app.app_context():
                yield

    Args:
        function: A generator that takes the `CurrentJob` and yields once, or a function that takes the job and
            returns a context manager. Either can be async.

    Raises:
        BadArgument: The function cannot be called with a job.
    """
    _register("around_job", function)
    return function


def before_job[JobHook: "Callable[[CurrentJob], object]"](function: JobHook, /) -> JobHook:
    """Register a hook that runs before every task.

    If the hook raises an exception, the task does not run, and the attempt is retried regardless of `retry_on`.

    Args:
        function: A sync or async function that takes the `CurrentJob`.

    Raises:
        BadArgument: The function cannot be called with a job, or is a generator.
    """
    _register("before_job", function)
    return function


def on_job_failure[FailureHook: "Callable[[CurrentJob, BaseException], object]"](
    function: FailureHook, /
) -> FailureHook:
    """Register a hook that runs when a task, or a before or around hook, raises anything but `Snooze` or `Cancel`.

    It runs even if the job will be retried. An exception in it is only logged.

    Args:
        function: A sync or async function that takes the `CurrentJob` and the exception.

    Raises:
        BadArgument: The function cannot be called with a job and an exception, or is a generator.
    """
    _register("on_job_failure", function)
    return function


def after_job[JobHook: "Callable[[CurrentJob], object]"](function: JobHook, /) -> JobHook:
    """Register a hook that runs after every task, whatever its outcome. The last one registered runs first.

    An exception in the hook is only logged, but a timeout or `sys.exit` there fails the attempt.

    Args:
        function: A sync or async function that takes the `CurrentJob`.

    Raises:
        BadArgument: The function cannot be called with a job, or is a generator.
    """
    _register("after_job", function)
    return function


def on_process_start[ProcessHook: Callable[[], object]](function: ProcessHook, /) -> ProcessHook:
    """Register a hook that runs once in each process that runs jobs, before the first job.

    If the hook raises an exception, the process runs no jobs.

    Args:
        function: A sync or async function without parameters.

    Raises:
        BadArgument: The function has required parameters, or is a generator.
    """
    _register("on_process_start", function)
    return function


def on_process_stop[ProcessHook: Callable[[], object]](function: ProcessHook, /) -> ProcessHook:
    """Register a hook that runs when a process stops running jobs, unless it is killed. The last one runs first.

    Args:
        function: A sync or async function without parameters.

    Raises:
        BadArgument: The function has required parameters, or is a generator.
    """
    _register("on_process_stop", function)
    return function


def remove_hook(function: Callable[..., object], /) -> None:
    """Unregister a hook in this process, for example at the end of a test. Do nothing if it is not registered.

    Args:
        function: A function that was passed to one of the hook decorators.
    """
    _registrations[:] = [each for each in _registrations if each.function != function]


def _register(kind: str, function: Callable[..., object]) -> None:
    _check_hook(kind, function)
    new = _Registration(kind, function, find_registration_location(function))
    position = next((n for n, old in enumerate(_registrations) if _is_redefinition(new, old)), len(_registrations))
    if position == len(_registrations) and kind != "on_process_stop" and (job := describe_current_job()):
        raise BadArgument(
            f"the @{kind} hook {name_of(function)} is registered too late for the running job {job}: register it when "
            f"the tasks are imported, for example by importing {new.place.module} at the top of their module, without "
            "`lazy`"
        )
    _registrations[position : position + 1] = [new]


def _is_redefinition(new: _Registration, old: _Registration) -> bool:
    """Return True if a hook is registered again, as when its file is reloaded or imported under a second name."""
    has_same_name = name_of(new.function) == name_of(old.function)
    is_same = new.function == old.function or (has_same_name and new.place.is_reload_of(old.place))
    return is_same and new.kind == old.kind


def _check_hook(kind: str, function: object) -> None:
    parameters = _PARAMETERS_BY_KIND[kind]
    if not callable(function):
        raise BadArgument(f"@{kind} must decorate a function, not {function!r}")
    name = name_of(function)
    if kind != "around_job" and is_generator_callable(function, through_decorators=True):  # Such as @contextmanager.
        remedy = "@around_job" if parameters else "one hook each for @on_process_start and @on_process_stop"
        raise BadArgument(f"the @{kind} hook {name} is a generator, so its body would never run: use {remedy}")
    try:
        signature = inspect.signature(function, follow_wrapped=False)
    except Exception:  # Some built-in functions have no signature, and annotations may not be resolvable.
        return
    try:
        signature.bind(*parameters)
    except TypeError:
        raise BadArgument(
            f"the @{kind} hook {name}{signature} has the wrong parameters: define it as {name}({', '.join(parameters)})"
        ) from None


def name_of(function: object) -> str:
    """Return a hook's name for messages."""
    return getattr(function, "__name__", type(function).__name__)


def registered_hooks(kind: str) -> list[Callable[..., object]]:
    """Return the hooks that were registered with the decorator named `kind`, in the order of their registration."""
    return [each.function for each in _registrations if each.kind == kind]


def has_registered_hooks() -> bool:
    """Return True if any hook is registered in this process."""
    return bool(_registrations)


def modules_with_hooks() -> list[str]:
    """Return the modules that registered hooks, in order. Another process gets the hooks by importing them."""
    places = (each.place for each in _registrations if not each.place.is_in_main_module)
    return list(dict.fromkeys(place.module for place in places if place.module in sys.modules))


def describe_hooks(excluded: Collection[object] = ()) -> list[str]:
    """Return a description of each registered hook that is the same in every process, such as "@before_job log".

    Hooks from one definition count once, because the worker may call an app factory more often than its processes do.
    """
    definitions = dict.fromkeys(
        (f"@{each.kind} {name_of(each.function)}", getattr(find_source_function(each.function), "__code__", None))
        for each in _registrations
        if each.function not in excluded
    )
    return [description for description, _ in definitions]
