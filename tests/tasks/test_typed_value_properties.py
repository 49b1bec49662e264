"""Property tests of the promise of typed tasks: an argument or a result arrives unchanged, or is rejected."""

import dataclasses
import enum
import itertools
from collections import defaultdict, deque
from collections.abc import Callable, Iterator
from datetime import UTC, datetime, time, timedelta, timezone
from decimal import Decimal
from typing import Any
from zoneinfo import ZoneInfo

import numpy
import pytest
from hypothesis import assume, given, settings
from hypothesis import strategies as st
from pydantic import BaseModel, SecretStr, ValidationError

from glassraft import BadArgument, JobQueue, Task, task
from tests.support.sampling import mostly_lengthy
from tests.tasks.annotated_values import (
    FIELDS_THAT_ARE_ALWAYS_STORED,
    Kind,
    Level,
    Priority,
    build,
    kinds,
    kinds_around_each_scalar,
    models,
)

pytestmark = [pytest.mark.hypothesis, pytest.mark.usefixtures("tasks_as_before")]

EXAMPLE_COUNTS = mostly_lengthy([40, 200], 40)
BERLIN = ZoneInfo("Europe/Berlin")
TASK_NUMBERS = itertools.count()


def fingerprint(value: Any) -> Any:
    """Return everything about a value that must arrive, in a form for `==`. Iterators in the value are consumed.

    An iterator counts as a list of its items, a NumPy integer as an `int`, and the zone of a `datetime` as its offset.
    """
    kind = type(value)
    match value:
        case numpy.integer():
            return fingerprint(int(value))
        case Iterator():
            return fingerprint(list(value))
        case enum.Enum():
            return kind, value.name
        case SecretStr():
            return kind, value.get_secret_value()
        case datetime():
            return kind, value.isoformat()
        case time():
            return kind, value.isoformat(), getattr(value.tzinfo, "key", None)
        case BaseModel():
            return kind, fingerprint(dict(value)), sorted(value.model_fields_set - FIELDS_THAT_ARE_ALWAYS_STORED)
        case dict():
            items = sorted(map(fingerprint, value.items()), key=repr)
            return kind, items, getattr(value, "default_factory", None)
        case set() | frozenset():
            return kind, sorted(map(fingerprint, value), key=repr)
        case list() | tuple() | deque():
            return kind, list(map(fingerprint, value)), getattr(value, "maxlen", None)
        case _ if dataclasses.is_dataclass(value):
            return kind, fingerprint(vars(value))
        case _:
            return kind, repr(value)  # Unlike `==`, this distinguishes the digits of a Decimal and the sign of zero.


def can_build(recipe: Any) -> bool:
    """Return False if a model's constructor rejects the value, so that no program could submit it."""
    try:
        fingerprint(build(recipe))
    except ValidationError:
        return False
    return True


@pytest.fixture(scope="module")
def queue() -> Iterator[JobQueue]:
    with JobQueue.inline() as inline:
        yield inline


def define_task(function: Callable[..., Any], annotations: dict[str, Any]) -> Task[..., Any]:
    function.__annotations__ = annotations
    return task(name=f"generated{next(TASK_NUMBERS)}", typed=True, max_attempts=1)(function)


def send_argument(queue: JobQueue, annotation: Any, value: Any) -> Any:
    """Return the fingerprint of the argument that a task receives, or raise `BadArgument` if it is rejected."""
    received = []

    def receive(value):
        received.append(fingerprint(value))

    job = queue.submit(define_task(receive, {"value": annotation}), value)
    assert received, f"the argument was accepted, but the job failed: {job.refresh()['error']}"
    return received[0]


def send_result(queue: JobQueue, annotation: Any, value: Any) -> Any:
    """Return the fingerprint of the result that a caller receives, or raise `BadArgument` if it is rejected."""
    job = queue.submit(define_task(lambda: value, {"return": annotation}))
    if job.state != "succeeded":
        error = job.refresh()["error"]
        assert "returned a result that cannot be stored" in error
        raise BadArgument(error)
    try:
        return fingerprint(job.result())
    except BadArgument as error:
        raise AssertionError("the job succeeded, but its result cannot be read") from error


def check_unchanged_or_rejected(queue: JobQueue, annotation: Any, recipe: Any, expected: Any) -> None:
    for send in (send_argument, send_result):
        try:
            received = send(queue, annotation, build(recipe))
        except BadArgument:
            continue
        assert received == expected, f"{send.__name__} changed {recipe!r} for {annotation}"


def annotation_and_recipe(kind: Kind) -> st.SearchStrategy[tuple[Any, Any]]:
    return st.tuples(st.just(kind.annotation), kind.recipes)


def nested_cases(*, is_ordinary: bool) -> st.SearchStrategy[tuple[Any, Any]]:
    return st.one_of(kinds(is_ordinary=is_ordinary, depth=depth) for depth in (1, 2, 3)).flatmap(annotation_and_recipe)


