"""Tests that every kind of callable either works as a task or is reported where it is defined."""

import asyncio
import functools
import re
from collections.abc import AsyncIterator, Callable, Iterator
from datetime import date
from typing import Any

import pytest

from glassraft import BadArgument, JobFailed, JobQueue, task, using
from glassraft.tasks.registry import TASKS

pytestmark = pytest.mark.usefixtures("tasks_as_before")


def then(convert: Callable[[Any], Any]) -> Callable[[Any], Any]:
    """Return an ordinary decorator that passes the function's return value through `convert`."""
    return lambda function: functools.wraps(function)(lambda *args: convert(function(*args)))


def count(stop: int) -> Iterator[int]:
    yield from range(stop)


async def count_async(stop: int) -> AsyncIterator[int]:
    yield stop


async def double(value: int) -> int:
    """Double a number."""
    return 2 * value


class Doubler:
    """A callable object with attributes that tasks also have."""

    def __init__(self) -> None:
        self.name, self.function, self.submit, self.factor = "other", None, None, 2

    def __call__(self, value: int) -> int:
        return self.factor * value

    def method(self, cls: int) -> int:
        return self.factor * cls

    @classmethod
    def of_class(cls, value: int) -> int:
        return 2 * value


class AsyncDoubler:
    async def __call__(self, value: "int") -> "int":
        return 2 * value


@pytest.mark.sampled(3)
@pytest.mark.parametrize("typed", [False, True])
@pytest.mark.parametrize(
    ("function", "is_async"),
    [
        (Doubler(), False),
        (Doubler().method, False),
        (Doubler.of_class, False),
        (functools.partial(Doubler.method, Doubler()), False),
        (functools.cache(Doubler()), False),
        (AsyncDoubler(), True),
        (functools.partial(AsyncDoubler()), True),
        (staticmethod(double), True),
        (then(lambda coroutine: coroutine)(double), False),
        (then(asyncio.run)(double), False),
    ],
)
def test_callable_works_as_task(function: Any, is_async: bool, typed: bool) -> None:
    registered = task(name="doubles", typed=typed)(function)
    assert registered.is_async is is_async
    with JobQueue.inline() as queue, using(queue):
        assert registered.submit(4).result() == 8


def test_task_can_be_registered_under_a_second_name() -> None:
    second = task(name="second", queue="other")(task(name="first name")(double))
    assert second.spec(1) == {"task": "second", "args": (1,), "kwargs": {}, "queue": "other"}
    assert second.is_async


def test_partial_is_described_by_its_function() -> None:
    assert task(name="doubles")(functools.partial(double, 1)).summary == "Double a number."


def test_static_methods_work_in_either_order_of_decorators() -> None:
    class Reports:
        @task(typed=True)
        @staticmethod
        def year(day: date) -> int:
            return day.year

        @staticmethod
        @task
        def twice(value: int) -> int:
            return 2 * value

    with JobQueue.inline() as queue, using(queue):
        assert Reports().year.submit(date(2026, 1, 2)).result() == 2026
        assert Reports().twice.submit(4).result() == 8


@pytest.mark.parametrize(
    ("function", "problem"),
    [
        (Doubler.method, r"no value for 'self'.*method = task\(Doubler\(\).method\)"),
        (then(str)(Doubler.method), r"no value for 'self'.*method = task\(Doubler\(\).method\)"),
        (vars(Doubler)["of_class"].__func__, r"no value for 'cls'.*of_class = task\(Doubler.of_class\)"),
        *((each, "task 'odd' is a generator function") for each in (count, count_async, functools.partial(count, 3))),
    ],
)
def test_unbound_method_or_generator_is_rejected_if_typed_and_otherwise_causes_a_warning(
    function: Any, problem: str, caplog: pytest.LogCaptureFixture
) -> None:
    with pytest.raises(BadArgument, match=problem):
        task(name="odd", typed=True)(function)
    registered = task(name="odd")(function)
    [warning] = caplog.messages
    assert re.match(f"{re.escape(str(registered.place))}: .*{problem}", warning)


def test_class_method_object_is_rejected() -> None:
    with pytest.raises(BadArgument, match=r"of_class = task\(Doubler.of_class\)"):
        task(vars(Doubler)["of_class"])


