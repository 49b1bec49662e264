"""Tests of tunables: the table is complete, overrides reach every importing module, and they are undone afterwards."""

import ast
import inspect
import subprocess
import sys
from collections.abc import Iterator
from random import Random
from types import ModuleType

import pytest

from glassraft.jobqueue.machine import schedules
from glassraft.jobqueue.machine.jobs import history
from glassraft.raft import core, log
from glassraft.replica import ready_loop
from glassraft.simulation.checks import schedules as promised
from glassraft.simulation.run import plan_run, simulate
from glassraft.simulation.world import tunables
from glassraft.simulation.world.tunable_table import EXCLUDED_CONSTANTS, TUNABLES
from tests.support.scripts import ROOT

REPLICATED = tuple(f"glassraft.{package}." for package in ("raft", "replica", "jobqueue", "storage"))


def modules() -> list[tuple[ModuleType, ast.Module]]:
    """Return each loaded module of the packages that a simulated node runs, with its syntax tree."""
    found = [module for name, module in sorted(sys.modules.items()) if name.startswith(REPLICATED)]
    return [(module, ast.parse(inspect.getsource(module))) for module in found if module.__file__]


def defined(source: ast.Module) -> Iterator[tuple[str, ast.expr]]:
    """Yield the name and the expression of each top-level assignment."""
    for node in source.body:
        if isinstance(node, ast.Assign | ast.AnnAssign) and node.value is not None:
            for target in node.targets if isinstance(node, ast.Assign) else [node.target]:
                if isinstance(target, ast.Name):
                    yield target.id, node.value


def numbers(module: ModuleType, source: ast.Module) -> Iterator[str]:
    """Yield the dotted path of each numeric constant that the module defines."""
    for name, _ in defined(source):
        if name.isupper() and type(getattr(module, name)) in (int, float):
            yield f"{module.__name__.removeprefix('glassraft.')}.{name}"


def test_each_number_of_a_simulated_node_is_a_bound_or_said_to_be_none() -> None:
    """A subprocess lists the simulator's modules, because other tests may have imported more into this process."""
    program = "import sys, glassraft.simulation.run; print(*sys.modules)"
    run = subprocess.run([sys.executable, "-c", program], check=True, capture_output=True, text=True, cwd=ROOT)
    loaded = set(run.stdout.split())
    found = {path for module, source in modules() if module.__name__ in loaded for path in numbers(module, source)}
    kept = set(" ".join(EXCLUDED_CONSTANTS.values()).split())
    drawn = {path for path in found if not {path, path.rpartition(".")[0]} & kept}
    assert drawn == set(TUNABLES), "tunable_table.py has to say of each number how a run reaches it, or why none does"
    assert kept <= found | {path.rpartition(".")[0] for path in found}


def test_bounds_are_read_when_they_are_needed() -> None:
    """A default argument or a derived constant is evaluated on import, and would ignore an override."""
    names = {bound.name for bound in TUNABLES.values()}
    for module, source in modules():
        early: list[ast.expr | None] = [value for _, value in defined(source)]
        for node in ast.walk(source):
            if isinstance(node, ast.arguments):
                early += [*node.defaults, *node.kw_defaults]
        used = {each.id for value in early if value for each in ast.walk(value) if isinstance(each, ast.Name)}
        assert not used & names, module.__name__


def test_whoever_knows_a_bound_has_it_changed() -> None:
    values = {"raft.core.APPLY_BATCH_ENTRIES": 1, "replica.schedules.MAX_CATCH_UP_FIRINGS": 2}
    with tunables.apply_overrides(values):
        assert (core.APPLY_BATCH_ENTRIES, ready_loop.APPLY_BATCH_ENTRIES, promised.MAX_CATCH_UP_FIRINGS) == (1, 1, 2)
    assert (core.APPLY_BATCH_ENTRIES, ready_loop.APPLY_BATCH_ENTRIES, promised.MAX_CATCH_UP_FIRINGS) == (
        1_000,
        1_000,
        100,
    )


def test_bounds_of_the_same_name_are_changed_apart() -> None:
    with tunables.apply_overrides({"jobqueue.machine.jobs.history.MAX_JOB_HISTORY": 4}):
        assert (history.MAX_JOB_HISTORY, schedules.MAX_FIRING_HISTORY) == (4, 50)


@pytest.mark.thorough
def test_everything_is_as_usual_after_a_run() -> None:
    def constants() -> dict[str, object]:
        holders = [(module, bound.name) for module, _ in modules() for bound in TUNABLES.values()]
        return {f"{module.__name__}.{name}": vars(module).get(name) for module, name in holders}

    before, slice_of_log, whole_turn = constants(), log.Log.slice, ready_loop.run_once
    simulate(next(seed for seed in range(100) if plan_run(seed).settings.bounds))
    assert constants() == before
    assert (log.Log.slice, ready_loop.run_once) == (slice_of_log, whole_turn)


def test_a_run_with_small_bounds_comes_to_them_and_is_the_same_again() -> None:
    seed = next(seed for seed in range(100) if "raft.log.TAIL_ENTRIES" in plan_run(seed).settings.bounds)
    first, second = simulate(seed), simulate(seed)
    assert (first.steps, first.coverage, first.history) == (second.steps, second.coverage, second.history)
    assert first.coverage["runs_with_small_bounds"] == 1
    assert first.coverage["raft.log.TAIL_ENTRIES"]


def test_small_bounds_are_drawn_for_some_runs_and_each_of_them_for_some() -> None:
    drawn = [tunables.draw_overrides(Random(seed)) for seed in range(1_000)]
    small = [values for values in drawn if values]
    one_by_one = [values for values in small if values.get("raft.core.APPLY_BATCH_ENTRIES") == 1]
    assert 200 < len(one_by_one) < len(small) < 400
    assert set().union(*small) == set(TUNABLES)


@pytest.mark.parametrize("path", TUNABLES)
def test_each_bound_is_what_it_says(path: str) -> None:
    """Small values have the type of the normal value but differ from it, and exactly one predicate is set."""
    bound = TUNABLES[path]
    usual = getattr(sys.modules[bound.module], bound.name)
    assert all(type(value) is type(usual) and value != usual for value in bound.small_values)
    assert (bound.check_before is None) != (bound.check_after is None)
