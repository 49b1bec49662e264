"""The kills, pauses, resumptions and restarts of the workers that the launcher or a script has started."""

from collections.abc import Mapping
from typing import TYPE_CHECKING, Final

from glassraft.events import EventsMissed, records
from glassraft.gui.model.tracker import EventContext, Tracker, after_replay
from glassraft.gui.statements.worker_statements import PastWorkerChange, WorkerChangeKind

if TYPE_CHECKING:
    from glassraft.gui.model.cluster_model import ClusterModel

_FAULT_BY_STATE: Final[Mapping[str, WorkerChangeKind]] = {"killed": "kill", "exited": "exit", "paused": "pause"}


class WorkerChanges(Tracker):
    """Turns the states in `ClusterModel.workers` into changes. A worker's first start is not one."""

    def __init__(self) -> None:
        self.first_at: float | None = None
        self.latest: PastWorkerChange | None = None
        self._faults: dict[str, WorkerChangeKind] = {}
        """The fault of each worker that is not running."""

    def record_gap(self, event: EventsMissed, context: EventContext) -> None:
        """Keep everything, because the nodes do not report these changes."""

    def find_fault(self, name: str) -> WorkerChangeKind | None:
        return self._faults.get(name)

    def record_state(self, name: str, at: float, model: "ClusterModel") -> PastWorkerChange | None:
        """Note a worker's state after an event or a status, and return the change if it is one."""
        worker = model.workers.find_worker(name)
        if worker is None or not worker.is_local:
            return None
        earlier = self._faults.pop(name, None)
        kind = _FAULT_BY_STATE.get(worker.state)
        if kind is not None:
            self._faults[name] = kind
        if kind == earlier:
            return None
        kind = kind or ("resume" if earlier == "pause" else "restart")
        self.first_at = self.first_at or at
        self.latest = PastWorkerChange(0, at, worker.short_name, kind)
        model.notable_events.add_worker_change(self.latest, model)
        return self.latest

    @after_replay
    def _record_process_event(self, event: records.WorkerProcess, context: EventContext) -> None:
        self.record_state(event.worker, context.at, context.model)
