"""A job that snoozes does not succeed without the follow-up jobs that it has requested."""

import time
from unittest.mock import Mock

import pytest

from glassraft import Fault, JobQueue, Snooze, Worker, current_job, task
from glassraft.testing import drain

pytestmark = pytest.mark.usefixtures("tasks_as_before")


@pytest.mark.parametrize("run", [drain, lambda queue: Worker(queue, executor="threads").run(burst=True)])
@pytest.mark.parametrize(
    ("rows_by_attempt", "sent"),
    [
        ([[1, 2], [3, 4]], None),
        ([[0, 1], [0, 2]], None),
        ([[1], [], [2]], None),
        ([[1, 1], [1]], None),
        ([[1], [1], [1]], [1]),
        ([[2], [], [1, 2, 3]], [1, 2, 3]),
        ([[], [1]], [1]),
        ([range(150), range(150)], [*range(150)]),
    ],
)
def test_job_succeeds_only_if_it_repeats_its_calls(run, rows_by_attempt, sent):
    @task
    def mailing():
        job = current_job()
        for row in rows_by_attempt[job.attempt - 1]:
            job.submit_on_success("send", row, at=time.time() + 3_600)
        if job.attempt < len(rows_by_attempt):
            raise Snooze(0)

    with JobQueue.embedded() as queue:
        job = queue.submit(mailing)
        run(queue)
        rows = sorted(each["args"][0] for each in queue.list(task="send", full=True, limit=1_000)["jobs"])
        assert (job.state, rows) == (("succeeded", sent) if sent else ("dead", []))
        assert sent or "has not repeated the submit_on_success calls" in job.refresh()["error"]


def test_release_is_repeated_without_the_calls_for_an_older_node(monkeypatch):
    with JobQueue.embedded() as queue:
        call = Mock(side_effect=[Fault.named("bad_argument", "item 0 must be ..."), {"jobs": '[{"ok": true}]'}])
        monkeypatch.setattr(queue._transport, "call", call)
        assert queue.release_many([("j", 1, 0, "", False, False, False, False, [7])]) == [{"ok": True}]
        assert call.call_args.args[1] == '[["j",1,0,""]]'


def test_snoozed_job_with_new_arguments_need_not_repeat_its_calls():
    @task
    def publish(version):
        current_job().submit_on_success("notify", version, delay=3_600)
        if version == 1:
            raise Snooze(3_600)

    with JobQueue.embedded() as queue:
        job = queue.submit(publish, 1)
        drain(queue)
        queue.update(job, delay=0, args=[2])
        drain(queue)
        assert (job.state, [each["args"] for each in queue.list(task="notify", full=True)["jobs"]]) == (
            "succeeded",
            [[2]],
        )
