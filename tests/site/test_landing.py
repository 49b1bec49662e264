"""The landing page's cluster runs by itself, and a click kills or restarts a node."""

import gc
import random
import weakref
from collections.abc import Iterator
from contextlib import contextmanager

import pytest

from glassraft.gui.drawing.theme import LIGHT_THEME
from glassraft.site.app import landing_window
from glassraft.site.app.landing_cluster import MAX_STEP_S, SelfRunningCluster
from glassraft.site.app.landing_window import LandingWindow
from tests.site.visitor import Visitor, visit


class Landing:
    """The landing window with a clock that only the test advances."""

    def __init__(self, visitor: Visitor) -> None:
        self.visitor, self.now = visitor, 1e9
        self.window = LandingWindow(visitor.app.surface, LIGHT_THEME, lambda: self.now)
        visitor.app.router.show(self.window)

    def run_for(self, seconds: float) -> None:
        for _ in range(round(seconds / MAX_STEP_S)):
            self.now += MAX_STEP_S
            self.window._update_model_and_view()
            self.window.model.advance_to_wall_time(self.now, budget_s=60)
        self.window.playback.go_to_present()
        self.window._follow_present(0.0)


@contextmanager
def open_landing() -> Iterator[Landing]:
    with visit() as visitor:
        landing = Landing(visitor)
        landing.run_for(1)
        yield landing


def test_first_frame_has_a_leader_like_the_picture_that_it_replaces():
    with visit("") as visitor:
        assert visitor.window.frame_count == 1
        assert visitor.window.playback.model.leader is not None


@pytest.mark.thorough
def test_click_kills_the_leader_and_another_click_restarts_it():
    with open_landing() as landing:
        model = landing.window.model
        first = model.leader.id
        landing.visitor.click_node(first)
        landing.run_for(10)
        assert (model.node_availability(first), model.leader.id != first) == ("killed", True)
        assert f"click n{first} to restart it" in landing.window.view.notice
        committed = model.commit_index
        landing.visitor.click_node(first)
        landing.run_for(30)  # Until the client has submitted another job.
        assert model.is_node_running(first)
        assert model.node(first).commit_index > committed


def test_cluster_recovers_after_all_nodes_were_killed_with_the_keyboard():
    with open_landing() as landing:
        landing.visitor.press(*"12345")
        landing.run_for(20)
        assert "no majority" in landing.window.view.notice
        landing.visitor.press(*"12345")
        landing.run_for(10)
        assert landing.window.model.leader is not None


def test_double_click_leaves_the_node_running():
    with open_landing() as landing:
        landing.visitor.press("2", "2")
        landing.run_for(2)
        assert landing.window.model.is_node_running(2)


def test_cluster_does_not_catch_up_after_the_tab_was_hidden():
    with open_landing() as landing:
        age_s = landing.window.cluster.age_s
        landing.now += 86_400
        landing.run_for(2)
        assert landing.window.cluster.age_s == pytest.approx(age_s + 2)
        assert landing.window.model.now == pytest.approx(landing.now, abs=1)
        assert landing.window.model.leader is not None


def test_paused_picture_stands_still_until_it_is_resumed_or_clicked():
    with open_landing() as landing:
        window, visitor = landing.window, landing.visitor
        for resume in (lambda: visitor.press(" "), lambda: visitor.click_node(2)):
            visitor.press(" ")
            visitor.wait_for_frame()
            age_s, paints = window.cluster.age_s, len(visitor.page.received("paint"))
            landing.now += 5
            visitor.wait_for_frame()
            assert visitor.page.last("landing")["is_paused"]
            assert (window.cluster.age_s, len(visitor.page.received("paint"))) == (age_s, paints)
            resume()
            landing.run_for(2)
            assert not visitor.page.last("landing")["is_paused"]
            assert age_s + 2 <= window.cluster.age_s + 1e-6 < age_s + 3


def test_old_cluster_and_its_history_are_released(monkeypatch):
    monkeypatch.setattr(landing_window, "CLUSTER_LIFETIME_S", 8)
    with open_landing() as landing:
        old = [weakref.ref(each) for each in (landing.window.cluster, landing.window.model)]
        landing.run_for(6)
        landing.visitor.page.run_frames(lambda: landing.window.frame_count > 1)
        gc.collect()
        assert [each() for each in old] == [None, None]
        assert isinstance(landing.window.cluster, SelfRunningCluster)
        assert landing.window.model.leader is not None


@pytest.mark.thorough
def test_random_clicks_break_no_invariant_and_the_picture_follows_them():
    choose = random.Random(1).choice
    with open_landing() as landing:
        window = landing.window
        for _ in range(100):
            window.toggle_node(choose(window.cluster.node_ids))
            landing.run_for(choose((0, 0.5, 1, 5)))
        landing.run_for(2)
        assert window.model.violations == []
        for id in window.cluster.node_ids:
            assert window.model.is_node_running(id) == window.cluster.is_node_running(id)


def test_restarted_leader_is_never_shown_with_its_old_role():
    with open_landing() as landing:
        model = landing.window.model
        first = model.leader.id
        landing.window.toggle_node(first)
        landing.run_for(1)
        landing.window.toggle_node(first)
        for _ in range(20):
            landing.now += 0.02
            landing.window._update_model_and_view()
            assert model.leader is None or model.leader.id != first
        assert model.is_node_running(first)


def test_request_in_slow_motion_gets_its_response():
    with open_landing() as landing:
        window = landing.window
        while window.playback.client_call is None or not window.playback.client_call.outcome:
            assert window.cluster.age_s < 60
            landing.now += MAX_STEP_S
            window._update_model_and_view()
            window.model.advance_to_wall_time(landing.now, budget_s=60)
            window._follow_present(MAX_STEP_S)
        assert window.playback.client_call.outcome == "ok"
