"""The run in a table: what went wrong how often, and how long a client had to wait then. Pure."""

from collections.abc import Iterable, Sequence
from typing import NamedTuple

from glassraft.evaluation.nemesis.workload import Call


class Happened(NamedTuple):
    """One thing that went wrong, until all was well again. Times are seconds since the run began."""

    kind: str
    who: str
    began: float
    ended: float

    def __str__(self) -> str:
        return f"{self.began:7.1f} to {self.ended:.1f} s  {self.who} {self.kind}"


class Wait(NamedTuple):
    """From a client's call to its next answer, however often it had to call."""

    client: str
    since: float
    until: float


def waits(calls: Iterable[Call]) -> list[Wait]:
    """Each client's, in the order of their answers. Who got none any more has waited until his last call failed."""
    since: dict[str, float] = {}
    last: dict[str, float] = {}
    found = []
    for call in sorted(calls, key=lambda call: call.ended):
        began = since.setdefault(call.client, call.began)
        last[call.client] = call.ended
        if call.is_answered:
            found.append(Wait(call.client, began, call.ended))
            del since[call.client]
    return found + [Wait(client, began, last[client]) for client, began in since.items()]


def longest_wait_s(seen: Iterable[Wait], began: float, ended: float) -> float:
    """The longest of those that had a part in this time."""
    return max(
        (wait.until - wait.since for wait in seen if wait.since < ended and wait.until > began), default=0.0
    )


def table(faults: Sequence[Happened], calls: Iterable[Call]) -> str:
    """A line for each kind, the commonest first."""
    seen = waits(calls)
    kinds = sorted({fault.kind for fault in faults})
    rows = []
    for kind in kinds:
        times = [fault for fault in faults if fault.kind == kind]
        longest = max(longest_wait_s(seen, fault.began, fault.ended) for fault in times)
        rows.append((len(times), kind, longest))
    head = f"{'what went wrong':<20}{'times':>7}{'longest wait of a client':>27}"
    lines = [f"{kind:<20}{count:>7}{longest:>25.2f} s" for count, kind, longest in sorted(rows, reverse=True)]
    return "\n".join(
        [head, "-" * len(head), *lines, "(a wait counts for each fault that there was meanwhile)"]
    )
