"""Tests of a student's Raft in the playground."""

from contextlib import ExitStack, closing

import pytest

from glassraft.events.types import validate_event
from glassraft.gui.controllers.playground import PlaygroundControls
from glassraft.lab.errors import StudentError
from glassraft.lab.student_playground import create_playground, repeat_moves
from glassraft.simulation.scenario import ScenarioError
from tests.lab.playground_models import model_of
from tests.lab.variants import load_class, load_variant

RAISES = "self.votes.add(peer)", "self.votes.append(peer)"


@pytest.fixture
def start():
    with ExitStack() as stack:

        def create(submission, script=3):
            playground = create_playground(submission, script)
            stack.callback(playground.close)
            return playground

        yield create


def run(playground, *lines):
    for line in lines:
        playground.run_step(line)


def test_exception_is_a_step_that_can_be_undone(start):
    playground = start(load_variant(RAISES))
    run(playground, "timeout n1", "flow")
    verdict = model_of(playground).verdict
    assert (verdict.node, verdict.line_text.split()[0]) == (1, RAISES[1])
    assert "AttributeError" in verdict.explanation
    assert validate_event(vars(playground.events[-1])) == []
    with pytest.raises(ScenarioError, match="undo"):
        playground.run_step("timeout n2")
    playground.undo()
    playground.run_step("timeout n2")
    assert model_of(playground).verdict is None
    assert [step.line for step in playground.current.parent.children] == ["flow", "timeout n2"]


def test_script_that_ends_in_an_exception_runs_on_the_fixed_file(start, tmp_path):
    playground, file = start(load_variant(RAISES)), tmp_path / "steps.txt"
    run(playground, "timeout n1", "flow")
    playground.save(file)
    assert model_of(start(load_variant(RAISES), file.read_text() + "\ntimeout n2")).verdict is not None
    assert model_of(start(load_variant(), file.read_text())).leader.id == 1


def test_moves_that_one_version_skips_return_with_the_next(start):
    playground = start(load_variant())
    run(playground, "timeout n1", "flow", "heartbeat n1")
    with closing(repeat_moves(load_variant(RAISES), playground)) as broken:
        assert model_of(broken).verdict is not None
        assert broken.script_lines() == playground.script_lines()[:-1]
    with closing(repeat_moves(load_variant(), broken)) as fixed:
        assert (fixed.script_lines(), model_of(fixed).leader.id) == (playground.script_lines(), 1)


def test_repeated_moves_keep_their_branches_and_print_only_up_to_the_current_step(start, capsys):
    playground = start(load_variant())
    run(playground, "timeout n1", "timeout n2")
    playground.undo()
    playground.run_step("timeout n3")
    playground.current.branch_name = "third"
    playground.undo()
    playground.run_step("timeout n2")
    playground.undo()
    with closing(repeat_moves(load_class("    def on_election_timeout(self): print('new')"), playground)) as repeated:
        branches = [(step.line, step.branch_name) for step in repeated.current.children]
    assert branches == [("timeout n3", "third"), ("timeout n2", "")]
    assert capsys.readouterr().out == "n1: new\n"


def test_exception_at_the_first_start_is_raised(start):
    with pytest.raises(StudentError, match="ZeroDivisionError"):
        start(load_class("    def on_start(self): 1 / 0"))


def test_exception_at_a_restart_is_shown(start):
    playground = start(load_variant(("self.votes: set[int] = set()", "assert not self.current_term")))
    run(playground, "timeout n1", "crash n1", "restart n1")
    assert "on_start" in model_of(playground).verdict.rule


def test_output_is_not_repeated_when_a_branch_starts(start, capsys):
    playground = start(load_class("    def on_election_timeout(self): print('timeout')"))
    run(playground, "timeout n1", "timeout n2")
    playground.undo()
    playground.run_step("timeout n3")
    assert capsys.readouterr().out == "n1: timeout\nn2: timeout\nn3: timeout\n"


def test_timer_that_was_not_reset_cannot_be_fired(start):
    with pytest.raises(ScenarioError, match="reset_election_timer"):
        run(start(load_class("    pass")), "timeout n1", "timeout n1")


@pytest.mark.parametrize(
    "line", ["machine", "transfer n1 n2", "damage n1 queue bit_flip", "given n1 follower base=3@1"]
)
def test_commands_beyond_figure_2_are_explained(start, line):
    with pytest.raises(ScenarioError, match="Figure 2 has no"):
        start(load_variant()).run_step(line)


def test_window_offers_no_action_beyond_figure_2(start):
    playground = start(load_variant())
    controls = PlaygroundControls(playground, lambda: model_of(playground))
    assert controls.can_perform_operation("add_node", 0) == (False, "Figure 2 has no membership changes")
    assert not controls.list_disk_faults(1)


@pytest.mark.parametrize("changes", [[], [("self.persist()", "pass")]])
def test_term_survives_a_crash_even_before_persist_is_used(start, changes):
    playground = start(load_variant(*changes))
    run(playground, "timeout n1", "crash n1", "restart n1")
    assert model_of(playground).node(1).term == 1


def test_running_playground_elects_a_leader_or_stops_at_the_exception(start):
    working, failing = start(load_variant()), start(load_variant(RAISES))
    while not failing.current.has_failed:
        failing.play(100)
    for _ in range(15):
        working.play(100)
    assert model_of(working).leader is not None
    assert "AttributeError" in model_of(failing).verdict.explanation
