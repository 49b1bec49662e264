"""Tests of typed jobs that were submitted for another version of their task."""

import re
from collections.abc import Iterable, Iterator
from dataclasses import InitVar, dataclass
from enum import Enum
from typing import Annotated, Any

import pytest
from pydantic import AliasChoices, AliasPath, BaseModel, ConfigDict, Field, RootModel, computed_field, with_config
from pydantic.alias_generators import to_camel
from typing_extensions import TypedDict

from glassraft import BadArgument, JobFailed, JobQueue, task, using
from glassraft.tasks.typed_calls import TASKS_BY_NAME
from glassraft.testing import ManualClock, drain
from tests.tasks.typed_codecs import make_codec

pytestmark = pytest.mark.usefixtures("tasks_as_before")


class Channel(Enum):
    MAIL = "mail"


class Refund(BaseModel, frozen=True):
    cents: int


class StrictRefund(Refund, frozen=True, extra="forbid"): ...


class OpenRefund(Refund, frozen=True, extra="allow"): ...


class LenientRefund(Refund, frozen=True, extra="ignore"): ...


@dataclass(slots=True)
class Line:
    unit_price: int
    discount: InitVar[int] = 0


class Address(TypedDict, total=False):
    zip_code: str


@with_config(ConfigDict(extra="allow"))
class OpenAddress(TypedDict):
    refund: Refund


class Order(BaseModel, alias_generator=to_camel):
    order_lines: list[Line] = []
    address: Address | None = None
    parent: "Order | None" = None


class LenientOrder(Order, extra="ignore"): ...


@with_config(ConfigDict(extra="ignore"))
@dataclass
class LenientLine:
    unit_price: int


@with_config(ConfigDict(extra="ignore"))
class LenientAddress(TypedDict):
    zip_code: str


class Renamed(BaseModel):
    first_name: str = Field(default="", serialization_alias="firstName")


class Aliased(BaseModel):
    one: Annotated[int, Field(validation_alias=AliasChoices("uno", "eins"))] = 0
    refund: Annotated[Refund | None, Field(validation_alias=AliasPath("data", "refund"))] = None

    @computed_field
    def two(self) -> int:
        return 2


REFUND = {"cents": 5, "dry_run": "secret"}


@pytest.fixture
def clock() -> ManualClock:
    return ManualClock()


@pytest.fixture
def queue(clock: ManualClock) -> Iterator[JobQueue]:
    with JobQueue.embedded(clock=clock) as embedded, using(embedded):
        yield embedded


def deploy(annotation: Any, **options: Any) -> None:
    """Register the version of the task "work" whose only parameter has this annotation."""

    def work(value: Any) -> str:
        return "done"

    work.__annotations__["value"] = annotation
    TASKS_BY_NAME.pop("work", None)
    task(typed=True, **options)(work)


@pytest.mark.sampled(5)
@pytest.mark.parametrize("rules", [{}, {"retry_on": OSError}, {"give_up_on": Exception}])
@pytest.mark.parametrize(
    ("annotation", "value"), [(Channel, "sms"), (int, "five"), (list[Refund], [{"euros": 5}]), (StrictRefund, REFUND)]
)
def test_job_that_does_not_fit_waits_for_the_next_version(
    queue: JobQueue, clock: ManualClock, annotation: Any, value: Any, rules: dict[str, Any]
) -> None:
    job = queue.submit("work", value, backoff={"delays": [60]})
    deploy(annotation, **rules)
    drain()
    assert job.state == "scheduled"
    deploy(Any)
    clock.move(120)
    drain()
    assert job.result(0) == "done"


@pytest.mark.parametrize(
    ("kwargs", "reason"),
    [
        ({"value": "five"}, "parameter 'value': Input should be"),
        ({}, "missing a required argument: 'value'"),
        ({"value": 5, "urgent": True}, "unexpected keyword argument 'urgent'"),
    ],
)
def test_job_that_never_fits_is_dead_after_its_attempts(queue: JobQueue, kwargs: dict[str, Any], reason: str) -> None:
    job = queue.submit("work", kwargs=kwargs, max_attempts=3, backoff={"delays": [0]})
    deploy(int)
    drain()
    with pytest.raises(JobFailed, match=f"the stored arguments do not fit: .*{reason}"):
        job.result(0)
    assert job.refresh()["failures"] == 3


