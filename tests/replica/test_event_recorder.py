"""The events in which a node records leases, expiries, rejected tokens and payments when it applies entries."""

import json

import pytest

from glassraft.events import EventWriter, decode_event, records, validate_event
from glassraft.events.job_changes import merge_apply_events, rename_jobs
from glassraft.events.leases import LeaseGrant, decode_leases
from glassraft.jobqueue.commands import commands
from glassraft.jobqueue.machine.jobs.attempt_events import MAX_EVENTS_PER_TYPE
from glassraft.jobqueue.payment_notes import format_payment_note
from glassraft.raft.messages import Entry
from glassraft.replica.event_recorder import EventRecorder
from tests.support.queue_driver import START_MS, QueueDriver

AT_ONCE = {"backoff": {"delays_ms": [0]}}


class RecordedQueue(QueueDriver):
    def __init__(self):
        super().__init__()
        self._writer = EventWriter(1, None, max_bytes=0, keep=0, ring=1000, whole_state=dict)
        self._recorder = EventRecorder(1, self._writer, lambda: 1)

    def apply(self, kind, command):
        outcome = super().apply(kind, command)
        self._recorder.record_applied_entries([Entry(*self.log[-1])], [outcome])
        return outcome

    def read(self, record_type):
        self._writer.flush()
        _, *events = map(json.loads, self._writer.since(0, 1000)[0])
        assert [problem for event in events for problem in validate_event(event)] == []
        return [event for event in map(decode_event, events) if isinstance(event, record_type)]

    def read_fields(self, record_type, names):
        return [tuple(getattr(event, name) for name in names.split()) for event in self.read(record_type)]


@pytest.fixture
def queue():
    queue = RecordedQueue()
    yield queue
    queue.close()


def test_claim_renewal_and_cancellation_request_record_their_leases_in_lease_time(queue):
    queue.set_cluster(cancel_grace_ms=2_000)
    short, other, last = queue.submit_many([{"task": "t", "lease_ms": 5_000}, {"task": "t"}, {"task": "t"}])
    queue.take(3, worker='w"1')
    queue.new_leader(60_000)
    queue.pass_time(1_000)
    queue.extend(short, 3)
    queue.cancel(other)
    events = queue.read(records.Apply)
    expected = [
        LeaseGrant(short, 'w"1', 3, 3, START_MS + 5_000, 5_000),
        LeaseGrant(other, 'w"1', 3, 3, START_MS + 30_000, 30_000),
        LeaseGrant(last, 'w"1', 3, 3, START_MS + 30_000, 30_000),
        LeaseGrant(short, 'w"1', 3, 5, START_MS + 6_000, 5_000),
        LeaseGrant(other, 'w"1', 3, 6, START_MS + 3_000, 2_000),
    ]
    assert [grant for event in events for grant in decode_leases(event)] == expected
    merged = merge_apply_events(events)
    assert (decode_leases(merged), merged.lease_clock_ms) == (expected, START_MS + 1_000)
    rename_jobs(merged, str.upper)
    assert decode_leases(merged) == [grant._replace(job=grant.job.upper()) for grant in expected]


def test_lease_time_is_recorded_only_while_a_job_runs_or_ends(queue):
    queue.submit()
    queue.complete(*queue.take_one())
    queue.tick()
    assert [event.lease_clock_ms for event in queue.read(records.Apply)] == [None, START_MS, START_MS, None]


def test_claim_of_an_older_release_has_no_lease_even_if_merged_with_a_newer_one(queue):
    _, job = queue.submit(), queue.submit()
    queue.take()
    queue.take()
    *_, old, new = queue.read(records.Apply)
    del vars(old)["claims"], vars(old)["lease_clock_ms"]
    assert decode_leases(old) == []
    assert [(grant.job, grant.token) for grant in decode_leases(merge_apply_events([old, new]))] == [(job, 4)]


@pytest.mark.parametrize("op", ["Complete", "Fail", "Release", "Extend"])
def test_expiry_and_late_request_name_both_attempts(queue, op):
    job = queue.submit()
    queue.take(worker="alice")
    queue.tick(30_000)
    queue.take(worker="bob")
    assert not getattr(queue, op.lower())(job, 2)["ok"]
    assert queue.read_fields(records.LeaseExpired, "index job worker token state") == [(3, job, "alice", 2, "ready")]
    assert queue.read_fields(records.Rejected, "index op job worker token current_worker current_token state") == [
        (5, op, job, "alice", 2, "bob", 4, "running")
    ]


def test_request_for_a_missing_job_or_with_an_invented_token_names_no_worker(queue):
    job = queue.submit()
    queue.take()
    queue.complete(job, 99)
    queue.complete("c16j00", 2)
    assert queue.read_fields(records.Rejected, "job worker current_token state") == [
        (job, "", 2, "running"),
        ("c16j00", "", 0, ""),
    ]


@pytest.mark.parametrize("report", ["complete", "fail", "release"])
def test_repeated_report_and_renewal_after_the_report_are_not_recorded_as_rejected(queue, report):
    queue.submit()
    claim = queue.take_one()
    for _ in range(2):
        assert getattr(queue, report)(*claim)["ok"]
    assert not queue.extend(*claim)["ok"]
    assert queue.read(records.Rejected) == []


def test_events_of_a_mass_expiry_are_bounded_and_count_the_rest(queue):
    queue.submit_many([{"task": "t"}] * 100)
    claims = queue.take(100)
    queue.pass_time(30_000)
    queue.execute_items("Extend", commands.check_extend_leases_command("w1", claims, 30_000))
    for record_type in (records.LeaseExpired, records.Rejected):
        events = queue.read(record_type)
        assert (len(events), events[-1].others) == (MAX_EVENTS_PER_TYPE, 100 - MAX_EVENTS_PER_TYPE)


def test_payment_is_recorded_once_per_attempt_with_a_valid_token(queue):
    job = queue.submit(**AT_ONCE)
    first = queue.take_one()
    paid = [*first, None, format_payment_note(1, skipped=False)]
    queue.execute_items("Extend", commands.check_extend_leases_command("w1", [paid, paid], 30_000))
    queue.restart()
    queue.extend(*paid)
    queue.tick(30_000)
    second = queue.take_one(worker="w2")
    for claim, note in ((first, "demo ledger: payments=7"), (second, format_payment_note(1, skipped=True))):
        queue.execute_items("Complete", commands.check_complete_jobs_command([[*claim, None]], progress=[[None, note]]))
    assert queue.read_fields(records.Payment, "job worker token count skipped") == [
        (job, "w1", first[1], 1, False),
        (job, "w2", second[1], 1, True),
    ]


@pytest.mark.parametrize(
    "note",
    [
        "secret",
        "payments=4711",
        "demo ledger: payments=1 secret",
        "demo ledger: payments=1\n",
        "demo ledger: payments=\u0661",
        "demo ledger: payments=" + "9" * 99,
    ],
)
def test_no_other_note_is_recorded(queue, note):
    queue.submit()
    queue.extend(*queue.take_one(), None, note)
    assert {event.event for event in queue.read(records.EventRecord)} == {"apply"}
