"""The worker, which claims jobs, runs them, renews their leases and reports their outcomes.

Read core/ first, which makes every decision without I/O. driver.py performs its actions, with queue_requests.py and
executors/, and worker.py assembles the parts. startup_checks.py, preloading.py, orphans.py and source_changes.py deal
with the worker's surroundings, and debugging.py with breakpoints. leader_address.py directs the worker's other
processes to the leader. The `worker` command is in cli/commands/run_worker.py.
"""

from glassraft.util.forced_exit import schedule_forced_exit
from glassraft.util.stop_with_parent import stop_with_parent
from glassraft.worker.core.settings import LEASE_S, SHUTDOWN_GRACE_PERIOD_S
from glassraft.worker.worker import Worker

__all__ = ["LEASE_S", "SHUTDOWN_GRACE_PERIOD_S", "Worker", "schedule_forced_exit", "stop_with_parent"]
