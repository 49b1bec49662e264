"""Tasks: functions that a job can name. A worker runs only what was registered here, by name.

    @task
    def primes(start: int, stop: int) -> int: ...      # a job's task is then "primes"

    @task(name="reports.monthly", queue="reports", timeout=600, give_up_on=(ValueError,))
    def monthly(year: int, month: int) -> str: ...

    primes(1, 100)                                      # runs here
    primes.submit(1, 100)                               # a job, in the queue that glassraft.configure named
    monthly.options(delay=60).submit(2026, month=11)

calling.py calls them for jobs.
"""

import functools
import gc
import importlib
import inspect
import sys
import weakref
from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from types import MappingProxyType
from typing import Any, Final, Generic, ParamSpec, SupportsIndex, TypeAlias, TypeVar, Unpack, overload

from glassraft.errors import BadArgument, ResultsGone
from glassraft.jobqueue.fields import check_name
from glassraft.tasks.default_queue import default_queue
from glassraft.tasks.job import Job
from glassraft.tasks.job_specs import OPTIONS_OF_TASKS
from glassraft.tasks.options import CallOptions, TaskOptions, check_options
from glassraft.tasks.outcomes import GiveUp
from glassraft.tasks.source_location import PROGRAM, place_of

P = ParamSpec("P")
R = TypeVar("R")

Errors: TypeAlias = type[BaseException] | Iterable[type[BaseException]]
"""One class of exceptions, or several."""


def signature_of(function: Callable[..., Any]) -> inspect.Signature:
    """Its signature, also where annotations name what is imported for type checkers alone."""
    try:
        return inspect.signature(function)
    except Exception:
        if sys.version_info >= (3, 14):  # which evaluates annotations when somebody asks for them
            from annotationlib import Format

            return inspect.signature(function, annotation_format=Format.STRING)
        raise


class Submittable(Generic[P, R]):
    """A task together with options for its jobs."""

    def __init__(self, name: str, function: Callable[P, R], job_options: Mapping[str, Any]) -> None:
        self.name = name
        self.function = function
        self.job_options = job_options
        self._known_signature: inspect.Signature | None = None

    def submit(self, /, *args: P.args, **kwargs: P.kwargs) -> Job[R]:
        """Submit a call to the queue that glassraft.configure named. Raises BadArgument, NoQueue, and what
        JobQueue.submit raises. The arguments are checked before anything is sent."""
        return default_queue().submit(self, *args, **kwargs)

    def spec(self, /, *args: P.args, **kwargs: P.kwargs) -> Mapping[str, Any]:
        """The call as JobQueue.submit_many takes it. Raises BadArgument where it does not fit the signature."""
        self.check_call(args, kwargs)
        return {"task": self.name, "args": args, "kwargs": kwargs, **self.job_options}

    def options(self, **options: Unpack[CallOptions]) -> "Submittable[P, R]":
        """The same task with these options instead of its own, for one call or more."""
        merged = {**self.job_options, **options}
        check_options(self.name, merged)
        other = Submittable(self.name, self.function, merged)
        other._known_signature = self._signature
        return other

    @property
    def _signature(self) -> inspect.Signature:
        """Worked out once, and not for each job."""
        if self._known_signature is None:
            self._known_signature = signature_of(self.function)
        return self._known_signature

    @property
    def call(self) -> str:
        """How it is called, for people: name(parameters)."""
        return f"{self.name}{self._signature}"

    @property
    def summary(self) -> str:
        """The first line of its docstring."""
        return (inspect.getdoc(self.function) or "").partition("\n")[0]

    def check_call(self, args: Sequence[Any], kwargs: Mapping[str, Any]) -> None:
        """Raises BadArgument when the function cannot be called with these."""
        self.arguments(args, kwargs)

    def arguments(self, args: Sequence[Any], kwargs: Mapping[str, Any]) -> Mapping[str, Any]:
        """What each parameter gets, defaults included, however a call is spelt. Raises BadArgument as check_call."""
        try:
            bound = self._signature.bind(*args, **kwargs)
            bound.apply_defaults()
            return bound.arguments
        except TypeError as error:
            options = [name for name in kwargs if name in CallOptions.__annotations__]
            hint = f"; options go into {self.name}.options({options[0]}=...)" if options else ""
            if "kwargs" in kwargs:
                hint = "; a task that is no text takes its arguments by name as they are, without kwargs="
            raise BadArgument(f"{error}; it is called {self.call}{hint}") from None


