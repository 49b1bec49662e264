"""Partial credit, weights, the gradebook and Gradescope's results."""

import json
from functools import cache
from pathlib import Path

import pytest

from glassraft.errors import BadArgument
from glassraft.lab import cli
from glassraft.lab.checks import (
    AGREEMENT_CHECK,
    HANDLER_RULE,
    LENIENT_CHECKS,
    explain_error,
    explain_exit,
    explain_timeout,
    explain_unfinished,
    find_check,
    run_check,
)
from glassraft.lab.class_grading import isolation
from glassraft.lab.class_grading.gradescope import format_gradescope
from glassraft.lab.class_grading.marks import BASIC_CHECKS_BY_STAGE, MarkingScheme
from glassraft.lab.class_grading.partial_credit import run_remaining_checks
from glassraft.lab.class_grading.result_files import StudentResult
from glassraft.lab.class_grading.unsafe_failures import ELECTION_SAFETY_CHECKS, MINORITY_SCENARIO, PROGRESS_TESTS
from glassraft.lab.errors import StudentError
from glassraft.lab.grader import WATCHDOG_S, follow_plan, make_plan
from glassraft.lab.loading import SKELETON_PATH, SNAPSHOT_REFERENCE_PATH, load_source
from glassraft.lab.process_grading import open_check_runner
from glassraft.lab.runs.rules import Rule
from glassraft.lab.verdict import ALL_STAGES, STAGES, Failure, Report
from tests.lab.class_files import parse_csv, write_files
from tests.lab.solution_styles import STYLES
from tests.lab.variants import REFERENCE, load_variant

SKELETON = SKELETON_PATH.read_text("utf-8")
PLAN = make_plan(STAGES, range(5), ())
SCHEME = MarkingScheme(PLAN, {})
LENIENT_AGREEMENT = LENIENT_CHECKS[AGREEMENT_CHECK]
UNSAFE = Rule.COMMIT_CURRENT_TERM.text

EDITS = {
    "backtracks slowly": ("max(reply.conflict_index,", "max(old_next_index - 1,"),
    "lacks Figure 8": (" and self.log[index].term == self.current_term", ""),
    "lacks the restriction": (" and is_up_to_date", ""),
    "misses a timer reset": ("self.reset_election_timer()  # Only", "# Only"),
    "always truncates": ("for index, entry in", "del self.log[prev + 1 :]\n        for index, entry in"),
    "misses a persist": ("self.persist()  # Otherwise", "# Otherwise"),
    "votes twice": ("may_vote = self.voted_for in (None, request.candidate_id)", "may_vote = True"),
    "takes half for a majority": ("if len(self.votes) >= self.majority", "if 2 * len(self.votes) > len(self.peers)"),
    "counts refusals": ("if reply.vote_granted:", "if True:"),
    "resets its timer after a refusal": (
        "is_up_to_date):\n",
        "is_up_to_date):\n            self.reset_election_timer()\n",
    ),
    "never wins alone": ("self.count_votes()  # In a", "# In a"),
    "never persists": ("self.persist()", "pass"),
    "never elects": ("if len(self.votes) >= self.majority", "if False"),
    "never commits": ("if index > self.commit_index", "if False"),
    "never applies": ("self.apply(self.log[self.last_applied])", "pass"),
    "applies without committing": ("self.commit_index = max(", "for entry in request.entries: self.apply(entry)  # "),
}


def failing(*ids, rule=Rule.RESET_TIMER.text, line=None):
    return {id: Failure(id, rule, "§5", f"<b>\x1b{id}", (id,), line, rerun_command=id) for id in ids}


def simulate_grading(failures, plan=PLAN):
    """Return the result of a file that has these failures, and the IDs of the checks that were run."""
    ran = []

    def run(id):
        ran.append(id)
        return failures.get(id)

    *_, report = follow_plan("class/a.py", plan, lambda check: run(check.id), keep_going=True)
    return StudentResult("a", report, run_remaining_checks(plan, report, run)), ran


@pytest.fixture
def grade_class(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)

    def run(files, options=""):
        write_files(Path("class"), files)
        assert cli.main(f"class class --seeds 1 --gradebook marks.csv --gradescope out {options}".split()) == 0
        return {row["name"]: row for row in parse_csv(Path("marks.csv").read_bytes())}

    return run


def test_checks_after_a_failure_run_once_and_earn_their_points():
    first = PLAN["safety"][0].id
    result, ran = simulate_grading(failing(first))
    assert sorted(ran) == sorted(check.id for checks in PLAN.values() for check in checks)
    assert SCHEME.mark(result.outcomes) == round(100 - SCHEME.points["safety"][first], 2) < 100


