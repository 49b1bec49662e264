"""Tests of the kinds of numbers that durations and progress accept, and of the remedy for NaN in a payload."""

import math
import socket
from collections.abc import Iterator
from datetime import timedelta
from decimal import Decimal
from typing import Any

import numpy as np
import pytest

from glassraft import BadArgument, JobFailed, JobQueue, NoQuorum, Snooze, Worker, current_job, task
from glassraft.tasks.wire_jobs import encode_job

pytestmark = pytest.mark.usefixtures("tasks_as_before")

KINDS = [np.int8, np.int64, np.uint64, np.float16, np.float32, np.float64, Decimal]
NOT_NUMBERS = [np.True_, math.nan, np.float32("nan"), Decimal("NaN"), Decimal("sNaN"), np.complex64(1), np.array([1])]
NOT_NUMBERS += [np.timedelta64(1, "ns"), np.timedelta64(1, "s")]


@pytest.fixture(scope="module")
def queue() -> Iterator[JobQueue]:
    with JobQueue.inline() as inline:
        yield inline


def make_spec(number: Any) -> dict[str, Any]:
    return {
        "task": "take_number",
        **dict.fromkeys(("delay", "timeout", "lease", "deadline"), number),
        "backoff": dict.fromkeys(("base", "factor", "cap"), number),
        "on_dead": {"task": "handle_number", "backoff": {"delays": [number]}},
    }


@pytest.mark.parametrize("kind", KINDS)
def test_duration_accepts_any_real_number(kind: Any) -> None:
    expected = encode_job(make_spec(100))
    assert encode_job(make_spec(kind(100))) == expected
    assert Snooze(kind(100)).seconds == 100


@pytest.mark.parametrize("value", [*NOT_NUMBERS, True, Decimal("Infinity"), np.int64(-1), 2**1024])
def test_invalid_duration_is_rejected(value: Any) -> None:
    with pytest.raises(BadArgument, match="delay: expected a non-negative number"):
        encode_job({"task": "take_number", "delay": value})


@pytest.mark.parametrize("value", NOT_NUMBERS)
def test_invalid_snooze_is_rejected(value: Any) -> None:
    with pytest.raises(BadArgument, match="expected a non-negative number"):
        Snooze(value)


@pytest.mark.parametrize("value", [Decimal(-1), np.int64(-1), -math.inf, timedelta(seconds=-3), timedelta.min])
def test_negative_snooze_counts_as_zero(value: Any) -> None:
    assert Snooze(value).seconds == 0


@pytest.mark.parametrize("value", ["3651d", 1_900_000_000, timedelta(days=3650, milliseconds=1)])
def test_snooze_beyond_the_limit_of_the_nodes_is_rejected(value: Any) -> None:
    assert Snooze("3650d").seconds == 3650 * 86_400
    with pytest.raises(BadArgument, match="at most 3,650 days"):
        Snooze(value)


@pytest.mark.parametrize("kind", [np.int64, np.float64, Decimal])
@pytest.mark.parametrize("number", [20261224, 202612241800, 1_800_000_000_000])
def test_number_is_not_mistaken_for_a_timestamp(kind: Any, number: int) -> None:
    with pytest.raises(BadArgument, match="at: "):
        encode_job({"task": "take_number", "at": kind(number)})


@pytest.mark.parametrize("kind", [np.int64, np.float32, Decimal])
def test_client_timeout_accepts_any_real_number(kind: Any) -> None:
    with socket.socket() as unused:
        unused.bind(("127.0.0.1", 0))
        address = f"127.0.0.1:{unused.getsockname()[1]}"
        with JobQueue(address, timeout_s=kind(0.01)) as client, pytest.raises(NoQuorum):
            client.get_batch("nightly", timeout=kind(0.005))


def report(queue: JobQueue, fraction: Any) -> float | None:
    @task(max_attempts=1)
    def report_fraction() -> None:
        current_job().progress(fraction)

    job = queue.submit(report_fraction)
    job.result()
    assert job.progress is not None
    return job.progress.fraction


@pytest.mark.parametrize(
    ("fraction", "stored"),
    [
        *((kind(1), 1) for kind in KINDS),
        (Decimal("0.25"), 0.25),
        (1.0000000000000002, 1),
        (-3e-16, 0),
        (np.full(10_000, 1e-4, "float32").cumsum()[-1], 1),
    ],
)
def test_progress_accepts_real_numbers_and_rounding_errors(queue: JobQueue, fraction: Any, stored: float) -> None:
    assert report(queue, fraction) == stored


@pytest.mark.parametrize("fraction", [*NOT_NUMBERS, True, "0.5", 1.01, -0.01, 50])
def test_invalid_progress_is_rejected(queue: JobQueue, fraction: Any) -> None:
    with pytest.raises(JobFailed, match="must be a number from 0 to 1"):
        report(queue, fraction)


@pytest.mark.parametrize("value", [math.nan, -math.inf, np.float32("nan"), {"rows": [(1, np.float64("nan"))]}])
def test_remedy_for_nan_is_not_a_typed_task(queue: JobQueue, value: Any) -> None:
    @task
    def mean() -> Any:
        return value

    with pytest.raises(BadArgument, match="replace NaN and infinity with None") as argument:
        queue.submit("take_number", value)
    with pytest.raises(JobFailed, match="replace NaN and infinity with None") as result:
        queue.submit(mean).result()
    assert "typed=True" not in f"{argument.value} {result.value}"


def test_value_that_contains_itself_is_rejected(queue: JobQueue) -> None:
    value: list[Any] = []
    value += [value, value]
    with pytest.raises(BadArgument, match="argument 1"):
        queue.submit("take_number", value)


@pytest.mark.parametrize("kind", [np.float32, Decimal])
def test_worker_accepts_numbers_for_its_lease_and_grace_period(kind: Any) -> None:
    @task(name="leased for a number")
    def seven() -> int:
        return 7

    with JobQueue.embedded() as embedded:
        job = embedded.submit(seven)
        Worker(embedded, lease_s=kind(30)).run(kind(5), burst=True)
        assert job.result(0) == 7
