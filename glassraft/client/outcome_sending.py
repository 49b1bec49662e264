"""Sending outcome records through the public methods of a queue client.

A subclass of `JobQueue` may override these methods. They therefore receive the tuples that they document instead of
records, and optional parameters only when there is something to pass.
"""

from collections.abc import Callable, Sequence
from typing import Any

from glassraft.api_types import JobActionResult
from glassraft.jobqueue.commands.records import Completion, Outcome, Release


def send_outcomes(queue: object, outcomes: Sequence[Outcome]) -> Sequence[JobActionResult]:
    """Report outcomes of one type with `complete_many`, `fail_many` or `release_many`, and return the responses."""
    send: Callable[..., Sequence[JobActionResult]] = getattr(queue, f"{outcomes[0].op.lower()}_many")
    return send([_to_tuple(each) for each in outcomes], **_options(outcomes))


def options_for_take(completions: Sequence[Outcome]) -> dict[str, Any]:
    """Return the keyword arguments with which `take` reports these completions."""
    return {"complete": [_to_tuple(each) for each in completions], **_options(completions)}


def _to_tuple(outcome: Outcome) -> tuple[Any, ...]:
    if isinstance(outcome, Completion):
        return outcome.job, outcome.token, outcome.result, outcome.submit
    if isinstance(outcome, Release):
        given = outcome.list_optional_fields()
        flags = (*given, *(False, False)[len(given) :])  # The first two are always present.
        return outcome.job, outcome.token, outcome.delay_ms / 1_000, outcome.reason, *flags
    return tuple(outcome.to_wire())


def _options(outcomes: Sequence[Outcome]) -> dict[str, Any]:
    options: dict[str, Any] = {}
    if any(each.run_ms is not None for each in outcomes):
        options["run_times"] = [None if each.run_ms is None else each.run_ms / 1_000 for each in outcomes]
    if any(each.progress for each in outcomes):
        options["progress"] = [each.progress for each in outcomes]
    return options
