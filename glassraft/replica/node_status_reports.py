"""Descriptions of a node's state for the State RPC and for the event log.

Each is built while no other thread changes the replica, so it shows a single point in time.
"""

import os
from dataclasses import asdict
from typing import Any

from glassraft.events.records import STUDENT_REASON
from glassraft.replica.replica import Replica
from glassraft.util import host_port


def node_state_rpc_response(replica: Replica) -> dict[str, Any]:
    """Return a node's role, term and log positions for the State RPC. XML-RPC has no null, so 0 means "no node"."""
    server = replica.server
    machine = replica.queue.machine
    return {
        "id": server.id,
        "role": server.role,
        "term": server.current_term,
        "voted_for": server.voted_for or 0,
        "leader_id": server.leader_id or 0,
        "commit_index": server.commit_index,
        "last_applied": machine.applied_index,
        "last_log_index": server.log.last.index,
        "last_log_term": server.log.last.term,
        "first_log_index": server.log.first_index,
        "pid": os.getpid(),
        "members": list(server.configuration.voters),
        "learners": list(server.configuration.learners),
        "members_are_changing": server.configurations.newest_index > server.commit_index,
        "addresses": {
            str(id): host_port.format_address(*replica.addresses[id])
            for id in server.members
            if id in replica.addresses
        },
        "peers": {
            str(peer): {"next_index": progress.next_index, "match_index": progress.match_index}
            for peer, progress in server.progress.items()
        },
        "clock": replica.recorder.writer.clock,
        "seq": replica.recorder.writer.seq,
        "digest": machine.state_digest,
        "cluster_time_ms": replica.now_ms(),
        "jobs": machine.job_counts_by_state(),
        "troubles": dict(replica.health.warnings),
    }


def node_state_for_event_log(replica: Replica) -> dict[str, object]:
    """Return a node's full state for the event log. A reader of the log can start its replay at this event."""
    server = replica.server
    return {
        "term": server.current_term,
        "role": server.role,
        "voted_for": server.voted_for,
        "leader_id": server.leader_id,
        "commit_index": server.commit_index,
        "last_applied": replica.queue.machine.applied_index,
        "last_log_index": server.log.last.index,
        "last_log_term": server.log.last.term,
        "first_log_index": server.log.first_index,
        "base_term": server.log.base.term,
        "log": [[first, last, term] for first, last, term in server.log.index_ranges_by_term],
        "peers": {str(peer): [progress.next_index, progress.match_index] for peer, progress in server.progress.items()},
        "members": list(server.configuration.voters),
        "learners": list(server.configuration.learners),
        "configurations": [
            [index, list(configuration.voters), list(configuration.learners)]
            for index, configuration in server.configurations.indexed_configurations
        ],
        "votes": sorted(voter for voter, granted in server.votes.items() if granted),
        "settings": asdict(server.settings),
        **({"slow_index": replica.slow_replication.index} if replica.slow_replication else {}),
        **({"why": STUDENT_REASON} if server.RUNS_STUDENT_CODE else {}),
        "pid": os.getpid(),
    }
