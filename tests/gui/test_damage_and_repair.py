"""Tests of damage and repair in scenarios, in the playground and in the window's panels."""

from collections.abc import Iterator

import pytest

from glassraft.events import decode_event
from glassraft.gui.controllers.playground import PlaygroundControls
from glassraft.gui.drawing.shapes import Text
from glassraft.gui.drawing.theme import LIGHT_THEME
from glassraft.gui.model.cluster_model import ClusterModel
from glassraft.gui.narration.explanation_popup_text import build_cluster_state
from glassraft.gui.narration.summary import compute_quorum_status, describe_missing_voters
from glassraft.gui.playback.playground_state import PlaygroundDisplayState
from glassraft.gui.scene import RenderContext
from glassraft.gui.scene.cluster_diagram import cluster_panel
from glassraft.gui.scene.cluster_diagram.undelivered_messages import choose_timer_command
from glassraft.gui.scene.side_tabs import node_details
from glassraft.gui.view_state import ViewState
from glassraft.playground.cluster_state_import import cluster_state_to_script
from glassraft.playground.playground import Playground
from glassraft.simulation.scenario import ScenarioError
from tests.gui.event_streams import MEMBERS, EventScript

LOSE_VOTE = "damage n2 raft bit_flip vote\nscrub n2"


@pytest.fixture
def playground() -> Iterator[Playground]:
    playground = Playground(["cluster 3 leader=n1 compact=2 kept=1", *(f"propose n1 {job}" for job in "abc")])
    playground.run_step("heartbeat n1")
    yield playground
    playground.close()


def model_after(playground: Playground, lines: str) -> ClusterModel:
    playground.run_step(lines)
    return PlaygroundDisplayState(playground).model


def drawn_texts(panel, model: ClusterModel, height: float = 400) -> dict[str, Text]:
    context = RenderContext(model, ViewState(), LIGHT_THEME, lambda text, font: 7.0 * len(text), 600, height)
    return {shape.key: shape for shape in panel.draw(context).shapes if isinstance(shape, Text)}


def test_node_is_marked_and_keeps_its_place_until_it_has_rejoined(playground: Playground) -> None:
    captions, places = [], set()
    for lines in (LOSE_VOTE, "repair n2", "repair n2\nheartbeat n1"):
        model = model_after(playground, lines)
        texts = drawn_texts(cluster_panel, model)
        captions.append((texts["n2 caption"].text, "n2 damage sign" in texts))
        places.add((texts["n2 name"].x, texts["n2 name"].y, texts["n2 name"].colour))
    assert captions[:2] == [("damaged · awaits removal", True), ("removed for repair", True)]
    assert captions[2] == ("follower · leader n1", False)
    assert len(places) == 1
    assert not model.violations
    assert not [each.text for each in model.sentences if "killed" in each.text or "restarts" in each.text]
    assert {span.repair_stage for span in model.timelines[2].spans} >= {"waiting", "rejoining"}


def test_waiting_node_is_missing_from_the_quorum_and_says_why(playground: Playground) -> None:
    model = model_after(playground, f"{LOSE_VOTE}\ncrash n1\nrepair n2")
    quorum = compute_quorum_status(model)
    assert quorum.is_lost
    assert describe_missing_voters(model, quorum) == "n1 killed, n2 waiting for repair"
    texts = [shape.text for shape in drawn_texts(node_details, model).values()]
    assert {"the term and vote do not match their checksum", "no leader can be reached"} <= set(texts)
    assert choose_timer_command(model.node(2)) == "repair"


def test_waiting_node_still_waits_and_can_be_repaired_in_a_copy_of_the_cluster(playground: Playground) -> None:
    copy = Playground(cluster_state_to_script(build_cluster_state(model_after(playground, LOSE_VOTE))))
    assert PlaygroundDisplayState(copy).model.node_availability(2) == "waiting"
    model = model_after(copy, "repair n2\nflow\nrepair n2\nflow\nheartbeat n1\nflow")
    copy.close()
    assert model.node(2).repair is None
    assert not [line for step in copy.steps for line in step.transcript if line.startswith("BROKEN")]


def test_damaged_leader_loses_its_crown(playground: Playground) -> None:
    assert model_after(playground, LOSE_VOTE.replace("n2", "n1")).leader is None


