"""The worker: takes jobs, runs them in processes, threads or elsewhere, keeps their leases, and reports.

Begin at worker.py, its life; runners.py says what can run jobs. The program around it is cli/running.py.
"""

from glassraft.util.hangup import stop_with_parent
from glassraft.worker.signals import end_program_soon
from glassraft.worker.worker import GRACE_S, LEASE_S, Worker

__all__ = ["GRACE_S", "LEASE_S", "Worker", "end_program_soon", "stop_with_parent"]
