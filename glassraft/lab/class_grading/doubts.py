"""The reasons to withhold a mark: points that may not be the student's loss, or that may not be the student's work.

Each function returns sentences for the gradebook, or "" if it finds no reason. Gradescope shows them to the student, so
they name no seed.
"""

import ast
import re
from collections.abc import Iterable
from typing import Final

from glassraft.lab.checks import HANDLER_RULE, LOAD_RULE
from glassraft.lab.class_grading.submissions import has_code_of
from glassraft.lab.loading import REFERENCE_PATH, SNAPSHOT_REFERENCE_PATH
from glassraft.lab.verdict import Failure

UNFINISHED_DOUBT: Final = "Grading did not finish. Grade again with a higher --time-limit or fewer --jobs."

_SYSTEM_ERROR: Final = re.compile(r"\w+Error: \[(Errno|WinError) \d+\]")

_REFERENCE_MODULES: Final = {f"glassraft.lab.{path.stem}" for path in (REFERENCE_PATH, SNAPSHOT_REFERENCE_PATH)}


def doubt_failures(failures: Iterable[Failure]) -> str:
    """Look for an error that the student's own machine might not raise."""
    for failure in failures:
        if failure.rule in (LOAD_RULE, HANDLER_RULE) and _SYSTEM_ERROR.match(failure.explanation):
            error = f"Line {failure.line} raises {failure.explanation.rstrip('.')}."
            return f"The grader's machine may be at fault. {error} Remove the code that uses files, and grade again."
    return ""


def doubt_authorship(source: bytes) -> str:
    """Look for an import of a reference solution that the file uses. reference_snapshots.py itself may have one."""
    if has_code_of(source, SNAPSHOT_REFERENCE_PATH):
        return ""
    try:
        tree = ast.parse(source)
        used = _find_used_names(tree)
    except SyntaxError, ValueError, RecursionError, MemoryError:  # Grading reports these.
        return ""
    for node in ast.walk(tree):
        if isinstance(node, ast.Import | ast.ImportFrom):
            module = node.module if isinstance(node, ast.ImportFrom) else None
            for alias in node.names:
                is_reference = _REFERENCE_MODULES & {module, alias.name, f"{module}.{alias.name}"}
                name = "Raft" if alias.name == "*" else alias.asname or alias.name.rpartition(".")[2]
                if is_reference and name in used:
                    return f"Line {node.lineno} imports the reference solution. Read the file before you give a mark."
    return ""


def _find_used_names(tree: ast.Module) -> set[str]:
    """Return the names that a file uses. The lab uses `Raft`, unless the file's own class replaces the imported one."""
    names = [node for node in ast.walk(tree) if isinstance(node, ast.Name)]
    used = {node.id for node in names} | {node.attr for node in ast.walk(tree) if isinstance(node, ast.Attribute)}
    for node in reversed(tree.body):
        if isinstance(node, ast.ImportFrom) and node.module in _REFERENCE_MODULES:
            break
        if isinstance(node, ast.ClassDef) and node.name == "Raft":
            header_end = max((base.end_lineno or 0 for base in node.bases), default=node.lineno)
            is_used_before = any(name.id == "Raft" and name.lineno <= header_end for name in names)
            return used if is_used_before else used - {"Raft"}
    return used | {"Raft"}
