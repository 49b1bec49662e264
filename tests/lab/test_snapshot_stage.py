"""Tests of the compactable log, of when the snapshot stage runs, and of its random runs."""

from itertools import product

import pytest

from glassraft.lab import AppendEntries, Entry, InstallSnapshot, Log, Snapshot
from glassraft.lab.checks import find_check, list_checks, run_check
from glassraft.lab.loading import default_stages, load_source
from glassraft.lab.runs.history import ObservedNode, snapshot_of
from glassraft.lab.runs.log_checks import LogChecks
from glassraft.lab.runs.rules import Rule, Violation
from glassraft.lab.snapshot_interface import EntryDiscarded
from glassraft.lab.verdict import ALL_STAGES, STAGES
from tests.lab.grading import report_for
from tests.lab.snapshot_mistakes import IS_NEW, LATER_ENTRIES, SNAPSHOT_MISTAKES
from tests.lab.solution_styles import DELETE_ON_REJECTION_AND_APPLY_LATE
from tests.lab.variants import REFERENCE, SNAPSHOT_REFERENCE

WHOLE = [Entry(0, None), Entry(1, "a"), Entry(1, None), Entry(2, "c"), Entry(2, "d")]


def compacted():
    return Log(Snapshot(2, 1, "data"), WHOLE[3:])


def test_log_is_indexed_like_the_whole_list():
    assert [compacted()[index] for index in (2, 4, -1, -3)] == [WHOLE[index] for index in (2, 4, -1, -3)]
    for start, stop in product((3, 4, 5, 9, -1), (2, 4, 9, -1, None)):
        log, whole = compacted(), list(WHOLE)
        assert log[start:stop] == whole[start:stop]
        for each in (log, whole):
            del each[start:stop]
            each += [Entry(3, "x"), Entry(3, "y")]
            each.pop()
        assert (len(log), log[2:]) == (len(whole), whole[2:])


@pytest.mark.parametrize("use", [lambda log: log[1], lambda log: log[-4], lambda log: log[:4], list])
def test_discarded_entry_cannot_be_used(use):
    with pytest.raises(EntryDiscarded, match="snapshot ends at index 2"):
        use(compacted())


def test_stage_runs_only_for_a_subclass_of_snapshot_node():
    assert default_stages(SNAPSHOT_REFERENCE) == ALL_STAGES
    for source in (REFERENCE + "# SnapshotNode", "class SnapshotNode(Node): ...\nclass Raft(SnapshotNode): ...", "("):
        assert default_stages(source) == STAGES


def test_basic_solution_may_use_the_new_names_for_its_own_methods():
    source = REFERENCE.replace("count_votes", "restore").replace("advance_commit_index", "on_snapshot")
    assert report_for(load_source(source), checks=["replication/agreement"]).passed


def test_unfinished_replication_is_reported_instead_of_taking_an_empty_snapshot():
    submission = load_source("from glassraft.lab import SnapshotNode\nclass Raft(SnapshotNode): pass\n")
    failures = [run_check(submission, check)[0] for check in list_checks("snapshots", [1])]
    assert all(failures)
    assert failures[0].rule == Rule.APPLY_IN_ORDER.text


def test_requested_stage_fails_for_a_basic_solution():
    [failure] = report_for(load_source(REFERENCE), ["snapshots"]).failures
    assert "class Raft(SnapshotNode)" in failure.rule


@pytest.mark.parametrize(
    ("new_log", "message"),
    [
        ("self.log[3:]", "self.log must be a Log"),
        ("Log(self.log[3:])", "must be a Snapshot"),
        ("Log(snapshot._replace(last_included_term=7))", "the one that the handler received"),
        ("Log(snapshot, [1])", "must be an Entry"),
        ("self.log; self.log.snapshot = snapshot", "To compact the log, assign"),
        ("self.log; del self.log[:2]", "To compact the log, assign"),
    ],
)
def test_misuse_of_the_log_is_explained(new_log, message):
    source = SNAPSHOT_REFERENCE.replace(f"Log(snapshot, {LATER_ENTRIES})", new_log)
    [failure] = report_for(load_source(source), ["snapshots"]).failures
    assert message in failure.explanation


SAVE_ONLY_SNAPSHOT = "log = self.log; self.log = Log(log.snapshot); self.persist(); self.log = log"


