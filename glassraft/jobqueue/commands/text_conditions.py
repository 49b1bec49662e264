"""The SQL conditions that search a job's arguments or error for text.

Bulk operations use them, so any change to what they match needs a state machine version.
"""

import json
import re
import string
from typing import Final

from glassraft.jobqueue.machine.state_machine_versions import (
    STATE_MACHINE_V9,
    STATE_MACHINE_V10,
    STATE_MACHINE_V12,
    STATE_MACHINE_V13,
)

_ON_REQUEST: Final = "on request"
_IS_CANCELLED_ON_REQUEST_SQL: Final = "error = 'cancelled by hand' OR error GLOB '*: cancelled by hand'"

_DISPLAYED_ERROR_SQL: Final = f"""CASE
    WHEN {_IS_CANCELLED_ON_REQUEST_SQL}
        THEN substr(error, 1, length(error) - length('by hand')) || '{_ON_REQUEST}'
    WHEN error GLOB 'job *, which it comes after, is *'
        THEN 'its dependency, ' || replace(error, ', which it comes after, is ', ', is ')
    WHEN error GLOB 'a job of batch *, which it comes after, is *'
        THEN 'it depends on '
            || replace(substr(error, length('a job of ') + 1), ', which it comes after, is ', ', in which a job is ')
    WHEN error GLOB 'never started: * leases in a row ran out first*'
        THEN replace(error, 'in a row ran out first', 'in a row expired without being renewed')
END"""
"""The displayed form of an error that the queue wrote, or NULL. It repeats stored_messages.py, which may change."""

_OTHER_DISPLAYED_ERROR_SQL: Final = f"CASE WHEN NOT ({_IS_CANCELLED_ON_REQUEST_SQL}) THEN {_DISPLAYED_ERROR_SQL} END"
"""The displayed form of an error, but NULL for "cancelled on request"."""

_ARGUMENTS_SQL: Final = "lower(args || kwargs)"

# JSON contains no control characters, so these two can stand for `\\` and `\u`.
_BACKSLASH_MARK: Final = "\x01"
_UNICODE_MARK: Final = "\x02"
_MARKED_ARGUMENTS_SQL: Final = (
    rf"replace(replace({_ARGUMENTS_SQL}, '\\', '{_BACKSLASH_MARK}'), '\u', '{_UNICODE_MARK}')"
)
_OUTSIDE_ESCAPE_GLOB: Final = f"[^{_UNICODE_MARK}]" * 3 + f"[^{_UNICODE_MARK}\\]"
"""Four characters of marked JSON after which no escape sequence continues."""

_CONTAINS_SQL: Final = f"instr({_ARGUMENTS_SQL}, ?)"
_CONTAINS_OUTSIDE_ESCAPE_SQL: Final = (
    rf"({_CONTAINS_SQL} AND (NOT instr(args || kwargs, '\') OR '    ' || {_MARKED_ARGUMENTS_SQL} GLOB ?))"
)
"""GLOB is slow, so it only confirms a match in JSON that has escapes. The spaces allow a match at the very start."""

_JSON_STRING: Final = r'"(?:[^"\\]|\\["\\bfnrtu])*(?:"|\Z)'
"""A string, which the end of the text may cut short."""
_JSON_EXCERPT_RE: Final = re.compile(rf"(?:{_JSON_STRING}|[][{{}}:,0-9.e+\s-]|true|false|null)*", re.ASCII)
_STRING_OR_LAYOUT_RE: Final = re.compile(
    rf"({_JSON_STRING})|(?<=[\[{{:,])\s+(?=[^]}}\s])|(?<=[^\[{{\s])\s+(?=[]}}])", re.ASCII
)
"""A string, or the white space that formatting puts between two tokens. `[ ]` is not formatted JSON."""

_STRING_OR_KEYWORD_RE: Final = re.compile(rf'{_JSON_STRING}|(?<![^,])(?P<name>[^][{{}}",=]+)=')
_SCALAR_RE: Final = re.compile(r"[a-z0-9.+-]+")
_CONTROL_ESCAPE_RE: Final = re.compile(r"\\\\|\\x(?P<code>[0189][0-9a-f]|7f)")
r"""An escaped backslash, or a control character that a row shows as `\x1b` and JSON stores as `\u001b`."""


def build_error_condition(text: str, version: int) -> tuple[str, list[str]]:
    """Return the condition that the error in a row of `jobs` contains text, and its parameters."""
    forms = ["error"]
    if version >= STATE_MACHINE_V10 and _is_proper_substring(text.lower(), _ON_REQUEST):
        # A search for "Request" is meant for errors such as RequestException, and must not select cancelled jobs.
        forms.append(_OTHER_DISPLAYED_ERROR_SQL)
    elif version >= STATE_MACHINE_V9:
        forms.append(_DISPLAYED_ERROR_SQL)
    contains = " OR ".join(f"{form} GLOB ?" for form in forms)
    return f"state != 'succeeded' AND ({contains})", [f"*{_to_glob(text)}*"] * len(forms)


