"""Tests of the model, the narration and the controls of a playground window, without a display."""

from contextlib import closing

from glassraft.gui.controllers.playground import PlaygroundControls
from glassraft.gui.narration import explanations
from glassraft.gui.state.playground_state import PlaygroundState
from glassraft.playground.playground import Playground


def test_a_node_of_a_playground_is_killed_when_that_is_done_and_not_when_it_was_last_heard() -> None:
    with closing(Playground.with_nodes(5)) as playground:
        watching = PlaygroundState(playground)
        for line in ("timeout n1", "flow", "crash n1", "crash n2", "crash n3"):
            playground.run_holding_messages(line)
            watching.refresh()
        told = [(each.node, each.text) for each in watching.model.sentences][-4:]
        assert told[0][1].endswith("so 1 is committed")
        assert told[1:] == [(id, "was killed; its log stays on disk") for id in (1, 2, 3)]
        watching.replay(since=0.0)
        watching.playback.seek(watching.model.now)
        assert [watching.playback.model.node_state(id) for id in (1, 3, 4)] == ["killed", "killed", "running"]


def test_what_was_told_of_a_step_stays_as_it_is() -> None:
    with closing(Playground.with_nodes(3)) as playground:
        watching = PlaygroundState(playground)
        told: list[str] = []
        for line in ("timeout n1", "flow", "propose n1 a", "flow", "propose n1 b", "flow"):
            playground.run_holding_messages(line)
            watching.refresh()
            now = [each.text for each in watching.model.sentences]
            assert now[: len(told)] == told
            told = now
        assert [text.partition(", so ")[2] for text in told if "committed" in text] == [
            f"{entry} is committed" for entry in (1, 2, 3)
        ]


def test_a_job_is_submitted_under_a_name_of_its_own() -> None:
    lines = ["cluster 3 leader=n1", "propose n1 a b", "submit c1 n1 d  # and not c"]
    with closing(Playground(lines)) as playground:
        controls = PlaygroundControls(playground, lambda: PlaygroundState(playground).model)
        assert [controls.submit_sample_jobs() for _ in "ce"] == [
            "job c was submitted to n1",
            "job e was submitted to n1",
        ]


def test_who_could_win_once_all_are_back_is_more_than_nobody() -> None:
    with closing(Playground(["cluster 3", "crash n1 n2"])) as playground:
        moment = explanations.build_cluster_state(PlaygroundState(playground).model)
        assert explanations.explain_node(moment, 3, lambda card: None).note == (
            "Who could win an election now? Nobody. Once all are back: n1, n2 and n3."
        )
