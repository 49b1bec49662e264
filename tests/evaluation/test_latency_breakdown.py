"""Tests that the steps of a submission's latency breakdown add up to the latency that its client saw."""

import pytest

from glassraft.evaluation.__main__ import main
from glassraft.evaluation.benchmarks import latency_breakdown
from glassraft.evaluation.benchmarks.latency_breakdown import (
    TimedCall,
    build_timelines,
    compute_step_durations_s,
    interquartile_means,
)


def event(node, mono, what, **fields):
    return {"node": node, "mono": mono, "event": what, **fields}


def one_submission():
    submitted = {"entries": [[3, 1, "command", "Submit"]]}
    return build_timelines(
        [
            event(1, 10.2, "append", **submitted),
            event(1, 10.3, "send", id="a", to=2, first=3, count=1),
            event(1, 10.31, "send", id="b", to=3, first=3, count=1),
            event(2, 10.4, "receive", id="a", count=1, **{"from": 1}),
            event(3, 10.41, "receive", id="b", count=1, **{"from": 1}),
            event(3, 10.42, "append", **submitted),
            event(3, 10.6, "send", id="c", to=1, match=3),
            event(1, 10.7, "receive", id="c", match=3, **{"from": 3}),
            event(1, 10.71, "commit", was=2, index=3),
            event(1, 10.72, "apply", first=3, last=3),
            event(1, 10.73, "answer", index=3, ms=630.0),
            event(2, 10.8, "send", id="d", to=1, match=3),
            event(1, 10.9, "receive", id="d", match=3, **{"from": 2}),
            event(3, 11.0, "commit", was=2, index=3),
            event(3, 11.0, "apply", first=3, last=3),
        ]
    )


def test_an_entry_goes_by_way_of_the_follower_that_makes_it_a_majority():
    [hops] = compute_step_durations_s([TimedCall("a300", 10.0, 10.75)], one_submission(), id_base=0)
    assert [round(hop, 3) for hop in hops] == [0.1, 0.1, 0.11, 0.1, 0.19, 0.1, 0.01, 0.01, 0.01, 0.02]
    assert len(hops) == len(latency_breakdown.STEP_LABELS)


def test_an_answer_has_left_once_its_client_has_read_it_though_its_leader_notes_it_later():
    [hops] = compute_step_durations_s([TimedCall("a300", 10.0, 10.725)], one_submission(), id_base=0)
    assert [round(hop, 3) for hop in hops[-3:]] == [0.01, 0.005, 0.0]


def test_the_slowest_and_the_quickest_quarter_do_not_count():
    assert interquartile_means([[9.0, 9.0], [1.0, 3.0], [2.0, 4.0], [0.0, 0.0]]) == [1.5, 3.5]


@pytest.mark.thorough
def test_the_hops_of_a_real_cluster_are_told(capsys):
    assert main(["latency-breakdown", "--submissions", "40"]) == 0
    *hops, whole = capsys.readouterr().out.splitlines()
    told = [float(line.split()[0]) for line in hops]
    assert len(told) == len(latency_breakdown.STEP_LABELS)
    assert min(told) >= 0
    assert sum(told) == pytest.approx(float(whole.split()[0]), abs=0.01)
