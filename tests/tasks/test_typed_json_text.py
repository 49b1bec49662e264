"""Tests that a value inside the text of pydantic's `Json[...]` arrives unchanged or is rejected, like any other."""

from datetime import date
from typing import TypedDict
from uuid import UUID, uuid4

import pytest
from pydantic import BaseModel, Field, Json, create_model

from glassraft import BadArgument
from tests.tasks.typed_codecs import make_codec, send_argument, send_result

DISCOUNTED = '{"total": 100, "discount": 30}'


class Order(BaseModel):
    total: int
    note: str | None = None


class DiscountedOrder(Order):
    discount: int = 0


class LenientOrder(Order, extra="ignore"): ...


class StampedOrder(Order):
    id: UUID = Field(default_factory=uuid4)


class OrderDict(TypedDict):
    total: int


def make_webhook(body):
    return create_model("Webhook", body=(Json[body], ...), on=(date | None, None))


@pytest.mark.parametrize(
    ("annotation", "value"),
    [
        (Json[Order], DISCOUNTED),
        (Json[Order], DISCOUNTED.encode()),
        (Json[OrderDict], DISCOUNTED),
        (Json[list[Order]], f"[{DISCOUNTED}]"),
        (list[Json[Order]], [DISCOUNTED]),
        (make_webhook(Order), {"body": DISCOUNTED}),
        (make_webhook(Order), {"body": DISCOUNTED, "on": date(2030, 1, 1)}),
    ],
)
def test_undeclared_key_is_rejected(annotation, value):
    with pytest.raises(BadArgument, match=r"\['discount'\], which .* does not declare"):
        make_codec(annotation).encode_call([value], {})


def test_old_worker_rejects_a_new_field():
    stored = make_codec(make_webhook(DiscountedOrder)).encode_call([{"body": DISCOUNTED}], {})
    with pytest.raises(BadArgument, match="does not declare"):
        make_codec(make_webhook(Order)).decode_call(*stored)


@pytest.mark.parametrize(
    ("annotation", "value", "expected"),
    [
        (Json[LenientOrder], DISCOUNTED, LenientOrder(total=100)),
        (Json[dict[str, int]], DISCOUNTED, {"total": 100, "discount": 30}),
        (Json[str], '"[1]"', "[1]"),
        (Json[list[int]], '[1, "2"]', [1, 2]),
        (tuple[Json[int], str], ["1", DISCOUNTED], (1, DISCOUNTED)),
    ],
)
def test_text_that_loses_nothing_is_accepted(annotation, value, expected):
    assert send_argument(make_codec(annotation), value) == expected


@pytest.mark.parametrize("send", [send_argument, send_result])
def test_unset_field_keeps_the_senders_value(send):
    webhook = make_webhook(StampedOrder)
    sent = webhook(body='{"total": 100}')
    assert send(make_codec(webhook), sent).body.id == sent.body.id


@pytest.mark.parametrize("send", [send_argument, send_result])
def test_invalid_default_is_rejected_because_the_receivers_defaults_may_differ(send):
    webhook = make_webhook(create_model("Loose", __base__=Order, seats=(int, None), region=(str, "eu")))
    with pytest.raises(BadArgument, match=r"body\.seats"):
        send(make_codec(webhook), webhook(body='{"total": 100}'))
