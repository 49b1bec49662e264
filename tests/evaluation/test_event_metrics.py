"""Tests of computing metrics from events, on logs that are small enough to check by hand."""

import json
import math

import pytest

from glassraft.evaluation.harness.event_metrics import (
    DEFAULT_MESSAGE_LOSS_REASON,
    MessageCount,
    metrics_from_events,
    metrics_from_log_directory,
    percentiles,
)


def make_event(node: int, at: float, name: str, **fields: object) -> dict[str, object]:
    return {
        "ts": 1000.0 + at, "mono": at, "clock": 1, "node": node, "seq": 1, "event": name, "term": 1, **fields,
    }  # fmt: skip


def send(node: int, at: float, id: str, kind: str = "AppendEntries") -> dict[str, object]:
    return make_event(node, at, "send", to=2, kind=kind, id=id)


def receive(node: int, at: float, id: str, kind: str = "AppendEntries") -> dict[str, object]:
    sender = {"from": 1, "sent": 1, "sent_ts": 1000.0 + at - 0.001}
    return make_event(node, at, "receive", kind=kind, id=id, clock=2, **sender)


def becomes_leader(node: int = 1, at: float = 0.0) -> dict[str, object]:
    return make_event(node, at, "role", role="leader", was="candidate", leader_id=node)


def append(at: float, *indexes: int, operation: str = "Submit", node: int = 1) -> dict[str, object]:
    return make_event(node, at, "append", entries=[[index, 1, "command", operation] for index in indexes])


def commit(at: float, was: int, index: int, node: int = 1) -> dict[str, object]:
    return make_event(node, at, "commit", index=index, was=was)


def answer(at: float, ms: float, outcome: str = "ok", method: str = "Submit", **fields: object):
    return make_event(1, at, "answer", method=method, ms=ms, outcome=outcome, **fields)


def test_percentiles_use_nearest_rank():
    result = percentiles([float(n) for n in range(200, 0, -1)])
    assert (result.p50, result.p95, result.p99, result.count) == (100, 190, 198, 200)
    assert percentiles([7.0]).p99 == 7.0
    assert math.isnan(percentiles([]).p50)


def test_sent_received_and_lost_messages_are_counted_by_kind():
    metrics = metrics_from_events(
        [
            send(1, 0.1, "a"),
            send(1, 0.2, "b"),
            send(1, 0.3, "c"),
            make_event(1, 0.4, "lost", to=2, kind="AppendEntries", id="b", why="connection refused"),
            send(1, 0.5, "d", "RequestVote"),
            receive(2, 0.2, "a"),
            receive(2, 0.6, "d", "RequestVote"),
        ]
    )
    assert metrics.messages == {"AppendEntries": MessageCount(3, 1), "RequestVote": MessageCount(1, 1)}
    assert metrics.messages["AppendEntries"].lost == 2
    assert metrics.loss_reasons == {"connection refused": 1, DEFAULT_MESSAGE_LOSS_REASON: 1}


def test_messages_under_load_exclude_those_of_startup_and_shutdown():
    startup = [send(1, 0.1, "a", "RequestVote")]
    load = [send(1, 1.1, "b"), receive(2, 1.2, "b"), send(1, 1.3, "c"), answer(2.0, ms=1000)]
    metrics = metrics_from_events([*startup, *load, send(1, 2.1, "d")])
    assert metrics.messages_under_load == MessageCount(2, 1)


def test_receive_without_logged_send_counts_as_sent():
    metrics = metrics_from_events([receive(2, 0.2, "a")])
    assert metrics.messages["AppendEntries"] == MessageCount(1, 1)


def test_message_reported_lost_but_received_is_not_lost():
    given_up = make_event(1, 0.4, "lost", to=2, kind="AppendEntries", id="a", why="no answer")
    metrics = metrics_from_events([send(1, 0.1, "a"), given_up, receive(2, 0.3, "a")])
    assert metrics.messages["AppendEntries"].lost == 0
    assert metrics.loss_reasons == {}


def test_messages_sent_after_last_response_are_not_counted():
    sent = [send(1, at / 10, f"m{at}") for at in range(1, 6)]
    metrics = metrics_from_events([*sent, receive(2, 0.11, "m1"), answer(0.31, 2.0), receive(3, 0.61, "late")])
    assert metrics.messages["AppendEntries"] == MessageCount(3, 1)
    assert metrics.loss_reasons == {DEFAULT_MESSAGE_LOSS_REASON: 2}


def test_election_after_last_response_is_not_counted():
    metrics = metrics_from_events(
        [becomes_leader(), becomes_leader(2, at=0.2), answer(0.3, 2.0), becomes_leader(3, at=0.4)]
    )
    assert metrics.elections == 2


def test_commit_latency_runs_from_leader_append_to_commit():
    metrics = metrics_from_events(
        [
            becomes_leader(),
            append(0.010, 1, operation="Noop"),
            append(0.020, 2, 3),
            commit(0.022, 0, 2),
            append(0.023, 4),
            commit(0.030, 2, 4),
        ]
    )
    assert metrics.commit_latency_ms.count == 3
    assert metrics.commit_latency_ms.p50 == pytest.approx(7.0)
    assert metrics.commit_latency_ms.p99 == pytest.approx(10.0)
    assert metrics.elections == 1


def test_followers_and_deposed_leaders_give_no_commit_latency():
    follower = [append(0.01, 1, node=2), commit(0.02, 0, 1, node=2)]
    deposed = [
        becomes_leader(),
        append(0.01, 1),
        make_event(1, 0.02, "role", role="follower", was="leader", leader_id=2),
        commit(0.03, 0, 1),
        becomes_leader(at=0.04),
        commit(0.05, 0, 1),
    ]
    assert metrics_from_events([*follower, *deposed]).commit_latency_ms.count == 0


def test_commit_latency_is_not_measured_across_restart():
    events = [becomes_leader(), append(50.0, 1), make_event(1, 0.1, "start"), becomes_leader(at=0.2), commit(0.3, 0, 1)]
    assert metrics_from_events(events).commit_latency_ms.count == 0


def test_responses_give_latency_throughput_and_rejection_counts():
    metrics = metrics_from_events(
        [
            answer(1.000, 100.0, jobs=1),
            answer(1.900, 2.0, method="SubmitMany", jobs=50),
            answer(1.950, 3.0, outcome="not_leader"),
            answer(1.960, 3.0, outcome="not_leader"),
            answer(5.000, 9.0, method="Stats"),
        ]
    )
    assert (metrics.calls, metrics.jobs, metrics.rejected) == (2, 51, {"not_leader": 2})
    assert metrics.duration_s == pytest.approx(1.0)
    assert metrics.jobs_per_s == pytest.approx(51.0)
    assert (metrics.request_latency_ms.p50, metrics.request_latency_ms.p99) == (2.0, 100.0)


def test_empty_log_gives_empty_metrics():
    metrics = metrics_from_events([])
    assert (metrics.jobs, metrics.messages, metrics.duration_s) == (0, {}, 0.0)
    assert math.isnan(metrics.jobs_per_s)


def test_analyse_directory_reads_files_of_all_nodes(tmp_path):
    for node, events in {1: [send(1, 0.1, "a")], 2: [receive(2, 0.2, "a")]}.items():
        text = "".join(json.dumps(each) + "\n" for each in events)
        (tmp_path / f"node-{node}.jsonl").write_text(text)
    assert metrics_from_log_directory(tmp_path).messages == {"AppendEntries": MessageCount(1, 1)}
