"""The exit statuses of the command line. docs/reference/cli.md contains the same table."""

from collections.abc import Sequence
from typing import Final

from glassraft.errors import GlassraftError, JobFailed, NoQuorum, NotFinished, OutcomeUnknown, PartlySubmitted

JOB_FAILED: Final = 1
REQUEST_REJECTED: Final = 2
NO_QUORUM: Final = 3
OUTCOME_UNKNOWN: Final = 4
JOB_NOT_FINISHED: Final = 5
INTERRUPTED: Final = 130

HELP_EPILOG: Final = """exit status:
  0    success; all awaited jobs succeeded
  1    an awaited job is dead or cancelled, or `doctor`, `inspect` or `backup` found a problem
  2    rejected: invalid arguments, unknown job or task, or invalid config.json
  3    the cluster is unreachable or has no quorum; jobs that were already submitted remain
  4    the outcome is unknown; check with `list` before you submit again
  5    timed out waiting for a job; the job was not cancelled
  130  interrupted with Ctrl-C
"""


def exit_status_for_error(error: GlassraftError) -> int:
    if isinstance(error, PartlySubmitted) and isinstance(error.__cause__, GlassraftError):
        error = error.__cause__
    statuses: Sequence[tuple[type[GlassraftError], int]] = (
        (JobFailed, JOB_FAILED),
        (NoQuorum, NO_QUORUM),
        (OutcomeUnknown, OUTCOME_UNKNOWN),
        (NotFinished, JOB_NOT_FINISHED),
    )
    return next((status for kind, status in statuses if isinstance(error, kind)), REQUEST_REJECTED)
