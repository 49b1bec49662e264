"""Tests that a spec still describes the same job after a job process has sent it to its worker."""

import json
import pickle
from collections.abc import Mapping
from datetime import UTC, date, datetime, timedelta
from decimal import Decimal
from typing import Any

import pytest

from glassraft import task
from glassraft.attempts.attempt_outcome import AttemptOutcome
from glassraft.attempts.invocation import ensure_picklable
from glassraft.tasks.wire_jobs import encode_job

pytestmark = pytest.mark.usefixtures("tasks_as_before")


class UnpicklableText(str):
    __slots__ = ()

    def __reduce__(self) -> Any:
        raise RuntimeError("cannot be pickled")


class FailsToUnpickle:
    def __reduce__(self) -> Any:
        return int, ("not a number",)


def send(spec: Mapping[str, Any]) -> AttemptOutcome:
    return pickle.loads(pickle.dumps(ensure_picklable(AttemptOutcome(True, submit=[spec]))))


def receive(spec: Mapping[str, Any]) -> dict[str, Any]:
    """Return the job in wire format, as the worker sends it."""
    return json.loads(encode_job(*send(spec).submit).text)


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
    assert receive(spec) == json.loads(encode_job(spec).text)


def test_order_of_keys_is_kept() -> None:
    assert list(receive({"task": "remote_report", "kwargs": {"b": 1, "a": 2}})["kwargs"]) == ["b", "a"]


def test_typed_arguments_are_converted_once() -> None:
    from pydantic import Base64Bytes

    @task(typed=True)
    def store(job: str, data: Base64Bytes) -> None: ...

    job = receive({"task": store.name, "args": ["", b"abc"], "on_dead": {"task": store.name, "args": [b"abc"]}})
    assert (job["args"], job["on_dead"]["args"]) == (["", "YWJj"], ["YWJj"])


def test_objects_are_kept_for_a_task_that_only_the_worker_may_know() -> None:
    spec = {"task": "remote_report", "args": [date(2100, 1, 1)]}
    assert send(spec).submit == (spec,)


@pytest.mark.parametrize("value", [UnpicklableText("a"), FailsToUnpickle()])
def test_objects_that_cannot_be_sent_are_rejected_with_the_name_of_the_task(value: object) -> None:
    outcome = send({"task": "remote_report", "args": [date(2100, 1, 1), value]})
    assert (outcome.ok, outcome.retry) == (False, False)
    assert "task 'remote_report'" in outcome.error


def test_job_gets_the_defaults_of_a_task_that_only_the_worker_knows() -> None:
    outcome = send({"task": "mail_in_worker", "delay": 5})

    @task(queue="mail")
    def mail_in_worker() -> None: ...

    job = json.loads(encode_job(*outcome.submit).text)
    assert (job["queue"], job["delay_ms"]) == ("mail", 5_000)
