"""Evaluation of a task's annotations, which may be strings that refer to names defined later."""

import collections.abc
import functools
import inspect
import operator
import sys
import types
import typing
from collections.abc import Callable, Iterator, Mapping
from contextlib import suppress
from typing import Any

from glassraft.util.signatures import get_signature, iter_layers


class AnnotationScope:
    """The names that a function's annotations can use. Create it while the function is being defined."""

    def __init__(self, function: Callable[..., Any]) -> None:
        *_, self._function = iter_layers(function, through_decorators=True)
        self._local_names = {each.__name__: each for each in getattr(self._function, "__type_params__", ())}
        # The locals of an enclosing function or class are gone by the time of the first call, so keep those in use.
        signature = get_signature(function)
        text = repr([signature.return_annotation, *(each.annotation for each in signature.parameters.values())])
        qualified_name = getattr(self._function, "__qualname__", "")
        frame: types.FrameType | None = sys._getframe(1)
        while frame is not None:
            if frame.f_globals is self._global_names and qualified_name.startswith(f"{frame.f_code.co_qualname}."):
                self._local_names = {
                    name: each for name, each in frame.f_locals.items() if name in text
                } | self._local_names
            frame = frame.f_back

    @property
    def _global_names(self) -> dict[str, Any]:
        module = sys.modules.get(getattr(self._function, "__module__", ""))
        names: dict[str, Any] = getattr(self._function, "__globals__", None) or getattr(module, "__dict__", {})
        return names

    @property
    def names(self) -> Mapping[str, Any]:
        """All names in scope, with their current values."""
        return self._global_names | self._local_names

    def evaluate(self, annotation: Any) -> Any:
        """Return an annotation with its strings evaluated. Raise `NameError` if a name is not defined."""
        return _evaluate(annotation, self._global_names, self._local_names)

    def evaluate_outer_string(self, annotation: Any) -> Any:
        """Evaluate a postponed annotation, but not the strings within it. Return its text if that fails."""
        if isinstance(annotation, typing.ForwardRef):
            annotation = annotation.__forward_arg__
        if isinstance(annotation, str):
            with suppress(Exception):
                return eval(annotation, dict(self.names))
        return annotation


def _evaluate(annotation: Any, global_names: dict[str, Any], local_names: Mapping[str, Any]) -> Any:
    holder = types.SimpleNamespace(__annotations__={"value": annotation})
    return typing.get_type_hints(holder, global_names, local_names, include_extras=True)["value"]


def evaluate_parameters(function: Callable[..., Any]) -> Iterator[inspect.Parameter]:
    """Yield a function's parameters, evaluating each annotation separately so that one failure affects no other."""
    scope = AnnotationScope(function)
    for parameter in get_signature(function).parameters.values():
        try:
            annotation = _expand_aliases(scope.evaluate(parameter.annotation), {})
        except Exception:  # The annotation may use a name that is imported only for type checking.
            annotation = scope.evaluate_outer_string(parameter.annotation)
        yield parameter.replace(annotation=annotation)


def _find_alias(annotation: Any) -> Any:
    """Return the alias of a `type` statement that an annotation names, without its type arguments, or else None."""
    alias = typing.get_origin(annotation) or annotation
    return alias if type(alias).__name__ == "TypeAliasType" else None  # typing_extensions may have its own class.


def _convert_alias(convert: Callable[[Any], Any], annotation: Any) -> Any:
    """Return an alias whose value is converted. It stays an alias, so that pydantic substitutes its type arguments."""
    alias = _find_alias(annotation)
    value = convert(alias.__value__)
    if value == alias.__value__:
        return annotation
    module_names = getattr(sys.modules.get(alias.__module__), "__dict__", {})
    value = _evaluate(value, module_names, {each.__name__: each for each in alias.__type_params__})
    create: Any = typing.TypeAliasType  # The type checker allows only a literal name.
    converted = create(alias.__name__, value, type_params=alias.__type_params__)
    return converted if annotation is alias else converted[typing.get_args(annotation)]


def _expand_aliases(annotation: Any, type_arguments: Mapping[Any, Any]) -> Any:
    """Replace the aliases of `type` statements with their values, except in containers, where they may be recursive."""
    origin, members = typing.get_origin(annotation), typing.get_args(annotation)
    expanded = (_expand_aliases(each, type_arguments) for each in members)
    if alias := _find_alias(annotation):
        return _expand_aliases(alias.__value__, dict(zip(alias.__type_params__, expanded, strict=False)))
    if origin is typing.Annotated:
        return typing.Annotated[next(expanded), *members[1:]]
    if origin in (typing.Union, types.UnionType):
        alternatives = tuple(expanded)
        return annotation if alternatives == members else typing.Union[*alternatives]
    if isinstance(annotation, typing.TypeVar):
        return type_arguments.get(annotation, annotation)
    return annotation


def stored_result_type(annotation: Any, outcomes: tuple[type, ...]) -> Any:
    """Return the type of the results that jobs store, given the task's evaluated return annotation.

    An awaitable is awaited first, and the `outcomes`, such as `Snooze`, end the attempt without a result.
    """
    origin, members = typing.get_origin(annotation), typing.get_args(annotation)
    if origin in (collections.abc.Awaitable, collections.abc.Coroutine) and members:
        return stored_result_type(members[-1], outcomes)
    if origin not in (typing.Union, types.UnionType):
        members = (annotation,)
    convert = functools.partial(stored_result_type, outcomes=outcomes)
    members = tuple(_convert_alias(convert, each) if _find_alias(each) else each for each in members)
    stored = [each for each in members if each not in (*outcomes, typing.NoReturn, typing.Never)]
    return functools.reduce(operator.or_, stored) if stored else None


def replace_iterable_with_list(annotation: Any) -> Any:
    """Return `list[T]` for `Iterable[T]`, whose items pydantic would validate only while the task iterates."""
    origin, members = typing.get_origin(annotation), typing.get_args(annotation)
    if _find_alias(annotation):
        return _convert_alias(replace_iterable_with_list, annotation)
    if origin is collections.abc.Iterable and members:
        return types.GenericAlias(list, members)
    if origin is typing.Annotated:
        return typing.Annotated[replace_iterable_with_list(members[0]), *members[1:]]
    if origin in (typing.Union, types.UnionType):
        return typing.Union[*map(replace_iterable_with_list, members)]
    return annotation


def contains_generator(annotation: Any) -> bool:
    """Return True if an annotation has `Generator` at any depth. Pydantic's schema is the same as for `Iterable`."""
    pending = [annotation]
    seen = set()
    while pending:
        part = pending.pop()
        origin = typing.get_origin(part) or part
        if origin is collections.abc.Generator:
            return True
        pending += typing.get_args(part)
        if id(origin) not in seen:
            seen.add(id(origin))
            with suppress(Exception):  # A definition may use a name that only pydantic can resolve.
                pending += _get_defining_types(origin)
    return False


def _get_defining_types(kind: Any) -> list[Any]:
    """Return the value of an alias, the base of a `NewType`, or the types of a class's fields."""
    if _find_alias(kind):
        return [kind.__value__]
    if isinstance(kind, typing.NewType):
        return [kind.__supertype__]
    return list(typing.get_type_hints(kind).values()) if isinstance(kind, type) else []
