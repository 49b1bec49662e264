"""The OpenTelemetry trace context of a submitter, which its jobs carry in the option `trace`.

OpenTelemetry is optional and costs nothing if it is unused. Its errors are logged and do not affect the job.
"""

import logging
import sys
from collections.abc import Mapping
from typing import Final

from glassraft.jobqueue.canonical_json import canonical
from glassraft.jobqueue.commands.job_options import MAX_TRACE_CONTEXT_LENGTH

LOGGER: Final = logging.getLogger("glassraft.tracing")
TRACE_API_MODULE: Final = "opentelemetry.trace"
"""Name of OpenTelemetry's tracing module. No span exists until it is imported, so clients only check `sys.modules`."""


def get_trace_context() -> Mapping[str, str]:
    """Return the current trace context as the propagators encode it, or an empty mapping without a valid span."""
    api = sys.modules.get(TRACE_API_MODULE)
    if api is None:
        return {}
    try:
        if not api.get_current_span().get_span_context().is_valid:
            return {}
        from opentelemetry import propagate

        carrier: dict[str, str] = {}
        propagate.inject(carrier)
        return _truncate_trace_context(carrier)
    except Exception:
        LOGGER.exception("cannot attach the trace context to the jobs that are being submitted")
        return {}


def _truncate_trace_context(carrier: Mapping[str, str]) -> Mapping[str, str]:
    """Return the earliest entries of a trace context that fit the size limit.

    The others are dropped, because the nodes would reject the job.
    """
    fitting: dict[str, str] = {}
    for key, value in carrier.items():
        candidate = {**fitting, key: value}
        if len(canonical(candidate)) <= MAX_TRACE_CONTEXT_LENGTH:
            fitting = candidate
    return fitting
