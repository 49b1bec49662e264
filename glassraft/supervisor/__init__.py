"""Supervision of a local cluster's processes: starting, watching, killing, pausing, restarting and stopping them.

Read child_process.py (one run of a process), restartable_process.py (a restartable process) and supervisor.py (all
nodes) first. local_workers.py manages the workers, and process_tree.py reaches their job processes. leader_discovery.py
finds the leader, admin_client.py sends operator requests, and local_cluster.py runs temporary clusters.
cluster_start.py, node_code_check.py, console_status_output.py and stop_signals.py support cluster.py.
"""

__lazy_modules__ = [
    "glassraft.supervisor.leader_discovery",
    "glassraft.supervisor.restartable_process",
    "glassraft.supervisor.stop_signals",
    "glassraft.supervisor.supervisor",
]

from glassraft.supervisor.leader_discovery import (
    Leader,
    LeaderWatch,
    VoterPollResult,
    fetch_node_status,
    find_leader,
    wait_for_leader,
)
from glassraft.supervisor.restartable_process import ManagedProcess, ProcessExit, ProcessStatus, SupervisorError
from glassraft.supervisor.stop_signals import StopSignals
from glassraft.supervisor.supervisor import ProcessActionCheck, Supervisor

__all__ = [
    "Leader",
    "LeaderWatch",
    "ManagedProcess",
    "ProcessActionCheck",
    "ProcessExit",
    "ProcessStatus",
    "StopSignals",
    "Supervisor",
    "SupervisorError",
    "VoterPollResult",
    "fetch_node_status",
    "find_leader",
    "wait_for_leader",
]
