"""Tests that the unset fields of a model stay unset and keep the sender's values."""

import math
from collections.abc import Iterable
from dataclasses import dataclass
from datetime import date
from enum import StrEnum
from pathlib import Path
from typing import Any, Literal
from uuid import UUID, uuid4

import pytest
from pydantic import BaseModel, Field, PostgresDsn, create_model, field_serializer, field_validator
from pydantic.alias_generators import to_camel

from glassraft import BadArgument
from tests.tasks.typed_codecs import make_codec, send_argument, send_result


class Patch(BaseModel, frozen=True):
    name: str | None = None
    email: str | None = None


class StampedPatch(Patch, frozen=True):
    id: UUID = Field(default_factory=uuid4)


class StrictPatch(Patch, frozen=True, extra="forbid"): ...


class OpenPatch(Patch, frozen=True, extra="allow"): ...


class CamelPatch(BaseModel, alias_generator=to_camel):
    first_name: str = ""
    last_name: str = ""


class RenamedPatch(BaseModel):
    first_name: str = Field(default="", serialization_alias="firstName")
    last_name: str = Field(default="", serialization_alias="lastName")


class LoosePatch(BaseModel):
    id: UUID = Field(default_factory=uuid4)
    name: str = None
    email: str | None = None
    folder: Path = "exports"


class Cat(BaseModel):
    kind: Literal["cat"] = "cat"
    lives: int = 9


class Dog(BaseModel):
    kind: Literal["dog"] = "dog"
    lives: int = 1


class Options(BaseModel):
    dry_run: bool = False


class Plan(StrEnum):
    FREE = "free"


class Export(BaseModel, use_enum_values=True):
    """A model with defaults that cannot be read back, next to some that can."""

    plan: Plan = Plan.FREE
    limit: float = math.inf
    options: Options = Options()
    on: date = date(2030, 1, 1)
    email: str | None = None

    @field_serializer("on")
    def write_with_time(self, on):
        return f"{on}T00:00:00"

    @field_validator("email")
    @classmethod
    def lower(cls, email):
        return email.lower()


class Labelled(BaseModel):
    labels: list[str] = frozenset("ab")
    options: Options = Options()


@dataclass
class Change:
    patch: Patch


def transfer(sender: Any, value: Any, receiver: Any) -> Any:
    [received], _ = make_codec(receiver).decode_call(*make_codec(sender).encode_call([value], {}))
    return received


@pytest.mark.parametrize("send", [send_argument, send_result])
@pytest.mark.parametrize(
    "model",
    [
        Patch(name="Eve"),
        Patch(email=None),
        StampedPatch(name="Eve"),
        StrictPatch(name="Eve"),
        OpenPatch(city="Ulm"),
        CamelPatch(firstName="Eve"),
        RenamedPatch(),
        RenamedPatch(first_name="Eve"),
        LoosePatch(email=None),
        Export(),
        Labelled(),
    ],
    ids=lambda each: type(each).__name__,
)
def test_model_keeps_its_values_and_its_unset_fields(send, model):
    received = send(make_codec(type(model)), model)
    assert (received, received.model_fields_set) == (model, model.model_fields_set)


@pytest.mark.parametrize(
    ("annotation", "pack", "unpack"),
    [
        (list[Patch], list, list),
        (frozenset[Patch], frozenset, lambda patches: sorted(patches, key=lambda each: each.name or "")),
        (dict[date, Patch], lambda each: {date(2030, 1, 1): each[0], date.max: each[1]}, lambda each: each.values()),
        (dict[str, Iterable[Patch]], lambda patches: {"a": iter(patches)}, lambda value: value["a"]),
        (list[Change], lambda patches: list(map(Change, patches)), lambda changes: [each.patch for each in changes]),
    ],
)
def test_fields_stay_unset_in_containers(annotation, pack, unpack):
    received = unpack(send_argument(make_codec(annotation), pack([Patch(email=None), Patch(name="Eve")])))
    assert [each.model_dump(exclude_unset=True) for each in received] == [{"email": None}, {"name": "Eve"}]


