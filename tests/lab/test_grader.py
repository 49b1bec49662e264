"""The grader's scenarios, seeds, shrinking and recordings, in this process."""

import json
import random

import pytest

from glassraft.errors import BadArgument
from glassraft.events.merge import read_all
from glassraft.events.replay import Fold
from glassraft.events.types import validate_event
from glassraft.lab.checks import find_check, list_checks, run_check
from glassraft.lab.grader import follow_plan, grade, make_plan, record
from glassraft.lab.loading import default_stages, load_source
from glassraft.lab.runs.rules import Rule
from glassraft.lab.verdict import ALL_STAGES, Progress, Report
from tests.lab.grading import report_for
from tests.lab.solution_styles import STYLES
from tests.lab.variants import REFERENCE, SNAPSHOT_REFERENCE, load_class, load_variant

FIGURE_8 = (" and self.log[index].term == self.current_term", "")
VOTES_TWICE = ("may_vote and is_up_to_date", "is_up_to_date")
CURRENT_LEADER = '        self.role = "follower"\n        self.reset_election_timer()\n'

MISTAKES = [
    ("elections/split-vote", Rule.VOTE_ONCE, VOTES_TWICE),
    (
        "elections/late-request-vote",
        Rule.VOTE_CHANGES,
        (CURRENT_LEADER, CURRENT_LEADER + "        self.voted_for = None\n"),
    ),
    ("elections/late-votes", Rule.MAJORITY_VOTES, ('"candidate" or request.term != self.current_term', '"candidate"')),
    ("elections/duplicated-votes", Rule.MAJORITY_VOTES, ("self.votes.add(peer)", "self.votes.add(-len(self.votes))")),
    ("elections/no-majority", Rule.MAJORITY_VOTES, ("(len(self.peers) + 1) // 2 + 1", "len(self.peers) // 2 + 1")),
    ("elections/first-leader", Rule.LEADER_STAYS, ('were lost."""\n', 'were lost."""\n        return\n')),
    ("elections/first-leader", Rule.RESET_TIMER, (CURRENT_LEADER, '        self.role = "follower"\n')),
    (
        "replication/late-requests",
        Rule.KEEP_ENTRIES,
        ("        for index, entry", "        del self.log[prev + 1 :]\n        for index, entry"),
    ),
    (
        "replication/reordered-replies",
        Rule.MATCH_INDEX,
        ("request.prev_log_index + len(request.entries))", "self.last_log_index)"),
    ),
    ("replication/minority-cannot-commit", Rule.COMMIT_MAJORITY, ("stored[self.majority - 1]", "stored[1]")),
    ("replication/deposed-leader", Rule.CONSISTENCY_CHECK, ("self.log[prev].term != request.prev_log_term", "False")),
    ("replication/follower-catches-up", Rule.COMMANDS_APPLIED, ("max(reply.conflict_index,", "max(old_next_index,")),
    ("persistence/vote-after-restart", Rule.PERSIST, ("self.persist()  # Otherwise", "# Otherwise")),
    (
        "persistence/restart-all",
        Rule.RESTART,
        ("        self.majority =", "        self.current_term = 0\n        self.majority ="),
    ),
    ("safety/stale-candidate", Rule.ELECTION_RESTRICTION, (" and is_up_to_date", "")),
    ("safety/figure-8", Rule.COMMIT_CURRENT_TERM, FIGURE_8),
    ("safety/earlier-term-entry", Rule.COMMIT_CURRENT_TERM, FIGURE_8),
    ("safety/late-replies", Rule.MATCH_INDEX, ('"leader" or request.term != self.current_term', '"leader"')),
    (
        "safety/uncommitted-suffix",
        Rule.FOLLOWER_COMMIT,
        ("leader_commit, last_new_index", "leader_commit, self.last_log_index"),
    ),
    ("budget/backtracking", Rule.BACKTRACKING, ("self.first_index_of_term(prev)", "prev")),
    ("budget/entries-sent", Rule.ENTRY_BUDGET, ("first = self.next_index[peer]", "first = 1")),
]


@pytest.mark.lengthy
@pytest.mark.parametrize(("seed", "style"), list(enumerate(STYLES)), ids=list(STYLES))
def test_solution_passes_exactly_the_stages_that_it_completes(seed, style):
    source, last_stage = STYLES[style]
    submission = load_source(source)
    plan = make_plan(default_stages(source), [seed], ())
    *_, report = follow_plan(style, plan, lambda check: run_check(submission, check, shrink=False)[0], keep_going=False)
    passed = [stage.name for stage in report.stages if stage.status == "passed"]
    assert passed == list(ALL_STAGES[: ALL_STAGES.index(last_stage) + 1]), report.failures


