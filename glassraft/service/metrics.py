"""The Prometheus metrics of a node. prometheus.py formats them, and docs/wire.md lists their help texts."""

from collections.abc import Iterable, Iterator, Mapping
from typing import Any

from glassraft import __version__
from glassraft.events.field_types import RAFT_ROLES
from glassraft.jobqueue.machine.jobs.task_counts import ATTEMPT_OUTCOMES
from glassraft.jobqueue.machine.jobs.task_metrics import TaskMetrics
from glassraft.jobqueue.states import FINISHED_STATES, STATES
from glassraft.replica.event_recorder import RAFT_MESSAGE_TYPE_NAMES
from glassraft.replica.replica import Replica
from glassraft.service.prometheus import (
    Metric,
    make_histogram_metric,
    make_labelled_histogram_metric,
    make_labelled_metric,
    make_single_sample_metric,
)

JOB_COUNTER_HELP_TEXTS = {
    "submitted": "Jobs submitted.",
    "completed": "Jobs that succeeded.",
    "failed": "Attempts that failed, timed out or whose lease expired.",
}


def node_metrics(replica: Replica, cluster_id: str, node_warnings: Iterable[str] = ()) -> Iterator[Metric]:
    """Yield the Prometheus metrics of Raft and the node. This blocks the Raft loop, so it must be fast."""
    server, counters = replica.server, replica.recorder.counters
    machine, space = replica.queue.machine, replica.disk_monitor.space
    silence_s = max(0.0, replica.clock.monotonic() - replica.leader_contact_at)
    ahead_s = (replica.clock.wall_ms() - replica.now_ms()) / 1_000
    first, last = server.log.first_index, server.log.last.index
    matches = {str(peer): float(progress.match_index) for peer, progress in server.progress.items()}
    roles = {role: float(role == server.role) for role in RAFT_ROLES}
    warnings = dict.fromkeys([*dict(replica.health.warnings), *node_warnings], 1.0)
    labels = {"node": str(server.id), "cluster": cluster_id, "version": __version__}

    yield make_single_sample_metric(
        "glassraft_info", "Node ID, cluster ID and Glassraft version, as labels.", 1, **labels
    )
    yield make_single_sample_metric(
        "glassraft_term", "The node's current term, which rises with each election.", server.current_term
    )
    yield make_labelled_metric("glassraft_role", "1 for the node's current role, 0 for the other roles.", "role", roles)
    yield make_single_sample_metric(
        "glassraft_leader_id", "ID of the current leader, or 0 if this node knows of none.", server.leader_id or 0
    )
    silence = "Seconds since the last contact with a leader; 0 on the leader."
    yield make_single_sample_metric(
        "glassraft_leader_silence_seconds", silence, 0.0 if server.role == "leader" else silence_s
    )
    commit = "Index of the last entry known to be committed."
    yield make_single_sample_metric("glassraft_commit_index", commit, server.commit_index)
    applied = "Index of the last entry applied to the state machine."
    yield make_single_sample_metric("glassraft_applied_index", applied, machine.applied_index)
    yield make_single_sample_metric(
        "glassraft_log_first_index", "Index of the first log entry that has not been compacted.", first
    )
    yield make_single_sample_metric("glassraft_log_last_index", "Index of the last entry in the log.", last)
    yield make_single_sample_metric("glassraft_log_entries", "Number of entries in the log.", last - first + 1)
    yield make_single_sample_metric("glassraft_voters", "Number of voting members.", len(server.configuration.voters))
    yield make_single_sample_metric(
        "glassraft_learners", "Number of learners (members that do not vote yet).", len(server.configuration.learners)
    )
    match = "Highest index known to be replicated on each peer (matchIndex). Reported by the leader only."
    yield make_labelled_metric("glassraft_peer_match_index", match, "peer", matches)
    yield make_single_sample_metric(
        "glassraft_clock_ahead_seconds", "This node's clock minus cluster time, in seconds.", ahead_s
    )
    yield make_single_sample_metric("glassraft_queue_bytes", "Bytes used in the queue database.", space.used)
    yield make_single_sample_metric(
        "glassraft_disk_free_bytes", "Free bytes on the disk of the data directory.", space.free
    )
    yield make_single_sample_metric(
        "glassraft_machine_version", "Active version of the state machine.", machine.active_machine_version
    )
    trouble = "1 for each active health warning, labelled with its subject."
    yield make_labelled_metric("glassraft_trouble", trouble, "about", warnings)
    yield make_single_sample_metric(
        "glassraft_turns_total",
        "Iterations of the Raft loop, each with one batch of inputs and at most one fsync.",
        counters.iterations,
    )
    for direction, help, counts in (
        ("sent", "Messages sent to peers.", counters.sent),
        ("received", "Messages received from peers.", counters.received),
        ("lost", "Messages that could not be delivered.", counters.lost),
    ):
        yield make_labelled_metric(
            f"glassraft_messages_{direction}_total",
            help,
            "kind",
            fill_missing_counts_with_zero(counts, RAFT_MESSAGE_TYPE_NAMES),
        )
    finished = fill_missing_counts_with_zero(counters.finished_jobs, sorted(FINISHED_STATES))
    yield make_labelled_metric(
        "glassraft_jobs_ended_total", "Jobs that reached a final state, as applied on this node.", "state", finished
    )
    saves = "Seconds to write and sync the log entries and vote of one Raft loop iteration."
    yield make_histogram_metric("glassraft_save_duration_seconds", saves, counters.save_durations)


