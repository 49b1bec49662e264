"""The kinds of failure that a node's log can name without showing a job's error message.

A `Fail` command carries only the message, so the kind is recognised by how the workers of every release begin it.
The kind appears in events, and is not part of the replicated state.
"""

from typing import Final

_KIND_BY_PREFIX: Final = {"timed out: it ran longer than ": "timeout", "the job's process died": "crash"}


def classify_failure(error: str) -> str:
    """Return "timeout" or "crash" for a worker's report of one, and "" for any other error message."""
    for prefix, kind in _KIND_BY_PREFIX.items():
        if error.startswith(prefix):
            return kind
    return ""
