"""Tests of the events that a worker derives from its queue's responses."""

from glassraft import JobQueue
from glassraft.jobqueue.commands.records import Renewal
from glassraft.worker.core.actions import SendRenewals
from glassraft.worker.core.settings import WorkerSettings
from glassraft.worker.queue_requests import QueueRequests


def test_renewal_reports_whether_the_worker_is_quiet() -> None:
    with JobQueue.embedded() as queue:
        queue.submit("t")
        [job] = queue.take("w")
        requests = QueueRequests(queue, ["default"], {}, WorkerSettings("w", (), 1), "threads")
        action = SendRenewals([Renewal(job["id"], job["token"], None)])
        assert requests.renew(action, {}).is_quiet is False
        queue.workers.quiet("w")
        assert requests.renew(action, {}).is_quiet is True
