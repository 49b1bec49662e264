"""Recognising a solution by its code, whatever its file and its class are called.

A solution with a syntax error counts too, so the text is searched if it cannot be parsed.
"""

import ast
import re
import warnings
from typing import Final

from glassraft.lab.interface import Node

MODULE_NAME: Final = "my_raft"

_HANDLER_NAMES: Final = frozenset(name for name in vars(Node) if name.startswith("on_"))
_MIN_WRITTEN_HANDLERS: Final = len(_HANDLER_NAMES) // 2

_HANDLER: Final = re.compile(rb"\bdef\s+(%b)\b" % "|".join(_HANDLER_NAMES).encode())
_CLASS_RAFT: Final = re.compile(rb"\bclass\s+Raft\b")
_ASSIGNMENT_TO_RAFT: Final = re.compile(rb"\bRaft *=")


def parse(source: bytes) -> ast.Module | None:
    """Return the syntax tree of a source, or None if it is not valid Python."""
    try:
        with warnings.catch_warnings(action="ignore"):
            return ast.parse(source)
    except SyntaxError, ValueError, RecursionError, MemoryError:
        return None


def defines_raft(source: bytes) -> bool:
    """Return whether a source has `class Raft`, or has a handler and binds that name in another way.

    A student's tests may do the latter too, but they use the class of my_raft.py, which a solution cannot do when it is
    graded.
    """
    has_class, has_handler = _CLASS_RAFT.search(source), _HANDLER.search(source)
    if not (has_class or has_handler):  # A submission can have thousands of files, and parsing is slow.
        return False
    if (tree := parse(source)) is None:
        return bool(has_class or _ASSIGNMENT_TO_RAFT.search(source))
    if any(isinstance(node, ast.ClassDef) and node.name == "Raft" for node in tree.body):
        return True
    return bool(_list_handlers(tree)) and any(map(_binds_raft, ast.walk(tree))) and not _uses_class_of_my_raft(tree)


def implements_handlers(source: bytes) -> bool:
    """Return whether at least half of the handlers have code, unlike those of the interface or a test's fake peer."""
    names = set(_HANDLER.findall(source.replace(b"\0", b"")))  # The file may have been saved as UTF-16.
    if len(names) >= _MIN_WRITTEN_HANDLERS and (tree := parse(source)):
        names = {handler.name for handler in _list_handlers(tree) if _uses_attributes(handler)}
    return len(names) >= _MIN_WRITTEN_HANDLERS


def _list_handlers(tree: ast.Module) -> list[ast.FunctionDef]:
    return [node for node in ast.walk(tree) if isinstance(node, ast.FunctionDef) and node.name in _HANDLER_NAMES]


def _uses_attributes(function: ast.FunctionDef) -> bool:
    return any(isinstance(node, ast.Attribute) for node in ast.walk(function))


def _binds_raft(node: ast.AST) -> bool:
    match node:
        case ast.ClassDef(name="Raft") | ast.Name(id="Raft", ctx=ast.Store()):
            return True
    return False


def _uses_class_of_my_raft(tree: ast.Module) -> bool:
    """Return whether a file uses my_raft.py or its class, which it imports as soon as it is loaded."""
    imported = set()
    for node in tree.body:
        if isinstance(node, ast.Import | ast.ImportFrom):
            is_from_my_raft = isinstance(node, ast.ImportFrom) and _is_my_raft(node.module or "")
            for alias in node.names:
                if is_from_my_raft and alias.name in ("Raft", "*"):
                    imported.add(alias.asname or "Raft")
                elif _is_my_raft(alias.name):
                    imported.add(alias.asname or alias.name.partition(".")[0])
    names = (node for node in ast.walk(tree) if isinstance(node, ast.Name))
    return any(name.id in imported and isinstance(name.ctx, ast.Load) for name in names)


def _is_my_raft(module: str) -> bool:
    return module.rpartition(".")[2] == MODULE_NAME
