"""Override production limits, batch sizes and intervals with small values in some runs.

Short runs never reach a limit such as 1,000 entries per batch, so the code that handles it would go untested. Any
constant in `OVERRIDABLE_CONSTANTS` can be overridden. All nodes of a run use the same values, because the
replicated state machine depends on some of them. The coverage report counts how often each limit is reached.
"""

import sys
from collections import Counter
from collections.abc import Iterable, Iterator, Mapping
from contextlib import ExitStack, contextmanager
from functools import wraps
from importlib import import_module
from random import Random
from types import ModuleType
from typing import Any, Final

from glassraft.simulation.world.production_limit_catalog import OVERRIDABLE_CONSTANTS, OverridableConstant

ConstantOverrides = Mapping[str, float]
"""The values that replace production constants in a run, by the constant's dotted path."""

SINGLE_ENTRY_APPLY_PROBABILITY: Final = 0.25
"""Fraction of runs that shrink production limits and apply committed log entries one at a time."""

CHUNKED_ENTRY_APPLY_PROBABILITY: Final = 0.05
"""Fraction of runs that shrink production limits but apply entries in batches, to test partly applied batches."""

OVERRIDE_PROBABILITY: Final = 0.5
"""Probability that a run that shrinks limits shrinks a given one. Shrinking all would let one mask another."""


def draw_overrides(random: Random) -> ConstantOverrides:
    """Choose at random which production constants a run overrides, and their values. Most runs override none."""
    roll = random.random()
    if roll >= SINGLE_ENTRY_APPLY_PROBABILITY + CHUNKED_ENTRY_APPLY_PROBABILITY:
        return {}
    kind = "one by one" if roll < SINGLE_ENTRY_APPLY_PROBABILITY else "in pieces"
    drawn = [
        (path, random.choice(constant.small_values), random.random() < OVERRIDE_PROBABILITY)
        for path, constant in OVERRIDABLE_CONSTANTS.items()
    ]
    values = {
        path: value
        for path, value, is_chosen in drawn
        if OVERRIDABLE_CONSTANTS[path].apply_mode == kind or (is_chosen and not OVERRIDABLE_CONSTANTS[path].apply_mode)
    }
    for path in tuple(values):
        values.update(OVERRIDABLE_CONSTANTS[path].implied_overrides)
    return values


@contextmanager
def apply_overrides(values: ConstantOverrides) -> Iterator[Counter[str]]:
    """Patch production constants within a `with` block, and yield a counter of how often each limit is reached.

    Every Glassraft module that has the constant under the same name and with the same value is patched. This
    includes modules that import it and checks that define their own copy. Code must therefore read such a constant
    at the time of use; a test verifies that no default argument is derived from one.
    """
    reached: Counter[str] = Counter()
    for path in values:  # A module that is imported after the patch would keep the patched value.
        import_module("glassraft." + OVERRIDABLE_CONSTANTS[path].watched_function.partition(":")[0])
    with ExitStack() as undo:
        modules = [module for name, module in tuple(sys.modules.items()) if name.startswith("glassraft.")]
        for path, value in values.items():
            for holder in _find_modules_to_patch(OVERRIDABLE_CONSTANTS[path], modules):
                _patch_attribute(undo, holder, OVERRIDABLE_CONSTANTS[path].name, value)
        for path in values:
            _install_limit_hit_counter(undo, OVERRIDABLE_CONSTANTS[path], reached, modules)
        yield reached


def _find_modules_to_patch(constant: OverridableConstant, modules: Iterable[ModuleType]) -> list[ModuleType]:
    """Return the modules that have a copy of a constant, except those that define another one of the same name."""
    default = getattr(import_module(constant.module_name), constant.name)
    others = {other.module_name for other in OVERRIDABLE_CONSTANTS.values() if other.name == constant.name} - {
        constant.module_name
    }
    return [
        module for module in modules if module.__name__ not in others and vars(module).get(constant.name) == default
    ]


def _install_limit_hit_counter(
    undo: ExitStack, constant: OverridableConstant, reached: Counter[str], modules: Iterable[ModuleType]
) -> None:
    """Wrap the function that uses a constant, so that each call that reaches its limit is counted in `reached`."""
    module_path, _, path = constant.watched_function.partition(":")
    *owners, name = path.split(".")
    module = import_module(f"glassraft.{module_path}")
    owner = getattr(module, owners[0]) if owners else module
    function = getattr(owner, name)
    value = getattr(import_module(constant.module_name), constant.name)
    before, after = constant.check_before, constant.check_after

    @wraps(function)
    def watched(*arguments: Any, **named: Any) -> Any:
        is_reached = before is not None and before(value, *arguments, **named)
        result = function(*arguments, **named)
        if is_reached or (after is not None and after(value, result, *arguments, **named)):
            reached[constant.path] += 1
        return result

    for holder in [owner] if owners else [each for each in modules if vars(each).get(name) is function]:
        _patch_attribute(undo, holder, name, watched)


def _patch_attribute(undo: ExitStack, holder: Any, name: str, value: object) -> None:
    undo.callback(setattr, holder, name, getattr(holder, name))
    setattr(holder, name, value)
