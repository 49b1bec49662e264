"""Tests that a typed task's binary data arrives intact, or is rejected with a remedy that works."""

import base64
import random
from collections.abc import Iterable
from dataclasses import dataclass
from typing import Annotated, NamedTuple, TypeAliasType

import pytest
from pydantic import (
    Base64Bytes,
    Base64Str,
    Base64UrlBytes,
    BaseModel,
    ConfigDict,
    Field,
    HttpUrl,
    create_model,
    model_validator,
)

from glassraft import BadArgument
from tests.tasks.typed_codecs import make_codec, send_argument, send_result

REMEDY = r"use base64\.b64encode\(data\)\.decode\(\)"
FILES = [b"\x89PNG\r\n" + random.Random(size).randbytes(size) for size in range(100, 130)]


class Upload(BaseModel):
    data: Base64Bytes


class RawUpload(BaseModel):
    model_config = ConfigDict(ser_json_bytes="base64", val_json_bytes="base64")
    data: bytes
    thumbnails: list[bytes] = []


@pytest.mark.parametrize("send", [send_argument, send_result])
@pytest.mark.parametrize(
    ("annotation", "pack", "unpack"),
    [
        (list[Base64Bytes], lambda data: [data], lambda value: value[0]),
        (list[Base64UrlBytes] | None, lambda data: [data], lambda value: value[0]),
        (Iterable[Base64Bytes], lambda data: iter([data]), lambda value: value[0]),
        (dict[str, Base64Bytes], lambda data: {"a": data}, lambda value: value["a"]),
        (Upload, lambda data: {"data": data}, lambda value: value.data),
        (tuple[Upload, Upload], lambda data: [{"data": data}] * 2, lambda value: value[1].data),
        (list[Base64Bytes | HttpUrl], lambda data: [data], lambda value: value[0]),
    ],
)
def test_raw_file_in_a_container_is_rejected_and_arrives_once_encoded(send, annotation, pack, unpack):
    codec = make_codec(annotation)
    for data in FILES:
        for raw in (data, base64.b64encode(data)):  # Raw data may look like base64.
            with pytest.raises(BadArgument, match=REMEDY):
                send(codec, pack(raw))
        for encoded in (base64.b64encode(data).decode(), base64.encodebytes(data).decode()):
            assert unpack(send(codec, pack(encoded))) == data


@pytest.mark.parametrize(
    ("annotation", "value"),
    [
        (Base64Bytes, bytearray(8)),
        (Base64Bytes, "data:image/jpeg;base64,/9j/"),
        (Base64Bytes, "data:image/png;base64,/9j/"),
        (Base64Bytes, "YQ==YQ=="),
        (Base64Bytes, "____YQ=="),
        (Base64Bytes, "'YQ=='"),
        (Base64Bytes, "some data"),
        (Base64Str, "\N{SNOWMAN}"),
        (Base64Str, "Hello, world"),
    ],
)
def test_malformed_base64_is_rejected_with_the_remedy(annotation, value):
    with pytest.raises(BadArgument, match=REMEDY):
        make_codec(annotation).encode_call([value], {})


@pytest.mark.parametrize("layout", ["{}", "{}\r\n", '"{}"', "\ufeff{}", "{}=="])
def test_base64_text_may_be_quoted_or_come_from_a_file(layout):
    text = layout.format(base64.b64encode(FILES[0]).decode())
    assert send_argument(make_codec(Base64Bytes), text) == FILES[0]


def test_url_safe_alphabet_is_accepted_for_its_own_type():
    assert send_argument(make_codec(Base64UrlBytes), "-___") == b"\xfb\xff\xff"


def test_job_that_was_stored_with_malformed_base64_can_still_be_read():
    assert make_codec(Base64Bytes).decode_call(["'YQ=='"], {}) == ([b"a"], {})


@pytest.mark.parametrize("send", [send_argument, send_result])
def test_model_that_the_manual_recommends_preserves_any_bytes(send):
    codec = make_codec(list[RawUpload])
    for data in (*FILES, b"test", b""):
        fields = {"data": data, "thumbnails": [data]}
        assert [dict(each) for each in send(codec, [RawUpload(**fields), fields])] == [fields] * 2


@pytest.mark.parametrize(
    ("config", "kind", "given"),
    [
        (ConfigDict(coerce_numbers_to_str=True), str, 1),
        (ConfigDict(str_strip_whitespace=True), str, " 1"),
        (ConfigDict(regex_engine="python-re"), Annotated[str, Field(pattern="(?=1)")], "1"),
    ],
)
def test_repeated_type_alias_keeps_the_settings_of_its_model(config, kind, given):
    alias = TypeAliasType("Name", kind)
    model = create_model("Form", __config__=config, first=alias, last=alias, data=Base64Bytes)
    received = send_argument(make_codec(model), {"first": given, "last": given, "data": "YQ=="})
    assert dict(received) == {"first": "1", "last": "1", "data": b"a"}


def test_repeated_named_tuple_keeps_the_settings_of_its_model():
    class Address(NamedTuple):
        city: str

    class Label(Upload, str_strip_whitespace=True):
        sender: Address
        to: Address

    label = send_argument(make_codec(Label), {"sender": Address("Ulm "), "to": Address("Rome"), "data": "YQ=="})
    assert label.sender.city == "Ulm"


def test_repeated_dataclass_does_not_get_the_settings_of_another_model():
    @dataclass
    class Name:
        text: str

    plain = create_model("Plain", first=Name, last=Name)
    lower = create_model("Lower", __config__=ConfigDict(str_to_lower=True), first=Name, last=Name)
    codec = make_codec(create_model("Form", plain=plain, lower=lower, data=Base64Bytes))
    names = {"first": {"text": "Ab"}, "last": {"text": "Ab"}}
    form = send_argument(codec, {"plain": names, "lower": names, "data": "YQ=="})
    assert (form.plain.first.text, form.lower.first.text) == ("Ab", "ab")


def test_raw_file_is_rejected_despite_either_settings_or_a_repeated_alias():
    alias = TypeAliasType("File", Base64Bytes)
    with_settings = create_model("Form", __config__=ConfigDict(extra="forbid"), a=Base64Bytes, b=Base64Bytes)
    for model in (with_settings, create_model("Form", a=alias, b=alias)):
        with pytest.raises(BadArgument, match=REMEDY):
            send_argument(make_codec(model), {"a": FILES[0], "b": FILES[1]})


@pytest.mark.parametrize("name", ["file_data", "fileData"])
def test_json_for_a_model_with_base64_may_use_a_field_name_or_its_alias(name):
    model = create_model("Form", file_data=(Base64Bytes, Field(alias="fileData")))
    assert send_argument(make_codec(model), {name: "YQ=="}).file_data == b"a"


def test_after_validator_can_read_the_config_next_to_a_base64_field():
    class CheckedUpload(Upload):
        @model_validator(mode="after")
        def check_size(self, info):
            assert self.data or not info.config.get("strict")
            return self

    for value in (CheckedUpload(data=""), {"data": ""}, {"data": b""}):
        assert send_argument(make_codec(CheckedUpload), value).data == b""