@pytest.mark.parametrize("count", [2, 1000])
def test_seeds_count_as_one_check_and_stop_at_their_first_failure(count):
    plan = make_plan(STAGES, range(count), ())
    result, ran = simulate_grading(failing("safety/figure-8", "safety/seed-1"), plan)
    lost = SCHEME.points["safety"]["safety/figure-8"] + SCHEME.points["safety"]["safety/seeds"]
    assert MarkingScheme(plan, {}).mark(result.outcomes) == round(100 - lost, 2)
    assert "safety/seed-2" not in ran


@pytest.mark.parametrize(
    "failure",
    [
        explain_timeout("", WATCHDOG_S),
        explain_exit(""),
        explain_error("", StudentError("", exception_name="MemoryError")),
        Failure("", Rule.NO_FLOOD.text, "", ""),
    ],
)
def test_slow_kind_of_failure_ends_only_its_stage(failure):
    first, second, third, *_ = (check.id for check in PLAN["safety"])
    result, ran = simulate_grading(failing(first) | {second: failure})
    assert third not in ran
    assert SCHEME.stage_marks(result.outcomes) == [20, 20, 20, 0, 20]


def stage_marks(failures):
    return SCHEME.stage_marks(simulate_grading(failures)[0].outcomes)


def test_rule_is_charged_in_full_only_in_the_first_stage_that_it_fails():
    budgets = failing(*SCHEME.points["budget"])
    assert stage_marks(failing("elections/split-vote") | budgets)[-1] == 16
    assert stage_marks(failing("elections/split-vote", rule="Another rule.") | budgets)[-1] == 0


def test_repeated_flood_is_not_charged_in_full_for_the_checks_that_it_prevents():
    assert stage_marks(failing("elections/split-vote", "safety/stale-candidate", rule=Rule.NO_FLOOD.text))[3] > 16


@pytest.mark.parametrize(("line", "mark"), [(1, 16), (2, 0)])
def test_exceptions_are_one_mistake_only_on_the_same_line(line, mark):
    first = failing("elections/split-vote", rule=HANDLER_RULE, line=1)
    assert stage_marks(first | failing(*SCHEME.points["budget"], rule=HANDLER_RULE, line=line))[-1] == mark


def basic_checks(*stages):
    return [f"{stage}/{name}" for stage in stages for name in BASIC_CHECKS_BY_STAGE[stage]]


@pytest.mark.parametrize(
    ("stages", "marks"),
    [(["persistence"], [0, 20, 16]), (["safety"], [20, 0, 16]), (["persistence", "safety"], [0, 0, 0])],
)
def test_unwritten_stage_earns_nothing_and_budget_needs_one_after_replication(stages, marks):
    assert stage_marks(failing(*basic_checks(*stages), *SCHEME.points["budget"]))[2:] == marks


def test_repeated_failure_earns_half_if_its_stage_has_a_mistake_of_its_own():
    failures = failing("elections/split-vote", "safety/seed-0") | failing("safety/figure-8", rule=UNSAFE)
    earned = SCHEME.earned_points(simulate_grading(failures)[0].outcomes)
    assert earned["safety/seeds"] == pytest.approx(0.4 * SCHEME.points["safety"]["safety/seeds"])


def test_earlier_mistake_does_not_hide_an_exceeded_budget():
    failures = failing("elections/split-vote", "budget/backtracking", LENIENT_CHECKS["budget/backtracking"])
    assert stage_marks(failures)[-1] == 16


@pytest.mark.parametrize("stages", [STAGES, ("elections", "safety")])
def test_solution_without_progress_keeps_only_the_points_of_passed_checks(stages):
    plan = make_plan(stages, [0], ())
    scheme = MarkingScheme(plan, {})
    failures = failing("elections/split-vote", AGREEMENT_CHECK, "safety/seed-0")
    working, _ = simulate_grading(failures, plan)
    stalled, _ = simulate_grading(failures | failing(LENIENT_AGREEMENT), plan)
    assert all(scheme.earned_points(working.outcomes)[name] for name in scheme.points["safety"])
    for name, points in scheme.earned_points(stalled.outcomes).items():
        assert (points > 0) == (stalled.outcomes[name] is None)
    assert b"Failed checks earn nothing" in format_gradescope(stalled, scheme)


def test_time_limit_in_a_lenient_run_leaves_no_mark():
    failures = failing("elections/split-vote", AGREEMENT_CHECK) | {LENIENT_AGREEMENT: explain_unfinished("")}
    assert simulate_grading(failures)[0].outcomes is None


