"""Tests that the records of a worker's requests have the layout that released nodes, workers and clients expect."""

from typing import Any

import pytest

from glassraft.jobqueue.commands.records import Claim, Completion, Failure, Release, ReleaseKind, Renewal

JOB = "c16j00"
CLAIM = {"worker": "w", "queues": ["q"], "count": 2, "lease_ms": 1_000}


@pytest.mark.parametrize(
    ("record", "wire"),
    [
        (Claim("w", ["q"], 2, 1_000), CLAIM),
        (Claim("w", ["q"], 2, 1_000, 3, 0, start=True), {**CLAIM, "prefetch": 3, "prefetch_bytes": 0, "start": True}),
        (Renewal(JOB, 7), [JOB, 7]),
        (Renewal(JOB, 7, (None, "note")), [JOB, 7, None, "note"]),
        (Completion(JOB, 7, None), [JOB, 7, None]),
        (Completion(JOB, 7, 1, [{"task": "next"}]), [JOB, 7, 1, [{"task": "next"}]]),
        (Failure(JOB, 7, "error", "traceback", retry=False), [JOB, 7, "error", "traceback", False]),
        (Release(JOB, 7, 5, "why"), [JOB, 7, 5, "why"]),
        (Release(JOB, 7, kind=ReleaseKind.UNKNOWN_TASK), [JOB, 7, 0, "", True]),
        (Release(JOB, 7, kind=ReleaseKind.CANCEL), [JOB, 7, 0, "", False, True]),
        (Release(JOB, 7, kind=ReleaseKind.CANCEL_UNKNOWN_TASK), [JOB, 7, 0, "", True, True]),
        (Release(JOB, 7, kind=ReleaseKind.NEVER_STARTED), [JOB, 7, 0, "", False, False, True]),
        (Release(JOB, 7, kind=ReleaseKind.LOST), [JOB, 7, 0, "", False, False, False, True]),
    ],
)
def test_record_converts_to_and_from_wire(record: Any, wire: Any) -> None:
    assert record.to_wire() == wire
    assert type(record).from_wire(wire) == record


def test_optional_fields_may_be_omitted_or_false() -> None:
    assert Renewal.from_wire([JOB, 7, 0.5]) == Renewal(JOB, 7, (0.5, None))
    assert Release.from_wire([JOB, 7, 0]) == Release.from_wire([JOB, 7, 0, "", False, False, False]) == Release(JOB, 7)


def test_claim_ignores_arguments_of_later_release() -> None:
    assert Claim.from_wire({**CLAIM, "chosen": [JOB], "later": 1}) == Claim("w", ["q"], 2, 1_000, chosen=[JOB])
