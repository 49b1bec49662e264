"""Tests that a paused picture of a running cluster resumes from the paused frame, and then catches up."""

import pytest

from glassraft.gui.playback import playback as playback_module
from tests.gui.drawn_cluster import read_banner
from tests.gui.simulated_viewing import SLOW_RECORDING, SimulatedViewing, watch_leader_kill, watch_submission

FRAME_S = 0.05


def watch_one_copy():
    """Return a view one second after the recording's second submission, which slowly reaches three of five nodes."""
    return watch_submission(-26.0, SLOW_RECORDING)


def count_copies(viewing):
    shown = viewing.playback.model
    latest = shown.submissions.recent[-1]
    return sum(shown.node(id).term_at(latest.log_index) == latest.term for id in shown.voters)


def pause_for(viewing, duration_s):
    viewing.playback.toggle_pause()
    for _ in viewing.frames(duration_s, 0.5):
        pass
    viewing.playback.toggle_pause()


def time_copies(viewing, duration_s):
    """Return the seconds after which each number of copies is first shown."""
    started_at = viewing.now
    times = {}
    for _ in viewing.frames(duration_s, FRAME_S):
        times.setdefault(count_copies(viewing), viewing.now - started_at)
    return times


def watch_held_submission(hold_s):
    """Return a view at one copy of a slow replication, in which nothing happens for the next `hold_s` seconds."""
    recorded = watch_one_copy()
    events = [each | {"ts": each["ts"] + hold_s} if each["ts"] > recorded.now else each for each in recorded.events]
    viewing = SimulatedViewing(events, recorded.now - 2)
    viewing.wait(2)
    return viewing


@pytest.mark.thorough
@pytest.mark.parametrize("pause_s", [2, 60])
def test_resume_plays_the_rest_of_a_slow_replication_in_real_time(pause_s):
    viewing = watch_one_copy()
    pause_for(viewing, pause_s)
    assert time_copies(viewing, 4) == pytest.approx({1: 0.05, 2: 1.35, 3: 3.45}, abs=0.15)


@pytest.mark.thorough
def test_resume_shows_the_present_at_once_if_the_entry_was_held():
    viewing = watch_held_submission(60)
    pause_for(viewing, 60)
    viewing.wait(0.02)
    assert viewing.playback.model is viewing.present
    assert count_copies(viewing) == 1
    assert not read_banner(viewing)


@pytest.mark.thorough
def test_resume_skips_idle_time_but_not_the_copies_that_follow_it():
    viewing = watch_held_submission(60)
    pause_for(viewing, 70)
    times = time_copies(viewing, 6)
    assert list(times) == [1, 2, 3]
    assert times[3] - times[2] == pytest.approx(2.1, abs=0.15)


@pytest.mark.thorough
def test_resume_after_a_long_pause_plays_a_kill_and_the_election_and_then_catches_up():
    viewing = watch_leader_kill(0.5)
    old_leader = viewing.present.leader.id
    pause_for(viewing, 60)
    shown = []
    for _ in viewing.frames(20, FRAME_S):
        leader = viewing.playback.model.leader
        shown.append((leader and leader.id, viewing.playback.is_in_slow_motion))
    assert shown[0] == (old_leader, False)
    assert shown.count((None, True)) * FRAME_S > 2
    assert viewing.playback.model is viewing.present


@pytest.mark.thorough
def test_resume_reports_a_result_that_it_skips():
    viewing = watch_submission(-14.0)
    viewing.playback.go_to_present()
    pause_for(viewing, 12)
    assert any("(done) was already committed" in read_banner(viewing) for _ in viewing.frames(15, 0.25))


def test_catching_up_ends_with_a_report_if_it_takes_too_long(monkeypatch):
    monkeypatch.setattr(playback_module, "MAX_CATCH_UP_S", 0.1)
    viewing = watch_leader_kill(0.5)
    pause_for(viewing, 5)
    viewing.wait(0.2)
    assert viewing.playback.model is viewing.present
    assert "had already been elected" in read_banner(viewing)