@pytest.mark.parametrize("name", ["misses a timer reset", "always truncates"])
def test_lenient_run_passes_although_a_rule_is_broken(name):
    submission = load_variant(EDITS[name])
    assert run_check(submission, find_check(AGREEMENT_CHECK), shrink=False)[0]
    assert run_check(submission, find_check(LENIENT_AGREEMENT))[0] is None


@pytest.mark.parametrize("name", ["never elects", "never commits", "never applies", "applies without committing"])
def test_lenient_run_fails_without_progress(name):
    failure, _ = run_check(load_variant(EDITS[name]), find_check(LENIENT_AGREEMENT), shrink=False)
    assert failure.rule in (Rule.LEADER_ELECTED.text, Rule.COMMANDS_APPLIED.text)


@pytest.mark.thorough
@pytest.mark.parametrize("name", [name for name, (_, stage) in STYLES.items() if stage != "elections"])
def test_every_style_of_replication_passes_the_lenient_run(name):
    assert run_check(load_source(STYLES[name][0]), find_check(LENIENT_AGREEMENT))[0] is None


def test_unsafe_solution_has_a_deduction_unless_its_failed_check_is_worth_nothing():
    result, _ = simulate_grading(failing("safety/figure-8", rule=UNSAFE))
    assert SCHEME.mark(result.outcomes) == pytest.approx(90 - SCHEME.points["safety"]["safety/figure-8"] / 2, abs=0.01)
    assert b"because a safety rule is broken" in format_gradescope(result, SCHEME)
    assert MarkingScheme(PLAN, {"safety/figure-8": 0}).mark(result.outcomes) == 100


@pytest.mark.parametrize("stage", ["safety", "snapshots"])
@pytest.mark.parametrize("points", [5, 20, 60])
def test_unsafe_stage_earns_less_with_each_failure_but_more_than_an_unwritten_one(stage, points):
    plan = make_plan(ALL_STAGES, [0], ())
    scheme = MarkingScheme(plan, {stage: points})
    ids = basic_checks(stage)
    results = [simulate_grading(failing(*ids[:count], rule=UNSAFE), plan)[0] for count in range(len(ids) + 1)]
    marks = [scheme.mark(result.outcomes) for result in results]
    assert marks == sorted(set(marks), reverse=True)
    assert marks[-1] == 100


def test_checks_that_the_scheme_names_exist():
    basic = [f"{stage}/{name}" for stage, names in BASIC_CHECKS_BY_STAGE.items() for name in names]
    assert all(map(find_check, [*basic, *PROGRESS_TESTS, *ELECTION_SAFETY_CHECKS, MINORITY_SCENARIO]))


def mark_submission(submission):
    def run(id):
        return run_check(submission, find_check(id), shrink=False)[0]

    return SCHEME.mark(run_remaining_checks(PLAN, Report("", ()), run))


@cache
def mark_variant(*names):
    return mark_submission(load_variant(*(EDITS[name] for name in names)))


@pytest.mark.lengthy
@pytest.mark.parametrize(("name", "mark"), [("without a log", 20), ("without persistence", 40), ("without safety", 80)])
def test_unfinished_solution_gets_the_mark_that_the_manual_states(name, mark):
    assert mark_submission(load_source(STYLES[name][0])) == mark


@pytest.mark.lengthy
@pytest.mark.parametrize(
    ("name", "mark"),
    [
        ("backtracks slowly", 96),
        ("resets its timer after a refusal", 87),
        ("lacks Figure 8", 85),
        ("always truncates", 82),
        ("votes twice", 69),
        ("never persists", 58),
        ("never commits", 43),
        ("never elects", 23),
    ],
)
def test_mistake_gets_the_mark_that_the_manual_states(name, mark):
    assert round(mark_variant(name)) == mark


@pytest.mark.lengthy
@pytest.mark.parametrize("name", ["votes twice", "takes half for a majority", "counts refusals", "misses a persist"])
def test_solution_that_can_elect_two_leaders_scores_clearly_below_a_safe_one(name):
    assert mark_variant("never persists") < mark_variant(name) < mark_variant("misses a timer reset") - 5


@pytest.mark.lengthy
def test_candidate_that_fails_to_win_is_not_charged_for_two_leaders():
    assert mark_variant("never wins alone") > 80


@pytest.mark.lengthy
@pytest.mark.parametrize("first", ["misses a timer reset", "always truncates", "lacks Figure 8"])
@pytest.mark.parametrize("second", ["misses a persist", "lacks the restriction", "backtracks slowly", "never persists"])
def test_two_mistakes_score_less_than_either(first, second):
    assert mark_variant(first, second) < min(mark_variant(first), mark_variant(second))


