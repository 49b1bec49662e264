"""The check that a job does not succeed without the follow-up jobs that it has requested before a `Snooze`.

Only the successful attempt's calls of `submit_on_success` count. A task that polls repeats them in each attempt, but
one that resumes from a checkpoint does not. A snoozed job therefore keeps the fingerprints of its first calls.
"""

import zlib
from collections import Counter
from typing import Final

from glassraft.attempts.current_job_context import CurrentJob, get_claimed_job, get_follow_up_jobs
from glassraft.errors import BadArgument
from glassraft.jobqueue.canonical_json import canonical
from glassraft.jobqueue.commands.records import MAX_PENDING_CALLS
from glassraft.tasks.job_specs import normalise_job_spec
from glassraft.tasks.typed_calls import encode_job_arguments

LOST_CALLS_MESSAGE: Final = (
    "follow-up jobs would be lost, because the task has not repeated the submit_on_success calls that it made before "
    "a Snooze: make them in the last attempt, or use current_job().submit with a key, and submit the job again"
)


def list_pending_calls(job: CurrentJob) -> list[int]:
    """Return the fingerprints of the calls that a snoozing job must repeat, including those of earlier attempts."""
    return [*(_count_earlier_calls(job) | _count_calls(job)).elements()][:MAX_PENDING_CALLS]


def has_lost_calls(job: CurrentJob) -> bool:
    earlier = _count_earlier_calls(job)
    return bool(earlier and earlier - _count_calls(job))


def _count_earlier_calls(job: CurrentJob) -> Counter[int]:
    return Counter(get_claimed_job(job).get("pending_calls", ()))


def _count_calls(job: CurrentJob) -> Counter[int]:
    """Count this attempt's calls by task and arguments. Their options, such as `at`, may differ between attempts."""
    counts: Counter[int] = Counter()
    for spec in get_follow_up_jobs(job):
        try:
            call = encode_job_arguments(normalise_job_spec(spec))
            text = canonical([call["task"], call.get("args") or [], call.get("kwargs") or {}])
        except BadArgument:  # The completion reports an invalid job.
            continue
        counts[zlib.crc32(text.encode())] += 1
    return counts
