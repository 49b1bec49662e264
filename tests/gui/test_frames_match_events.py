"""In every frame, each panel draws the role, term, liveness and log that the events up to that moment give a node.

No frame shows the effect of a message that is still drawn in flight, and no lost message arrives.
"""

from collections.abc import Iterator
from contextlib import closing, suppress
from pathlib import Path
from random import Random

import pytest

from glassraft.gui.drawing.theme import LIGHT_THEME
from glassraft.gui.narration.summary import describe_cluster
from glassraft.gui.pages.broken_rule_comparison import BrokenRuleComparisonPage
from glassraft.gui.surface import KeyPressed, WindowRequest
from glassraft.gui.windows.lesson import SimulatedLessonWindow
from glassraft.gui.windows.page_window import PageWindow
from glassraft.gui.windows.simulated import SimulatedWindows
from glassraft.learning.broken_rule_comparison import BrokenRuleComparison
from glassraft.learning.broken_rule_lessons import read_broken_rule_lessons
from glassraft.learning.course import read_course, read_quiz
from glassraft.learning.lesson import parse_lesson_part
from glassraft.learning.playground_runner import PlaygroundLessonRunner
from glassraft.learning.progress import LearnerProgress
from glassraft.simulation.scenario import Scenario, ScenarioError
from tests.gui import drawn_state
from tests.gui.drawn_messages import MessageChecker
from tests.gui.drawn_state import fold_events, shapes_by_key
from tests.gui.simulated_viewing import FAULTY_NETWORK_RECORDING, JOB_RECORDING, watch_submission
from tests.support.sampling import mostly_lengthy

ROOT = Path(__file__).parents[2]
LESSONS = {each.number: each.parts for chapter in read_course(ROOT / "lessons") for each in chapter.lessons}
LESSONS["quiz"] = read_quiz(ROOT / "lessons")
RULES = {rule.name: rule for rule in read_broken_rule_lessons(ROOT / "lessons")}

FRAMES_PER_ANIMATION = 4


@pytest.fixture
def surface(screen, monkeypatch):
    drawn_state.record_process_states(monkeypatch)
    surface = screen.create_surface()
    yield surface
    surface.close()


def check_next_frame(window, events=None) -> None:
    """Let the window paint one frame, and compare all that is then on the screen with the events."""
    frame = window.frame_count
    window.surface.run_until(lambda: window.frame_count > frame)
    nodes = fold_events(events or list(map(vars, window.playground.events)), window.playback.model.now)
    panels = {name: shapes_by_key(panel.display_list.shapes) for name, panel in window.surface.panels.items()}
    drawn_state.check_cluster_panel(panels["cluster"], nodes)
    MessageChecker(events or list(map(vars, window.playground.events))).check_frame(
        panels["cluster"], window.playback.model
    )
    drawn_state.check_header(panels["header"], nodes, panels["cluster"])
    drawn_state.check_text_alternative(describe_cluster(window.playback.model), nodes, panels["cluster"])
    if "logs" in panels:
        drawn_state.check_log_panel(panels["logs"], nodes, panels["cluster"])


def sample_animation(playback) -> Iterator[None]:
    """Move through a step's animation in equal jumps, and yield after each. The last one stops just before the end."""
    duration_s = (playback.present.now - playback.model.now) / playback.speed
    for _ in range(FRAMES_PER_ANIMATION):
        if playback.is_playing:
            playback.advance_playback_time(0.999 * duration_s / FRAMES_PER_ANIMATION)
            yield


def open_lesson(parts, surface) -> SimulatedLessonWindow:
    window = SimulatedLessonWindow(PlaygroundLessonRunner(parts), surface=surface)
    window.on_close(window.guide.close)
    window.view.shows_details = True
    window.start()
    return window


def press(window, key: str) -> None:
    window.surface.send(KeyPressed(key))
    check_next_frame(window)


@pytest.mark.parametrize("number", mostly_lengthy(LESSONS, 16))
def test_lesson(number, surface):
    window = open_lesson(LESSONS[number], surface)
    while not window.guide.is_finished:
        press(window, " ")
        for _ in sample_animation(window.playback):
            check_next_frame(window)
        if window.playback.is_playing:
            press(window, " ")


