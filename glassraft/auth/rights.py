"""Who may call which method, and see which page: docs/security.md says what each right is for."""

from collections.abc import Mapping
from typing import Final

from glassraft.rpc.authorization import Right

_SUBMIT: Final[tuple[Right, ...]] = ("client",)
_WORK: Final[tuple[Right, ...]] = ("worker",)
_READ: Final[tuple[Right, ...]] = ("client", "worker", "watch", "admin")
_ADMIN: Final[tuple[Right, ...]] = ("admin",)

_METHODS: Final[Mapping[tuple[Right, ...], str]] = {
    ("peer",): "RequestVote AppendEntries InstallSnapshot TimeoutNow Founders Retire",
    _SUBMIT: "Submit SubmitMany Cancel Retry Purge Update SetQueue DropQueue SetSchedule DropSchedule RunSchedule "
    "OpenBatch CloseBatch",
    _WORK: "Take Extend Complete CompleteMany Fail FailMany Release ReleaseMany TellTasks TellEnd",
    _READ: "Get List Why Stats Wait GetQueue GetSchedule ListSchedules GetBatch ListBatches GetBulk GetCluster "
    "ListWorkers",
    ("watch", "admin"): "State Events /metrics /",
    _ADMIN: "AddServer RemoveServer TransferLeadership SetCluster QuietWorker MakeBackup ReadBackup",
    ("faults",): "SetLinks",
}

OPEN_PAGES: Final = frozenset({"/healthz", "/readyz"})
"""Whoever starts processes again asks these, and has no secret."""

RIGHTS_OF: Final[Mapping[str, tuple[Right, ...]]] = {
    what: rights for rights, methods in _METHODS.items() for what in methods.split()
}
"""What is not in it, as Ping and system.listMethods, is for everybody who has a name."""
