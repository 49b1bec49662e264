"""Computation of message counts, latencies and throughput from the events that the nodes logged."""

import math
from collections import Counter, defaultdict
from collections.abc import Iterable, Sequence
from dataclasses import dataclass, field
from pathlib import Path

from glassraft.events import Event, nodes, read_node

SUBMISSIONS = frozenset({"Submit", "SubmitMany"})
"""The RPC methods whose latency is measured."""

SUBMIT_ENTRY = "Submit"
"""The operation name of a submission's log entry in an `append` event."""

UNREPORTED = "on its way when its receiver ended"


@dataclass(frozen=True, slots=True)
class Percentiles:
    """The 50th, 95th and 99th percentiles of `count` samples, usually in milliseconds. NaN if there are none."""

    p50: float
    p95: float
    p99: float
    count: int

    @property
    def levels(self) -> tuple[float, float, float]:
        return self.p50, self.p95, self.p99


@dataclass(frozen=True, slots=True)
class MessageCount:
    """The numbers of sent and received messages of one kind."""

    sent: int
    received: int

    @property
    def lost(self) -> int:
        """Number of messages that were sent but never received, whether or not the sender noticed."""
        return self.sent - self.received


@dataclass(frozen=True, slots=True)
class Numbers:
    """The metrics of one run, computed from the nodes' events."""

    jobs: int
    """Number of jobs whose submission was acknowledged."""
    calls: int
    """Number of acknowledged submission requests."""
    refused: dict[str, int]
    """Number of rejected submission requests, by fault name."""
    duration_s: float
    """Seconds from the arrival of the first submission to the response to the last."""
    commit_ms: Percentiles
    """Milliseconds from appending an entry on the leader to committing it there."""
    call_ms: Percentiles
    """Milliseconds from a submission's arrival at the leader to its response."""
    messages: dict[str, MessageCount]
    """Counts of the messages sent before the last response to a submission, by kind in alphabetical order.

    Later messages may have been in flight when the run ended, so they would wrongly count as lost.
    """
    lost_why: dict[str, int]
    """Number of lost messages, by reason."""
    elections: int
    """Number of elections won before the last response. Those caused by stopping the cluster are excluded."""

    @property
    def jobs_per_s(self) -> float:
        return self.jobs / self.duration_s if self.duration_s > 0 else math.nan


def middle_half(samples: Sequence[float]) -> tuple[float, float]:
    """Return the minimum and maximum of the samples after dropping the lowest and the highest quarter."""
    ordered, quarter = sorted(samples), len(samples) // 4
    return ordered[quarter], ordered[-1 - quarter]


def percentiles(samples: Sequence[float]) -> Percentiles:
    """Compute percentiles by the nearest-rank method, so that each is one of the samples."""
    ordered = sorted(samples)

    def at(share: float) -> float:
        return ordered[math.ceil(share * len(ordered)) - 1] if ordered else math.nan

    return Percentiles(at(0.50), at(0.95), at(0.99), len(ordered))


def measure_folder(folder: Path) -> Numbers:
    """Compute the metrics of the run whose event files are in `directory`."""
    return measure(event for node in nodes(folder) for event in read_node(folder, node))


def measure(events: Iterable[Event]) -> Numbers:
    """Compute the metrics of a run. Each node's events must be in order; the nodes need not be interleaved."""
    messages = _Messages()
    calls = _Calls()
    commits: defaultdict[int, _Commits] = defaultdict(_Commits)
    elected: list[float] = []
    for event in events:
        messages.take(event)
        calls.take(event)
        commits[event["node"]].take(event)
        if event["event"] == "role" and event["role"] == "leader":
            elected.append(event["ts"])
    return Numbers(
        jobs=calls.jobs,
        calls=len(calls.took_ms),
        refused=dict(sorted(calls.refused.items())),
        duration_s=calls.duration_s,
        commit_ms=percentiles([sample for each in commits.values() for sample in each.took_ms]),
        call_ms=percentiles(calls.took_ms),
        messages=messages.counts(calls.last_ts),
        lost_why=messages.lost_why(calls.last_ts),
        elections=sum(ts <= calls.last_ts for ts in elected),
    )


