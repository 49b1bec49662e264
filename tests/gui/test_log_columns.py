"""Tests of how the Logs panel collapses runs of bookkeeping entries. test_simple_logs.py covers the simple view."""

import pytest

from glassraft.gui.export import svg
from tests.gui.event_streams import MEMBERS
from tests.gui.sample_logs import RunningJob


def test_entries_in_flight_add_no_column_but_are_counted_per_node():
    panel = RunningJob().append("Tick", nodes=[1]).append("Extend", nodes=[1])
    assert panel.headings == ["1", "2", "3", "4-10"]
    assert (panel.read_row(1)[-1], panel.read_row(2)[-1]) == ("clock +6 more", "clock +4 more")
    assert {("cell", 1, 10, 3), ("cell", 2, 8, 3)} <= {*panel.targets}


def test_run_ends_where_a_lagging_log_ends_until_the_node_has_caught_up():
    panel = RunningJob().append("Tick", 4, nodes=[1, 2, 3, 4])
    assert panel.headings[3:] == ["4-8", "9-12"]
    assert len(panel.read_row(5)) == 4
    assert panel.append("Tick", 4, nodes=[5]).headings[3:] == ["4-12"]


def test_only_the_uncommitted_end_of_a_run_is_outlined():
    panel = RunningJob()
    for node, index in ((1, 8), (2, 7), (3, 3)):
        panel.script.commit(node, index, 0)
    shapes = panel.draw().shapes
    assert [bool(shapes[f"row {node} 3"].outline) for node in (1, 2, 3)] == [False, False, True]
    assert [f"row {node} 3 uncommitted" in shapes for node in (1, 2, 3)] == [False, True, False]


def test_no_op_of_a_new_leader_and_the_entry_that_it_replaces_are_visible():
    panel = RunningJob().append("Tick", nodes=[1]).append("noop", nodes=[2], term=2)
    assert [panel.read_row(node)[4:] for node in (1, 2, 3)] == [["clock"], ["no-op"], []]


def test_membership_change_has_its_own_column():
    assert RunningJob().append("Configuration").append("Tick", 2).headings[3:] == ["4-8", "9", "10-11"]


@pytest.mark.parametrize("old_leader_has", [0, 1, 2], ids=["fewer", "the same", "more"])
def test_whole_job_is_visible_after_a_leader_is_killed(old_leader_has):
    panel = RunningJob(shows_details=False).append("Tick", 20)
    panel.append("Tick", nodes=MEMBERS[1:]).append("Tick", old_leader_has, nodes=[1])
    for operation, count in (("noop", 1), ("Tick", 9), ("Complete", 1), ("Tick", 1)):
        panel.append(operation, count, nodes=MEMBERS[1:], term=2)
    assert {"submit job 2", "claim", "done"} <= {*panel.read_row(2)}


@pytest.mark.parametrize(("match", "match_column", "next_column"), [(8, 3, 4), (7, 3, 3), (4, 3, 4), (2, 1, 2)])
def test_progress_markers_are_in_the_columns_of_their_indexes(match, match_column, next_column):
    panel = RunningJob()
    panel.script.write(1, "progress", peer=2, match=match, next=match + 1)
    shapes = panel.draw().shapes
    width = shapes["index 1"].x - shapes["index 0"].x
    for key, column in (("match 2", match_column), ("next 2", next_column)):
        assert abs(shapes[key].x - shapes[f"index {column}"].x) <= width / 2 + 2
    assert shapes["next 2"].x - shapes["match 2"].x >= 8


def test_replayed_model_labels_entries_that_its_checkpoint_omits():
    panel = RunningJob()
    for _ in range(300):
        panel.script.elapsed_s += 1
        for node in MEMBERS:
            panel.script.append(node, 1, "Tick", 1)
    panel.draw().playback.seek(panel.model.now - 1)
    assert 2 not in panel.playback.model.node(1).recent
    assert panel.draw().read_row(1)[1] == "submit job 2"


def test_long_log_opens_at_its_end_and_scrolls_to_its_start():
    panel = RunningJob().append("Submit", 80)
    assert panel.headings[-1] == "88"
    panel.view.logs_scroll = panel.view.log_viewport.first_column
    assert panel.draw().headings[:5] == ["1", "2", "3", "4-8", "9"]


def test_long_term_does_not_overprint_the_legend():
    shapes = RunningJob().append("noop", term=10_404).shapes
    symbol, before = shapes["legend term symbol"], shapes["legend uncommitted words"]
    assert symbol.anchor == "e"
    assert symbol.x < shapes["legend term words"].x
    assert symbol.x - svg.measure_text(symbol.text, symbol.font) > before.x + svg.measure_text(before.text, before.font)


def test_term_in_a_low_cell_cannot_be_mistaken_for_an_index():
    shapes = RunningJob().shapes
    assert shapes["row 1 1 term"].text == shapes["legend term symbol"].text == "t1"
    assert shapes["row 1 1 command"].text == "submit"
