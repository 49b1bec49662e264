"""Tests of the main window: its buttons, menus and keys, and how it shows running and recorded clusters."""

import socket
import statistics
import sys
import threading
import time
from dataclasses import dataclass
from itertools import pairwise
from pathlib import Path

import pytest

import visualizer
from glassraft.errors import GlassraftError
from glassraft.explain import why_not_leader
from glassraft.gui.event_sources.base import RecordedEventSource
from glassraft.gui.event_sources.live_cluster import LiveClusterEventSource
from glassraft.gui.surface import Scrolled
from glassraft.simulation.scenario import Scenario
from tests.gui.conftest import FakeControls, OpenWindow
from tests.gui.drivers import WindowDriver, panel_texts
from tests.gui.event_files import write_logs
from tests.gui.event_streams import MEMBERS, FakeClusterSource


def test_submit_button_submits_sample_jobs(
    live_window: tuple[WindowDriver, FakeClusterSource], fake_controls: FakeControls
) -> None:
    driver, _ = live_window
    driver.click("header", ("key", "s"))
    driver.wait_until(lambda: fake_controls.calls == [("submit", 0)])
    driver.wait_until(lambda: "6 sample jobs were submitted" in panel_texts(driver, "cluster"))


def test_j_submits_many_jobs(live_window: tuple[WindowDriver, FakeClusterSource], fake_controls: FakeControls) -> None:
    driver, _ = live_window
    driver.press("j")
    driver.wait_until(lambda: "sample jobs were submitted" in panel_texts(driver, "cluster"))
    assert fake_controls.calls == [("submit many", 0)]


def test_clicking_invariant_status_opens_overlay(live_window: tuple[WindowDriver, FakeClusterSource]) -> None:
    driver, _ = live_window
    driver.wait_until(
        lambda: ("invariants",) in {area.target for area in driver.window.panels.clickable_areas["header"]}
    )
    driver.click("header", ("invariants",))
    driver.wait_until(lambda: driver.window.panels.overlay is not None)
    driver.press("Escape")
    driver.wait_until(lambda: driver.window.panels.overlay is None)


def test_button_adds_node_and_x_key_removes_node(
    live_window: tuple[WindowDriver, FakeClusterSource], fake_controls: FakeControls
) -> None:
    driver, _ = live_window
    driver.click("header", ("key", "a"))
    driver.wait_until(lambda: fake_controls.calls == [("add", 0)])
    driver.wait_until(lambda: "n6 was started" in panel_texts(driver, "cluster"))
    driver.press("2", "x")
    driver.wait_until(lambda: fake_controls.calls[1:] == [("remove", 2)])


def test_read_only_window_has_no_submit_button(open_window: OpenWindow, fake_controls: FakeControls) -> None:
    fake_controls.rejections["submit"] = "this window did not start the nodes"
    driver = open_window(FakeClusterSource(), MEMBERS)
    driver.wait_for_frames(5)
    assert ("key", "s") not in {area.target for area in driver.window.panels.clickable_areas["header"]}


@pytest.mark.lengthy
def test_link_menu_injects_one_way_cut_delay_and_loss(
    live_window: tuple[WindowDriver, FakeClusterSource], fake_controls: FakeControls
) -> None:
    driver, source = live_window
    expected_calls = {3: ("cut one way", 1), 4: ("slow 80, lossy 0", 1), 7: ("slow 0, lossy 10", 1)}
    for position, call in expected_calls.items():
        fake_controls.calls.clear()
        driver.click("cluster", ("link", 1, 2))
        enabled = [label for label, is_enabled in driver.wait_for_menu().items() if is_enabled]
        driver.choose_menu_item(enabled[position - 1])
        driver.wait_until(lambda call=call: fake_controls.calls == [call])  # type: ignore[misc]
        assert fake_controls.links == [(2, 1) if position == 3 else (1, 2)]
        driver.wait_until(lambda: not driver.screen.menu_items())
    source.script.write(1, "links", cut=[], ways=[[1, 2, 80, 0], [2, 1, 80, 0]])
    driver.wait_until(lambda: "80 ms" in panel_texts(driver, "cluster"))
    driver.click("cluster", ("link", 1, 2))
    assert list(driver.wait_for_menu())[3] == "Delay messages by 300 ms", "80 ms is already in effect"
    driver.press("Escape")


