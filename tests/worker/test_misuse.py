"""Tests of calls of `Worker` that cannot do what their caller expects."""

from typing import Any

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


@pytest.mark.parametrize("name", [plus.name, "unregistered"])
def test_task_under_another_name_is_rejected(name: str) -> None:
    with JobQueue.embedded() as queue, pytest.raises(BadArgument, match=f"jobs of '{name}' would not run"):
        Worker(queue, {name: sums_below})


@pytest.mark.parametrize("value", [plus.options(queue="mail"), plus.function], ids=["options", "function"])
def test_value_that_is_not_a_task_is_rejected(value: Any) -> None:
    with JobQueue.embedded() as queue, pytest.raises(BadArgument, match="pass the task itself"):
        Worker(queue, {plus.name: value})
