"""The reasons to withhold a mark: points that may not be the student's loss, or that may not be the student's work.

Each function returns sentences for the gradebook, or "" if it finds no reason. Gradescope shows them to the student, so
they name no seed.
"""

import ast
import platform
import re
import sys
from collections.abc import Iterable
from typing import Final

from glassraft.lab.checks import HANDLER_RULE, LOAD_RULE
from glassraft.lab.class_grading.submissions import has_code_of
from glassraft.lab.loading import REFERENCE_PATH, SNAPSHOT_REFERENCE_PATH
from glassraft.lab.verdict import Failure

WEBSITE_PYTHON: Final = (3, 14)
"""The version on which a student's file may have passed. Extend the patterns and names below when it changes."""

UNFINISHED_DOUBT: Final = "Grading did not finish. Grade again with a higher --time-limit or fewer --jobs."

_NEWER_SYNTAX_ERROR: Final = re.compile(r"SyntaxError: (f-string|multiple exception types)")
_NEWER_SYNTAX: Final = re.compile(
    r"""
    \b r?f r? ["'] .* \{ [^}]* (["'\\\#] | $)  # Quotes, comments or line breaks in a field of an f-string
    | \b r?t r? ["']  # A template string
    | \b (def|class) \s+ \w+ \s* \[  # Type parameters
    | \b type \s+ \w+ \s* [=\[]  # A type alias
    """,
    re.VERBOSE | re.IGNORECASE,
)
_NEWER_FEATURE_ERROR: Final = re.compile(
    r"""
    ModuleNotFoundError: \s (annotationlib|compression)\b
    | NameError: \s name \s '(override|ReadOnly|TypeIs|NoDefault|Placeholder|batched|sumprod)'  # After `import *`
    | AttributeError: .* attribute \s '(is_integer|from_number|resize|__replace__)'
    | TypeError: (?=.* keyword \s argument) .* \b(replace|map|reduce|eval|exec|batched|field|make_dataclass)\(\)
    """,
    re.VERBOSE,
)
_MISSING_NAME_ERRORS: Final = (
    re.compile(r"AttributeError: module '(?P<module>[\w.]+)' has no attribute '(?P<name>\w+)'"),
    re.compile(r"ImportError: cannot import name '(?P<name>\w+)' from '(?P<module>[\w.]+)'"),
    re.compile(r"ModuleNotFoundError: No module named '(?P<module>\w+)\.?(?P<name>\w*)"),
)
_NEWER_NAMES_BY_MODULE: Final = {
    "abc": "",
    "bisect": "",
    "collections": "",
    "collections.abc": "Buffer",
    "copy": "replace",
    "dataclasses": "",
    "enum": "EnumDict pickle_by_enum_name pickle_by_global_name",
    "functools": "Placeholder",
    "heapq": "heapify_max heappop_max heappush_max heappushpop_max heapreplace_max",
    "itertools": "batched",
    "json": "",
    "logging": "getHandlerByName getHandlerNames logAsyncioTasks",
    "math": "fma sumprod",
    "operator": "is_none is_not_none",
    "statistics": "kde kde_random",
    "typing": "NoDefault ReadOnly TypeAliasType TypeIs evaluate_forward_ref get_protocol_members is_protocol override",
}
"""The public names that Python 3.12 to 3.14 added to the modules that solutions use. Any other name is a typo.

For the rest of the standard library, every missing name is in doubt.
"""
_SYSTEM_ERROR: Final = re.compile(r"\w+Error: \[(Errno|WinError) \d+\]")

_REFERENCE_MODULES: Final = {f"glassraft.lab.{path.stem}" for path in (REFERENCE_PATH, SNAPSHOT_REFERENCE_PATH)}


def doubt_failures(failures: Iterable[Failure]) -> str:
    """Look for an error that the student's own Python or machine might not raise."""
    for failure in failures:
        if failure.rule not in (LOAD_RULE, HANDLER_RULE):
            continue
        error = f"Line {failure.line} raises {failure.explanation.rstrip('.')}."
        if _SYSTEM_ERROR.match(failure.explanation):
            return f"The grader's machine may be at fault. {error} Remove the code that uses files, and grade again."
        if sys.version_info < WEBSITE_PYTHON and _may_need_newer_python(failure):
            newer = ".".join(map(str, WEBSITE_PYTHON))
            return f"Python {platform.python_version()} may be too old. {error} Grade again with Python {newer}."
    return ""


def _may_need_newer_python(failure: Failure) -> bool:
    if failure.explanation.startswith("SyntaxError"):
        return bool(_NEWER_SYNTAX_ERROR.match(failure.explanation) or _NEWER_SYNTAX.search(failure.line_text))
    for error in _MISSING_NAME_ERRORS:
        if missing := error.match(failure.explanation):
            return _may_be_newer_name(missing["module"], missing["name"])
    return bool(_NEWER_FEATURE_ERROR.match(failure.explanation))


def _may_be_newer_name(module: str, name: str) -> bool:
    if module in _NEWER_NAMES_BY_MODULE:
        return name in _NEWER_NAMES_BY_MODULE[module].split()
    return module.partition(".")[0] in sys.stdlib_module_names


def doubt_authorship(source: bytes) -> str:
    """Look for an import of a reference solution that the file uses. reference_snapshots.py itself may have one."""
    if has_code_of(source, SNAPSHOT_REFERENCE_PATH):
        return ""
    try:
        tree = ast.parse(source)
        used = _find_used_names(tree)
    except (SyntaxError, ValueError, RecursionError, MemoryError):  # Grading reports these.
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
