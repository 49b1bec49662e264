"""Checks of a paused picture whose entry the leader holds, and of the banner that reports the end of the hold."""

from itertools import pairwise

from glassraft.gui.statements.fault_statements import ClusterMovedOn
from glassraft.narration.network_fault_text import SlowReplicationEnded
from tests.truth.registry import check, checks, each_frame
from tests.truth.state import Truth


@each_frame
def collect_end_of_hold(truth: Truth) -> None:
    if (moved_on := truth.context.view.moved_on) is not None:
        check(moved_on, truth)


@each_frame
def check_that_held_picture_has_the_present_copies_and_jobs(truth: Truth) -> None:
    if truth.context.view.shows_held_entry:
        latest = truth.context.latest_cluster_model
        entry = truth.history.entries[latest.leader.slow_index, latest.leader.term]
        present = truth.history.at(latest.now)
        assert truth.holders(entry) == present.holders(entry)
        assert not present.changes_in(truth.applied_index + 1, present.applied_index)


@checks(ClusterMovedOn)
def check_end_of_hold(moved_on: ClusterMovedOn, truth: Truth) -> None:
    id = moved_on.leader
    present = truth.history.at(moved_on.at)
    assert truth.nodes[id].role == "leader"
    if moved_on.ending == "leader_lost":
        assert present.nodes[id].process != "running" or len(present.reachable_from(id)) < present.majority
    elif moved_on.ending == "not_held":
        entry = truth.history.entries[moved_on.log_index, truth.nodes[id].term]
        assert truth.holders(entry) < truth.history.at(truth.history.states[id][-1].ts).holders(entry)
    else:
        states = [state for state in truth.history.states[id] if state.ts <= moved_on.at]
        ends = [
            after.ts for before, after in pairwise(states) if before.paused_followers and not after.paused_followers
        ]
        assert ends[-1] > truth.ts
        check(SlowReplicationEnded(id, moved_on.log_index, moved_on.ending), truth.history.at(ends[-1], id))