def test_click_selects_tab_and_hover_describes_entry(live_window: tuple[WindowDriver, FakeClusterSource]) -> None:
    driver, source = live_window
    for tab in ("jobs", "node", "story"):
        driver.wait_for_frames(3)
        driver.click("tabs", ("tab", tab))
        driver.wait_until(lambda tab=tab: driver.window.view.tab == tab)  # type: ignore[misc]
    driver.wait_until(lambda: bool(driver.window.panels.clickable_areas["logs"]))
    driver.click("logs", ("cell", source.leader, 1, 0))
    driver.wait_until(lambda: driver.window.view.hovered == ("cell", source.leader, 1, 0))
    driver.wait_until(lambda: "index 1, term 1: no-op" in " ".join(panel_texts(driver, "logs")))


@dataclass(frozen=True)
class FakeAddress:
    """The address of a node, as `LiveClusterEventSource` expects it."""

    id: int
    host: str
    port: int


def test_unresponsive_nodes_do_not_block_window(open_window: OpenWindow) -> None:
    with socket.create_server(("127.0.0.1", 0)) as silent, socket.create_server(("127.0.0.1", 0)) as gone:
        nodes = [FakeAddress(1, *silent.getsockname()), FakeAddress(2, *gone.getsockname())]
        gone.close()
        source = LiveClusterEventSource(nodes)
        driver = open_window(source, [1, 2])
        gaps: list[float] = []

        def states_are_detected() -> bool:
            gaps.append(time.monotonic())
            return (
                driver.window.model.node_availability(1) == "paused"
                and driver.window.model.node_availability(2) == "down"
            )

        wanted = driver.window.frame_count + 30
        driver.wait_until(lambda: states_are_detected() and driver.window.frame_count >= wanted)
        # Blocking on a node would delay every frame, whereas a busy host delays only a few.
        assert statistics.median(after - before for before, after in pairwise(gaps)) < 0.25
        driver.window.close()


def test_autoplay_starts_playback_of_recorded_run(open_window: OpenWindow, tmp_path: Path) -> None:
    write_logs(tmp_path)
    source = RecordedEventSource(tmp_path)
    driver = open_window(source, list(source.ids), autoplay=True)
    playback = driver.window.playback
    driver.wait_until(lambda: playback.is_playing)
    start_time = playback.model.now
    driver.wait_until(lambda: playback.model.now > start_time + 0.1)
    assert playback.model.now < playback.present.now


def test_recorded_run_opens_at_its_end(open_window: OpenWindow, tmp_path: Path) -> None:
    write_logs(tmp_path)
    source = RecordedEventSource(tmp_path)
    driver = open_window(source, list(source.ids))
    driver.wait_for_frames(3)
    assert "recorded" in panel_texts(driver, "time")
    assert "the whole run" in panel_texts(driver, "time")
    assert "leader · commit 17" in panel_texts(driver, "cluster")
    assert any("becomes a candidate in term 4" in text for text in panel_texts(driver, "tabs"))


def test_pre_vote_in_flight_is_not_reported_as_lost(open_window: OpenWindow, tmp_path: Path) -> None:
    scenario = Scenario(record=tmp_path)
    for line in ("cluster 3 pre_vote=on", "hold * -> *", "timeout n2"):
        scenario.run(line)
    scenario.close()
    source = RecordedEventSource(tmp_path)
    driver = open_window(source, list(source.ids))
    playback = driver.window.playback
    playback.seek(playback.present.now)
    assert "n1 and n3: request in flight" in why_not_leader(driver.window.cluster_state, 2).conclusion


def test_recorded_run_with_invalid_line_is_labelled_incomplete(
    open_window: OpenWindow, tmp_path: Path, capsys: pytest.CaptureFixture[str]
) -> None:
    write_logs(tmp_path)
    with (tmp_path / "node-1.jsonl").open("a") as file:
        file.write("no event\n")
    source = RecordedEventSource(tmp_path)
    driver = open_window(source, list(source.ids), label="a run")
    driver.wait_until(lambda: "a run (incomplete)" in header_texts(driver))
    message = next(text for text in panel_texts(driver, "cluster") if text.startswith("not read: node-1.jsonl"))
    assert capsys.readouterr().err.startswith(message.rstrip("…"))


