"""One job of the model: what it was submitted with, and what has become of it."""

import json
from collections.abc import Mapping
from dataclasses import dataclass, field
from typing import Any

from glassraft.jobqueue import ids
from glassraft.jobqueue.machine.jobs import history
from glassraft.jobqueue.states import FINISHED, NOWHERE, RUNNING


@dataclass(slots=True, eq=False)
class Job:
    """Times are in cluster time; those of leases in lease time, which stands still between two leaders."""

    number: int
    options: Mapping[str, Any]
    """As it was submitted."""
    queue: str
    priority: int
    args: str
    kwargs: str
    deadline_ms: int | None
    batch: int | None = None
    state: str = NOWHERE
    """NOWHERE again, once it was purged or pruned."""
    at_ms: int = 0
    """When it is ready, or since when."""
    delay_ms: int | None = None
    """From when the last of those is done that it comes after."""
    after: dict[int, int] = field(default_factory=dict)
    """What it comes after, each with what is known of its end: submitting.PENDING and so on."""
    allowed: int = 0
    """Attempts that may fail, since it was submitted or last tried again by hand."""
    attempt: int = 0
    token: int = 0
    failures: int = 0
    never_started: int = 0
    releases: int = 0
    lease_until_ms: int = 0
    lease_cap_ms: int | None = None
    extended: bool = False
    told_to_stop: bool = False
    unknown_since_ms: int | None = None
    brings_back: bool = False
    """It was tried again, and those that were cancelled because of it follow."""
    is_late: bool = False
    """Its deadline was looked at."""
    submitted_ms: int = 0
    finished_ms: int = 0
    finished_term: int = 0
    prune_ms: int | None = None
    """None where others need it still."""
    history: list[tuple[str, int, str]] = field(default_factory=list)
    """What happened, the token then, and the state that it went to."""

    def __str__(self) -> str:
        under = f" under token {self.token}" if self.state == RUNNING else ""
        return (self.state or "nowhere") + under

    @property
    def name(self) -> str:
        """Its id, for people."""
        return ids.to_text(self.number)

    @property
    def submission(self) -> Any:
        """Its first arguments, which tell it from every other in a simulation; where it has none, its number."""
        return tuple(json.loads(self.options.get("args", "[]"))) or self.number

    @property
    def size(self) -> int:
        """Bytes of its arguments, as they are now."""
        return len(self.args) + len(self.kwargs)

    @property
    def is_gone(self) -> bool:
        """Whether it was purged or pruned."""
        return self.state == NOWHERE

    @property
    def is_finished(self) -> bool:
        """Whether it has ended."""
        return self.state in FINISHED

    @property
    def watched_ms(self) -> int | None:
        """Its deadline, while that is still to be looked at."""
        return None if self.is_late or self.is_finished else self.deadline_ms

    @property
    def task(self) -> str:
        """What is run."""
        return str(self.options["task"])

    @property
    def partition(self) -> str:
        """Whose it is; "" is nobody's."""
        return self.options.get("partition") or ""

    @property
    def tags(self) -> tuple[str, ...]:
        """By which filters find it."""
        return tuple(self.options.get("tags", ()))

    @property
    def key(self) -> str | None:
        """What makes it unique in its queue."""
        return self.options.get("key")

    @property
    def max_attempts(self) -> int:
        """As it was submitted."""
        return int(self.options.get("max_attempts", 10))

    @property
    def lease_ms(self) -> int | None:
        """Its own, in place of its worker's."""
        return self.options.get("lease_ms")

    @property
    def timeout_ms(self) -> int | None:
        """How long an attempt may run."""
        return self.options.get("timeout_ms")

    def goes_to(self, state: str, event: str = "") -> None:
        """It moves, which its history tells for a while."""
        self.state = state
        self.history = [*self.history, (event, self.token, state)][-history.HISTORY_KEPT :]
