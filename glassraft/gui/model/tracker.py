"""The interface of the trackers, each of which derives one kind of fact from a cluster's events.

A tracker's handlers all take `(event, context)`. The annotation of `event` selects the events that a handler receives,
and its decorator whether `context.node` is the state before or after the event:

    @after_replay
    def _record_commit(self, event: records.Commit, context: EventContext) -> None: ...
"""

from abc import ABC, abstractmethod
from collections.abc import Callable, Sequence
from dataclasses import dataclass
from typing import TYPE_CHECKING, Final, NamedTuple, cast

from glassraft.events import EventRecord, EventsMissed, ReplayedNode, records
from glassraft.events.handlers import HandlerTable
from glassraft.events.job_changes import EntriesApplied, decode_apply

if TYPE_CHECKING:
    from glassraft.gui.model.cluster_model import ClusterModel

_BEFORE_REPLAY: Final = HandlerTable[None]()
_AFTER_REPLAY: Final = HandlerTable[None]()

before_replay: Final = _BEFORE_REPLAY.register
after_replay: Final = _AFTER_REPLAY.register


@dataclass(slots=True)
class EventContext:
    model: "ClusterModel"
    node: ReplayedNode
    """The node that logged the event."""
    at: float
    """The wall-clock time in seconds at which the event is displayed."""
    is_visible: bool
    """False for the frequent events that change nothing in the picture: a successful response or an undrawn message."""
    _applied: EntriesApplied | None = None

    def decode_apply(self, event: records.Apply) -> EntriesApplied:
        """Decode the `apply` event that is being replayed. It can be large, so the trackers share the result."""
        if self._applied is None:
            self._applied = decode_apply(event)
        return self._applied


class Tracker(ABC):
    @abstractmethod
    def record_gap(self, event: EventsMissed, context: EventContext) -> None:
        """Drop whatever the missing events may have made false. `context.node` is the state before them."""


Handler = Callable[[EventRecord, EventContext], None]


class Handlers(NamedTuple):
    before_replay: list[Handler]
    after_replay: list[Handler]


def find_handlers(trackers: Sequence[Tracker], record_type: type[EventRecord]) -> Handlers:
    """Return the methods of `trackers` that receive a type of record. Handlers are inherited and can be overridden."""
    handlers = Handlers([], [])
    for tracker in trackers:
        if record_type is EventsMissed:
            handlers.before_replay.append(cast(Handler, tracker.record_gap))
        members = [member for cls in type(tracker).__mro__ for member in vars(cls).values()]
        for found, table in zip(handlers, (_BEFORE_REPLAY, _AFTER_REPLAY), strict=True):
            names = dict.fromkeys(each.__name__ for each in table[record_type] if each in members)
            found += [getattr(tracker, name) for name in names]
    return handlers
