"""Tests of reading lessons whose text was pasted from elsewhere."""

import pytest

from glassraft.gui.scenario_files import record_scenario
from glassraft.learning.lesson import parse_lesson_part

SCRIPT = """\
# Elections
cluster_3
# Who wins?
#_?_The first_|_n1 becomes leader
# ?_Nobody | n1 becomes follower
timeout n1
#_=_Two votes are a majority.
# What next?
timeout n2"""


@pytest.mark.parametrize("space", ["\u00a0", "\u202f", "\t"])
def test_any_white_space_separates_markers_from_text(space: str) -> None:
    steps = parse_lesson_part(SCRIPT.replace("_", space).splitlines()).steps
    assert steps == parse_lesson_part(SCRIPT.replace("_", " ").splitlines()).steps
    assert len(steps[0].choices) == 2


def test_comment_after_the_last_command_is_a_step_only_if_it_is_a_recap():
    lines = ["# Title", "cluster 3", "# Who wins?", "timeout n1", "# = n1 does."]
    assert len(parse_lesson_part([*lines, "# Ask about n2 next time."]).steps) == 1
    question, recap = parse_lesson_part([*lines, "", "# Recap: A majority", "# elects the leader."]).steps
    assert (question.explanation, recap.text, recap.lines) == ("n1 does.", "Recap: A majority elects the leader.", ())


def test_played_lesson_does_not_narrate_its_search_questions(tmp_path):
    record_scenario("# Title\ncluster 3\n# n1 is first.\n# / Who wins?\ntimeout n1\n", tmp_path)
    events = "".join(file.read_text("utf-8") for file in tmp_path.glob("*.jsonl"))
    assert ("n1 is first." in events, "Who wins?" in events) == (True, False)


@pytest.mark.parametrize(
    ("comment", "picture", "text"),
    [("Picture: queues", "queues", "Look."), ("Picture: a ring", None, "Look. Picture: a ring")],
)
def test_only_the_name_of_a_picture_is_taken_out_of_the_introduction(comment, picture, text):
    part = parse_lesson_part(["# Title", "# Look.", f"# {comment}", "cluster 3"])
    assert (part.picture, part.steps[0].text) == (picture, text)
