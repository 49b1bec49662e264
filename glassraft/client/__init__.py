"""The queue as programs use it: JobQueue (client.py) with its parts, AsyncJobQueue and workflows.

`from glassraft import JobQueue` is how it is meant; editors complete the name from here, too.
"""

from typing import TYPE_CHECKING, Any

if TYPE_CHECKING:
    from glassraft.client.client import JobQueue
    from glassraft.errors import JobFailed, NoCluster, NoQuorum, NotFinished, OutcomeUnknown, PartlySubmitted

__all__ = [
    "JobFailed",
    "JobQueue",
    "NoCluster",
    "NoQuorum",
    "NotFinished",
    "OutcomeUnknown",
    "PartlySubmitted",
]


def __getattr__(name: str) -> Any:
    """Loaded when asked for, since most who need a part of this room need no client."""
    if name in __all__:
        from glassraft.client import client

        return getattr(client, name)
    raise AttributeError(f"module {__name__!r} has no attribute {name!r}")
