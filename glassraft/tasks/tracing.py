"""OpenTelemetry's trace context travels with a job: where it is submitted, and where its task runs.

Who submits a job within a span sends that span's context along, as the job's option `trace`; its task runs
within that context, in a span of its own. The library is nobody's dependency: who does not use it pays nothing,
and what goes wrong in it is logged and changes nothing for the job. Next: calling.py, which runs tasks.
"""

import logging
import sys
from collections.abc import Callable, Iterator, Mapping, Sequence
from contextlib import AbstractContextManager, contextmanager
from functools import cache, partial
from importlib.util import find_spec
from typing import TYPE_CHECKING, Any, Final

from glassraft.jobqueue.canonical import canonical
from glassraft.jobqueue.commands.job_options import MAX_TRACE
from glassraft.tasks.outcomes import Cancel, Snooze

if TYPE_CHECKING:
    from glassraft.tasks.current import CurrentJob

LOG: Final = logging.getLogger("glassraft.tracing")
API: Final = "opentelemetry.trace"
"""Nobody can have a span before this module is imported, so whoever submits need not import it to know."""

# Submitting


def traced(jobs: Sequence[Mapping[str, Any]]) -> Sequence[Mapping[str, Any]]:
    """The jobs, with the context of the span that is current here; those that say their `trace` keep it."""
    trace = _current_trace()
    if not trace:
        return jobs
    return [job if job.get("trace") is not None else {**job, "trace": trace} for job in jobs]


def _current_trace() -> Mapping[str, str]:
    """The current context as its propagators put it; empty without a valid span."""
    api = sys.modules.get(API)
    if api is None:
        return {}
    try:
        if not api.get_current_span().get_span_context().is_valid:
            return {}
        from opentelemetry import propagate

        carrier: dict[str, str] = {}
        propagate.inject(carrier)
        return _that_fits(carrier)
    except Exception:
        LOG.exception("the trace context does not travel with what is submitted now")
        return {}


def _that_fits(carrier: Mapping[str, str]) -> Mapping[str, str]:
    """As many of the entries as a job may carry, the first before the others: no trace keeps a job from its queue."""
    fitting: dict[str, str] = {}
    for key, value in carrier.items():
        more = {**fitting, key: value}
        if len(canonical(more)) <= MAX_TRACE:
            fitting = more
    return fitting


# Running


def around(job: Mapping[str, Any]) -> "Callable[[CurrentJob], AbstractContextManager[None]] | None":
    """What is to be around the task of a job, as Take answered it: a hook, as hooks.Hooks has it.

    None without the library, nor for a job that brings no trace to a process in which nobody uses it.
    """
    trace = job.get("trace")
    if (trace is None and API not in sys.modules) or not _is_installed():
        return None
    return partial(_within, trace or {})


@cache
def _is_installed() -> bool:
    try:
        return find_spec("opentelemetry.propagate") is not None
    except ModuleNotFoundError:
        return False


@contextmanager
def _within(trace: Mapping[str, str], job: "CurrentJob") -> Iterator[None]:
    """The context that came with the job, and in it a span that is named by the task."""
    from opentelemetry import context, propagate
    from opentelemetry.trace import SpanKind, Status, StatusCode, get_tracer

    before = context.attach(propagate.extract(trace))
    try:
        with get_tracer("glassraft").start_as_current_span(
            job.task,
            kind=SpanKind.CONSUMER,
            attributes=_attributes(job),
            record_exception=False,  # by hand: a Snooze is no failure
            set_status_on_exception=False,
        ) as span:
            try:
                yield
            except (Snooze, Cancel):
                raise
            except BaseException as error:
                span.record_exception(error)
                span.set_status(Status(StatusCode.ERROR, f"{type(error).__name__}: {error}"))
                raise
    finally:
        context.detach(before)


def _attributes(job: "CurrentJob") -> Mapping[str, str | int]:
    """By the names of OpenTelemetry's semantic conventions for messaging, where there are such."""
    return {
        "messaging.system": "glassraft",
        "messaging.operation.type": "process",
        "messaging.destination.name": job.queue,
        "messaging.message.id": job.id,
        "glassraft.attempt": job.attempt,
    }
