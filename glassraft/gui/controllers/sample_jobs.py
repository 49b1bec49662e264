"""The jobs that the window submits, in wire format. Their tasks are in jobs.py."""

from collections.abc import Mapping, Sequence
from typing import Any, Final

from glassraft.gui.controllers.base import SampleJob

LEASE_MS: Final = 10_000
RETRY_DELAY_MS: Final = 1_000
"""With this delay and `LEASE_MS`, the job of a killed worker moves to another one within 15 s."""

SINGLE_JOB_SLEEP_S: Final = 25
"""The run time of the job that S submits. It lets the user watch the submission and then kill the leader."""


def _make_job(task: str, *args: object) -> Mapping[str, Any]:
    return {"task": task, "args": list(args), "lease_ms": LEASE_MS, "backoff": {"delays_ms": [RETRY_DELAY_MS]}}


SINGLE_JOB: Final = _make_job("nap", SINGLE_JOB_SLEEP_S)

JOB_BY_KIND: Final[Mapping[SampleJob, Mapping[str, Any]]] = {
    "payment": _make_job("demo_payment"),
    "idempotent_payment": _make_job("demo_idempotent_payment"),
    "failing": _make_job("demo_retry"),
}

BURST_JOBS: Final[Sequence[Mapping[str, Any]]] = (
    _make_job("primes", 1, 200_000),
    _make_job("word_count", "docs/glossary.md"),
    _make_job("pi", 300_000),
    _make_job("mandelbrot", 320, 240),
    _make_job("collatz", 50_000),
    _make_job("sorting_race", 1_000),
    _make_job("flaky", 0.5),
    _make_job("nap", 1.0),
    *[_make_job("nap", 2.0)] * 12,
)
"""The jobs that J submits. The sleeping ones give the user time to kill a leader while jobs run."""
