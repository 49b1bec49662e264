"""`doctor` and the metrics report a schedule that has stopped submitting jobs, but not one that skips a few runs."""

import json
from contextlib import closing
from http.client import HTTPConnection

import pytest

from glassraft import JobQueue
from glassraft.cli import main
from glassraft.cli.commands.doctor import check_schedules
from glassraft.jobqueue.commands import schedule_options
from glassraft.jobqueue.machine.schedules import MAX_FIRING_HISTORY
from tests.support.live_cluster import eventually
from tests.support.queue_driver import QueueDriver, new_queue

DAY_MS = 86_400_000


@pytest.fixture
def queue():
    with new_queue() as driver:
        yield driver


def list_reports(queue: QueueDriver) -> list[str]:
    findings = list(check_schedules(queue.reader.list_schedules()["schedules"]))
    assert queue.reader.count_stalled_schedules() == len(findings)
    return [finding.is_so for finding in findings]


def run_by_hand(queue: QueueDriver) -> str:
    return queue.execute("RunSchedule", schedule_options.check_schedule_name("s"))["event"]


def test_schedule_is_reported_while_its_task_is_ambiguous(queue):
    queue.set_schedule()
    queue.set_schedule("chosen", job={"task": "t", "queue": "a"})
    queue.declare("t", {"queue": "a"}, {"queue": "b"})
    [finding] = check_schedules(queue.reader.list_schedules()["schedules"])
    assert (finding.about, finding.is_so) == ("schedule s", "cannot run")
    assert "`glassraft declarations drop t --queue a`" in finding.to_do
    assert queue.reader.get_schedule("s")["held"] == finding.to_do
    queue.declare("t", {"queue": "a"})
    assert not list_reports(queue)


def test_schedule_that_cannot_run_is_reported_with_its_lost_run():
    schedules = [{"name": "s", "held": "no such zone", "stalled": "a job holds its key"}]
    lost_run = "lost its latest run: a job holds its key"
    assert [each.is_so for each in check_schedules(schedules)] == ["cannot run", lost_run]


def test_daily_schedule_is_reported_from_its_first_lost_run_until_it_submits_a_job(queue):
    queue.set_schedule(every_ms=DAY_MS, due_ms=queue.now_ms)
    job = queue.fire(next_ms=queue.now_ms + DAY_MS)["job"]
    assert (run_by_hand(queue), list_reports(queue)) == ("skipped", [])
    queue.fire()
    report = f"lost its latest run: the previous job {job} is still ready"
    assert list_reports(queue) == [report]
    assert (run_by_hand(queue), list_reports(queue)) == ("skipped", [report])
    queue.cancel(job)
    assert (run_by_hand(queue), list_reports(queue)) == ("fired", [])


def test_frequent_schedule_is_reported_only_after_an_hour_without_a_job(queue):
    queue.set_schedule(every_ms=60_000, due_ms=queue.now_ms)
    for _ in range(61):
        queue.fire()
    assert list_reports(queue) == []
    queue.fire()
    assert len(list_reports(queue)) == 1


def test_schedule_whose_last_job_is_deleted_is_reported_only_after_an_hour(queue):
    queue.set_schedule(job={"task": "t", "key": "k"}, due_ms=queue.now_ms)
    job = queue.fire()["job"]
    queue.cancel(job)
    queue.purge(job)
    queue.submit(task="t", key="k")
    assert (queue.fire(next_ms=queue.now_ms + DAY_MS)["event"], list_reports(queue)) == ("skipped", [])
    queue.fire()
    assert len(list_reports(queue)) == 1


def test_schedule_without_a_job_is_reported_once_its_first_run_has_left_its_history(queue):
    queue.submit(task="t", key="k")
    queue.set_schedule(job={"task": "t", "key": "k"})
    for _ in range(MAX_FIRING_HISTORY):
        queue.fire()
    assert list_reports(queue) == []
    queue.fire()
    assert len(list_reports(queue)) == 1


def test_run_that_a_full_queue_rejects_is_reported_an_hour_after_the_first(queue):
    queue.set_cluster(max_unfinished=1)
    queue.submit()
    queue.set_schedule()
    assert (queue.fire(next_ms=queue.now_ms + DAY_MS)["event"], list_reports(queue)) == ("refused", [])
    queue.fire()
    assert list_reports(queue) == ["lost its latest run: queue 'default' holds 1 unfinished jobs of at most 1"]


@pytest.mark.parametrize("is_paused", [False, True])
def test_run_that_is_skipped_by_catch_up_or_a_pause_is_not_reported(queue, is_paused):
    queue.set_schedule()
    queue.set_cluster(paused=int(is_paused))
    assert (queue.fire(for_ms=None)["event"], list_reports(queue)) == ("skipped", [])


@pytest.mark.lengthy
def test_held_key_fails_doctor_and_raises_the_metric(make_cluster, capsys):
    config = make_cluster(1).config
    with JobQueue(config.path) as queue:
        holder = queue.submit("report", key="k")
        queue.schedules.set("sales", "report", every=1, key="k")
        for _ in range(MAX_FIRING_HISTORY):
            queue.schedules.run("sales")
        eventually(lambda: "stalled" in queue.schedules.get("sales"))
    assert main(["doctor", "--json", "--config", str(config.path)]) == 1
    [finding] = [each for each in json.loads(capsys.readouterr().out) if each["about"] == "schedule sales"]
    assert f"job {holder} holds its key" in finding["is_so"]
    assert "schedules run sales" in finding["to_do"]
    with closing(HTTPConnection(config.node(1).host, config.node(1).port, timeout=30)) as connection:
        connection.request("GET", "/metrics")
        assert b"\nglassraft_schedules_stalled 1\n" in connection.getresponse().read()