def test_play_option_lists_and_plays_scenarios(
    open_window: OpenWindow, monkeypatch: pytest.MonkeyPatch, capsys: pytest.CaptureFixture[str]
) -> None:
    """Run `visualizer.py --play FILE`, without waiting for the window to close."""
    titles = []

    def show(
        title: str,
        members: tuple[int, ...],
        controls: object,
        source: RecordedEventSource,
        label: str,
        autoplay: bool,
        theme: object,
        config: object,
    ) -> None:
        driver = open_window(source, list(members))
        driver.wait_until(lambda: driver.window._unloaded_events is None)
        driver.wait_for_frames(3)
        titles.append(title)
        assert autoplay
        assert "Leader Completeness violated" in header_texts(driver)

    monkeypatch.setattr(visualizer, "_show_main_window", show)
    monkeypatch.setattr("sys.argv", ["visualizer.py", "--play"])
    assert visualizer.main() == 0
    listed = capsys.readouterr().out.splitlines()
    line = next(line for line in listed if "an_old_entry_on_a_majority" in line and "--part 3" in line)
    file, *part = line.split()
    monkeypatch.setattr("sys.argv", ["visualizer.py", "--play", str(visualizer.ROOT / file), *part])
    assert visualizer.main() == 0
    assert titles[0].startswith("Glassraft: Lesson 9, Figure 8, §5.4.2")
    monkeypatch.setattr("sys.argv", [*sys.argv, "--part", "9"])
    assert visualizer.main() == 2
    assert "has no part 9" in capsys.readouterr().err


def test_directory_without_event_files_is_rejected(capsys: pytest.CaptureFixture[str], tmp_path: Path,
                                          monkeypatch: pytest.MonkeyPatch) -> None:  # fmt: skip
    monkeypatch.setattr("sys.argv", ["visualizer.py", "--logs", str(tmp_path)])
    assert visualizer.main() == 2
    assert "has no event files" in capsys.readouterr().err


def header_texts(driver: WindowDriver) -> list[str]:
    return panel_texts(driver, "header")


def test_directory_without_valid_events_is_rejected_with_reason(tmp_path: Path) -> None:
    (tmp_path / "node-1.jsonl").write_text("[]")
    with pytest.raises(GlassraftError, match=r"node-1\.jsonl: lines that are not events of n1: 1"):
        RecordedEventSource(tmp_path)


def test_invalid_event_line_is_reported_in_window_and_on_stderr(
    open_window: OpenWindow, tmp_path: Path, capsys: pytest.CaptureFixture[str]
) -> None:
    write_logs(tmp_path)
    with (tmp_path / "node-1.jsonl").open("ab") as file:
        file.write(b"what is this?\n")
    source = RecordedEventSource(tmp_path)
    driver = open_window(source, list(source.ids))
    driver.wait_until(lambda: any("not read: node-1.jsonl" in text for text in panel_texts(driver, "cluster")))
    assert "not read: node-1.jsonl: lines that are not events of n1: 1" in capsys.readouterr().err


@pytest.mark.lengthy
def test_clicking_job_explains_why_it_waits(
    live_window: tuple[WindowDriver, FakeClusterSource], fake_controls: FakeControls
) -> None:
    """For the present, a background thread queries the leader. For the past, the state comes from the events."""
    driver, _ = live_window
    panels = driver.window.panels

    def click_job() -> str:
        driver.wait_until(lambda: any(area.target[0] == "job" for area in panels.clickable_areas["tabs"]))
        job = next(area.target for area in panels.clickable_areas["tabs"] if area.target[0] == "job")
        driver.click("tabs", job)
        driver.wait_until(lambda: panels.card is not None)
        assert panels.card is not None
        return panels.card.answer.conclusion

    driver.click("tabs", ("tab", "jobs"))
    assert click_job() == "It is next."
    assert fake_controls.calls == [("why", 0)]
    assert threading.main_thread().name not in fake_controls.threads
    driver.press(" ")
    driver.wait_until(lambda: not driver.window.playback.is_showing_present)
    panels.close_overlay()
    assert click_job().startswith("It is ready: a worker can claim it. Only a running cluster can give")
    assert fake_controls.calls == [("why", 0)]


def test_touchpad_movements_add_up_to_notches(
    live_window: tuple[WindowDriver, FakeClusterSource], monkeypatch: pytest.MonkeyPatch
) -> None:
    window, notches = live_window[0].window, []
    monkeypatch.setattr(window, "_on_mouse_wheel", lambda panel, notches_up: notches.append(notches_up))
    for notches_up in (0.5, 0, 0.75, -0.5, -0.5, -2):
        window.surface.send(Scrolled("tabs", notches_up))
    assert notches == [1, -1, -2]
