"""A node's response to a scripted request, as plain values that both a transcript and a window can word."""

from typing import Literal, NamedTuple, assert_never


class ClientOutcome(NamedTuple):
    """The kind of a response, and the facts that this kind has."""

    kind: Literal["acknowledged", "read", "transferred", "no_job", "rejected", "unknown"]
    reason: str = ""
    token: int | None = None
    """The fencing token of a claim."""
    last_applied: int | None = None
    leader: int | None = None
    term: int | None = None

    def describe(self, request: str) -> str:
        """Return the words that follow the node's name. If the outcome is unknown, the request may take effect."""
        match self.kind:
            case "acknowledged" if self.token is not None:
                return f"acknowledges {request}, token {self.token}"
            case "acknowledged":
                return f"acknowledges {request}"
            case "read":
                return f"serves read {request}, lastApplied={self.last_applied}"
            case "transferred":
                return f"acknowledges {request}, n{self.leader} is leader in term {self.term}"
            case "no_job":
                return f"responds to {request}, no job is ready"
            case "rejected":
                return f"rejects {request}, {self.reason}"
            case "unknown":
                return f"reports unknown outcome for {request}, {self.reason}"
            case _:
                assert_never(self.kind)