@pytest.mark.parametrize("example_count", EXAMPLE_COUNTS)
def test_each_scalar_arrives_unchanged_or_is_rejected(queue: JobQueue, example_count: int) -> None:
    """Each example has every scalar, because a short search of nested annotations would miss some."""
    strategies = [each.flatmap(annotation_and_recipe) for each in kinds_around_each_scalar()]

    @settings(max_examples=example_count // 10)
    @given(st.tuples(*strategies))
    def check(cases: tuple[tuple[Any, Any], ...]) -> None:
        for annotation, recipe in cases:
            if can_build(recipe):
                check_unchanged_or_rejected(queue, annotation, recipe, fingerprint(build(recipe)))

    check()


@pytest.mark.parametrize("example_count", EXAMPLE_COUNTS)
def test_nested_value_arrives_unchanged_or_is_rejected(queue: JobQueue, example_count: int) -> None:
    @settings(max_examples=example_count)
    @given(nested_cases(is_ordinary=False))
    def check(case: tuple[Any, Any]) -> None:
        annotation, recipe = case
        assume(can_build(recipe))
        check_unchanged_or_rejected(queue, annotation, recipe, fingerprint(build(recipe)))

    check()


@pytest.mark.parametrize("example_count", EXAMPLE_COUNTS)
def test_ordinary_value_arrives_unchanged_and_is_never_rejected(queue: JobQueue, example_count: int) -> None:
    @settings(max_examples=example_count)
    @given(nested_cases(is_ordinary=True))
    def check(case: tuple[Any, Any]) -> None:
        annotation, recipe = case
        expected = fingerprint(build(recipe))
        assert send_argument(queue, annotation, build(recipe)) == expected
        assert send_result(queue, annotation, build(recipe)) == expected

    check()


@pytest.mark.parametrize("example_count", EXAMPLE_COUNTS)
def test_dictionary_for_a_model_arrives_with_the_same_fields_or_is_rejected(
    queue: JobQueue, example_count: int
) -> None:
    @settings(max_examples=example_count // 2)
    @given(
        models(kinds(is_ordinary=False, depth=1), is_ordinary=False, may_have_random_id=False), st.booleans(), st.data()
    )
    def check(model: Any, has_undeclared_key: bool, data: st.DataObject) -> None:
        recipe = data.draw(model.arguments) | ({"undeclared": 30} if has_undeclared_key else {})
        assume(can_build(recipe))
        unvalidated = model.cls.model_construct(**build(recipe))
        if model.cls.model_config.get("extra") != "ignore" and "undeclared" in recipe:
            unvalidated.__pydantic_extra__ = {"undeclared": build(recipe)["undeclared"]}
            unvalidated.model_fields_set.add("undeclared")
        check_unchanged_or_rejected(queue, model.cls, recipe, fingerprint(unvalidated))

    check()


class Patch(BaseModel):
    email: str | None = None


class LongerPatch(Patch):
    pass


@dataclasses.dataclass
class Box:
    content: Any


@pytest.mark.parametrize(
    ("value", "changed"),
    [
        (1, True),
        (1, 1.0),
        (0.0, -0.0),
        (numpy.int64(2**60 + 1), 2**60),
        (Decimal("1.10"), Decimal("1.1")),
        (Priority.LOW, 1),
        (Level.LOW, Level.HIGH),
        (SecretStr("password"), SecretStr("**********")),
        (datetime(2030, 1, 1, 1, tzinfo=BERLIN), datetime(2030, 1, 1, 0, tzinfo=UTC)),
        (time(8, tzinfo=BERLIN), time(8)),
        (time(8, tzinfo=UTC), time(9, tzinfo=timezone(timedelta(hours=1)))),
        ((1,), [1]),
        ({1}, frozenset({1})),
        ({Priority.LOW}, {1}),
        ({Priority.LOW: 0}, {1: 0}),
        ({"total": 100, "discount": 30}, {"total": 100}),
        (deque([1], 3), deque([1])),
        (defaultdict(list), defaultdict(int)),
        (Patch(), Patch(email=None)),
        (Patch(email="a"), Patch(email="b")),
        (LongerPatch(), Patch()),
    ],
)
def test_fingerprint_reveals_a_change_at_any_depth(value: Any, changed: Any) -> None:
    def nest(content: Any) -> Any:
        return {"boxes": iter([Box(content)])}

    assert fingerprint(nest(value)) == fingerprint(nest(value))
    assert fingerprint(nest(value)) != fingerprint(nest(changed))


@pytest.mark.parametrize(
    ("method", "decoded"), [("decode_call", ([Decimal("1.1")], {})), ("decode_result", Decimal("1.1"))]
)
def test_check_fails_if_decoding_drops_a_digit(
    queue: JobQueue, monkeypatch: pytest.MonkeyPatch, method: str, decoded: Any
) -> None:
    monkeypatch.setattr(Task, method, lambda *_: decoded)
    with pytest.raises(AssertionError, match="changed Decimal"):
        check_unchanged_or_rejected(queue, Decimal, Decimal("1.10"), fingerprint(Decimal("1.10")))
