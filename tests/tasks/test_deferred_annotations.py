"""Tests of annotations that Python evaluates late: unquoted forward references and `type` statements."""

from collections.abc import Awaitable, Iterable
from datetime import date
from functools import partial
from typing import Annotated

import pytest
from pydantic import AfterValidator, BaseModel, Field, JsonValue

from glassraft import BadArgument, Snooze
from glassraft.tasks.pydantic_codec import CallCodec
from tests.tasks.typed_codecs import make_codec, send_argument, send_result

type Days = Iterable[date]
type Many[T] = Iterable[T]
type Outcome = date | Snooze
type Eventually[Ignored, T] = Awaitable[T]
type Tree = date | list[Tree]
type Batch[T] = Iterable[Item[T]]
type QuotedDays = Iterable["date"]

DAY = date(2030, 1, 1)


class Item[T](BaseModel):
    value: T


def test_forward_reference_leaves_the_other_annotations_intact():
    is_admin = False

    def refund(
        amount: Annotated[int, Field(le=1000 if is_admin else 10, description=f"admin: {is_admin}")],
        code: Annotated[str, AfterValidator(lambda text: text.lower())],
    ) -> Receipt: ...

    codec = CallCodec("refund", refund)

    class Receipt(BaseModel): ...

    assert codec.decode_call([10, "AB"], {}) == ([10, "ab"], {})
    with pytest.raises(BadArgument, match="less than or equal to 10"):
        codec.encode_call([500, "ab"], {})


def test_constraint_gets_the_value_of_a_name_that_is_defined_later():
    def refund(amount: Annotated[int, Field(le=1000 if is_admin else limit)]): ...

    codec = CallCodec("refund", refund)
    with pytest.raises(BadArgument, match=r"'is_admin'.* not defined"):
        codec.encode_call([500], {})
    is_admin = False
    limit = 10
    with pytest.raises(BadArgument, match="less than or equal to 10"):
        codec.encode_call([500], {})


def test_undefined_name_is_reported_with_its_parameter():
    class PriceList(BaseModel): ...

    def refund(amount: PriceList, price: list[Price]): ...  # noqa: F821

    with pytest.raises(BadArgument, match="parameter 'price': the annotation uses 'Price'"):
        CallCodec("refund", refund).encode_call([1, None], {})


def test_parameter_that_a_partial_binds_may_have_an_undefined_annotation():
    def send(session: Session, on: date): ...  # noqa: F821

    assert send_argument(CallCodec("send", partial(send, None)), DAY) == DAY


def test_alias_passes_its_type_argument_to_a_generic_model():
    assert send_argument(make_codec(Batch[date]), [{"value": "2030-01-01"}]) == [Item[date](value=DAY)]


@pytest.mark.parametrize("annotation", [Days, QuotedDays, Many[date], Days | None, Annotated[Days, "days"], Tree])
def test_alias_of_an_iterable_arrives_as_a_list(annotation):
    assert send_argument(make_codec(annotation), [DAY]) == [DAY]


def test_alias_may_name_itself_in_a_string():
    assert send_argument(make_codec(JsonValue), {"a": [1]}) == {"a": [1]}


@pytest.mark.parametrize("annotation", [Outcome, Eventually[int, date], Outcome | None])
def test_alias_of_a_result_may_include_outcomes_and_awaitables(annotation):
    def poll() -> annotation: ...

    assert send_result(CallCodec("poll", poll), DAY) == DAY
