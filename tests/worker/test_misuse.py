"""Tests of calls of `Worker` that cannot do what their caller expects."""

import pytest

from glassraft import BadArgument, JobQueue, Worker
from glassraft.worker.core import claims
from tests.support.library_tasks import plus, sums_below


def test_second_run_is_rejected(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(claims, "CLAIM_LONG_POLL_S", 0.01)
    with JobQueue.embedded() as queue:
        worker = Worker(queue, {plus.name: plus})
        worker.stop()
        worker.run(burst=True)
        with pytest.raises(BadArgument, match="create a new Worker"):
            worker.run(burst=True)


def test_task_under_the_name_of_another_causes_a_warning(caplog: pytest.LogCaptureFixture) -> None:
    with JobQueue.embedded() as queue:
        Worker(queue, {plus.name: plus})
        assert caplog.text == ""
        Worker(queue, {plus.name: sums_below})
        assert f"jobs of {plus.name!r} will not run" in caplog.text
