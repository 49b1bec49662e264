"""Short reasons why each queue's jobs are not starting. The Why RPC gives the full explanation for one job."""

import time
from collections.abc import Mapping
from typing import Any

from glassraft.jobqueue.states import READY, RUNNING, SCHEDULED, WAITING
from glassraft.service.replica_access import QueueBackend
from glassraft.service.worker_registry import WORKER_DISCOVERY_PERIOD_S, WORKER_UNRESPONSIVE_AFTER_S


def find_obstacles(backend: QueueBackend, stats: Mapping[str, Any]) -> dict[str, str]:
    """Return the obstacles of each queue that has any, and has jobs that have yet to start."""
    served = _find_served_queues(backend)
    found = {}
    for queue, counts in stats["queues"].items():
        settings = stats["settings"].get(queue, {})
        obstacles = {
            "cluster paused": backend.queue.machine.current_cluster_settings.paused,
            "paused": settings.get("paused"),
            "no active worker": served is not None and queue not in served,
            "at concurrency limit": "max_running" in settings and counts.get(RUNNING, 0) >= settings["max_running"],
            "rate limit": READY in counts and "rate" in settings,
            "partition limits": READY in counts and settings.keys() & {"partition_max_running", "partition_rate"},
        }
        if counts.keys() & {WAITING, SCHEDULED, READY} and any(obstacles.values()):
            found[queue] = ", ".join(name for name, applies in obstacles.items() if applies)
    return found


def _find_served_queues(backend: QueueBackend) -> set[str] | None:
    """Return the queues that have an active worker, or None if this node does not know that yet."""
    term = backend.term_if_leader()
    if term is None or backend.leadership_duration_s() < WORKER_DISCOVERY_PERIOD_S:
        return None
    workers = backend.workers.list_workers(term, time.monotonic())
    active = [each for each in workers if not each["quiet"] and each["seen_ms"] < WORKER_UNRESPONSIVE_AFTER_S * 1_000]
    if not all(each["queues"] for each in active):  # A busy worker may only have renewed leases since the election.
        return None
    return {queue for each in active for queue in each["queues"]}
