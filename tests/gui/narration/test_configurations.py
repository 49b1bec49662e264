"""Tests of what the window of a real cluster shows about its nodes' configurations."""

from glassraft.gui.narration.configurations import VotersInUse, describe_missing_vote, find_voters_to_show
from tests.gui.cluster_models import build_model
from tests.gui.event_streams import EventScript


def elect_first_of_three() -> EventScript:
    script = EventScript(members=[1, 2, 3])
    script.start(1, 2, 3)
    script.elect(1, 2, 3)
    return script


def test_voters_are_shown_only_while_the_nodes_disagree_or_one_has_no_vote() -> None:
    script = elect_first_of_three()
    assert not find_voters_to_show(build_model(script), is_lesson=False)
    for id in (1, 2, 3):
        script.write(id, "membership", "appended", members=[1, 2, 3], learners=[4], index=8)
    assert find_voters_to_show(build_model(script), is_lesson=False) == [VotersInUse(1, (1, 2, 3))]
    script.write(1, "membership", "appended", members=[1, 2, 3, 4], index=9)
    assert [len(each.voters) for each in find_voters_to_show(build_model(script), is_lesson=False)] == [4, 3, 3]
    for id in (2, 3):
        script.write(id, "membership", "appended", members=[1, 2, 3, 4], index=9)
    assert not find_voters_to_show(build_model(script), is_lesson=False)


def test_leader_that_removes_itself_leads_until_it_steps_down() -> None:
    script = elect_first_of_three()
    script.write(1, "membership", "appended", members=[2, 3], index=9)
    model = build_model(script)
    assert model.leader is model.node(1)
    assert describe_missing_vote(model, model.node(1)) == ("leader", "not a voter")
    script.write(1, "role", "removed", role="follower", was="leader", leader_id=None)
    assert build_model(script).node_availability(1) == "outside"