UNDECLARED_KEYS = [
    (Refund, REFUND, "the value has the keys ['dry_run'], which Refund"),
    (list[Refund], [REFUND] * 100, "at 0 has the keys ['dry_run']"),
    (frozenset[Refund], [REFUND], "['dry_run']"),
    (tuple[int, Refund | None], [1, REFUND], "at 1 has the keys ['dry_run']"),
    (RootModel[list[Refund]], [REFUND], "['dry_run']"),
    (dict[str, Refund], {"a": REFUND}, "['dry_run']"),
    (dict[int, Refund], {"7": REFUND}, "['dry_run']"),
    (dict[str, Iterable[Refund]], {"a": [REFUND]}, "['dry_run']"),
    (Line, {"unit_price": 1, "tax": 2}, "['tax'], which Line"),
    (Address, {"city": "secret"}, "['city'], which its TypedDict"),
    (OpenAddress, {"city": "secret", "refund": REFUND}, "at refund has the keys ['dry_run']"),
    (Order, {"parent": {"orderLines": [{"unitPrice": 1, "tax": 2}]}}, "at parent.orderLines.0 has the keys ['tax']"),
    (Order, {"address": {"zipCode": "1", "city": "secret"}}, "at address has the keys ['city']"),
    (LenientOrder, {"address": {"city": "secret"}}, "at address has the keys ['city']"),
    (Address, dict.fromkeys("abcdefg", 0), "['a', 'b', 'c', 'd', 'e', ...]"),
]


@pytest.mark.sampled(3)
@pytest.mark.parametrize(("annotation", "value", "reason"), UNDECLARED_KEYS)
def test_job_with_an_unknown_field_waits_for_the_next_version(
    queue: JobQueue, annotation: Any, value: Any, reason: str
) -> None:
    job = queue.submit("work", value, backoff={"delays": [60]})
    deploy(annotation)
    drain()
    assert job.state == "scheduled"
    error = job.refresh()["error"]
    assert reason in error
    assert 'extra="ignore"' in error
    assert "secret" not in error


@pytest.mark.parametrize(("annotation", "value", "reason"), UNDECLARED_KEYS)
def test_undeclared_key_is_rejected_in_an_argument_and_a_result(annotation: Any, value: Any, reason: str) -> None:
    codec = make_codec(annotation)
    for convert in (lambda: codec.encode_call([value], {}), lambda: codec.encode_result(value)):
        with pytest.raises(BadArgument, match=re.escape(reason)):
            convert()


def test_error_about_a_long_field_name_is_short() -> None:
    with pytest.raises(BadArgument) as caught:
        make_codec(Address).decode_call([{"x\n" * 10_000: 1}], {})
    assert len(str(caught.value)) < 400
    assert "\n" not in str(caught.value)


@pytest.mark.parametrize(
    ("annotation", "value"),
    [
        (OpenRefund, REFUND),
        (LenientRefund, REFUND),
        (LenientLine, {"unit_price": 1, "tax": 2}),
        (LenientAddress, {"zip_code": "1", "city": "Ulm"}),
        (Renamed, {"firstName": ""}),
        (Refund | dict[str, Any], {"other": {"cents": 1, "more": 2}}),
        (Line, {"unit_price": 1, "discount": 2}),
        (Order, {"orderLines": [{"unitPrice": 1}], "address": {"zipCode": "1"}}),
        (Order, {"order_lines": [{"unit_price": 1}], "address": {"zip_code": "1"}}),
        (Aliased, {"eins": 1, "two": 2, "data": {"refund": {"cents": 5}}}),
        (dict[Channel, Refund], {"mail": {"cents": 5}}),
        (Any, REFUND),
    ],
)
def test_fields_that_the_annotation_provides_for_are_accepted(queue: JobQueue, annotation: Any, value: Any) -> None:
    job = queue.submit("work", value)
    deploy(annotation)
    drain()
    assert job.result(0) == "done"
    is_lenient = annotation in (LenientRefund, LenientLine, LenientAddress)
    assert make_codec(annotation).encode_result(value) == (dict([*value.items()][:1]) if is_lenient else value)
