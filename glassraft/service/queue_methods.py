"""The queue's methods by their names, as docs/wire.md has them: a node serves them, and embedded/ calls them."""

from collections.abc import Callable
from typing import Any

from glassraft.service.backend import QueueBackend
from glassraft.service.explain_methods import WhyCalls
from glassraft.service.queue_commands import QueueCommands
from glassraft.service.queue_reads import QueueReads
from glassraft.service.worker_methods import WorkerCalls


def queue_methods(backend: QueueBackend) -> dict[str, Callable[..., Any]]:
    """All that can be asked of the queue behind them."""
    commands, reads, workers = QueueCommands(backend), QueueReads(backend), WorkerCalls(backend)
    return {
        "Submit": commands.submit,
        "SubmitMany": commands.submit_many,
        "Take": commands.take,
        "Extend": commands.extend,
        "Complete": commands.complete,
        "CompleteMany": commands.complete_many,
        "Fail": commands.fail,
        "FailMany": commands.fail_many,
        "Release": commands.release,
        "ReleaseMany": commands.release_many,
        "Cancel": commands.cancel,
        "Retry": commands.retry,
        "Purge": commands.purge,
        "Update": commands.update,
        "SetQueue": commands.set_queue,
        "DropQueue": commands.drop_queue,
        "SetSchedule": commands.set_schedule,
        "DropSchedule": commands.drop_schedule,
        "RunSchedule": commands.run_schedule,
        "OpenBatch": commands.open_batch,
        "CloseBatch": commands.close_batch,
        "SetCluster": commands.set_cluster,
        "Get": reads.get,
        "List": reads.list,
        "Stats": reads.stats,
        "Wait": reads.wait,
        "GetQueue": reads.get_queue,
        "GetSchedule": reads.get_schedule,
        "ListSchedules": reads.list_schedules,
        "GetBatch": reads.get_batch,
        "ListBatches": reads.list_batches,
        "GetBulk": reads.get_bulk,
        "GetCluster": reads.get_cluster,
        "Why": WhyCalls(backend).why,
        "ListWorkers": workers.list_workers,
        "QuietWorker": workers.quiet_worker,
        "TellTasks": workers.tell_tasks,
        "TellEnd": workers.tell_end,
    }
