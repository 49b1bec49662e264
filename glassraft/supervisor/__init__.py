"""Supervision of a local cluster's processes: starting, watching, killing, pausing, restarting and stopping them.

Read child_process.py (one run of a process), managed_process.py (a restartable process) and supervisor.py (all
nodes and the worker) first. leader_discovery.py finds the leader, admin_client.py sends operator requests, and
local_cluster.py runs temporary clusters. restarter.py, status_messages.py and stop_signals.py support cluster.py.
"""

from glassraft.supervisor.leader_probe import Leader, LeaderWatch, PollResult, ask_state, find_leader, wait_for_leader
from glassraft.supervisor.process import Exit, ManagedProcess, Status, SupervisorError
from glassraft.supervisor.stop_signals import StopSignals
from glassraft.supervisor.supervisor import Action, ActionCheck, Supervisor

__all__ = [
    "Action",
    "ActionCheck",
    "Exit",
    "Leader",
    "LeaderWatch",
    "ManagedProcess",
    "PollResult",
    "Status",
    "StopSignals",
    "Supervisor",
    "SupervisorError",
    "ask_state",
    "find_leader",
    "wait_for_leader",
]
