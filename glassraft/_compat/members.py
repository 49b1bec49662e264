"""Restores the old members of classes, and the old names of parameters, that aliases.txt lists.

The import hook calls `restore` after it has loaded a module with such aliases. The functions at the end of this file
replace released code that has no direct successor.
"""

import inspect
from collections.abc import Callable, Mapping
from functools import wraps
from importlib import import_module
from operator import attrgetter
from types import FunctionType, ModuleType, SimpleNamespace
from typing import Any

Keywords = Mapping[str, str]
"""Maps each alias of a function's parameters to the name that the function declares."""


def restore(module: ModuleType, renamed: Mapping[str, str], readable: Mapping[str, str]) -> None:
    """Apply the aliases of a module's section: `renamed` has those with `=`, and `readable` those with `->`."""
    keywords: dict[str, dict[str, str]] = {}
    for old, new in renamed.items():
        path, _, parameter = old.rstrip(")").partition("(")
        if parameter:
            keywords.setdefault(path, {})[parameter] = new
    for path, new in {**renamed, **readable}.items():
        class_name, _, old = path.partition(".")
        if not old or "(" in old:
            continue
        cls = getattr(module, class_name)
        if ":" in new:
            _add_function_as_method(cls, old, new, keywords.pop(path, {}))
        elif isinstance(inspect.getattr_static(cls, new, None), FunctionType | property | classmethod):
            _add_method_alias(next(each for each in cls.__mro__ if new in vars(each)), old, new, keywords.pop(path, {}))
        else:
            setattr(cls, old, _ReadAlias(new) if path in readable else _ReadWriteAlias(new))
    for path, aliases in keywords.items():
        owner, name = _find_owner(module, path)
        if isinstance(getattr(owner, name), type):
            _add_constructor_keywords(getattr(owner, name), aliases)
        else:
            setattr(owner, name, _with_keywords(getattr(owner, name), aliases))


def _find_owner(start: object, path: str) -> tuple[Any, str]:
    """Return the object that has the last attribute of a dotted path, and the name of that attribute."""
    parent, _, name = path.rpartition(".")
    return attrgetter(parent)(start) if parent else start, name


# Attributes


class _ReadAlias:
    """An attribute that is now found at a dotted path. Unlike a property, it lets a subclass assign its own value."""

    def __init__(self, path: str) -> None:
        self._path = path

    def __get__(self, instance: object, owner: type | None = None) -> Any:
        return self if instance is None else attrgetter(self._path)(instance)


class _ReadWriteAlias(_ReadAlias):
    def __set__(self, instance: object, value: object) -> None:
        setattr(*_find_owner(instance, self._path), value)


# Methods


def _add_method_alias(base: type, old: str, new: str, keywords: Keywords) -> None:
    """Give a method both of its names, in `base` and in every subclass that overrides it under one of them.

    Both names refer to the same function, and neither calls the other. The package therefore calls an override that
    has the old name, and `super()` finds the next implementation under either name.
    """

    def add_other_name(cls: type) -> None:
        members = next(vars(each) for each in cls.__mro__ if old in vars(each) or new in vars(each))
        if old not in members:
            setattr(cls, old, _with_keywords(members[new], keywords))
        elif new not in members:
            setattr(cls, new, _with_keywords(members[old], {value: key for key, value in keywords.items()}))

    _for_each_subclass(base, add_other_name)


def _add_function_as_method(base: type, old: str, target: str, keywords: Keywords) -> None:
    """Restore a method that became the function `target`. If a subclass overrides it, the function calls the method."""
    path, _, name = target.partition(":")
    module = import_module("glassraft." + path)
    method = _with_keywords(getattr(module, name), keywords)
    signature = inspect.signature(method)
    first, *others = signature.parameters.values()
    method.__signature__ = signature.replace(parameters=[first.replace(name="self"), *others])
    setattr(base, old, method)

    def call_override(cls: type) -> None:
        if getattr(cls, old) is not method:
            setattr(module, name, lambda instance, *args: getattr(instance, old)(*args))

    _for_each_subclass(base, call_override)


def _for_each_subclass(base: type[Any], action: Callable[[type], None]) -> None:
    """Call `action` for `base`, for its existing subclasses, and for each subclass that is defined later."""
    previous_hook = vars(base).get("__init_subclass__")

    def hook(cls: type, /, **options: Any) -> None:
        (previous_hook.__get__(None, cls) if previous_hook else super(base, cls).__init_subclass__)(**options)
        action(cls)

    base.__init_subclass__ = classmethod(hook)  # type: ignore[assignment]
    classes = [base]
    for cls in classes:
        action(cls)
        classes += cls.__subclasses__()


# Parameters


def _with_keywords(function: Any, keywords: Keywords) -> Any:
    """Return a function that also accepts aliases of its parameters.

    If a call passes both names, the alias wins, because `dataclasses.replace` passes every field's current name.
    """
    if not keywords:
        return function

    @wraps(function)
    def wrapper(*args: Any, **kwargs: Any) -> Any:
        for alias in keywords.keys() & kwargs:
            kwargs[keywords[alias]] = kwargs.pop(alias)
        return function(*args, **kwargs)

    signature = inspect.signature(function)
    parameters = {  # The defaults look like those of `util.keyword_aliases.alias_of`.
        alias: inspect.Parameter(alias, inspect.Parameter.KEYWORD_ONLY, default=SimpleNamespace(parameter=name))
        for alias, name in keywords.items()
    } | dict(signature.parameters)
    vars(wrapper)["__signature__"] = signature.replace(parameters=sorted(parameters.values(), key=attrgetter("kind")))
    return wrapper


def _add_constructor_keywords(cls: Any, keywords: Keywords) -> None:
    if hasattr(cls, "_fields"):  # A named tuple has no `__init__` of its own.
        cls.__new__ = staticmethod(_with_keywords(cls.__new__, keywords))
        cls._replace = _with_keywords(cls._replace, keywords)
    else:
        cls.__init__ = _with_keywords(cls.__init__, keywords)


# Released code without a direct successor


def campaign(server: Any, why: str, *, transfer: bool = False) -> None:
    """Start an election. With `transfer`, tell the voters that the leader has asked for it."""
    request_vote = import_module("glassraft.raft.messages").RequestVote
    server.become_candidate(why)
    for peer in server.peers:
        server.send(request_vote(server.id, peer, server.current_term, server.log.last, transfer=transfer))


def is_pre_vote_running(state: Any) -> bool:
    return state.current is not None


def is_behind(context: Any, id: int) -> bool:
    """Return True if more entries are committed than the node knows of."""
    committed = max(context.view.commit_indexes.values(), default=context.model.commit_index)
    return bool(context.commit_index(id) < committed)


def run_lesson(course: Any, lesson: Any) -> None:
    _run_course_window(course, "lesson", lesson.number)


def run_quiz(course: Any) -> None:
    _run_course_window(course, "quiz")


def _run_course_window(course: Any, *target: object) -> None:
    """Open a lesson or the quiz in a course window on Tk, and block until the user returns to the course."""
    course.navigate(target)
    opener = course.surface.opener
    while opener.lesson_window is not None and opener.lesson_window.is_open:
        opener.lesson_window.surface.run()
