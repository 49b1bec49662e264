"""The simple view's lines about the window's own requests that no leader has accepted."""

from collections.abc import Iterator, Sequence
from dataclasses import dataclass
from typing import Literal

from glassraft.gui.model.cluster_model import ClusterModel
from glassraft.gui.model.user_requests import SLOW_ACTION_THRESHOLD_S, RequestKind, UserRequest
from glassraft.narration.statement import Statement


@dataclass(frozen=True, slots=True)
class RequestUnaccepted(Statement):
    """A line in the list of steps, about a request that waits for a leader or has given up."""

    kind: RequestKind
    mark: Literal["pending", "failed"]

    @property
    def text(self) -> str:
        if self.kind == "submit" and self.mark == "pending":
            return "Your job waits: only a leader can accept it, and none has yet. The client keeps retrying."
        if self.kind == "submit":
            return "No leader confirmed your submission, and the client has given up."
        if self.mark == "pending":
            return "The new node waits: adding it takes a log entry, which only a leader with a majority can commit."
        return "The new node has given up and exited. It can join only while a leader has a majority."


def find_unaccepted_requests(model: ClusterModel, requests: Sequence[UserRequest]) -> Iterator[RequestUnaccepted]:
    """Yield at most one line per kind of request, as of the time of `model`.

    Once a leader has accepted a submission, earlier requests no longer wait for one, and its steps take their place.
    """
    accepted_at = model.submissions.accepted_at
    recent = [each for each in requests if each.sent_at <= model.now and accepted_at <= each.last_accepted_at]
    for kind in dict.fromkeys(each.kind for each in recent):
        of_kind = [each for each in recent if each.kind == kind]
        if any(_is_waiting(model, each) for each in of_kind):
            yield RequestUnaccepted(kind, "pending")
        elif of_kind[-1].has_failed and of_kind[-1].ended_at <= model.now:
            yield RequestUnaccepted(kind, "failed")


def _is_waiting(model: ClusterModel, request: UserRequest) -> bool:
    """Return whether a request is delayed, as opposed to being on its way to a healthy leader."""
    if request.ended_at <= model.now:
        return False
    leader = model.leader
    if leader is None or not model.reaches_majority(leader.id) or model.leader_changes.elected_at > request.sent_at:
        return True
    return request.kind == "submit" and model.now > request.sent_at + SLOW_ACTION_THRESHOLD_S
