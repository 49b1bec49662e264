"""Generator of the methods and the metrics in docs/wire.md, from the help texts that a node serves."""

import re
from collections.abc import Sequence

from glassraft.jobqueue.machine.jobs.task_metrics import TaskMetrics
from glassraft.replica.cluster_health import HealthWarning
from glassraft.rpc.method_argument_checking import RpcMethod
from glassraft.service.metrics import access_metric, node_metrics, queue_metrics, stalled_schedules_metric, task_metrics
from glassraft.service.repair_status import RepairStatus
from glassraft.service.service import NodeService
from tests.raft.cluster import run_scenario

SERVICE = NodeService(1, "c")
METHODS = {
    "RequestVote": SERVICE.raft_methods.request_vote,
    "AppendEntries": SERVICE.raft_methods.append_entries,
    "InstallSnapshot": SERVICE.raft_methods.install_snapshot,
    "TimeoutNow": SERVICE.raft_methods.timeout_now,
    **SERVICE.rpc_handlers(),
}

METHODS_BY_SECTION = {
    "clients": {
        "Submitting jobs": "Submit SubmitMany",
        "Reading jobs": "Get Why List Stats TaskStats Wait",
        "Changing jobs": "Cancel Retry Purge Update GetBulk",
        "Batches": "OpenBatch OpenMap SubmitToMap CloseBatch GetBatch ListBatches",
        "Queues and cluster settings": "SetQueue DropQueue GetQueue SetCluster GetCluster",
        "Periodic jobs": "SetSchedule DropSchedule RunSchedule ListSchedules GetSchedule",
        "Declarations": "ListDeclarations DropDeclaration",
    },
    "workers": {
        "Running jobs": "Take Extend Complete CompleteMany Fail FailMany Release ReleaseMany",
        "Managing workers": "ListWorkers QuietWorker TellTasks TellModules TellProblem TellEnd",
    },
    "tools": {"Inspecting a node": "Ping Founders State Events Entries Scrub"},
    "administration": {
        "Membership and leadership": "AddServer RemoveServer TransferLeadership",
        "Backup and recovery": "MakeBackup ReadBackup Retire",
        "Simulating network faults": "SetLinks SubmitSlowly HoldSubmission",
    },
    "nodes": {"Raft RPCs": "RequestVote AppendEntries InstallSnapshot TimeoutNow", "Repair": "Rejoin ConfirmRepair"},
}
"""The methods under each heading of each generated section."""

SUMMARISED_METHODS = (
    *("InstallSnapshot", "Founders", "Retire", "Rejoin", "ConfirmRepair"),
    *("Entries", "SubmitSlowly", "HoldSubmission"),
    *("TellModules", "TellProblem", "TellEnd"),
)
"""Methods that only Glassraft's own nodes, window and worker need. The page shows the first line of their help."""


OPTIMISATIONS_OF_TAKE = "The remaining parameters save commits, and a simple worker can omit them."
"""The sentence with which the page ends the help of `Take`."""


def format_methods(section: str) -> Sequence[str]:
    """Return each method's signature and its `system.methodHelp`, in which the paths of pages become links."""
    lines = []
    for heading, names in METHODS_BY_SECTION[section].items():
        lines += ["", f"### {heading}"]
        for name in names.split():
            method = RpcMethod(name, METHODS[name])
            text = re.sub(r"docs/(([\w/-]+\.md)(#[\w-]+)?)", r"[\2](\1)", method.__doc__ or "")
            if name in SUMMARISED_METHODS:
                text = text.partition("\n")[0]
            elif name == "Take":
                text = text[: text.index(OPTIMISATIONS_OF_TAKE)] + f"{OPTIMISATIONS_OF_TAKE} See `system.methodHelp`."
            lines += ["", f"#### `{method.format_signature()} -> {method.return_type}`", "", *text.splitlines()]
    return [*lines, ""]


def metrics_table() -> Sequence[str]:
    """Return the metrics of a simulated leader that has a sample of each, so that all labels appear."""
    replica = run_scenario("cluster 3 leader=n1").nodes[1].running_replica
    replica.health.warnings = (HealthWarning("clock of n2", ""),)
    stats = {"queues": {"q": {"ready": 1}}, "oldest_ready_ms": {"q": 0}, "settings": {"q": {"paused": True}}}
    rows = ["| Metric | Type | Meaning |", "|---|---|---|"]
    for metric in (
        *node_metrics(replica, "c"),
        *queue_metrics(stats),
        stalled_schedules_metric(0),
        *task_metrics({"t": TaskMetrics()}),
        *RepairStatus(1).metrics(),
        access_metric(0),
    ):
        labels = "" if metric.kind == "histogram" else ", ".join(next(iter(metric.samples))[1])
        rows.append(f"| `{metric.name}{f'{{{labels}}}' if labels else ''}` | {metric.kind} | {metric.help} |")
    return rows
