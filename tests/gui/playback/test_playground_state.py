"""Tests of the model, the narration and the controls of a playground window, without a display."""

from contextlib import closing

from glassraft.gui.controllers.playground import PlaygroundControls
from glassraft.gui.narration import explanation_popup_text
from glassraft.gui.playback.playground_state import PlaygroundDisplayState
from glassraft.playground.playground import Playground


def test_kill_is_dated_to_crash_command_not_last_event() -> None:
    with closing(Playground.with_node_count(5)) as playground:
        state = PlaygroundDisplayState(playground)
        for line in ("timeout n1", "flow", "crash n1", "crash n2", "crash n3"):
            playground.run_without_delivering_messages(line)
            state.refresh()
        sentences = [(each.node, each.text) for each in state.model.sentences][-4:]
        assert sentences[0][1].startswith("commits entry 1,")
        assert sentences[1:] == [(id, "was killed; its log stays on disk") for id in (1, 2, 3)]
        state.start_animated_replay(since=0.0)
        state.playback.seek(state.model.now)
        assert [state.playback.model.node_availability(id) for id in (1, 3, 4)] == ["killed", "killed", "running"]


def test_sentences_of_earlier_steps_do_not_change() -> None:
    with closing(Playground.with_node_count(3)) as playground:
        state = PlaygroundDisplayState(playground)
        sentences: list[str] = []
        for line in ("timeout n1", "flow", "propose n1 a", "flow", "propose n1 b", "flow"):
            playground.run_without_delivering_messages(line)
            state.refresh()
            now = [each.text for each in state.model.sentences]
            assert now[: len(sentences)] == sentences
            sentences = now
        assert [text.partition(",")[0] for text in sentences if "commits" in text] == [
            f"commits entry {entry}" for entry in (1, 2, 3)
        ]


def test_sample_job_gets_unused_name() -> None:
    lines = ["cluster 3 leader=n1", "propose n1 a b", "submit c1 n1 d  # and not c"]
    with closing(Playground(lines)) as playground:
        controls = PlaygroundControls(playground, lambda: PlaygroundDisplayState(playground).model)
        assert [controls.submit_sample_jobs() for _ in "ce"] == [
            "job c was submitted to n1",
            "job e was submitted to n1",
        ]


def test_explanation_lists_possible_winners_once_all_nodes_restart() -> None:
    with closing(Playground(["cluster 3", "crash n1 n2"])) as playground:
        cluster_state = explanation_popup_text.build_cluster_state(PlaygroundDisplayState(playground).model)
        assert explanation_popup_text.explain_node_role(cluster_state, 3, lambda card: None).note == (
            "No node could win an election now. With all nodes running and connected, n1, n2 and n3 could."
        )
