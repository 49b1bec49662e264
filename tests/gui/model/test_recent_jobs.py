"""Tests of the recent jobs: their states come from applied entries, and their tasks and results from the nodes."""

import json
from types import SimpleNamespace

import pytest

from glassraft.events import decode_event
from glassraft.explain import Answer
from glassraft.gui.event_sources.base import JobDetails, JobQueueOverview
from glassraft.gui.event_sources.job_details import MAX_JOBS_PER_FETCH, MAX_PENDING_JOBS, JobDetailsFetcher
from glassraft.gui.model.cluster_model import ClusterModel
from glassraft.gui.model.event_history import EventHistory
from glassraft.gui.model.recent_jobs import MAX_RECENT_JOBS
from glassraft.gui.narration.explanation_popup_text import explain_job_state
from glassraft.gui.playback.playback import Playback
from glassraft.jobqueue.ids import format_job_id, make_job_id
from glassraft.rpc.xmlrpc_faults import Fault
from tests.gui.event_streams import EventScript

OLD, RUNNING, NEW = (format_job_id(make_job_id(index, 0)) for index in (2, 5, 11))


class RestartedCluster:
    """A window's model of two nodes that have restarted. n1 had applied ten entries, and n2 only one."""

    def __init__(self):
        self.script, history = EventScript(members=[1, 2]), EventHistory()
        self.model = ClusterModel([1, 2], history)
        self.playback = Playback(self.model, history, live=True)
        self.script.start(1, 2)
        for event in self.script.events:
            if event["event"] == "state":
                event.update(log=[[1, 20, 1]], last_applied=10 if event["node"] == 1 else 1)
        self.replay()

    def replay(self):
        self.model.load_recorded_events(map(decode_event, self.script.events), budget_s=float("inf"))
        self.script.events.clear()

    def apply(self, node, *changes):
        """Apply one entry per change, which is (index, job, old state, new state), a second later."""
        self.script.elapsed_s += 1
        causes = [[index, 1, "taken" if before else "submitted", "pi"] for index, _, before, _ in changes]
        self.script.apply(node, changes[0][0], changes[-1][0], *(change[1:] for change in changes), causes=causes)
        self.replay()

    def report(self, applied_index, states, details=()):
        rows = [
            {"id": id, "task": "pi", "state": state, "submitted_ms": 0, "failures": 0}
            for id, state in reversed(states.items())
        ]
        self.model.enqueue_event_source_items([JobQueueOverview({}, rows, applied_index, list(details))])
        self.script.reset_timer(1)
        self.replay()

    def read_jobs(self, at_s=None):
        if at_s is not None:
            self.playback.seek(self.script.start_time + at_s)
        model = self.model if at_s is None else self.playback.model
        return [(job.name, job.task, job.state, job.result) for job in model.metrics.jobs.values()]


def test_overview_that_is_ahead_of_the_events_changes_no_state():
    cluster = RestartedCluster()
    cluster.report(12, {OLD: "dead", RUNNING: "succeeded", NEW: "ready"})
    assert cluster.read_jobs() == []
    cluster.apply(1, (11, NEW, "", "ready"), (12, RUNNING, "running", "succeeded"))
    assert cluster.read_jobs() == [("2", "pi", "dead", ""), ("11", "pi", "ready", ""), ("5", "pi", "succeeded", "")]
    assert cluster.read_jobs(at_s=0.5) == [("2", "pi", "dead", ""), ("5", "pi", "running", "")]


def test_past_model_shows_a_result_that_arrived_later_but_only_after_the_job_has_ended():
    cluster = RestartedCluster()
    cluster.apply(1, (11, NEW, "", "running"))
    cluster.apply(1, (12, NEW, "running", "succeeded"))
    cluster.apply(1, (13, OLD, "succeeded", ""))
    cluster.report(13, {}, [JobDetails(NEW, "pi", "succeeded", "42")])
    assert cluster.read_jobs(at_s=1.5) == [("11", "pi", "running", "")]
    assert cluster.read_jobs(at_s=2.5) == [("11", "pi", "succeeded", "42")]


def test_entries_that_a_lagging_node_applies_after_a_restart_are_not_new():
    cluster = RestartedCluster()
    cluster.report(10, {OLD: "succeeded"})
    cluster.apply(2, (2, OLD, "", "ready"), (3, OLD, "ready", "running"), (11, NEW, "", "ready"))
    assert cluster.read_jobs() == [("2", "pi", "succeeded", ""), ("11", "pi", "ready", "")]
    assert cluster.model.metrics.submitted == 1


def test_overview_from_a_lagging_node_is_ignored():
    cluster = RestartedCluster()
    cluster.report(2, {OLD: "ready"})
    assert cluster.read_jobs() == []


def test_earlier_job_disappears_when_it_is_deleted():
    cluster = RestartedCluster()
    cluster.report(10, {OLD: "succeeded"})
    cluster.apply(1, (11, OLD, "succeeded", ""))
    assert cluster.read_jobs() == []