@pytest.mark.parametrize("name", mostly_lengthy(RULES, "vote-forgotten-at-a-crash"))
def test_broken_rule(name, surface):
    with closing(BrokenRuleComparison(RULES[name].part)) as comparison:
        page = BrokenRuleComparisonPage(RULES[name], comparison, navigator=None)
        window = PageWindow(page, surface=surface)

        def check_both_clusters() -> None:
            window.draw()
            shapes = surface.panels["body"].display_list.shapes
            for side, playground in enumerate((comparison.broken, comparison.intact)):
                nodes = fold_events(list(map(vars, playground.events)), page.displayed_models[side].now)
                cluster = shapes_by_key(shapes, f"cluster {side}")
                drawn_state.check_cluster_panel(cluster, nodes)
                drawn_state.check_log_panel(shapes_by_key(shapes, f"logs {side}"), nodes, cluster)

        while comparison.next_lesson_step is not None:
            page.step_forward()
            for _ in zip(*(sample_animation(side.playback) for side in page._sides), strict=False):
                check_both_clusters()
            if page.advance_animation(0):
                page.step_forward()  # Skip the rest of the longer animation.
            check_both_clusters()


def write_random_script(random: Random) -> list[str]:
    """Return a lesson whose steps each have several random commands, all of which are possible."""
    size = random.choice((3, 4, 5))
    script = ["# Lesson 1: Random", f"cluster {size} leader=n1"]
    with closing(Scenario()) as scenario:
        scenario.run(script[-1])
        for step in range(4):
            script.append(f"# Step {step}.")
            wanted = len(script) + 4
            while len(script) < wanted:
                node, other = (f"n{id}" for id in random.sample(range(1, size + 1), 2))
                line = random.choice(
                    [
                        *(f"{command} {node}" for command in ("crash", "unplug", "pause", "cut", "heartbeat")),
                        *(f"{command} {node}" for command in ("restart", "resume", "timeout") * 2),
                        *(f"crash {node} before send", f"cut {node} -> {other}", "heal", f"propose {node} j{step}"),
                    ]
                )
                with suppress(ScenarioError):
                    scenario.run(line)
                    script.append(line)
    return script


@pytest.mark.sampled(3)
@pytest.mark.parametrize("seed", mostly_lengthy(range(40), 0, 1, 2))
def test_random_run_with_skip_back_and_rewind(seed, surface):
    random = Random(seed)
    window = open_lesson([parse_lesson_part(write_random_script(random))], surface)
    for _ in range(10):
        if window.guide.is_finished:
            press(window, "Left")
        match random.choice(("run", "run", "run", "back", "rewind", "act")):
            case "run":
                press(window, " ")
                for _ in zip(range(random.randint(1, 4)), sample_animation(window.playback), strict=False):
                    check_next_frame(window)
                if window.playback.is_playing:
                    press(window, random.choice((" ", " ", "Left", ",")))
            case "back":
                press(window, "Left")
            case "rewind":
                press(window, random.choice(",,.[]"))
            case "act":
                window.select_node(random.choice(window.model.node_ids))
                press(window, random.choice("krpts"))


@pytest.mark.thorough
@pytest.mark.parametrize("file", ["16_the_paused_leader.txt", "06_an_old_entry_on_a_majority.txt"])
def test_played_scenario(file, surface, tmp_path):
    windows = SimulatedWindows(ROOT, LearnerProgress(tmp_path / "progress.json"))
    window = windows.create(WindowRequest("scenario", file=f"classic/{file}", part=1), surface, LIGHT_THEME)
    window.start()
    surface.run_until(lambda: window.playback.is_playing)
    events = list(map(vars, window._source.events()))
    after_setup = [event["ts"] for event in events[3 * len(window.model.node_ids) :]]
    for at in Random(0).sample(after_setup, 25):
        window.playback.seek(at)
        check_next_frame(window, events)


@pytest.mark.lengthy
@pytest.mark.parametrize("recording", [JOB_RECORDING, FAULTY_NETWORK_RECORDING], ids=lambda p: p.name)
def test_real_nodes_played_as_the_live_window_plays_them(recording):
    viewing = watch_submission(0.5, recording)
    checker, box = MessageChecker(viewing.events), viewing.panel_boxes()["cluster"]
    for _ in viewing.frames(viewing.events[-1]["ts"] - viewing.now, 0.05):
        shapes = shapes_by_key(viewing.draw("cluster", box, lambda text, font: 6.0 * len(text)).shapes)
        checker.check_frame(shapes, viewing.playback.model)
    assert sum(checker.sends[id].get("count", 0) > 0 for id in checker.drawn) >= 8, "entries are drawn in flight"
    lost = {id for id in checker.drawn - checker.receipts.keys() if checker.first_carriers.get(id)}
    assert lost
    assert lost <= checker.marked
    assert not checker.marked & checker.receipts.keys()


