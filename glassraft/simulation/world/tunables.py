"""The bounds, batches and periods of production code, small in some runs: no branch hides behind a large number.

A thousand entries applied at once never show what a server does between two of them. So each number of
BOUNDS can be drawn small (settings.py), for all nodes of a run alike, since the replicated machine depends on
some; and how often each was reached where it was small is counted, as a situation of coverage.py. Next: bound_table.py.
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

from glassraft.simulation.world.tunable_table import TUNABLES, Tunable

Values = Mapping[str, float]
"""By the names of BOUNDS, what is not as usual."""

SMALL: Final = 0.25
"""So many runs have small bounds, and each entry applied on its own."""

IN_PIECES: Final = 0.05
"""So many more have small bounds but for that, which hides what becomes of a batch of which a part is applied."""

EACH: Final = 0.5
"""In those, so many of the others are small: all at once, one would hide another."""


def draw(random: Random) -> Values:
    """The bounds of a run that are not as usual: in most runs none."""
    fate = random.random()
    if fate >= SMALL + IN_PIECES:
        return {}
    kind = "one by one" if fate < SMALL else "in pieces"
    drawn = [(path, random.choice(bound.small), random.random() < EACH) for path, bound in TUNABLES.items()]
    values = {
        path: value
        for path, value, is_taken in drawn
        if TUNABLES[path].kind == kind or (is_taken and not TUNABLES[path].kind)
    }
    for path in tuple(values):
        values.update(TUNABLES[path].along)
    return values


@contextmanager
def in_force(values: Values) -> Iterator[Counter[str]]:
    """Production code has these bounds meanwhile; counts how often each of them was reached.

    Whoever has a bound's number under its name has it changed, too: modules that imported it, and checks that
    know it by themselves. So a bound must be read when it is needed: a test looks for defaults made of one.
    """
    reached: Counter[str] = Counter()
    with ExitStack() as undo:
        modules = [module for name, module in tuple(sys.modules.items()) if name.startswith("glassraft.")]
        for path, value in values.items():
            for holder in _holders(TUNABLES[path], modules):
                _put(undo, holder, TUNABLES[path].name, value)
        for path in values:
            _watch(undo, TUNABLES[path], reached, modules)
        yield reached


def _holders(bound: Tunable, modules: Iterable[ModuleType]) -> list[ModuleType]:
    """The modules with this value under this name, but for those that have a bound of their own so called."""
    usual = getattr(import_module(bound.module), bound.name)
    others = {other.module for other in TUNABLES.values() if other.name == bound.name} - {bound.module}
    return [
        module
        for module in modules
        if module.__name__ not in others and vars(module).get(bound.name) == usual
    ]


def _watch(undo: ExitStack, bound: Tunable, reached: Counter[str], modules: Iterable[ModuleType]) -> None:
    """Each call of the function where the bound counts tells whether it was reached."""
    place, _, path = bound.function.partition(":")
    *owners, name = path.split(".")
    module = import_module(f"glassraft.{place}")
    owner = getattr(module, owners[0]) if owners else module
    function = getattr(owner, name)
    value = getattr(import_module(bound.module), bound.name)
    before, after = bound.before, bound.after

    @wraps(function)
    def watched(*arguments: Any, **named: Any) -> Any:
        is_reached = before is not None and before(value, *arguments, **named)
        result = function(*arguments, **named)
        if is_reached or (after is not None and after(value, result, *arguments, **named)):
            reached[bound.path] += 1
        return result

    for holder in [owner] if owners else [each for each in modules if vars(each).get(name) is function]:
        _put(undo, holder, name, watched)


def _put(undo: ExitStack, holder: Any, name: str, value: object) -> None:
    undo.callback(setattr, holder, name, getattr(holder, name))
    setattr(holder, name, value)
