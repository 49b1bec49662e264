"""Tests that the windows of a student's Raft say which code they run, and what it did with a job."""

from contextlib import closing

import pytest

from glassraft.errors import GlassraftError
from glassraft.gui.scenario_files import read_scenario, record_scenario
from glassraft.gui.windows import frame_loop
from glassraft.gui.windows.main import MainWindow
from glassraft.gui.windows.playground import PlaygroundWindow
from glassraft.lab.cli import main
from glassraft.lab.student_playground import create_playground
from glassraft.playground.playground import Playground
from tests.gui.drivers import PlaygroundDriver, WindowDriver, panel_texts
from tests.lab.variants import REFERENCE, load_variant


def cluster_shows(driver, text):
    return text in " ".join(panel_texts(driver, "cluster"))


@pytest.mark.parametrize(
    "command", [["playground"], pytest.param(["replay", "elections/vote-once"], marks=pytest.mark.thorough)]
)
def test_window_warns_for_as_long_as_the_file_differs_from_its_code(screen, monkeypatch, tmp_path, command):
    file, warning, windows = tmp_path / "my_raft.py", "my_raft.py has changed, but this is its old code.", []
    file.write_text(REFERENCE, "utf-8")

    def edit_and_revert(window):
        windows.append(window)
        with closing(window):
            driver = WindowDriver(window, screen)
            assert not cluster_shows(driver, warning)
            file.write_text(REFERENCE + "LIMIT = 1\n", "utf-8")
            driver.wait_until(lambda: cluster_shows(driver, warning))
            file.write_text(REFERENCE, "utf-8")
            driver.wait_until(lambda: not cluster_shows(driver, warning))

    monkeypatch.setattr(frame_loop, "create_desktop_surface", lambda launchers: screen.create_surface())
    monkeypatch.setattr(MainWindow, "run", edit_and_revert)
    assert not main([command[0], str(file), *command[1:]])
    assert len(windows) == 1


def test_enter_repeats_the_moves_on_the_edited_file_if_it_starts(screen, monkeypatch, tmp_path, capsys):
    file, windows = tmp_path / "my_raft.py", []
    file.write_text(REFERENCE.replace("self.votes.add(peer)", "pass"), "utf-8")

    def edit_and_restart(window):
        windows.append(window)
        with closing(window):
            driver = PlaygroundDriver(window, screen)

            def restart(source):
                file.write_text(source, "utf-8")
                driver.press("Return")
                driver.wait_for_frames(2)

            driver.fire_timer(1)
            driver.perform_step(lambda: driver.press("f"))
            restart("class Raft(:")
            assert "my_raft.py, line 1: SyntaxError" in capsys.readouterr().out
            assert (cluster_shows(driver, "cannot start"), window.model.node(1).role) == (True, "candidate")
            driver.wait_until(lambda: cluster_shows(driver, "old code"))
            restart(REFERENCE)
            assert window.model.leader.id == 1
            driver.wait_until(lambda: not cluster_shows(driver, "old code"))
            driver.perform_step(lambda: window.run_commands("heartbeat n1"))
            restart(REFERENCE.replace("self.votes.add(peer)", "pass"))
            assert cluster_shows(driver, "skipped 1 move")

    monkeypatch.setattr(frame_loop, "create_desktop_surface", lambda launchers: screen.create_surface())
    monkeypatch.setattr(MainWindow, "run", edit_and_restart)
    assert not main(["playground", str(file)])
    assert len(windows) == 1


@pytest.mark.parametrize("key", ["s", "j"])
def test_job_that_on_command_does_not_append_is_reported_as_rejected(screen, key):
    submission = load_variant(("self.log.append(Entry(self.current_term, command))", "return"))
    with (
        closing(create_playground(submission, "cluster 3\ntimeout n1")) as playground,
        closing(PlaygroundWindow(playground, surface=screen.create_surface())) as window,
    ):
        driver = PlaygroundDriver(window, screen)
        driver.press(key)
        driver.wait_until(lambda: cluster_shows(driver, "n1 rejects job a, on_command appends nothing"))
        assert not cluster_shows(driver, "submitted")
        assert not any("majority" in line for line in playground.current.transcript)


def test_saved_script_runs_only_on_a_raft_from_the_lab(tmp_path):
    file = tmp_path / "steps.txt"
    with closing(create_playground(load_variant(), "cluster 3\ntimeout n1")) as playground:
        playground.save(file)
    saved, (_, script) = file.read_text("utf-8"), read_scenario(file, 1)
    with pytest.raises(GlassraftError, match=r"lab playground my_raft\.py --script"):
        Playground.from_script(script)
    with pytest.raises(GlassraftError, match="delete its first line"):
        record_scenario(script, tmp_path)
    Playground.from_script(saved.partition("\n")[2]).close()
    with closing(create_playground(load_variant(), saved)) as playground:
        playground.save(file)
    assert file.read_text("utf-8") == saved
