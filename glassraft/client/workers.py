"""What a client knows of workers: who they are, and what they take and tell. Next: client.py, which calls."""

import json
from collections.abc import Iterable, Sequence
from typing import Any

from glassraft.client.transport import Transport
from glassraft.tasks.job_specs import as_mapping, as_wire


class Taken(list[dict[str, Any]]):
    """The jobs that a Take leased. `is_quiet`: this worker is to take no more for now."""

    def __init__(self, jobs: Iterable[dict[str, Any]], *, is_quiet: bool = False) -> None:
        super().__init__(jobs)
        self.is_quiet = is_quiet


class Workers:
    """A queue's workers, as its leader has heard of them. Raises what JobQueue's methods raise."""

    def __init__(self, calls: Transport) -> None:
        self._calls = calls

    def list(self) -> Sequence[dict[str, Any]]:
        """Those heard of in the last five minutes, by name, each with worker, queues, quiet and seen_ms (how long ago).

        What they told of themselves, too: host, pid, slots, running and executor. A new leader hears from all
        within seconds.
        """
        found: Sequence[dict[str, Any]] = json.loads(
            self._calls.call("ListWorkers", changes=False)["workers"]
        )
        return found

    def quiet(self, worker: str) -> None:
        """Have a worker take no more jobs; what it runs goes on. Fault not_found where none has this name."""
        self._calls.call("QuietWorker", worker, True)

    def resume(self, worker: str) -> None:
        """Have a quiet worker take jobs again: it asks every two seconds. Fault not_found."""
        self._calls.call("QuietWorker", worker, False)


def completed_as_wire(item: Sequence[Any]) -> Sequence[Any]:
    """One item of complete_many as it travels: (job, token, result), and the jobs that come of it, if any."""
    job, token, result, *submit = item
    jobs = [as_wire(as_mapping(each)) for each in (submit[0] if submit else ())]
    return (job, token, result, jobs) if jobs else (job, token, result)
