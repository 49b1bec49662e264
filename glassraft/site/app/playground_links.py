"""The fields of a link to a playground: its steps in a compact form, and the position in its history.

Version 1 is `1.` followed by the script in UTF-8, compressed with zlib and encoded as URL-safe Base64 without
padding. An empty line separates two steps, because one step can have several commands. The checksum at the end of
the zlib stream reveals a damaged or truncated link.
"""

import base64
import re
import zlib
from collections.abc import Sequence
from contextlib import suppress
from functools import lru_cache
from typing import Final

from glassraft.playground.history_tree import HistoryStep
from glassraft.playground.playground import Playground
from glassraft.site.app.address import EntryState, LinkError
from glassraft.site.app.script_limits import add_steps, check_results, check_steps
from glassraft.util.plurals import format_count

ENCODING_VERSION: Final = "1"
MAX_SCRIPT_BYTES: Final = 64_000
STEP_SEPARATOR: Final = "\n\n"

_DAMAGED: Final = "its script is damaged; copy the whole link again"
_TRUNCATED: Final = "its script is cut off; copy the whole link again, because some programs shorten long ones"


def encode_steps(steps: Sequence[str]) -> str:
    """Encode steps that each consist of one or more script lines. Raise `LinkError` if they are too long."""
    data = STEP_SEPARATOR.join(steps).encode(errors="replace")
    _check_size(data)
    return f"{ENCODING_VERSION}.{base64.urlsafe_b64encode(zlib.compress(data, 9)).decode().rstrip('=')}"


def decode_steps(text: str) -> list[str]:
    """Return the steps that `encode_steps` encoded. Raise `LinkError` if the text is damaged or expands too much."""
    found = re.fullmatch(r"([0-9]{1,3})\.([\w-]*)", text, re.ASCII)
    if found is None:
        raise LinkError(_DAMAGED)
    version, payload = found.groups()
    if version != ENCODING_VERSION:
        raise LinkError(f"its script has format {version}, and this site reads format {ENCODING_VERSION}")
    if len(payload) % 4 == 1:  # Base64 cannot end like this, so the last character is part of a lost byte.
        payload = payload[:-1]
    stream = zlib.decompressobj()
    try:
        data = stream.decompress(base64.urlsafe_b64decode(payload + "=="), MAX_SCRIPT_BYTES + 1)
        _check_size(data)
        if not stream.eof:
            raise LinkError(_TRUNCATED)
        return [step.strip() for step in data.decode().split(STEP_SEPARATOR) if step.strip()]
    except zlib.error, ValueError:
        raise LinkError(_DAMAGED) from None


def _check_size(data: bytes) -> None:
    if len(data) > MAX_SCRIPT_BYTES:
        raise LinkError(f"its script is larger than the limit of {MAX_SCRIPT_BYTES:,} bytes")


def describe_script(playground: Playground, *, is_running: bool = False) -> tuple[str, int]:
    """Return the encoded steps of the current branch, including those that can be redone, and the number of those.

    Raises:
        LinkError: A link with these steps would be rejected.
    """
    steps, back = _list_branch(playground, is_running=is_running)
    if back:
        with suppress(LinkError):  # The current moment may fit without the undone steps.
            return _encode(steps), back
    return _encode(steps[: len(steps) - back]), 0


def _list_branch(playground: Playground, *, is_running: bool) -> tuple[list[HistoryStep], int]:
    """Return the steps of the current branch, and the number of those that can be redone.

    While the simulation runs, the step that is still growing is left out: browsers limit how often an address changes.
    """
    last = playground.current
    while last.children:
        last = last.children[-1]
    steps = [step for step in last.path_from_root if not step.error]
    back = len(steps) - sum(not step.error for step in playground.current.path_from_root)
    if is_running and not back and last.played_s:
        steps.pop()
    return steps, back


def describe_moves(playground: Playground, start: HistoryStep) -> tuple[int, str]:
    """Return the way from `start` to the current step: the number of steps to undo, and the encoded steps to run."""
    old, new = start.path_from_root, playground.current.path_from_root
    shared = sum(one is other for one, other in zip(old, new, strict=False))
    return len(old) - shared, _encode([step for step in new[shared:] if not step.error])


def _encode(steps: Sequence[HistoryStep]) -> str:
    check_results(steps)
    encoded = _try_encode(tuple(step.line for step in steps))
    if isinstance(encoded, LinkError):
        raise LinkError(str(encoded))
    return encoded


@lru_cache(maxsize=2)
def _try_encode(steps: tuple[str, ...]) -> str | LinkError:
    """Return the encoded steps or the error. The router asks after every frame, so both are cached."""
    try:
        check_steps(steps)
        return encode_steps(steps) if steps else ""
    except LinkError as error:
        return error


def restore_moves(playground: Playground, moves: str) -> None:
    if moves:
        add_steps(playground, decode_steps(moves))


def remember_branch(playground: Playground, state: EntryState, *, is_running: bool) -> EntryState:
    """Add the steps of the current branch to the state of a history entry."""
    steps, back = _list_branch(playground, is_running=is_running)
    return state._replace(steps=[step.line for step in steps[1:]], back=back)


def restore_branch(playground: Playground, state: EntryState) -> None:
    """Run the steps of `remember_branch`. The limits of a link do not apply, because the user has run them before."""
    playground.go_to_step(playground.root)
    for step in state.steps:
        playground.run_step(step)
    undo_steps(playground, state.back)


def undo_steps(playground: Playground, count: int) -> None:
    for done in range(count):
        if not playground.undo():
            raise LinkError(f"it undoes {format_count(count, 'step')}, but only {done} can be undone")