def test_node_without_a_queue_counts_as_a_voter_until_the_snapshot_arrives(playground: Playground) -> None:
    model = model_after(playground, "damage n2 queue bit_flip\nscrub n2\ncrash n3")
    assert drawn_texts(cluster_panel, model)["n2 caption"].text == "votes · awaits a snapshot"
    assert not compute_quorum_status(model).is_lost
    assert model_after(playground, "wait 1\nheartbeat n1").node(2).repair is None


@pytest.mark.parametrize("choice", range(4))
def test_each_disk_fault_in_the_menu_is_found(playground: Playground, choice: int) -> None:
    controls = PlaygroundControls(playground, lambda: PlaygroundDisplayState(playground).model)
    lines = list(controls.list_disk_faults(2).values())[choice]
    assert any(each.text.startswith("finds damage") for each in model_after(playground, "\n".join(lines)).sentences)


@pytest.mark.parametrize("line", ["restart n2", "timeout n2", "crash n2"])
def test_command_for_a_waiting_node_names_the_repair_command(playground: Playground, line: str) -> None:
    playground.run_step(LOSE_VOTE)
    with pytest.raises(ScenarioError, match="continue with `repair n2`"):
        playground.run_step(line)


def test_repair_of_an_intact_node_is_rejected(playground: Playground) -> None:
    with pytest.raises(ScenarioError, match="n2 is not waiting"):
        playground.run_step("repair n2")


def test_only_voter_stops_with_the_reason() -> None:
    playground = Playground(["cluster 1 leader=n1"])
    model = model_after(playground, LOSE_VOTE.replace("n2", "n1"))
    playground.close()
    assert model.node_availability(1) == "stopped"
    assert "only voter" in model.sentences[-1].text


def test_window_that_opens_during_a_repair_shows_it_within_the_tab() -> None:
    script, model = EventScript(), ClusterModel(MEMBERS)
    script.start(*MEMBERS)
    script.write(2, "state", repair={"stage": "waiting", "cause": "bad page " * 50, "detail": "no leader " * 50})
    model.load_recorded_events(map(decode_event, script.events), budget_s=60)
    assert model.node_availability(2) == "waiting"
    texts = drawn_texts(node_details, model, height=160)
    assert {"cause", "repair"} <= {shape.text for shape in texts.values()}
    assert max(shape.y for shape in texts.values()) < 160


def test_new_candidate_has_its_own_vote_before_it_logs_the_tally() -> None:
    script, model = EventScript(), ClusterModel(MEMBERS)
    script.start(*MEMBERS)
    script.write(1, "role", role="candidate", was="follower", leader_id=None)
    model.load_recorded_events(map(decode_event, script.events), budget_s=60)
    assert drawn_texts(cluster_panel, model)["n1 caption"].text == f"candidate · 1 of {len(MEMBERS)} votes"


def write_failure(script: EventScript, node: int) -> None:
    """Write the last events of a node whose state machine has raised an exception, as a real node does."""
    script.write(node, "append", entries=[[1, 1, "command", "Put"]])
    script.write(node, "stop", reason="a bug in the code raised ValueError", failed=True)
    checking = {"stage": "waiting", "cause": "a bug", "detail": "it is checking its files"}
    script.write(node, "state", term=0, pid=1000 + node, log=[], members=[], repair=checking)


def test_node_that_stopped_with_an_error_keeps_its_log_and_is_neither_killed_nor_damaged() -> None:
    script, model = EventScript(), ClusterModel(MEMBERS)
    script.start(*MEMBERS)
    script.terms[2] = 1
    write_failure(script, 2)
    model.load_recorded_events(map(decode_event, script.events), budget_s=60)
    node, texts = model.node(2), drawn_texts(cluster_panel, model)
    assert (node.term, node.last_index, node.repair) == (1, 1, None)
    assert (texts["n2 term"].text, texts["n2 caption"].text) == ("stopped", "error · see node-2.log")


@pytest.mark.parametrize("is_start_missing", [False, True])
def test_node_runs_again_after_an_error_even_with_the_same_process_id(is_start_missing: bool) -> None:
    script, model = EventScript(), ClusterModel(MEMBERS)
    script.start(*MEMBERS)
    write_failure(script, 2)
    script.start(2)
    if is_start_missing:
        del script.events[-3]
    model.load_recorded_events(map(decode_event, script.events), budget_s=60)
    assert drawn_texts(cluster_panel, model)["n2 caption"].text == "follower"
