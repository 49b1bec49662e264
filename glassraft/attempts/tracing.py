"""The OpenTelemetry span in which a task runs, as a child of its submitter's (tasks/trace_context.py)."""

import sys
from collections.abc import Callable, Iterator, Mapping
from contextlib import AbstractContextManager, contextmanager
from functools import cache, partial
from importlib.util import find_spec
from typing import TYPE_CHECKING, Any

from glassraft.tasks.outcomes import Cancel, Snooze
from glassraft.tasks.trace_context import TRACE_API_MODULE

if TYPE_CHECKING:
    from glassraft.attempts.current_job_context import CurrentJob


def make_tracing_hook(job: Mapping[str, Any]) -> "Callable[[CurrentJob], AbstractContextManager[None]] | None":
    """Return a worker hook that runs a claimed job's task in an OpenTelemetry span.

    Return None if OpenTelemetry is not installed, or if the job has no trace and this process has not imported it.
    """
    trace = job.get("trace")
    if (trace is None and TRACE_API_MODULE not in sys.modules) or not _is_opentelemetry_installed():
        return None
    return partial(_task_span, trace or {})


@cache
def _is_opentelemetry_installed() -> bool:
    try:
        return find_spec("opentelemetry.propagate") is not None
    except ModuleNotFoundError:
        return False


@contextmanager
def _task_span(trace: Mapping[str, str], job: "CurrentJob") -> Iterator[None]:
    """Attach the job's trace context, and run the block in a span named after the task."""
    from opentelemetry import context, propagate
    from opentelemetry.trace import Link, SpanKind, Status, StatusCode, get_current_span, get_tracer

    token = context.attach(propagate.extract(trace))
    try:
        submitter = get_current_span().get_span_context()
        with get_tracer("glassraft").start_as_current_span(
            job.task,
            kind=SpanKind.CONSUMER,
            attributes=_span_attributes(job),
            links=[Link(submitter)] if submitter.is_valid else [],
            record_exception=False,  # Recorded below, because Snooze and Cancel are not failures.
            set_status_on_exception=False,
        ) as span:
            try:
                yield
            except Snooze, Cancel:
                raise
            except BaseException as error:
                span.record_exception(error)
                span.set_attribute("error.type", _error_type(error))
                span.set_status(Status(StatusCode.ERROR, f"{type(error).__name__}: {error}"))
                raise
    finally:
        context.detach(token)


def _error_type(error: BaseException) -> str:
    """Return the qualified name of an exception's class, as in OpenTelemetry's `exception.type`."""
    kind = type(error)
    return kind.__qualname__ if kind.__module__ == "builtins" else f"{kind.__module__}.{kind.__qualname__}"


def _span_attributes(job: "CurrentJob") -> Mapping[str, str | int]:
    """Return the span attributes, following OpenTelemetry's semantic conventions for messaging when they apply."""
    return {
        "messaging.system": "glassraft",
        "messaging.operation.name": "process",
        "messaging.operation.type": "process",
        "messaging.destination.name": job.queue,
        "messaging.message.id": job.id,
        "glassraft.attempt": job.attempt,
    }