def test_weight_of_a_check_changes_its_share_but_not_the_maximum():
    first, second, *others = SCHEME.points["budget"]
    scheme = MarkingScheme(PLAN, {"budget": 8, first: 3, second: 1} | dict.fromkeys(others, 0))
    assert (scheme.max_mark, scheme.mark(simulate_grading(failing(first))[0].outcomes)) == (88, 82)
    with pytest.raises(BadArgument, match="budget=0"):
        MarkingScheme(PLAN, dict.fromkeys(SCHEME.points["budget"], 0))


@pytest.mark.parametrize("weight", ["safety", "safety=-1", "safety=nan", "safety=inf", "safety=30%", "weights.csv"])
def test_malformed_weight_is_rejected(weight, capsys):
    with pytest.raises(SystemExit, match="2"):
        cli.build_parser().parse_args(["class", ".", "--weight", weight])
    assert "such as safety=30" in capsys.readouterr().err


@pytest.mark.parametrize(("seed", "is_shown"), [(17, True), (271828, False)])
def test_feedback_is_plain_text_and_names_only_public_seeds(seed, is_shown):
    result, _ = simulate_grading(failing(f"safety/seed-{seed}"), make_plan(STAGES, [seed], ()))
    text = format_gradescope(result, SCHEME).decode()
    assert (f"seed-{seed}" in text) == is_shown
    document = json.loads(text)
    assert document["output_format"] == "text"
    assert Rule.RESET_TIMER.text in document["output"]
    assert "\x1b" not in document["output"]


@pytest.mark.lengthy
def test_gradebook_and_gradescope_have_the_same_marks(grade_class):
    buggy = REFERENCE.replace(" and self.log[index].term == self.current_term", "")
    rows = grade_class({"good.py": REFERENCE, "buggy.py": buggy, "skeleton.py": SKELETON, "=empty.py": ""})
    marks = {name.lstrip("'"): float(row["mark"]) for name, row in rows.items()}
    assert 0 == marks["=empty"] <= marks["skeleton"] < 5 < 80 < marks["buggy"] < marks["good"] == 100
    assert rows["'=empty"]["failed_checks"] == "file/load"
    assert "safety/figure-8" in rows["buggy"]["failed_checks"].split()
    for name, mark in marks.items():
        document = json.loads(Path("out", name, "results.json").read_bytes())
        deduction = float(rows["buggy"]["unsafe_deduction"]) if name == "buggy" else 0
        assert document["score"] == mark
        assert sum(test["score"] for test in document["tests"]) == pytest.approx(mark + deduction, abs=0.04)
        assert sum(test["max_score"] for test in document["tests"]) == pytest.approx(100, abs=0.01)
        assert "class/" not in str(document)


@pytest.mark.lengthy
@pytest.mark.parametrize(("options", "maximum"), [("", "100.0"), ("--weight snapshots=10", "110.0")])
def test_snapshot_stage_counts_for_everyone_or_for_nobody(grade_class, options, maximum):
    rows = grade_class({"five.py": REFERENCE, "six.py": SNAPSHOT_REFERENCE_PATH.read_bytes()}, options)
    assert [(row["mark"], row["max_mark"]) for row in rows.values()] == [("100.0", maximum), (maximum, maximum)]


def test_time_limit_after_the_verdict_keeps_it_and_leaves_no_mark(grade_class, monkeypatch, capsys):
    def open_without_time(filename, directory, _time_limit_s, *others):
        return open_check_runner(filename, directory, 0, *others)

    monkeypatch.setattr(isolation, "open_check_runner", open_without_time)
    write_files(Path("out"), {"a/results.json": "from an earlier run"})
    assert grade_class({"a.py": SKELETON})["a"]["mark"] == ""
    (row,) = parse_csv(Path("lab-results.csv").read_bytes())
    assert [row[stage] for stage in STAGES] == ["failed"] * 5
    assert "no mark yet" in json.loads(Path("out/a/results.json").read_bytes())["output"]
    assert "--time-limit" in capsys.readouterr().out


def test_two_submissions_with_one_name_are_rejected(tmp_path, monkeypatch, capsys):
    monkeypatch.chdir(tmp_path)
    write_files(tmp_path, {"ada.py": "", "Ada/my_raft.py": ""})
    assert cli.main(["class", ".", "--gradebook", "marks.csv"]) == 2
    assert "2 submissions have the name 'ada'" in capsys.readouterr().err
