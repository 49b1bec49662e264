"""Tests that an action applies to the moment on the screen, or else that the window reports what it skipped."""

import pytest

from glassraft.gui.model.submissions import Submission
from glassraft.gui.playback.playback import PLAYBACK_SPEEDS
from glassraft.gui.view_state import SKIP_BANNER_DURATION_S
from tests.gui.drawn_cluster import draw_cluster, read_banner
from tests.gui.simulated_viewing import (
    JOB_DURATION_S,
    SLOW_RECORDING,
    SimulatedViewing,
    watch_leader_kill,
    watch_submission,
)

FRAME_S = 0.05
COMMIT_REPORT = "The picture was behind: entry 2 (submit) was already committed by a majority."


def wait_until(viewing, condition):
    assert any(condition() for _ in viewing.frames(40, FRAME_S))


def act(viewing):
    viewing.playback.skip_to_present(acted_at=viewing.now)
    viewing.wait(0.5)


@pytest.mark.thorough
def test_action_during_a_replayed_submission_reports_the_commit_for_a_while():
    viewing = watch_submission(0.0)
    wait_until(viewing, lambda: viewing.playback.model.leader.last_index > 1)
    act(viewing)
    viewing.wait(SKIP_BANNER_DURATION_S - 1)
    assert read_banner(viewing) == COMMIT_REPORT
    viewing.wait(1)
    assert not read_banner(viewing)


def test_banner_names_no_entry_once_a_later_submission_is_shown():
    viewing = watch_submission(-0.15)
    act(viewing)
    viewing.playback.model.submissions.recent.append(Submission(1, 1, 9, 5, appended_at=viewing.present.now))
    assert read_banner(viewing) == "The picture was behind, and has skipped ahead."


def test_action_during_a_replayed_election_reports_the_winner():
    viewing = watch_leader_kill(0.0)
    wait_until(viewing, lambda: viewing.present.leader and not viewing.playback.model.leader)
    act(viewing)
    assert read_banner(viewing) == f"The picture was behind: n{viewing.present.leader.id} had already been elected."


def test_action_reports_nothing_if_the_commit_was_seen():
    viewing = watch_submission(0.0)
    wait_until(viewing, lambda: viewing.playback.model.commit_index > 1)
    assert viewing.playback.lag_s
    act(viewing)
    assert not read_banner(viewing)


@pytest.mark.sampled(2)
@pytest.mark.parametrize(("lead_s", "report"), [(-0.15, COMMIT_REPORT), (0.05, "")])
def test_commit_within_the_display_delay_is_reported_only_if_it_preceded_the_action(lead_s, report):
    viewing = watch_submission(lead_s)
    assert viewing.present.commit_index == 1
    act(viewing)
    assert read_banner(viewing) == report


@pytest.mark.thorough
@pytest.mark.parametrize("are_events_late", [False, True])
@pytest.mark.parametrize(("stall_s", "report"), [(1.5, COMMIT_REPORT), (0.5, "")])
def test_commit_while_the_window_stalls_is_reported_only_if_it_preceded_the_action(stall_s, report, are_events_late):
    viewing = watch_submission(1.0)
    viewing.now += stall_s
    viewing.playback.skip_to_present(acted_at=viewing.now)
    viewing.now += 1.0
    if are_events_late:
        viewing.present.advance_to_wall_time(viewing.now)
        assert viewing.playback.take_skipped_events() is None
    viewing.wait(0.5)
    assert read_banner(viewing) == report


@pytest.mark.thorough
@pytest.mark.parametrize("step", [-1, 1])
def test_resume_after_a_step_returns_to_the_present(step):
    viewing = watch_submission(0.0)
    viewing.wait(1.5)
    viewing.playback.toggle_pause()
    viewing.playback.step_to_next_or_previous_event(step)
    viewing.playback.toggle_pause()
    assert any(viewing.playback.model is viewing.present for _ in viewing.frames(15, FRAME_S))


@pytest.mark.sampled(2)
@pytest.mark.parametrize("speed", PLAYBACK_SPEEDS[:2])
def test_resume_after_a_rewind_shows_the_badge_until_it_returns_to_the_present(speed):
    viewing = watch_submission(2.5)
    viewing.playback.seek(viewing.present.now - 0.5)
    viewing.playback.speed = speed
    viewing.playback.toggle_pause()
    viewing.view.notice = "a long notice " * 20
    viewing.wait(0.2)
    assert draw_cluster(viewing)["slow motion text"].text.startswith("replay · ")
    assert read_banner(viewing) == viewing.view.notice.strip()
    viewing.wait(2)
    assert "slow motion text" not in draw_cluster(viewing)
    assert viewing.playback.model is viewing.present


@pytest.mark.thorough
def test_completion_is_not_replayed():
    viewing = watch_submission(1.5 - JOB_DURATION_S)
    assert all(viewing.playback.model is viewing.present for _ in viewing.frames(4, FRAME_S))
    assert viewing.present.metrics.latest_job.state == "succeeded"


@pytest.mark.lengthy
def test_slow_replication_is_shown_live_with_the_entry_on_its_way():
    viewing = watch_submission(0.0, SLOW_RECORDING)
    present = viewing.present
    counts = set()
    for _ in viewing.frames(35, FRAME_S):
        if present.is_replicating_slowly:
            leader = present.leader
            assert viewing.playback.model is present
            assert f"n{leader.id} delayed entry" in draw_cluster(viewing)
            counts.add(sum(present.node(id).term_at(leader.slow_index) == leader.term for id in present.voters))
        assert viewing.view.skipped_events is None
    assert counts == {1, 2, 3}


@pytest.mark.thorough
def test_slow_replication_ends_the_replay_of_an_election():
    recorded = watch_submission(0.5, SLOW_RECORDING)
    viewing = SimulatedViewing(recorded.events, recorded.now)
    viewing.wait(0.5)
    viewing.playback.start_missed_election()
    assert viewing.playback.lag_s
    wait_until(viewing, lambda: viewing.present.is_replicating_slowly)
    assert viewing.playback.model is viewing.present
    assert "had already been elected" in read_banner(viewing)