@dataclass(slots=True)
class _Messages:
    """Tracks messages by ID from the events of both ends, because a killed sender may not have logged its `send`."""

    sent: dict[str, tuple[str, float]] = field(default_factory=dict)
    """The kind of each message and its send time on the sender's wall clock, by message ID."""
    received: set[str] = field(default_factory=set)
    given_up: dict[str, str] = field(default_factory=dict)

    def take(self, event: Event) -> None:
        name = event["event"]
        if name == "send":
            self.sent[event["id"]] = (event["kind"], event["ts"])
        elif name == "receive":
            self.sent.setdefault(event["id"], (event["kind"], event["sent_ts"]))
            self.received.add(event["id"])
        elif name == "lost":
            self.sent.setdefault(event["id"], (event["kind"], event["ts"]))
            self.given_up[event["id"]] = event.get("why", "")

    def counts(self, until: float) -> dict[str, MessageCount]:
        kinds = self._sent_until(until)
        sent = Counter(kinds.values())
        received = Counter(kind for id, kind in kinds.items() if id in self.received)
        return {kind: MessageCount(sent[kind], received[kind]) for kind in sorted(sent)}

    def lost_why(self, until: float) -> dict[str, int]:
        lost = self._sent_until(until).keys() - self.received
        return dict(Counter(self.given_up.get(id, UNREPORTED) for id in sorted(lost)).most_common())

    def _sent_until(self, until: float) -> dict[str, str]:
        return {id: kind for id, (kind, sent_ts) in self.sent.items() if sent_ts <= until}


@dataclass(slots=True)
class _Calls:
    """Collects the latencies and outcomes of submissions from `answer` events."""

    took_ms: list[float] = field(default_factory=list)
    refused: Counter[str] = field(default_factory=Counter)
    jobs: int = 0
    first_ts: float = math.inf
    last_ts: float = math.inf
    """Time of the last successful response, or infinity if there was none."""

    @property
    def duration_s(self) -> float:
        return self.last_ts - self.first_ts if self.took_ms else 0.0

    def take(self, event: Event) -> None:
        if event["event"] != "answer" or event["method"] not in SUBMISSIONS:
            return
        if event["outcome"] != "ok":
            self.refused[event["outcome"]] += 1
            return
        self.first_ts = min(self.first_ts, event["ts"] - event["ms"] / 1000)
        self.last_ts = max(self.last_ts, event["ts"]) if self.took_ms else event["ts"]
        self.took_ms.append(event["ms"])
        self.jobs += event.get("jobs", 1)


@dataclass(slots=True)
class _Commits:
    """Collects the append-to-commit latencies of one node's entries while it is the leader."""

    leads: bool = False
    appended: dict[int, float] = field(default_factory=dict)
    took_ms: list[float] = field(default_factory=list)

    def take(self, event: Event) -> None:
        name = event["event"]
        if name == "append" and self.leads:
            for index, _term, _kind, what in event["entries"]:
                if what == SUBMIT_ENTRY:
                    self.appended[index] = event["mono"]
        elif name == "commit" and self.leads:
            for index in range(event["was"] + 1, event["index"] + 1):
                appended = self.appended.pop(index, None)
                if appended is not None:
                    self.took_ms.append((event["mono"] - appended) * 1000)
        elif name in ("role", "state"):
            self._become(event["role"] == "leader")
        elif name in ("start", "stop"):
            self._become(False)

    def _become(self, leads: bool) -> None:
        """Record whether the node leads. A change drops pending entries, as another term or process would skew them."""
        if leads != self.leads:
            self.appended.clear()
        self.leads = leads
