"""Tests of the JSON that a typed value is stored as, and of what callers with other versions of the task get."""

import asyncio
import json
import subprocess
import sys
from contextlib import nullcontext
from datetime import date
from typing import Annotated

import pytest
from pydantic import (
    AfterValidator,
    BaseModel,
    BeforeValidator,
    ConfigDict,
    Field,
    PlainSerializer,
    SecretStr,
    TypeAdapter,
    computed_field,
    model_validator,
    with_config,
)
from pydantic.alias_generators import to_camel
from typing_extensions import TypedDict

from glassraft import AsyncJobQueue, BadArgument, JobQueue, current_job, task
from glassraft.cli import main, options
from glassraft.tasks.typed_calls import TASKS_BY_NAME
from glassraft.testing import drain
from glassraft.typed_values.value_codec import ValueCodec
from tests.support.scripts import ROOT
from tests.tasks.typed_codecs import make_codec, send_argument

pytestmark = pytest.mark.usefixtures("tasks_as_before")


class Stock(BaseModel):
    berlin: int = 0
    paris: int = 0


async def read_async(queue, job):
    async with AsyncJobQueue(queue) as client:
        return await client.result(job)


def test_caller_without_the_task_gets_only_its_keys(monkeypatch, capsys):
    @task(typed=True)
    def count() -> list[Stock]:
        return [Stock(berlin=3)]

    with JobQueue.embedded() as queue:
        job = str(queue.submit(count))
        drain(queue)
        del TASKS_BY_NAME["count"]
        dependent = queue.submit(task(name="read")(lambda: repr(current_job().results()[job])).name, after=[job])
        drain(queue)
        expected = [{"berlin": 3, "paris": 0}]
        assert queue.result(job) == asyncio.run(read_async(queue, job)) == expected
        assert dependent.result() == repr(expected)
        monkeypatch.setattr(options, "open_queue", lambda _, **__: nullcontext(queue))
        for words in (["result"], ["result", "--json"], ["wait"], ["wait", "--json"]):
            assert main([*words, job]) == 0
            output = capsys.readouterr().out
            assert ("paris" in output, "__unset__" in output) == (True, False)


def test_untyped_task_keeps_a_reserved_key():
    with JobQueue.inline() as queue:
        assert queue.submit(task(name="echo")(lambda: {"__unset__": []})).result() == {"__unset__": []}


class User(BaseModel, extra="ignore", strict=True):
    name: str
    born: date | None = None


class Joined(BaseModel, extra="ignore"):
    name: str

    @model_validator(mode="before")
    @classmethod
    def join(cls, data):
        return {"name": data.get("name") or data["first"]}


@with_config(ConfigDict(extra="ignore"))
class Row(TypedDict):
    name: str


@pytest.mark.parametrize(
    ("annotation", "value"),
    [
        (User, {"name": "Ada", "born": "1815-12-10", "hash": "secret"}),
        (list[User | int], [1, {"name": "Ada", "hash": "secret"}]),
        (dict[str, Row], {"a": {"name": "Ada", "hash": "secret"}}),
        (Joined, {"first": "Ada", "hash": "secret"}),
    ],
)
def test_ignored_key_is_not_stored(annotation, value):
    codec = make_codec(annotation)
    for stored in (codec.encode_result(value), codec.encode_call([value], {})[0][0]):
        assert "secret" not in json.dumps(stored)
        assert codec.decode_result(stored) == codec.decode_result(value)


def test_json_without_ignored_keys_is_stored_as_it_is():
    assert make_codec(User).encode_result({"name": "Ada"}) == {"name": "Ada"}


def test_older_caller_reads_a_result_that_has_gained_a_field():
    class NewStock(Stock):
        rome: int = 0

    stored = make_codec(list[NewStock]).encode_result([NewStock(berlin=3, rome=1)])
    [stock] = make_codec(list[Stock]).decode_result(stored)
    assert (stock.model_dump(exclude_unset=True), stored[0]["rome"]) == ({"berlin": 3}, 1)


def test_older_caller_rejects_a_result_whose_field_was_renamed():
    with pytest.raises(BadArgument, match="berlin_mitte"):
        make_codec(Stock).decode_result({"berlin_mitte": 3, "paris": 0})


def test_model_with_an_aliased_computed_field_accepts_its_own_json():
    class Line(BaseModel, alias_generator=to_camel):
        net: int

        @computed_field
        def gross_total(self) -> int:
            return 2 * self.net

    assert send_argument(make_codec(Line), Line(net=1).model_dump(mode="json", by_alias=True)) == Line(net=1)


def test_sets_are_stored_in_one_order():
    groups = [[f"{group}{number}" for number in range(5)] for group in "abcde"]
    value = {"groups": frozenset(map(frozenset, groups))}
    assert make_codec(dict[str, frozenset[frozenset[str]]]).encode_result(value) == {"groups": groups}


@pytest.mark.skipif(sys.version_info < (3, 15), reason="`lazy import` needs Python 3.15")
@pytest.mark.parametrize("first", ["orders", "shipping"])
def test_lazy_import_breaks_the_cycle_between_a_model_and_its_task(first, tmp_path, monkeypatch):
    orders = "from pydantic import BaseModel\nfrom shipping import ship\nclass Order(BaseModel):\n    parcels: int\n"
    shipping = (
        "from glassraft import task\nlazy from orders import Order\n@task(typed=True)\ndef ship(order: Order): ..."
    )
    (tmp_path / "orders.py").write_text(orders, encoding="utf-8")
    (tmp_path / "shipping.py").write_text(shipping, encoding="utf-8")
    monkeypatch.setenv("PYTHONPATH", str(ROOT))
    script = f"import {first}, orders; print(orders.ship.spec(orders.Order(parcels=2))['args'])"
    process = subprocess.run([sys.executable, "-c", script], cwd=tmp_path, capture_output=True, text=True)
    assert process.stdout == "[{'parcels': 2}]\n", process.stderr


def test_dropping_an_ignored_key_changes_nothing_else():
    class Event(BaseModel, extra="ignore"):
        amount: Annotated[float, AfterValidator(lambda cents: cents / 100)]
        token: SecretStr
        card: str = Field("", exclude=True)

    declared = {"amount": 995, "token": "t", "card": "4242"}
    given = {**declared, "new": 1}
    assert ValueCodec(TypeAdapter(Event)).encode(given) == declared
    assert "new" in given


def test_set_is_sorted_only_if_its_order_has_no_meaning():
    mask = Annotated[
        set[int],
        BeforeValidator(lambda days: {n for n, is_set in enumerate(days) if is_set} if type(days) is list else days),
        PlainSerializer(lambda days: [n in days for n in range(3)]),
    ]
    assert ValueCodec(TypeAdapter(mask)).encode({0}) == [True, False, False]
    assert ValueCodec(TypeAdapter(set[int])).encode({16, 2, 1}) == [1, 2, 16]