def test_methods_that_earlier_releases_ran_still_run() -> None:
    class Reports:
        @task
        def ignores_self(self, value: int) -> int:
            return value

        @staticmethod
        @task
        def names_a_class(cls: str) -> str:
            return cls

        @classmethod
        @task
        def ignores_cls(cls, value: int) -> int:
            return value

    with JobQueue.inline() as queue:
        assert queue.submit("ignores_self", None, 1).result() == 1
        assert queue.submit("names_a_class", "cat").result() == "cat"
        assert queue.submit("ignores_cls", None, 2).result() == 2


class Mailer:
    """Methods whose arguments fit even if the first one is taken for `self` or `cls`."""

    def send(self, to: str, language: str = "en") -> list[str]:
        return [to, language]

    async def send_async(self, to: str, language: str = "en") -> list[str]:
        return [to, language]

    @classmethod
    def send_from_class(cls, to: str, language: str = "en") -> list[str]:
        return [to, language]

    @staticmethod
    def describe(cls: str, language: str = "en") -> list[str]:
        return [cls, language]


@pytest.mark.parametrize("method", [Mailer.send, Mailer.send_async, vars(Mailer)["send_from_class"].__func__])
def test_method_does_not_run_with_shifted_arguments(method: Any) -> None:
    class Decorated(Mailer):
        send = task(name="send", max_attempts=1)(method)

    send = Decorated().send
    with JobQueue.inline() as queue, using(queue):
        for call in (send, send.submit, send.spec, send.options(priority=1).submit):
            with pytest.raises(BadArgument, match=r"is an unbound method.*register the bound method"):
                call("ada", "de")
        with pytest.raises(JobFailed, match="is an unbound method"):
            queue.submit("send", "ada", "de").result()
        assert send.submit(None, "ada").result() == ["ada", "en"]
        assert send.submit("unused", "ada", "de").result() == ["ada", "de"]


def test_direct_call_of_method_works_if_it_gets_its_object() -> None:
    class Decorated:
        @task
        def send(self, to: str, language: str = "en") -> list[str]:
            return [to, language]

        @classmethod
        @task
        def send_from_class(cls, to: str, language: str = "en") -> list[str]:
            return [to, language]

    class Derived(Decorated): ...

    mailer: Any = Derived()
    assert mailer.send(mailer, "ada") == mailer.send_from_class("ada") == ["ada", "en"]
    with pytest.raises(BadArgument, match="no value for 'cls'"):
        mailer.send_from_class.spec("ada", "de")


@pytest.mark.parametrize("method", [Mailer().send, Mailer().send_async, Mailer.send_from_class, Mailer.describe])
def test_bound_or_static_method_gets_all_its_arguments(method: Any) -> None:
    with JobQueue.inline() as queue:
        assert queue.submit(task(method), "ada").result() == ["ada", "en"]


@pytest.mark.parametrize("method", [str.lower, str.format, str.__str__])
def test_method_of_built_in_type_works_without_warning(method: Any, caplog: pytest.LogCaptureFixture) -> None:
    task(name="text")(method)
    with JobQueue.inline() as queue:
        assert queue.submit("text", "a").result() == "a"
    assert not caplog.messages


@pytest.mark.parametrize("function", [count, count_async])
def test_job_of_generator_fails_once_with_remedy(function: Any) -> None:
    with JobQueue.inline() as queue:
        job = queue.submit(task(function), 2)
        with pytest.raises(JobFailed, match="use a list instead of a generator"):
            job.result()
        assert job.refresh()["attempt"] == 1


def test_generator_can_be_called_directly() -> None:
    assert list(task(count)(2)) == [0, 1]


def test_names_that_differ_only_in_accent_composition_can_be_two_tasks() -> None:
    names = ["cafe\u0301", "caf\u00e9"]
    first, second = task(name=names[0])(Doubler()), task(name=names[1])(double)
    assert [TASKS[name] for name in names] == [first, second]


def test_generator_works_under_decorator_that_collects_it() -> None:
    with JobQueue.inline() as queue:
        assert queue.submit(task(then(list)(count)), 2).result() == [0, 1]


@pytest.mark.parametrize("function", [Doubler(), functools.partial(double)])
def test_callable_without_name_is_rejected_with_remedy(function: Any) -> None:
    with pytest.raises(BadArgument, match=r"has no name.*task\(name="):
        task(function)
