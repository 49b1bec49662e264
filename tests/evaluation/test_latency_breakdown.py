"""Tests that the steps of a submission's latency breakdown add up to the latency that its client saw."""

import pytest

from glassraft.evaluation.__main__ import main
from glassraft.evaluation.benchmarks import latency_breakdown
from glassraft.evaluation.benchmarks.latency_breakdown import (
    TimedSubmission,
    build_log_entry_timelines,
    compute_stage_durations_s,
    interquartile_means,
)


def make_event(node, mono, name, **fields):
    return {"node": node, "mono": mono, "event": name, **fields}


def single_submission_timelines():
    submitted = {"entries": [[3, 1, "command", "Submit"]]}
    return build_log_entry_timelines(
        [
            make_event(1, 10.2, "append", **submitted),
            make_event(1, 10.3, "send", id="a", to=2, first=3, count=1),
            make_event(1, 10.31, "send", id="b", to=3, first=3, count=1),
            make_event(2, 10.4, "receive", id="a", count=1, **{"from": 1}),
            make_event(3, 10.41, "receive", id="b", count=1, **{"from": 1}),
            make_event(3, 10.42, "append", **submitted),
            make_event(3, 10.6, "send", id="c", to=1, match=3),
            make_event(1, 10.7, "receive", id="c", match=3, **{"from": 3}),
            make_event(1, 10.71, "commit", was=2, index=3),
            make_event(1, 10.72, "apply", first=3, last=3),
            make_event(1, 10.73, "answer", index=3, ms=630.0),
            make_event(2, 10.8, "send", id="d", to=1, match=3),
            make_event(1, 10.9, "receive", id="d", match=3, **{"from": 2}),
            make_event(3, 11.0, "commit", was=2, index=3),
            make_event(3, 11.0, "apply", first=3, last=3),
        ]
    )


def test_breakdown_follows_follower_that_completes_majority():
    [hops] = compute_stage_durations_s([TimedSubmission("a300", 10.0, 10.75)], single_submission_timelines(), id_base=0)
    assert [round(hop, 3) for hop in hops] == [0.1, 0.1, 0.11, 0.1, 0.19, 0.1, 0.01, 0.01, 0.01, 0.02]
    assert len(hops) == len(latency_breakdown.SUBMIT_STAGE_LABELS)


def test_response_time_is_capped_at_time_client_received_it():
    [hops] = compute_stage_durations_s(
        [TimedSubmission("a300", 10.0, 10.725)], single_submission_timelines(), id_base=0
    )
    assert [round(hop, 3) for hop in hops[-3:]] == [0.01, 0.005, 0.0]


def test_interquartile_mean_ignores_fastest_and_slowest_quarter():
    assert interquartile_means([[9.0, 9.0], [1.0, 3.0], [2.0, 4.0], [0.0, 0.0]]) == [1.5, 3.5]


@pytest.mark.lengthy
def test_steps_on_real_cluster_add_up_to_total(capsys):
    assert main(["latency-breakdown", "--submissions", "40"]) == 0
    *hops, total = capsys.readouterr().out.splitlines()
    durations = [float(line.split()[0]) for line in hops]
    assert len(durations) == len(latency_breakdown.SUBMIT_STAGE_LABELS)
    assert min(durations) >= 0
    assert sum(durations) == pytest.approx(float(total.split()[0]), abs=0.01)