@pytest.mark.thorough
def test_dropped_messages_of_a_crashed_leader_stop_with_a_mark(surface):
    script = ["# Lesson 1: Loss", "cluster 3 leader=n1", "hold n1 -> *", "# One.", "propose n1 z", "# = Held."]
    window = open_lesson(
        [parse_lesson_part([*script, "# Two.", "crash n1", "drop", "timeout n2", "# = Lost."])], surface
    )
    window.guide.skip_to_step(window.guide.step_count - 1)
    window.surface.send(KeyPressed(" "))
    checker = MessageChecker(list(map(vars, window.playground.events)))
    carriers = {
        id for id, send in checker.sends.items() if send["node"] == 1 and send.get("first") == 2 and send["count"]
    }
    while window.playback.is_playing:
        checker.check_frame(drawn(window, "cluster"), window.playback.model)
    assert len(carriers) == 2
    assert carriers <= checker.marked
    assert any(f"m {id} ring" in drawn(window, "cluster") for id in carriers), "the mark stays after the animation"


def drawn(window, panel: str):
    frame = window.frame_count
    window.surface.run_until(lambda: window.frame_count > frame)
    return shapes_by_key(window.surface.panels[panel].display_list.shapes)


def test_timers_that_the_next_step_fires_are_about_to_expire(surface):
    window = open_lesson(LESSONS[2], surface)
    shapes = drawn(window, "cluster")
    assert [shapes[f"n{id} timer"].fraction <= 0.1 for id in (1, 2, 3, 4)] == [True, True, False, False]


def test_timer_runs_down_while_the_script_waits(surface):
    script = ["# Lesson 1: Timers", "cluster 3 leader=n1", "cut n3", "# Time passes.", "wait 0.5", "heartbeat n1"]
    window = open_lesson([parse_lesson_part([*script, "# = Only n2 has reset its timer."])], surface)
    window.guide.skip_to_step(window.guide.step_count - 1)
    before = drawn(window, "cluster")["n3 timer"].fraction
    press(window, " ")
    press(window, " ")
    after = drawn(window, "cluster")
    assert after["n3 timer"].fraction == pytest.approx(before - 0.5 / 1.2, abs=0.01)
    assert after["n2 timer"].fraction >= 0.5


@pytest.mark.thorough
def test_text_card_and_history_do_not_run_ahead_of_the_animation(surface):
    script = ["# Lesson 1: Order", "cluster 3", "# First.", "timeout n1", "propose n1 a", "# Second.", "crash n1"]
    window = open_lesson([parse_lesson_part(script)], surface)
    window.guide.skip_to_step(window.guide.step_count - 2)
    press(window, " ")
    assert "First." in surface.texts("tabs")
    assert "client client" not in drawn(window, "cluster")
    assert "n1 elected" not in surface.texts("time")
    surface.run_until(lambda: "client client" in drawn(window, "cluster"))
    assert window.playback.model.leader.id == 1
    assert "n1 elected" in surface.texts("time")
    surface.run_until(lambda: "Second." in surface.texts("tabs"))
    assert not window.playback.is_playing


def test_damaged_entry_is_marked_before_its_node_notices(surface):
    window = open_lesson(LESSONS[85], surface)
    while not window.model.damaged_entries:
        assert "row 2 1 damage" not in drawn(window, "logs")
        press(window, " ")
    press(window, " ")
    assert [key for key in drawn(window, "logs") if key.endswith("damage")] == ["row 2 1 damage"]
    assert "n2 damage" not in drawn(window, "cluster")


@pytest.mark.thorough
def test_real_node_reads_starting_between_its_restart_and_its_first_event(live_window, fake_controls):
    driver, source = live_window
    fake_controls.rejections.clear()
    source.kill(2)
    driver.wait_until(lambda: drawn(driver.window, "cluster")["n2 term"].text == "killed")
    driver.window.toggle_details()
    assert drawn(driver.window, "cluster")["n2 caption"].text == "click to restart"
    driver.press("2", "r")
    assert drawn(driver.window, "cluster")["n2 term"].text == "starting"
    assert "n2 caption" not in drawn(driver.window, "cluster")
    source.revive(2)
    driver.wait_until(lambda: drawn(driver.window, "cluster")["n2 term"].text.startswith("term"))
    source.kill(2)
    driver.wait_until(lambda: not driver.window.playback.model.is_node_running(2))
    assert drawn(driver.window, "cluster")["n2 term"].text == "killed"