@pytest.mark.parametrize(("index", "ready"), [(10, 100), (11, 101), (12, 100)])
@pytest.mark.parametrize("is_report_first", [True, False])
def test_counts_are_those_of_the_displayed_moment_whenever_the_report_arrives(index, ready, is_report_first):
    cluster = RestartedCluster()
    overview = JobQueueOverview({"ready": ready, "running": int(index == 12)}, counts_index=index)
    assert cluster.model.metrics.job_counts_by_state() is None
    if is_report_first:
        cluster.model.enqueue_event_source_items([overview])
    cluster.apply(1, (11, NEW, "", "ready"), (12, NEW, "ready", "running"))
    if not is_report_first:
        cluster.model.enqueue_event_source_items([overview])
    assert cluster.model.metrics.job_counts_by_state() == {"ready": 100, "running": 1}
    cluster.playback.seek(cluster.script.start_time + 0.5)
    assert cluster.playback.model.metrics.job_counts_by_state() == {"ready": 100}


def test_changes_before_missed_entries_are_not_counted_twice():
    cluster = RestartedCluster()
    cluster.apply(1, (11, NEW, "", "ready"))
    cluster.apply(1, (15, NEW, "ready", "running"))
    cluster.model.enqueue_event_source_items([JobQueueOverview({"ready": 3}, counts_index=14)])
    cluster.apply(1, (16, NEW, "running", "succeeded"))
    assert cluster.model.metrics.job_counts_by_state() == {"ready": 2, "succeeded": 1}


def test_change_is_not_lost_among_many_deletions():
    cluster = RestartedCluster()
    cluster.apply(1, (11, NEW, "", "running"))
    deletions = [[f"old {number}", "succeeded", ""] for number in range(100)]
    cluster.script.apply(1, 12, 12, [NEW, "running", "dead"], *deletions)
    cluster.replay()
    assert cluster.read_jobs() == [("11", "pi", "dead", "")]


def test_delayed_jobs_are_kept_while_many_others_finish_and_no_old_state_returns():
    cluster = RestartedCluster()
    cluster.report(10, {OLD: "scheduled", RUNNING: "running"})
    cluster.apply(1, (11, NEW, "", "scheduled"), (12, RUNNING, "running", "succeeded"))
    for index in range(13, 200):
        cluster.apply(1, (index, f"other {index}", "running", "succeeded"))
    jobs = cluster.model.metrics.jobs
    assert [id for id, job in jobs.items() if job.state != "succeeded"] == [OLD, NEW]
    assert len(jobs) == MAX_RECENT_JOBS + 2


def test_jobs_are_unknown_after_missed_entries_until_a_node_lists_them():
    cluster = RestartedCluster()
    cluster.apply(1, (11, NEW, "", "ready"))
    cluster.apply(1, (15, OLD, "succeeded", ""))
    assert cluster.read_jobs() == []
    cluster.report(15, {NEW: "dead"})
    assert cluster.read_jobs() == [("11", "pi", "dead", "")]
    assert cluster.read_jobs(at_s=1.5) == [("11", "pi", "ready", "")]


def test_error_of_a_second_death_is_not_shown_for_the_first():
    cluster = RestartedCluster()
    cluster.apply(1, (11, NEW, "", "running"), (12, NEW, "running", "dead"))
    cluster.apply(1, (13, NEW, "dead", "ready"), (14, NEW, "ready", "running"), (15, NEW, "running", "dead"))
    cluster.report(15, {}, [JobDetails(NEW, "pi", "dead", "KeyError", token=14)])
    assert cluster.read_jobs() == [("11", "pi", "dead", "KeyError")]
    assert cluster.read_jobs(at_s=1.5) == [("11", "pi", "dead", "")]


def test_explanation_of_a_job_uses_its_name():
    cluster = RestartedCluster()
    cluster.apply(1, (11, NEW, "", "ready"))
    for reported in (None, Answer(f"Why is job {NEW} waiting?", (), "No worker is running.")):
        assert explain_job_state(cluster.model, NEW, reported).answer.question == "Why is job 11 waiting?"


def test_fetcher_reads_the_newest_jobs_that_the_node_has_applied():
    def call(method, id, stale, **timeouts):
        if id == "deleted":
            raise Fault.named("not_found", "there is no such job")
        return {"job": json.dumps({"task": "pi", "state": "dead", "error": "Error:\n\x1b[2J"})}

    fetcher = JobDetailsFetcher()
    fetcher.add([*map(str, range(1000)), "deleted"], 7)
    fetcher.add(["unapplied"], 8)
    details = fetcher.fetch(SimpleNamespace(call=call), 7)
    assert len(details) == MAX_JOBS_PER_FETCH - 1
    assert details[-1] == ("999", "pi", "dead", "Error:\\n\\x1b[2J", 0)
    assert "unapplied" in fetcher.pending
    assert len(fetcher.pending) < MAX_PENDING_JOBS

    fetcher.add(["950"], 7)
    assert fetcher.fetch(SimpleNamespace(call=call), 7)[-1].id == "950", "a job that changes again is the newest"
