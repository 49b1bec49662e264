"""The filters of the `logs` command: which sentences to print, and which parts of the files can be skipped unparsed."""

import re
from collections.abc import Collection, Mapping
from dataclasses import dataclass
from functools import cached_property
from typing import Final

from glassraft.events import EventRecord, records
from glassraft.events.messages import RequestVote
from glassraft.jobqueue.ids import format_job_id

EVENT_TYPES_BY_KIND: Final[Mapping[str, tuple[str, ...]]] = {
    "election": ("term", "role", "leader", "vote", "votes", "pre_vote", "pre_votes", "transfer"),
    "replication": ("append", "truncate", "commit", "progress"),
    "job": ("apply", "lease_expired", "rejected", "payment"),
    "worker": ("worker", "declaration"),
    "snapshot": ("compact", "snapshot", "doubt", "install"),
    "membership": ("membership",),
    "network": ("links", "slow_replication", "lost"),
    "node": ("start", "stop", "fault", "remark"),
    "repair": ("damage", "repair"),
    "warning": ("trouble", "answer"),
}
"""The kinds that `--kind` accepts, and the event types that indicate each."""

_KIND_BY_EVENT_TYPE: Final = {
    records.RECORD_TYPES[name]: kind for kind, names in EVENT_TYPES_BY_KIND.items() for name in names
}


def kind_of_event(event: EventRecord) -> str:
    """Return the kind of the sentence that describes an event."""
    if isinstance(event, records.Send):
        return "election" if event.kind == "RequestVote" else "replication"
    return _KIND_BY_EVENT_TYPE.get(type(event), "node")


def term_of_event(event: EventRecord) -> int:
    """Return the term under which `--term` selects an event. For a PreVote, that is the term that it proposes."""
    match event:
        case records.MessageEvent(message=RequestVote(pre_vote=True)):
            return event.message_term
        case records.PreVote() | records.PreVotes():
            return event.for_term
    return event.term


@dataclass(frozen=True)
class LogFilter:
    """A selection of sentences. A sentence must match every field that is not empty."""

    nodes: Collection[int] = ()
    terms: Collection[int] = ()
    kinds: Collection[str] = ()
    job: int | None = None

    def accepts(self, term: int, kind: str) -> bool:
        """Return whether to print a sentence. Nodes and jobs are selected earlier, when events are read."""
        return (not self.terms or term in self.terms) and (not self.kinds or kind in self.kinds)

    def may_match(self, lines: bytes) -> bool:
        """Return False if unparsed lines, in the writer's compact format, cannot produce an accepted sentence."""
        if self.terms and not any(b'term":%d,' % term in lines for term in self.terms):
            return False
        if self.job is not None:
            markers = format_job_id(self.job).encode(), b"[%d," % self.job, b'"event":"role"'
            return any(marker in lines for marker in markers)
        if (not self.kinds or "replication" in self.kinds) and b'"success":false' in lines:
            return True
        return self._event_type_pattern.search(lines) is not None

    @cached_property
    def _event_type_pattern(self) -> re.Pattern[bytes]:
        names = [name for kind in self.kinds or EVENT_TYPES_BY_KIND for name in EVENT_TYPES_BY_KIND[kind]]
        names.append("term")  # The launcher's events have the term of the node's preceding event.
        # A successful response is frequent and produces no sentence.
        patterns = [r'answer"[^\n]*"no_quorum' if name == "answer" else name for name in names]
        return re.compile(f'vent":"(?:{"|".join(patterns)})"'.encode())