@pytest.mark.thorough
@pytest.mark.sampled(10, others="lengthy")
@pytest.mark.parametrize(
    ("check_id", "rule", "edit"),
    [
        pytest.param(id, rule, edit, id=f"{id} {rule.name}", marks=[pytest.mark.thorough] * id.endswith("suffix"))
        for id, rule, edit in MISTAKES
    ],
)
def test_scenario_names_the_rule_and_records_a_run_that_ends_with_the_verdict(check_id, rule, edit, tmp_path):
    failure = record(load_variant(edit), check_id, tmp_path)
    assert (failure.rule, failure.section) == (rule.text, rule.section)
    assert len(failure.trace) <= 25
    assert max(map(len, failure.trace)) <= 98
    assert failure.replay_command.endswith(f"lab replay my_raft.py {check_id}")
    events = list(read_all(tmp_path))
    assert [problem for event in events for problem in validate_event(event)] == []
    assert (events[-1]["event"], events[-1]["rule"]) == ("lab_verdict", rule.text)


def test_failure_has_a_minimal_trace_and_the_students_line():
    failure, _ = run_check(load_variant(FIGURE_8), find_check("safety/earlier-term-entry"))
    assert failure.line_text == "self.commit_index = index"
    assert [line for line in failure.trace if line[2:3] == "."][-1].startswith(" 7. n1 -> n2 reply(term 2, accepted)")
    assert "n2       leader     2     2          1             1/1 2/2" in failure.trace


@pytest.mark.thorough
def test_seeds_alone_find_figure_8():
    submission = load_variant(FIGURE_8)
    failures = (run_check(submission, find_check(f"safety/seed-{seed}"))[0] for seed in range(100))
    assert next(filter(None, failures)).rule == Rule.COMMIT_CURRENT_TERM.text


@pytest.mark.sampled(3)
@pytest.mark.parametrize("check_id", ["safety/seed-1", "snapshots/seed-1", "snapshots/deposed-leader"])
def test_recording_replays_to_the_nodes_final_state(check_id, tmp_path):
    submission = load_source(SNAPSHOT_REFERENCE if check_id.startswith("snapshots") else REFERENCE)
    _, history = run_check(submission, find_check(check_id))
    assert record(submission, check_id, tmp_path) is None
    fold = Fold()
    for event in read_all(tmp_path):
        assert not list(validate_event(event))
        fold.apply(event)
    for id, state in {call.node: call.after for call in history if hasattr(call, "after")}.items():
        node = fold.nodes[id]
        assert (node.term, node.role, node.voted_for) == (state.term, state.role, state.voted_for)
        assert node.commit_index == state.commit_index
        terms = [term for first, last, term in node.log for _ in range(first, last + 1)]
        assert terms == [entry.term for entry in state.log[state.snapshot_index + 1 :]]
        assert node.last_applied == state.last_applied


def test_direct_test_is_recorded(tmp_path):
    submission = load_variant(VOTES_TWICE)
    failure = report_for(submission).failures[0]
    assert find_check(failure.check).kind == "handler"
    assert record(submission, failure.check, tmp_path) == failure
    events = list(read_all(tmp_path))
    assert [problem for event in events for problem in validate_event(event)] == []
    assert events[-1]["event"] == "lab_verdict"


@pytest.mark.thorough
def test_verdict_ignores_the_callers_random_state_and_leaves_it_unchanged():
    submission = load_variant(("may_vote and", "(may_vote or __import__('random').random() < 0.5) and"))
    failures = set()
    for seed in range(3):
        random.seed(seed)
        state = random.getstate()
        failures.add(run_check(submission, find_check("elections/no-majority"))[0])
        assert random.getstate() == state
    assert len(failures) == 1
    assert None not in failures


@pytest.mark.parametrize("handler", ["on_start", "on_election_timeout"])
@pytest.mark.parametrize("check_id", ["elections/seed-0", "elections/start-election"])
def test_exception_is_a_failure_with_the_line_and_the_output(handler, check_id, tmp_path):
    submission = load_class(f"  def {handler}(self):\n    print('hello')\n    input()\n")
    failure = record(submission, check_id, tmp_path)
    assert (failure.line, failure.line_text) == (5, "input()")
    assert "keyboard input" in failure.explanation
    assert failure.output[-1].endswith(": hello")


def test_later_stages_are_skipped_unless_asked_for():
    submission = load_class("  pass\n")
    assert [stage.status for stage in report_for(submission).stages] == ["failed"] + ["skipped"] * 4
    assert {stage.status for stage in report_for(submission, keep_going=True).stages} == {"failed"}


def test_report_survives_json_and_progress_counts_every_check():
    *updates, report = grade(load_variant(FIGURE_8), checks=["safety/earlier-term-entry", "elections/lone-node"])
    assert [update for update in updates if isinstance(update, Progress)] == [
        Progress("elections/lone-node", 0, 2),
        Progress("safety/earlier-term-entry", 1, 2),
    ]
    assert Report.from_json(json.loads(json.dumps(report.to_json()))) == report


def test_check_ids_are_unique():
    ids = [check.id for stage in ALL_STAGES for check in list_checks(stage, range(3))]
    assert len(ids) == len(set(ids))


@pytest.mark.parametrize("id", ["figure-8", "safety/figure8"])
def test_unknown_check_suggests_a_similar_one(id):
    with pytest.raises(BadArgument, match="did you mean safety/figure-8"):
        find_check(id)