@pytest.mark.sampled(4)
@pytest.mark.parametrize(
    ("check", "handler", "side_effect", "rule"),
    [
        ("compact-log", "on_snapshot", SAVE_ONLY_SNAPSHOT, Rule.PERSIST),
        ("compact-log", "on_snapshot", "self.current_term += 1", Rule.TERM_CHANGES),
        ("match-index-from-request", "on_snapshot", "self.voted_for = None", Rule.VOTE_CHANGES),
        ("keep-later-entries", "on_install_snapshot", SAVE_ONLY_SNAPSHOT, Rule.PERSIST),
        ("keep-later-entries", "on_install_snapshot", "self.commit_index = 4", Rule.FOLLOWER_COMMIT),
        ("keep-later-entries", "on_install_snapshot", "self.apply(self.log[3])", Rule.APPLY_IN_ORDER),
        ("stale-request", "on_install_snapshot", "self.last_applied = 1", Rule.LAST_APPLIED),
        ("continue-after-snapshot", "on_install_snapshot_reply", "self.commit_index = 4", Rule.COMMIT_MAJORITY),
        ("restart-from-snapshot", "on_start", "self.voted_for = self.snapshot_index or None", Rule.RESTART),
    ],
)
def test_handler_test_finds_a_side_effect_on_other_state(check, handler, side_effect, rule):
    body = f"reply = super().{handler}(*args); {side_effect}; return reply"
    source = f"{SNAPSHOT_REFERENCE}\nclass Raft(Raft):\n    def {handler}(self, *args): {body}\n"
    failure, _ = run_check(load_source(source), find_check(f"snapshots/{check}"))
    assert failure.rule == rule.text
    assert failure.line_text


def check_follower(source, *requests):
    """Give a follower three entries of term 1 and then the requests, and check its log after each call."""
    node = ObservedNode([], load_source(source), 1, [2, 3])
    checks = LogChecks({1: node}, 2, restricts_commits=True)
    checks.check(node.last_call)
    for request in (AppendEntries(1, 2, 0, 0, [Entry(1, command) for command in "abc"], 1), *requests):
        node.call("on_append_entries" if isinstance(request, AppendEntries) else "on_install_snapshot", request)
        checks.check(node.last_call)
    return node


def test_ignored_snapshot_does_not_require_saving_an_earlier_deletion():
    source = f"{SNAPSHOT_REFERENCE}\nBase = Raft\nclass Raft(Base):{DELETE_ON_REJECTION_AND_APPLY_LATE}"
    rejected = AppendEntries(2, 3, 3, 2, [], 1)
    node = check_follower(source, rejected, InstallSnapshot(2, 3, snapshot_of([Entry(1, "a")])))
    assert len(node.saved_log) > len(node.log)


def test_obsolete_entries_on_disk_are_also_found_after_append_entries():
    source = REFERENCE.replace("self.persist()  # The leader counts", "if prev == 0: self.persist()  #")
    source = source.replace("del self.log[index:]", "self.log[index] = entry; self.persist(); del self.log[index:]")
    with pytest.raises(Violation, match="obsolete entries after index 2"):
        check_follower(source, AppendEntries(2, 3, 1, 1, [Entry(2, "x")], 1))


@pytest.mark.lengthy
@pytest.mark.parametrize(
    ("check", "rule"),
    [
        ("compact-log", Rule.COMPACT),
        ("restart-from-snapshot", Rule.RESTORE),
        ("stale-request", Rule.STALE_REQUEST),
        ("replace-log", Rule.INSTALL_SNAPSHOT),
        ("save-installed-snapshot", Rule.PERSIST),
        ("keep-later-entries", Rule.KEEP_SUFFIX),
    ],
)
def test_seeds_alone_find_and_shrink_a_mistake(check, rule):
    submission = next(each for each in SNAPSHOT_MISTAKES if each.check == f"snapshots/{check}").load()
    failures = (run_check(submission, find_check(f"snapshots/seed-{seed}"))[0] for seed in range(1, 200))
    failure = next(filter(None, failures))
    assert failure.rule == rule.text
    assert failure.line_text
    assert len(failure.trace) <= 25


@pytest.mark.lengthy
def test_seeds_deliver_a_snapshot_again_after_later_entries_were_applied():
    source = SNAPSHOT_REFERENCE.replace(IS_NEW, "request.snapshot.last_included_index >= self.snapshot_index")
    report = report_for(load_source(source), checks=[f"snapshots/seed-{seed}" for seed in range(200)])
    assert [failure.rule for failure in report.failures] == [Rule.SNAPSHOT_ADVANCES.text]
