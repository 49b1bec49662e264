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
from glassraft.replica import raft_loop
from glassraft.simulation.checks import queue_invariants
from glassraft.simulation.single_run import draw_run_inputs, simulate
from glassraft.simulation.world import patch_production_limits
from glassraft.simulation.world.production_limit_catalog import NEVER_OVERRIDDEN_CONSTANTS, OVERRIDABLE_CONSTANTS
from tests.support.scripts import ROOT

NODE_PACKAGES = tuple(f"glassraft.{package}." for package in ("raft", "replica", "jobqueue", "storage"))


def node_modules() -> list[ModuleType]:
    """Return each loaded module of the packages that a simulated node runs."""
    loaded = [module for name, module in sorted(sys.modules.items()) if name.startswith(NODE_PACKAGES)]
    found = [module for module in loaded if module.__name__.startswith(NODE_PACKAGES)]  # An alias may lead elsewhere.
    return [module for module in found if module.__file__]


def parse_module(module: ModuleType) -> ast.Module:
    return ast.parse(inspect.getsource(module))


def top_level_assignments(source: ast.Module) -> Iterator[tuple[str, ast.expr]]:
    """Yield the name and the expression of each top-level assignment."""
    for node in source.body:
        if isinstance(node, ast.Assign | ast.AnnAssign) and node.value is not None:
            for target in node.targets if isinstance(node, ast.Assign) else [node.target]:
                if isinstance(target, ast.Name):
                    yield target.id, node.value


def numeric_constants(module: ModuleType) -> Iterator[str]:
    """Yield the dotted path of each numeric constant that the module defines."""
    for name, _ in top_level_assignments(parse_module(module)):
        if name.isupper() and type(getattr(module, name)) in (int, float):
            yield f"{module.__name__.removeprefix('glassraft.')}.{name}"


@pytest.mark.lengthy
def test_every_numeric_constant_is_tunable_or_explicitly_excluded() -> None:
    """A subprocess lists the simulator's modules, because other tests may have imported more into this process."""
    script = "import sys, glassraft.simulation.single_run; print(*sys.modules)"
    run = subprocess.run([sys.executable, "-c", script], check=True, capture_output=True, text=True, cwd=ROOT)
    loaded = set(run.stdout.split())
    found = {path for module in node_modules() if module.__name__ in loaded for path in numeric_constants(module)}
    excluded = set(" ".join(NEVER_OVERRIDDEN_CONSTANTS.values()).split())
    drawn = {path for path in found if not {path, path.rpartition(".")[0]} & excluded}
    assert drawn == set(OVERRIDABLE_CONSTANTS), (
        "production_limit_catalog.py must state how a run reaches each constant, or why none does"
    )
    assert excluded <= found | {path.rpartition(".")[0] for path in found}


@pytest.mark.thorough
def test_tunables_are_not_evaluated_at_import_time() -> None:
    """A default argument or a derived constant is evaluated on import, and would ignore an override."""
    names = {tunable.name for tunable in OVERRIDABLE_CONSTANTS.values()}
    for module in node_modules():
        source = parse_module(module)
        evaluated_on_import: list[ast.expr | None] = [value for _, value in top_level_assignments(source)]
        for node in ast.walk(source):
            if isinstance(node, ast.arguments):
                evaluated_on_import += [*node.defaults, *node.kw_defaults]
        used = {
            each.id for value in evaluated_on_import if value for each in ast.walk(value) if isinstance(each, ast.Name)
        }
        assert not used & names, module.__name__


def test_override_reaches_importing_modules_and_is_undone() -> None:
    values = {"raft.core.APPLY_BATCH_ENTRIES": 1, "replica.periodic_job_scheduler.MAX_CATCH_UP_FIRINGS": 2}
    with patch_production_limits.apply_overrides(values):
        assert (core.APPLY_BATCH_ENTRIES, raft_loop.APPLY_BATCH_ENTRIES, queue_invariants.MAX_CATCH_UP_FIRINGS) == (
            1,
            1,
            2,
        )
    assert (core.APPLY_BATCH_ENTRIES, raft_loop.APPLY_BATCH_ENTRIES, queue_invariants.MAX_CATCH_UP_FIRINGS) == (
        1_000,
        1_000,
        100,
    )


def test_override_of_job_history_limit_leaves_firing_history_limit() -> None:
    with patch_production_limits.apply_overrides({"jobqueue.machine.jobs.history.MAX_JOB_HISTORY": 4}):
        assert (history.MAX_JOB_HISTORY, schedules.MAX_FIRING_HISTORY) == (4, 50)


@pytest.mark.thorough
def test_constants_and_watched_functions_are_restored_after_run() -> None:
    def constants() -> dict[str, object]:
        holders = [(module, tunable.name) for module in node_modules() for tunable in OVERRIDABLE_CONSTANTS.values()]
        return {f"{module.__name__}.{name}": vars(module).get(name) for module, name in holders}

    before, log_slice, run_once = constants(), log.Log.slice, raft_loop.run_once
    simulate(next(seed for seed in range(100) if draw_run_inputs(seed).settings.bounds))
    assert constants() == before
    assert (log.Log.slice, raft_loop.run_once) == (log_slice, run_once)


@pytest.mark.lengthy
def test_run_with_overrides_reaches_limits_and_is_deterministic() -> None:
    seed = next(
        seed for seed in range(100) if "raft.log.MAX_ENTRIES_IN_MEMORY" in draw_run_inputs(seed).settings.bounds
    )
    first, second = simulate(seed), simulate(seed)
    assert (first.steps, first.coverage, first.history) == (second.steps, second.coverage, second.history)
    assert first.coverage["runs_with_small_bounds"] == 1
    assert first.coverage["raft.log.MAX_ENTRIES_IN_MEMORY"]


def test_some_runs_draw_overrides_and_every_tunable_is_drawn() -> None:
    drawn = [patch_production_limits.draw_overrides(Random(seed)) for seed in range(1_000)]
    small = [values for values in drawn if values]
    one_by_one = [values for values in small if values.get("raft.core.APPLY_BATCH_ENTRIES") == 1]
    assert 200 < len(one_by_one) < len(small) < 400
    assert set().union(*small) == set(OVERRIDABLE_CONSTANTS)


@pytest.mark.parametrize("path", OVERRIDABLE_CONSTANTS)
def test_tunable_has_valid_small_values_and_one_predicate(path: str) -> None:
    """Small values have the type of the normal value but differ from it, and exactly one predicate is set."""
    tunable = OVERRIDABLE_CONSTANTS[path]
    normal_value = getattr(sys.modules[tunable.module_name], tunable.name)
    assert all(type(value) is type(normal_value) and value != normal_value for value in tunable.small_values)
    assert (tunable.check_before is None) != (tunable.check_after is None)
