"""Tests of the Rules tab, which marks the rules of Figure 2 that were applied and links to their source code."""

import re
from contextlib import closing

import pytest

from glassraft.gui.drawing.shapes import Circle, Text
from glassraft.gui.drawing.theme import LIGHT_THEME
from glassraft.gui.narration.raft_rule_source_lookup import find_function_source
from glassraft.gui.playback.playground_state import PlaygroundDisplayState
from glassraft.gui.scene import RenderContext
from glassraft.gui.scene.side_tabs import raft_rules_tab as page
from glassraft.gui.scene.side_tabs.raft_rules_tab import FIGURE_2_RULES
from glassraft.gui.view_state import ViewState
from glassraft.playground.playground import Playground


def draw_rules_tab(playground, height=2000, scroll=0):
    state = PlaygroundDisplayState(playground)
    context = RenderContext(
        state.model,
        ViewState(tab="rules", rules_scroll=scroll),
        LIGHT_THEME,
        lambda text, font: 7.0 * len(text),
        600,
        height,
    )
    return page.draw(context)


def marked_rules(display_list):
    """Return the names of the rules that are marked as applied."""
    marks = {shape.key: shape for shape in display_list.shapes if isinstance(shape, Circle)}
    return {rule.name for rule in FIGURE_2_RULES if marks[f"rule {rule.name} mark"].fill != LIGHT_THEME.panel}


def test_rule_is_marked_once_applied():
    playground = Playground(["cluster 3"])
    try:
        assert marked_rules(draw_rules_tab(playground)) == set()
        playground.run_step("timeout n1")
        display_list = draw_rules_tab(playground)
        assert {"election_timeout_elapsed", "is_majority", "opens_term_with_empty_entry"} <= marked_rules(display_list)
        assert "term_is_newer" in marked_rules(display_list), "each voter has adopted the candidate's term"
        assert "entry_conflicts" not in marked_rules(display_list)
        texts = {shape.key: shape.text for shape in display_list.shapes if isinstance(shape, Text)}
        assert texts["rule is_majority last use"].startswith("n1 ")
    finally:
        playground.close()


@pytest.mark.thorough
def test_every_rule_has_documented_source_function():
    for rule in FIGURE_2_RULES:
        source = find_function_source(rule.function_name or rule.name)
        assert source is not None
        name = f"def {rule.function_name or rule.name}("
        assert source.lines[0].startswith(name)
        assert source.file.read_text("utf-8").splitlines()[source.first_line - 1].strip().startswith(name)
        assert '"""' in "".join(source.lines), "the excerpt includes a docstring"
    assert find_function_source("no_such_rule") is None


def test_rules_name_every_variable_of_figure_2():
    variables = (
        "currentTerm votedFor log commitIndex lastApplied nextIndex matchIndex term leaderId prevLogIndex prevLogTerm"
        " entries leaderCommit success candidateId lastLogIndex lastLogTerm voteGranted"
    )
    words = {word for rule in FIGURE_2_RULES for word in re.findall(r"\w+", rule.description)}
    assert set(variables.split()) <= words


SPLIT_VOTE = "cut n1\ntimeout n1\ntimeout n1"
DEPOSED_LEADER = "timeout n1\ncut n1\npropose n1 a\ntimeout n2\nheal"
LAGGING_FOLLOWER = "timeout n1\ncut n3\npropose n1 a\ncrash n1\nheal"


@pytest.mark.parametrize(
    ("before", "command", "rules"),
    [
        ("quiet", "timeout n1", "vote_resets_timer persists_before_reply starts_election initialises_next_index"),
        ("quiet", "timeout n1", "may_grant_vote replies_to_requests appends_new_entries advances_match_index"),
        ("quiet", "timeout n1", "sends_missing_entries leader_resets_timer commit_index_by_majority applied_in_order"),
        ("timeout n1", "heartbeat n1", "sends_heartbeats follower_commit_index"),
        ("timeout n1", "propose n1 a", "appends_client_command"),
        ("timeout n1", "crash n2\nheartbeat n1", "retried_for_ever"),
        ("cut n1\ntimeout n1", "timeout n1", "restarts_election"),
        (SPLIT_VOTE, "heal\ntimeout n2", "vote_term_is_stale"),
        ("cut n1\ntimeout n1\ntimeout n2", "heal\nheartbeat n2", "heard_leader_of_its_term"),
        (DEPOSED_LEADER, "heartbeat n1", "append_term_is_stale"),
        (DEPOSED_LEADER, "heartbeat n2", "entry_conflicts"),
        (LAGGING_FOLLOWER, "timeout n2", "log_holds_previous_entry decrements_next_index"),
    ],
)
def test_command_marks_the_rules_that_it_applies(before, command, rules):
    with closing(Playground(["cluster 3"])) as playground:
        playground.run_step(before)
        earlier = marked_rules(draw_rules_tab(playground))
        playground.run_step(command)
        assert set(rules.split()) <= marked_rules(draw_rules_tab(playground)) - earlier


def test_denied_vote_does_not_mark_the_timer_reset():
    with closing(Playground(["cluster 3", "cut n3", "hold * -> *", "timeout n1 n2", "release"])) as playground:
        marked = marked_rules(draw_rules_tab(playground))
    assert "may_grant_vote" in marked
    assert "vote_resets_timer" not in marked


def test_scrolling_a_small_tab_reaches_every_rule():
    seen = set()
    with closing(Playground(["cluster 3"])) as playground:
        for scroll in range(len(FIGURE_2_RULES)):
            areas = draw_rules_tab(playground, 190, scroll).clickable_areas
            assert all(area.region.y1 <= 190 for area in areas)
            seen |= {area.target[2] for area in areas if area.target[0] == "source"}
    assert seen == {rule.name for rule in FIGURE_2_RULES}
