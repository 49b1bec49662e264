"""Checks of the banner that reports what a picture has skipped, and that slow replication needs none."""

from glassraft.gui.statements.skip_statements import EventsSkipped
from tests.truth.registry import check, checks, each_frame
from tests.truth.state import Truth

JUST_BEFORE_S = 1e-5
"""Slow motion can stop between two events of the same time, so only earlier events have certainly been seen."""


@each_frame
def collect_skipped_events(truth: Truth) -> None:
    if (skipped := truth.context.view.skipped_events) is not None:
        check(skipped, truth)


@each_frame
def check_that_slow_replication_is_shown_at_once(truth: Truth) -> None:
    present = truth.context.latest_cluster_model
    if truth.context.shows_latest_state and present.is_replicating_slowly:
        assert truth.context.model is present


@checks(EventsSkipped)
def check_skipped_events(skipped: EventsSkipped, truth: Truth) -> None:
    seen = truth.history.at(skipped.seen_at - JUST_BEFORE_S)
    present = truth.history.at(skipped.at)
    if skipped.new_leader is not None:
        before = seen.nodes[skipped.new_leader]
        after = present.nodes[skipped.new_leader]
        assert after.role == "leader"
        assert (before.role, before.term) != (after.role, after.term) or before.id in seen.silent_nodes
    if skipped.entry is None:
        return
    entry = truth.history.entries[skipped.entry.log_index, skipped.entry.term]
    assert skipped.entry.operation == entry.operation
    if skipped.entry.copy_count is None:
        assert truth.history.committed[entry.log_index] is entry
        seen_commits = [node.commit_index for node in seen.nodes.values() if node.id not in seen.silent_nodes]
        assert max(seen_commits, default=0) < entry.log_index <= present.commit_index
    else:
        assert skipped.entry.copy_count == len(present.holders(entry))
