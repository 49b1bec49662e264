"""The landing page's cluster runs the jobs of its Submit button, and a click kills or restarts a node."""

import gc
import random
import weakref
from collections.abc import Callable, Iterator
from contextlib import contextmanager

import pytest

from glassraft.gui.drawing.shapes import Text
from glassraft.gui.drawing.theme import LIGHT_THEME
from glassraft.gui.statements.skip_statements import EventsSkipped
from glassraft.site.app import landing_window
from glassraft.site.app.landing_cluster import MAX_PENDING_SUBMISSIONS, MAX_STEP_S, SelfRunningCluster
from glassraft.site.app.landing_window import LandingWindow
from glassraft.site.app.landing_world import JOB_DURATION_S
from glassraft.site.first_picture import SIZES_BY_NAME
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
            self.window.model.advance_to_wall_time(self.window.cluster.now, budget_s=60)
        self.window.playback.go_to_present()
        self.window._follow_present(0.0)

    def run_until(self, condition: Callable[[], object]) -> None:
        while not condition():
            assert self.window.cluster.age_s < 100
            self.run_for(MAX_STEP_S)

    def read(self) -> str:
        """Draw a frame, and return what a screen reader finds."""
        self.visitor.wait_for_frame()  # This one may have begun earlier.
        self.window.panels.request_redraw()
        self.visitor.wait_for_frame()
        return "\n".join(self.visitor.page.last("picture_text")["lines"])

    @property
    def job_states(self) -> list[str]:
        return [job.state for job in self.window.model.metrics.jobs.values()]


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
        assert f"Click n{first} to restart it" in landing.read()
        committed = model.commit_index
        landing.visitor.click_node(first)
        landing.visitor.press("s")
        landing.run_for(12)
        assert model.is_node_running(first)
        assert model.node(first).commit_index > committed


def test_cluster_recovers_after_all_nodes_were_killed_with_the_keyboard():
    with open_landing() as landing:
        landing.visitor.press(*"12345")
        landing.run_for(20)
        assert "Click a grey node to restart it" in landing.read()
        landing.visitor.press(*"12345")
        landing.run_for(10)
        assert landing.window.model.leader is not None


def test_no_hint_offers_a_menu():
    with visit("") as visitor:
        shapes = visitor.window.panels.display_lists["cluster"].shapes
        assert not any("right-click" in each.text for each in shapes if isinstance(each, Text))


@pytest.mark.parametrize("width", [288, 358])
def test_first_sentence_is_complete_on_a_phone(width):
    with open_landing() as landing:
        landing.visitor.page.send("resize", width=width, height=976)
        sentences = landing.read().splitlines()[:3]
        texts = [each for each in landing.window.panels.display_lists["tabs"].shapes if isinstance(each, Text)]
        assert " ".join(each.text for each in texts if each.text) == " ".join(sentences)
        assert all(each.x + landing.window.surface.measure_text_width(each.text, each.font) < width for each in texts)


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
        assert landing.window.model.now == pytest.approx(landing.now - 86_400, abs=1)
        assert landing.window.model.leader is not None


def test_paused_picture_stands_still_until_it_is_resumed_or_clicked():
    with open_landing() as landing:
        window, visitor = landing.window, landing.visitor
        for resume in (lambda: visitor.press(" "), lambda: visitor.press("s"), lambda: visitor.click_node(2)):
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
            assert window.cluster.age_s == pytest.approx(age_s + 2)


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


@pytest.mark.lengthy
def test_random_clicks_break_no_invariant_and_the_picture_follows_them():
    choose = random.Random(1).choice
    with open_landing() as landing:
        window = landing.window
        for _ in range(100):
            window.toggle_node(choose(window.cluster.node_ids))
            if choose((True, False, False)):
                window.submit_job()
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


def test_submitted_job_gets_a_response_and_runs_until_it_succeeds():
    with open_landing() as landing:
        assert "Submit a job" in landing.read()
        landing.visitor.press("s")
        landing.run_for(1)
        assert "Step 4, pending" in landing.read()
        assert "1 of 5 copies" in landing.visitor.page.last("picture_notice")["text"]
        landing.run_until(lambda: landing.job_states == ["running"])
        assert "Step 4, done" in landing.read()
        landing.run_for(JOB_DURATION_S + 1)
        assert "job 2: succeeded" in landing.read()


@pytest.mark.sampled(2)
@pytest.mark.parametrize(("copies", "survives"), [(1, False), (3, True)])
def test_kill_acts_on_the_copies_that_are_shown_and_the_job_runs_once(copies, survives):
    with open_landing() as landing:
        model = landing.window.model
        leader = model.leader
        index = leader.last_index + 1
        landing.visitor.press("s")
        landing.run_until(lambda: sum(model.node(id).last_index >= index for id in model.node_ids) == copies)
        landing.visitor.click_node(leader.id)
        landing.run_until(lambda: "succeeded" in landing.job_states)
        assert (model.leader.term_at(index) == leader.term) == survives
        assert landing.job_states == ["succeeded"]


@pytest.mark.thorough
def test_limited_number_of_submissions_wait_for_a_leader():
    with open_landing() as landing:
        landing.visitor.press(*"12345", *"s" * (MAX_PENDING_SUBMISSIONS + 1))
        assert landing.window.view.notice == "cannot submit a job: 10 earlier ones are not committed yet"
        landing.run_for(10)
        landing.visitor.press(*"12345")
        landing.run_until(lambda: landing.job_states == ["succeeded"] * MAX_PENDING_SUBMISSIONS)
        landing.visitor.press("s")
        landing.run_until(lambda: "running" in landing.job_states)


@pytest.mark.thorough
def test_refused_submission_is_not_blamed_on_a_healthy_leader():
    with open_landing() as landing:
        landing.visitor.press(*"s" * (MAX_PENDING_SUBMISSIONS + 4))
        assert "No leader" not in landing.read()
        landing.run_until(lambda: len(landing.job_states) == MAX_PENDING_SUBMISSIONS)
        assert "No leader" not in landing.read()


def test_action_ends_the_banner_about_an_earlier_action():
    with open_landing() as landing:
        view = landing.window.view
        view.update_skip_banner(EventsSkipped(0.0, 1.0, new_leader=1, entry=None), now=float("inf"))
        landing.visitor.press("s")
        landing.run_for(1)
        assert "The picture was behind" not in landing.read()
        assert view.skipped_events is None


def test_worker_is_drawn_from_the_start_and_leaves_the_legend_its_place():
    with open_landing() as landing:
        width, height = SIZES_BY_NAME["first-picture"]
        landing.visitor.page.send("resize", width=width, height=height)
        landing.read()
        shapes = landing.window.panels.display_lists["cluster"].shapes
        assert {"worker w1", "RequestVote"} <= {each.text for each in shapes if isinstance(each, Text)}


@pytest.mark.parametrize("is_click", [True, False], ids=["double click", "held key"])
def test_repeated_input_does_not_undo_a_restart(is_click):
    with open_landing() as landing:
        landing.visitor.click_node(1)
        landing.visitor.click_node(1)
        if is_click:
            landing.visitor.click_node(1, "double_press")
        else:
            landing.visitor.page.send("key", key="1", is_repeat=True)
        assert landing.window.cluster.is_node_running(1)
