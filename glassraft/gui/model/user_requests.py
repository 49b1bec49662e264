"""The window's own requests that need a leader. No event reports such a request until a leader has accepted it."""

import math
from collections.abc import Callable
from dataclasses import dataclass
from typing import TYPE_CHECKING, Final, Literal

if TYPE_CHECKING:
    from glassraft.gui.model.cluster_model import ClusterModel

RequestKind = Literal["submit", "add_node"]

MAX_RETAINED_REQUESTS: Final = 100

SLOW_ACTION_THRESHOLD_S: Final = 1.0
"""Seconds after which the window reports that an action is still running."""


@dataclass(slots=True)
class UserRequest:
    """A submission or an addition of a node. Times are wall-clock seconds."""

    kind: RequestKind
    sent_at: float
    last_accepted_at: float
    """The time of the previous submission's entry. Unlike `sent_at`, it comes from a node's clock."""
    ended_at: float = math.inf
    has_failed: bool = False


def begin_request(present: "ClusterModel", kind: RequestKind, clock: Callable[[], float]) -> Callable[[bool], None]:
    """Record a request that is sent now. Return the function to call at its end, with whether it has failed."""
    request = UserRequest(kind, clock(), present.submissions.accepted_at)
    present.user_requests.append(request)

    def end_request(has_failed: bool) -> None:
        request.has_failed = has_failed
        request.ended_at = clock()

    return end_request