def access_metric(tolerated_violations: int) -> Metric:
    help = 'With "access": "offered", unauthorised calls that were served and that "required" would reject.'
    return make_single_sample_metric("glassraft_calls_let_in_total", help, tolerated_violations)


def fill_missing_counts_with_zero(counts: Mapping[str, int], kinds: Iterable[str]) -> dict[str, float]:
    """Return a count for every label value, including zeros.

    A Prometheus rate would miss the first increment of a series that did not exist before.
    """
    return {kind: float(counts.get(kind, 0)) for kind in kinds}


def queue_metrics(stats: Mapping[str, Any]) -> Iterator[Metric]:
    """Yield the metrics of this node's copy of the queue, given the result of `QueueReader.stats`."""
    queues: Mapping[str, Mapping[str, int]] = {queue: {} for queue in stats["settings"]} | stats["queues"]
    yield Metric(
        "glassraft_jobs",
        "gauge",
        "Jobs by queue and state.",
        [
            ("", {"queue": queue, "state": state}, counts.get(state, 0))
            for queue, counts in queues.items()
            for state in STATES
        ],
    )
    for total, help in JOB_COUNTER_HELP_TEXTS.items():
        values = {queue: float(counts.get(total, 0)) for queue, counts in queues.items()}
        yield make_labelled_metric(f"glassraft_jobs_{total}_total", help, "queue", values)
    ages = {queue: stats["oldest_ready_ms"].get(queue, 0) / 1_000 for queue in queues}
    oldest = "Seconds that the oldest ready job has been waiting."
    yield make_labelled_metric("glassraft_oldest_ready_age_seconds", oldest, "queue", ages)
    paused = {queue: float(stats["settings"].get(queue, {}).get("paused", False)) for queue in queues}
    yield make_labelled_metric("glassraft_queue_paused", "1 if the queue is paused, otherwise 0.", "queue", paused)


def stalled_schedules_metric(count: int) -> Metric:
    help = "Schedules that keep losing their runs instead of submitting jobs."
    return make_single_sample_metric("glassraft_schedules_stalled", help, count)


def task_metrics(tasks: Mapping[str, TaskMetrics]) -> Iterator[Metric]:
    """Yield the outcomes and timings of each task, as applied on this node."""
    attempts = [
        ("", {"task": task, "outcome": outcome}, each.attempts[outcome])
        for task, each in tasks.items()
        for outcome in ATTEMPT_OUTCOMES
    ]
    yield Metric("glassraft_task_attempts_total", "counter", "Attempts that completed or failed.", attempts)
    ended = [
        ("", {"task": task, "state": state}, each.entered_states[state])
        for task, each in tasks.items()
        for state in FINISHED_STATES
    ]
    yield Metric("glassraft_task_jobs_ended_total", "counter", "Jobs that reached a final state.", ended)
    run_times = {task: each.run_times for task, each in tasks.items()}
    help = "Run time of the attempts that completed or failed, by task."
    yield make_labelled_histogram_metric("glassraft_task_run_seconds", help, "task", run_times)
    waiting_times = {task: each.waiting_times for task, each in tasks.items()}
    help = "Time from becoming due to starting, for the attempts that completed or failed, by task."
    yield make_labelled_histogram_metric("glassraft_task_wait_seconds", help, "task", waiting_times)