class Task(Submittable[P, R]):
    """A registered function, which still can be called."""

    def __init__(
        self,
        name: str,
        function: Callable[P, R],
        job_options: Mapping[str, Any] = MappingProxyType({}),
        retry_on: Errors | None = None,
        give_up_on: Errors = (),
    ) -> None:
        super().__init__(name, function, job_options)
        self.place = place_of(function)
        self.retry_on = None if retry_on is None else _classes("retry_on", retry_on)
        self.give_up_on = _classes("give_up_on", give_up_on)
        self.is_async = inspect.iscoroutinefunction(function)
        functools.update_wrapper(self, function)

    def __call__(self, /, *args: P.args, **kwargs: P.kwargs) -> R:
        """Run it here and now."""
        return self.function(*args, **kwargs)

    def __reduce_ex__(self, protocol: SupportsIndex) -> str | tuple[Any, ...]:
        """A pool of processes finds it by its name in its module, as it does a function.

        cloudpickle, which Dask uses, sends what stands in the program itself whole.
        """
        name: str = getattr(self.function, "__qualname__", "")
        found: object = sys.modules.get(self.__module__)
        for part in name.split("."):
            found = getattr(found, part, None)
        is_sent_whole = self.__module__ in PROGRAM and "cloudpickle" in sys.modules
        return name if found is self and not is_sent_whole else super().__reduce_ex__(protocol)

    def may_retry(self, error: BaseException) -> bool:
        """Whether another attempt could end otherwise than with this error."""
        if isinstance(error, (GiveUp, ResultsGone, *self.give_up_on)):
            return False
        return self.retry_on is None or isinstance(error, self.retry_on)


def _classes(option: str, errors: object) -> tuple[type[BaseException], ...]:
    """All of them; a worker asks them when it is too late to refuse. Raises BadArgument."""
    if isinstance(errors, type) and issubclass(errors, BaseException):
        return (errors,)
    if isinstance(errors, Iterable) and not isinstance(errors, str):
        return tuple(each for some in errors for each in _classes(option, some))
    raise BadArgument(f"{option} takes classes of exceptions, such as (ValueError, OSError), not {errors!r}")


_tasks: Final[dict[str, Task[..., Any]]] = {}

TASKS: Final[Mapping[str, Task[..., Any]]] = MappingProxyType(_tasks)
"""Every task registered in this process, by name."""

NAMED: Final[dict[str, None]] = {}
"""Modules that people named for their tasks, in this order. One may set up what the modules that it imports need."""


@overload
def task(function: Callable[P, R], /) -> Task[P, R]: ...
@overload
def task(
    *,
    name: str = "",
    retry_on: Errors | None = None,
    give_up_on: Errors = (),
    **options: Unpack[TaskOptions],
) -> Callable[[Callable[P, R]], Task[P, R]]: ...
def task(
    function: Callable[..., Any] | None = None,
    /,
    *,
    name: str = "",
    retry_on: Errors | None = None,
    give_up_on: Errors = (),
    **options: Any,
) -> Any:
    """Registers a function as a task, under its own name or the one given. BadArgument if that is taken.

    `retry_on`: only these exceptions are worth another attempt (all are, if not given); `give_up_on`: these
    are not. Further options are those of its jobs: see TaskOptions.
    """

    def register(function: Callable[..., Any]) -> Task[..., Any]:
        if not callable(function):
            raise BadArgument(
                f"@task stands before a function, and its name is given so: @task(name={function!r})"
            )
        named = check_name(name or getattr(function, "__name__", ""), "a task's name")
        check_options(named, options)
        made = Task(named, function, MappingProxyType(options), retry_on, give_up_on)
        if named in _tasks and not _is_made_again(made):
            raise BadArgument(
                f"two tasks are named {named!r}, at {_tasks[named].place} and at {made.place}: give one another "
                "name, @task(name=...); where a decorator made both functions, functools.wraps keeps their names"
            )
        _tasks[named] = made
        OPTIONS_OF_TASKS[named] = made.job_options
        return made

    return register if function is None else register(function)


def _is_made_again(task: Task[..., Any]) -> bool:
    """Whether it is the one that is known by its name, and may take its place."""
    known = _tasks[task.name]
    if known.function is task.function or task.place.is_run_again(known.place):
        return True
    if getattr(known.function, "__code__", None) is not getattr(task.function, "__code__", task):
        return False
    if _do_the_same(known, task):
        return True
    if task.place.module == task.function.__module__:
        return False
    # A function within a function, such as a test that runs with several arguments: only one that is still held
    # could be submitted, and this one be run instead.
    others = weakref.ref(known)
    del known, _tasks[task.name]
    if others() is not None:
        gc.collect()  # a task that submits itself is held by itself
    held = others()
    if held is not None:
        _tasks[task.name] = held
    return held is None


def _do_the_same(known: Task[..., Any], task: Task[..., Any]) -> bool:
    """Whether two functions of one line hold the same, such as those of an app that is made anew for each test."""
    return [*map(id, _held_by(known))] == [*map(id, _held_by(task))]


def _held_by(task: Task[..., Any]) -> Iterator[object]:
    """What a function has beside its code; None for itself."""
    function: Any = task.function
    yield getattr(function, "__self__", None)
    yield from function.__defaults__ or ()
    yield from (function.__kwdefaults__ or {}).values()
    for cell in function.__closure__ or ():
        try:
            yield None if cell.cell_contents is task else cell.cell_contents
        except ValueError:  # its own name, which it has once it is registered
            yield None


# In other processes


def modules_of(tasks: Iterable[Task[..., Any]]) -> list[str]:
    """What another process has to import to know these tasks. The program itself it runs anyway."""
    named = {name for task in tasks for name in (task.place.module, getattr(task.function, "__module__", ""))}
    return [*filter(sys.modules.__contains__, NAMED), *sorted(named - {"", *PROGRAM, *NAMED})]


def load(modules: Sequence[str]) -> None:
    """Makes this process know the tasks of these modules."""
    for module in modules:
        importlib.import_module(module)
