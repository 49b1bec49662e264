"""Keeping a student's annotations from raising errors.

Python 3.14 evaluates an annotation only if it is read, so a file with an undefined name in one works on the website.
Earlier versions raise `NameError`. A guarded annotation has its usual value, or its text if evaluating it fails.
"""

import ast
from collections.abc import Callable
from typing import Final

GUARD_FUNCTION: Final = "__evaluate_annotation__"


def evaluate_annotation(evaluate: Callable[[], object], text: str) -> object:
    try:
        return evaluate()
    except Exception:
        return text


def guard_annotations(tree: ast.AST) -> None:
    """Guard every annotation in `tree`. A guarded annotation cannot see the variables of an enclosing class."""
    for node in list(ast.walk(tree)):
        if isinstance(node, ast.arg | ast.AnnAssign) and node.annotation:
            node.annotation = _guard(node.annotation)
        elif isinstance(node, ast.FunctionDef | ast.AsyncFunctionDef) and node.returns:
            node.returns = _guard(node.returns)


def guard_nested_annotations(tree: ast.AST) -> None:
    """Guard the annotations inside the bodies of functions, whose errors would appear only after loading."""
    for node in ast.iter_child_nodes(tree):
        if isinstance(node, ast.FunctionDef):
            for statement in node.body:
                guard_annotations(statement)
        else:
            guard_nested_annotations(node)


def _guard(annotation: ast.expr) -> ast.expr:
    match annotation:
        case ast.Starred():
            return annotation  # `*Ts` is not an expression on its own.
        case ast.Call(func=ast.Name(id=name)) if name == GUARD_FUNCTION:
            return annotation
    text = ast.unparse(annotation)
    call = ast.parse(f"{GUARD_FUNCTION}(lambda: ({text}), {text!r})", mode="eval").body
    return ast.increment_lineno(call, annotation.lineno - 1)
