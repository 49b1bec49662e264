"""Tests that the events of a simulated cluster refer to each job by its name in the script."""

from contextlib import closing
from pathlib import Path

import visualizer
from glassraft.events import read_all
from glassraft.gui.playback.playground_state import PlaygroundDisplayState
from glassraft.gui.scene.client_requests import find_client_requests
from glassraft.playground.playground import Playground

SCRIPT = """
cluster 3 leader=n1 kept=2 compact=1
crash n3
propose n1 pay pay a b c
heartbeat n1
heartbeat n1
restart n3
heartbeat n1
heartbeat n1
take w1 n1
heartbeat n1
"""
"""A script in which two jobs share a name, and n3 receives all jobs in a snapshot."""


def test_event_list_uses_job_name_from_script() -> None:
    playground = Playground.with_node_count(3)
    try:
        playground.run_without_delivering_messages("timeout n1")
        playground.run_step("flow")
        playground.run_without_delivering_messages("propose n1 ship")
        playground.run_step("flow")
        texts = [each.text for each in PlaygroundDisplayState(playground).model.sentences]
    finally:
        playground.close()
    assert "applies entry 2: job ship is submitted" in texts


def test_duplicate_job_names_are_numbered_in_played_scenario(tmp_path: Path) -> None:
    file, found = tmp_path / "three.txt", {1: [], 3: []}

    def collect_job_names(directory: Path, title: str, *, autoplay: bool) -> None:
        for event in read_all(directory):
            if event["event"] == "apply" and event["node"] in found:
                found[event["node"]] += [job for job, *_ in event["jobs"]]

    file.write_text(SCRIPT, "utf-8")
    visualizer.run_scenario(file, 1, collect_job_names)
    assert found == {1: ["pay", "pay (2)", "a", "b", "c", "pay"], 3: ["pay"]}


def test_response_for_a_job_does_not_resolve_a_job_whose_name_is_its_prefix():
    playground = Playground.with_node_count(3)
    try:
        # Job "a" is proposed while "ab" is being replicated, and its own messages stay undelivered.
        for line in ("timeout n1", "flow", "propose n1 ab", "release n1 -> n2", "propose n1 a", "release n2 -> n1"):
            playground.run_without_delivering_messages(line)
        assert [(each.label, each.text) for each in find_client_requests(playground.current)] == [
            ("ab", "n1 acknowledges ab"),
            ("a", "no response"),
        ]
    finally:
        playground.close()


def test_result_that_was_reported_with_a_stale_token_is_not_the_jobs_result():
    script = ["cluster 3 leader=n1", "propose n1 a", "take w1 n1", "fail w1 n1", "take w2 n1"]
    with closing(Playground([*script, "complete w1 n1 result=stale", "complete w2 n1 result=fresh"])) as playground:
        assert playground.current.job_results == {"a": "fresh"}


def test_response_belongs_to_the_first_of_two_equal_requests():
    with closing(Playground.with_node_count(3)) as playground:
        for line in ("timeout n1", "flow", "propose n1 a", "release n1 -> n2", "propose n1 a", "release n2 -> n1"):
            playground.run_without_delivering_messages(line)
        assert [each.text for each in find_client_requests(playground.current)] == ["n1 acknowledges a", "no response"]