def test_unset_tag_selects_the_member_of_a_union():
    received = send_argument(make_codec(Cat | Dog), Dog())
    assert (received, received.model_fields_set) == (Dog(), set())


def test_stored_form_has_every_field_and_lists_the_unset_ones():
    codec = make_codec(Patch)
    assert codec.encode_result(Patch(name="Eve")) == {"name": "Eve", "email": None, "__unset__": ["email"]}
    assert codec.encode_result(Patch(name="Eve", email=None)) == {"name": "Eve", "email": None}


def test_unset_field_keeps_the_submitters_value_if_the_workers_default_differs():
    received = transfer(Options, Options(), create_model("Options", dry_run=(bool, True)))
    assert (received.dry_run, received.model_fields_set) == (False, set())


def test_changed_default_is_rejected_if_the_worker_must_supply_it():
    newer = create_model("LoosePatch", __base__=LoosePatch, email=(str | None, "ada@example.org"))
    with pytest.raises(BadArgument, match="default that its field 'email' had"):
        transfer(LoosePatch, LoosePatch(), newer)


def test_valid_default_travels_as_a_value_next_to_an_invalid_none():
    sender, receiver = (create_model("Run", note=(str, None), threads=(int, count)) for count in (2, 8))
    assert transfer(sender, sender(), receiver).threads == 2


def test_default_that_is_set_aside_is_not_stored():
    model = create_model("Source", dsn=(PostgresDsn, "postgres://ada:swordfish@db/shop"))
    assert "swordfish" not in str(make_codec(model).encode_call([model()], {}))


@dataclass
class Receipt:
    id: int
    error: str = None


class Query(BaseModel):
    mode: Literal["a", "b"] = None
    tags: set[str] = Field(default_factory=list)
    ids: list[int] = Field(default_factory=list, min_length=1)


@pytest.mark.parametrize("send", [send_argument, send_result])
@pytest.mark.parametrize("value", [Receipt(1), Receipt(1, "declined"), Query(), Query(mode="a")])
def test_default_that_is_not_valid_for_its_field_arrives(send, value):
    assert send(make_codec(type(value)), value) == value


def test_edited_field_that_is_still_listed_as_unset_is_rejected():
    codec = make_codec(Patch)
    stored = codec.encode_result(Patch(name="Eve"))
    assert send_argument(codec, stored).model_fields_set == {"name"}
    with pytest.raises(BadArgument, match="has a value for 'email', but lists that key under __unset__"):
        send_argument(codec, stored | {"email": "eve@example.org"})


def test_stored_form_with_an_added_python_value_keeps_its_unset_fields():
    codec = make_codec(StampedPatch)
    stored = codec.encode_result(StampedPatch(id=uuid4())) | {"id": uuid4()}
    assert send_argument(codec, stored).model_fields_set == {"id"}


def test_old_worker_accepts_a_new_field_only_if_the_submitter_left_it_alone():
    old = create_model("Cleanup", customer=(str, ...))
    new = create_model("Cleanup", __base__=old, force=(bool, False), tags=(list[str], []), options=(Options, Options()))
    assert transfer(new, new(customer="ada"), old) == old(customer="ada")

    tagged = new(customer="ada")
    tagged.tags.append("keep")
    dry = new(customer="ada")
    dry.options.dry_run = True
    for key, value in [("force", new(customer="ada", force=False)), ("tags", tagged), ("options", dry)]:
        with pytest.raises(BadArgument, match=rf"\['{key}'\], which Cleanup does not declare"):
            transfer(new, value, old)


@pytest.mark.parametrize("key", ["__unset__", "__defaults__"])
def test_reserved_key_in_a_dictionary_is_not_dropped(key):
    data = {key: ["a"], "b": 1}
    assert send_argument(make_codec(dict), data) == data
    with pytest.raises(BadArgument, match="reserved"):
        send_argument(make_codec(tuple[Patch, dict]), [{}, data])
    with pytest.raises(BadArgument, match="reserved"):
        send_argument(make_codec(tuple[Patch, dict]), (Patch(), data))
