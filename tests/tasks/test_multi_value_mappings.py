"""Tests that a dictionary, such as the form data of a web request, arrives with all its values or is rejected."""

import asyncio
from collections import Counter, OrderedDict, defaultdict
from collections.abc import Iterator, Mapping
from typing import Any

import pytest
from django.utils.datastructures import MultiValueDict
from werkzeug.datastructures import CombinedMultiDict, ImmutableMultiDict, MultiDict
from werkzeug.local import LocalProxy

import glassraft
from glassraft import AsyncJobQueue, BadArgument, JobFailed, JobQueue, Task, chain, current_job, group, task, using
from glassraft.testing import assert_submitted, drain
from glassraft.util.multi_value_mappings import describe_lost_values

pytestmark = pytest.mark.usefixtures("tasks_as_before")

REPEATED = [
    ImmutableMultiDict([("to", "ann"), ("to", "bob")]),  # Flask's request.form
    CombinedMultiDict([MultiDict({"to": "ann"}), MultiDict({"to": "bob"})]),  # Flask's request.values
    MultiValueDict({"to": ["ann", "bob"]}),  # the base class of Django's QueryDict
]
SINGLE = [ImmutableMultiDict({"to": "ann"}), MultiValueDict({"to": ["ann"]})]
SEVERAL_VALUES = r"has several values for the key 'to'.* pass dict\(form.lists\(\)\) .* to keep one$"


class Pairs(Mapping):
    """A mapping whose `items` repeats keys, like aiohttp's."""

    def __init__(self, *pairs):
        self.pairs = pairs

    def __getitem__(self, key):
        return dict(self.pairs)[key]

    def __iter__(self):
        return (key for key, _ in self.pairs)

    def __len__(self):
        return len(self.pairs)

    def items(self):
        return self.pairs


class Lists(dict):
    """A form whose values are the lists themselves, like Sanic's."""

    def getlist(self, key):
        return self[key]


class Tree(dict):
    def __getattr__(self, name):
        return self.setdefault(name, Tree())


class LoadedOnUse(dict):
    def items(self):
        self.update(to="ann")
        return super().items()


class LazyList(list):
    def __iter__(self):
        return iter(["ann", "bob"])


@pytest.fixture
def queue() -> Iterator[JobQueue]:
    with JobQueue.embedded() as embedded, using(embedded):
        yield embedded


@pytest.fixture
def echo(tasks_as_before: None) -> Task[..., Any]:
    @task
    def echo(to: Any) -> Any:
        return to

    return echo


@pytest.mark.parametrize("form", REPEATED)
def test_every_way_to_submit_rejects_repeated_key(queue, echo, form):
    async def submit_async():
        async with AsyncJobQueue.embedded() as other:
            await other.submit(echo, form)

    stored = echo.submit("before")
    for submit in (
        lambda: echo.submit(form),
        lambda: echo.submit(to={"forms": [(OrderedDict(first=form),)]}),
        lambda: queue.submit_many([echo.spec(1), ("echo", [form])]),
        lambda: queue.submit("echo", 1, on_dead=("echo", [form])),
        lambda: queue.batch().submit(echo, form),
        lambda: chain(echo.spec(1), echo.spec(form)),
        lambda: group(echo.spec(1), then=echo.spec(form)),
        lambda: glassraft.map(echo, [form]),
        lambda: glassraft.map(echo, [form], name="mails"),
        lambda: queue.update(stored, args=[form]),
        lambda: queue.schedules.set("daily", echo, form, every="1d"),
        lambda: assert_submitted(echo, form),
        lambda: asyncio.run(submit_async()),
    ):
        with pytest.raises(BadArgument, match=SEVERAL_VALUES):
            submit()
    assert [job["args"] for job in queue.list(full=True)["jobs"]] == [["before"]]


@pytest.mark.parametrize("typed", [False, True])
@pytest.mark.parametrize("form", REPEATED)
def test_keyword_arguments_with_repeated_key_are_rejected(queue, form, typed):
    @task(typed=typed)
    def mail(to: str = "") -> None: ...

    @task(typed=typed)
    def alert(job: str, to: str = "") -> None: ...

    stored = mail.submit()
    for submit in (
        lambda: queue.submit("mail", kwargs=form),
        lambda: queue.submit_many([("mail", [], form)]),
        lambda: queue.submit("mail", on_dead=("alert", [], form)),
        lambda: queue.update(stored, kwargs=form),
        lambda: queue.schedules.set("daily", mail, kwargs=form, every="1d"),
        lambda: queue.schedules.sync({"daily": {"task": "mail", "kwargs": form, "every": "1d"}}, group="shop"),
    ):
        with pytest.raises(BadArgument, match=SEVERAL_VALUES):
            submit()


@pytest.mark.parametrize("typed", [False, True])
@pytest.mark.parametrize("form", SINGLE)
def test_form_with_one_value_per_key_can_be_the_keyword_arguments(queue, form, typed):
    @task(typed=typed)
    def mail(to: str) -> None: ...

    queue.submit("mail", kwargs=form)
    queue.schedules.set("daily", mail, kwargs=form, every="1d")
    queue.schedules.run("daily")
    assert [job["kwargs"] for job in queue.list(full=True)["jobs"]] == [{"to": "ann"}] * 2


@pytest.mark.parametrize("is_result", [True, False], ids=["result", "follow-up job"])
def test_job_whose_outcome_has_repeated_key_is_dead(queue, echo, is_result):
    @task(max_attempts=1)
    def parse():
        return [REPEATED[0]] if is_result else current_job().submit_on_success(echo, REPEATED[0])

    job = parse.submit()
    drain()
    with pytest.raises(JobFailed, match=SEVERAL_VALUES):
        job.result()


@pytest.mark.parametrize("make", [LoadedOnUse, lambda: CombinedMultiDict([MultiDict({"to": "ann"})])])
def test_dictionary_that_would_arrive_empty_is_rejected(queue, echo, make):
    with pytest.raises(BadArgument, match=r"would arrive empty; pass dict\(value.items\(\)\) instead$"):
        echo.submit([make()])
    assert echo.submit(dict(make().items())).refresh()["args"] == [{"to": "ann"}]


def test_proxy_for_a_dictionary_is_rejected(queue, echo):
    with pytest.raises(BadArgument, match="not a JSON value"):
        echo.submit(LocalProxy(lambda: {"to": "ann"}))


def test_containers_that_lose_nothing_arrive(queue, echo):
    cases = [
        *((form, {"to": "ann"}) for form in SINGLE),
        *((dict(form.lists()), {"to": ["ann", "bob"]}) for form in REPEATED),
        (CombinedMultiDict([MultiDict()]), {}),
        (Lists(to=["ann", "bob"]), {"to": ["ann", "bob"]}),
        (Tree(to="ann"), {"to": "ann"}),
        (OrderedDict(to=("ann",)), {"to": ["ann"]}),
        (defaultdict(list), {}),
        (Counter("aab"), {"a": 2, "b": 1}),
        (LazyList(), ["ann", "bob"]),
    ]
    job = echo.submit([given for given, _ in cases])
    drain()
    assert job.result() == [expected for _, expected in cases]


def test_repeated_item_is_described_without_its_values():
    assert describe_lost_values(Pairs(("to", "ann"), ("cc", "ann"))) == ""
    assert describe_lost_values(Pairs(("to", "ann"), ("to", "bob"))) == (
        "the Pairs has several values for the key 'to', and only one would arrive; "
        "pass list(form.items()) to keep them all, or dict(form.items()) to keep one"
    )
