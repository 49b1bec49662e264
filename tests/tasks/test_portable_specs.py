"""Tests that a spec still describes the same job after a job process has sent it to its worker."""

import json
import pickle
from collections.abc import Mapping
from datetime import UTC, date, datetime, timedelta
from decimal import Decimal
from typing import Any

import pytest

from glassraft import BadArgument, task
from glassraft.tasks.job_specs import encode_job_as_json, normalise_job_spec
from glassraft.tasks.portable_specs import make_portable
from glassraft.tasks.typed_calls import EncodedArguments, EncodedHandlerArguments

pytestmark = pytest.mark.usefixtures("tasks_as_before")


class UnpicklableText(str):
    __slots__ = ()

    def __reduce__(self) -> Any:
        raise RuntimeError("cannot be pickled")


class FailsToUnpickle:
    def __reduce__(self) -> Any:
        return int, ("not a number",)


def send(spec: Mapping[str, Any]) -> dict[str, Any]:
    return pickle.loads(pickle.dumps(make_portable(spec)))


def to_wire(spec: Mapping[str, Any]) -> dict[str, Any]:
    return json.loads(encode_job_as_json(normalise_job_spec(spec)))


@pytest.mark.parametrize(
    "fields",
    [
        {"args": [UnpicklableText("a")], "kwargs": {"b": [UnpicklableText("c")]}},
        {"delay": timedelta(days=1, milliseconds=500)},
        {"delay": Decimal("1.5")},
        {"at": datetime(2100, 1, 1, microsecond=500_000, tzinfo=UTC)},
        {"backoff": {"base": timedelta(seconds=2)}},
        {"backoff": {"delays": [timedelta(seconds=2), "1m"]}},
        {"backoff": {"delays": (timedelta(seconds=2), 3)}},
        {"on_dead": UnpicklableText("alert")},
        {"on_dead": ("alert", [UnpicklableText("a")])},
        {"on_dead": {"task": "alert", "timeout": timedelta(seconds=2)}},
    ],
    ids=repr,
)
def test_copy_describes_the_same_job(fields: dict[str, Any]) -> None:
    spec = {"task": "remote_report", **fields}
    assert to_wire(send(spec)) == to_wire(spec)


def test_invalid_backoff_in_wire_format_is_left_for_the_nodes_to_reject() -> None:
    spec = {"task": "remote_report", "backoff": {"base_ms": 1, "delays": 5}}
    assert send(spec) == spec


def test_copy_keeps_the_order_of_keys() -> None:
    assert list(send({"task": "remote_report", "kwargs": {"b": 1, "a": 2}})["kwargs"]) == ["b", "a"]


def test_copy_has_the_defaults_and_each_none_that_overrides_one() -> None:
    @task(priority=5, backoff={"base": 2}, on_dead="alert")
    def report_with_defaults() -> None: ...

    spec = {"task": report_with_defaults.name, "backoff": None, "on_dead": None}
    assert send(spec) == {**spec, "priority": 5}


def test_handler_task_keeps_only_the_defaults_that_a_handler_may_have() -> None:
    @task(queue=UnpicklableText("alerts"), on_dependency="run", on_dead="page")
    def alert_with_defaults(job: str) -> None: ...

    copy = send({"task": "remote_report", "on_dead": alert_with_defaults})
    assert to_wire(copy)["on_dead"] == to_wire({"task": "remote_report", "on_dead": alert_with_defaults})["on_dead"]
    assert copy["on_dead"].job_options == {"queue": "alerts", "on_dependency": "run", "on_dead": None}


def test_typed_arguments_are_converted_and_marked_against_a_second_conversion() -> None:
    @task(typed=True)
    def report(day: date) -> None: ...

    copy = send({"task": report.name, "args": [date(2100, 1, 1)]})
    assert copy["args"] == ["2100-01-01"]
    assert isinstance(copy["args"], EncodedArguments)


def test_typed_handler_arguments_are_converted_and_marked_against_a_second_conversion() -> None:
    @task(typed=True)
    def alert(job: str, day: date) -> None: ...

    copy = send({"task": "remote_report", "on_dead": {"task": alert.name, "args": [date(2100, 1, 1)]}})
    assert copy["on_dead"]["args"] == ["2100-01-01"]
    assert isinstance(copy["on_dead"]["args"], EncodedHandlerArguments)


def test_objects_are_kept_for_a_task_that_only_the_worker_may_know() -> None:
    spec = {"task": "remote_report", "args": [date(2100, 1, 1)]}
    assert send(spec) == spec


@pytest.mark.parametrize("value", [UnpicklableText("a"), FailsToUnpickle()])
def test_objects_that_cannot_be_sent_are_rejected_with_the_name_of_the_task(value: object) -> None:
    with pytest.raises(BadArgument, match="task 'remote_report'"):
        make_portable({"task": "remote_report", "args": [date(2100, 1, 1), value]})
