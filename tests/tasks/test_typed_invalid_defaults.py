"""Tests of the other fields of a model or dataclass that has an invalid default."""

from dataclasses import dataclass, field
from decimal import Decimal

import pytest
from pydantic import create_model

from tests.tasks.typed_codecs import make_codec, send_argument, send_result


@dataclass
class Receipt:
    error: str = None
    tags: list[str] | None = field(default_factory=list)


@dataclass
class Charge:
    customer: int = ""
    amount: float = 0


@dataclass
class Invoice:
    note: str = ()
    total: Decimal = Decimal(0)


@pytest.mark.parametrize("send", [send_argument, send_result])
@pytest.mark.parametrize("value", [Receipt(tags=None), Charge(amount=0.0), Invoice(total=Decimal("0.00"))], ids=repr)
def test_value_that_resembles_its_default_arrives(send, value):
    assert repr(send(make_codec(type(value)), value)) == repr(value)


def test_order_of_a_set_inside_a_default_may_differ_between_processes():
    def make_query(*ports):  # 0 and 8 collide, so they keep their order. That of strings depends on the process.
        options = create_model("Options", ports=(list[set[int]], [set(ports)]))
        return create_model("Query", ids=(list[int], ("all",)), options=(options, options()))

    sender, receiver = make_query(0, 8), make_query(8, 0)
    stored = make_codec(sender).encode_result(sender())
    assert "options" in stored["__defaults__"]
    assert make_codec(receiver).decode_result(stored) == receiver()