def build_arguments_condition(text: str, version: int) -> tuple[str, list[str]]:
    """Return the condition that the arguments of a row of `jobs` contain text, and its parameters."""
    alternatives = []
    values = []
    spellings = _list_json_spellings(text) + _list_compact_spellings(text, version) + _list_row_spellings(text, version)
    for spelling in sorted(set(spellings)):
        if version >= STATE_MACHINE_V9:
            marked = spelling.replace("\\\\", _BACKSLASH_MARK).replace("\\u", _UNICODE_MARK)
            alternatives.append(_CONTAINS_OUTSIDE_ESCAPE_SQL)
            values += [spelling, f"*{_OUTSIDE_ESCAPE_GLOB}{_to_glob(marked)}*"]
        else:
            alternatives.append(_CONTAINS_SQL)
            values.append(spelling)
    return f"EXISTS (SELECT 1 FROM arguments WHERE job = jobs.id AND ({' OR '.join(alternatives)}))", values


def _is_proper_substring(text: str, phrase: str) -> bool:
    return text in phrase and text != phrase


def _to_glob(text: str) -> str:
    """Return a pattern that matches text with ASCII letters in any case. LIKE would depend on how SQLite was built."""
    bracketed = string.ascii_letters + "*?["
    return "".join(f"[{each}{each.swapcase()}]" if each in bracketed else each for each in text)


def _list_json_spellings(text: str) -> list[str]:
    """Return how text can appear in lower-case ASCII JSON: inside a string, as JSON, or as a whole name=value."""
    inside_string = json.dumps(text)[1:-1].lower()
    as_json = inside_string.replace('\\"', '"')
    spellings = {inside_string, as_json}
    name, _, value = as_json.partition("=")
    if value:
        spellings |= {f'"{name}":{value},', f'"{name}":{value}}}', f'"{name}":"{value}"'}
    return sorted(spellings)


def _list_compact_spellings(text: str, version: int) -> list[str]:
    """Return how an excerpt of formatted JSON, such as `"id": 7`, is stored. It may begin inside a string."""
    if version < STATE_MACHINE_V12 or set(text).isdisjoint('"[]{}'):  # A search for "1, 5" must not find "1,5".
        return []
    spellings = []
    for opening in ("", '"'):
        if _JSON_EXCERPT_RE.fullmatch(opening + text):
            compact = _STRING_OR_LAYOUT_RE.sub(r"\1", opening + text).removeprefix(opening)
            spellings.append(_to_lower_case_ascii(compact))
    return spellings


def _list_row_spellings(text: str, version: int) -> list[str]:
    """Return how an excerpt of a row in a list of jobs, such as `"a.png",width=80`, is stored.

    It may begin or end inside a string. This reverses `format_argument_preview` in wording.py.
    """
    if version < STATE_MACHINE_V13:
        return []
    escaped = _CONTROL_ESCAPE_RE.sub(
        lambda match: rf"\u00{match['code']}" if match["code"] else match[0], _to_lower_case_ascii(text)
    )
    return [
        spelling.removeprefix(opening)
        for opening in (("", '"') if '"' in text else ("",))
        for spelling in _rewrite_keywords_as_json(opening + escaped)
    ]


def _rewrite_keywords_as_json(excerpt: str) -> list[str]:
    """Return the JSON for an excerpt of a row. The name of an argument, and a number after it, must match whole."""
    keywords = [match for match in _STRING_OR_KEYWORD_RE.finditer(excerpt) if match["name"]]
    stored = _STRING_OR_KEYWORD_RE.sub(lambda match: f'"{match["name"]}":' if match["name"] else match[0], excerpt)
    if not _JSON_EXCERPT_RE.fullmatch(stored):
        return []
    if not keywords:
        return [stored]
    last_value = excerpt[keywords[-1].end() :]
    if not last_value:  # "customer=$ID" with an unset variable must not select every customer.
        return []
    spellings = [stored + end for end in ",}"] if _SCALAR_RE.fullmatch(last_value) else [stored]
    if start := keywords[0].start():  # The comma before it may be where the positional arguments end.
        spellings += [each[: start - 1] + "]{" + each[start:] for each in spellings]
    return spellings


def _to_lower_case_ascii(text: str) -> str:
    return re.sub("[^ -~]", lambda match: json.dumps(match[0])[1:-1], text).lower()
