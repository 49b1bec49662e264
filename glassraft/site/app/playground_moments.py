"""Conversion between the position in a playground's history and the fields of a link."""

from functools import lru_cache

from glassraft.playground.history_tree import HistoryStep
from glassraft.playground.playground import Playground
from glassraft.site.app.address import LinkError
from glassraft.site.app.script_encoding import decode_steps, encode_steps
from glassraft.site.app.script_limits import MAX_HELD_MESSAGES, MAX_TRANSCRIPT_LINES, add_steps, check_steps
from glassraft.util.plurals import format_count


def describe_script(playground: Playground, *, is_running: bool = False) -> tuple[str, int]:
    """Return the encoded steps of the current branch, including those that can be redone, and the number of those.

    While the simulation runs, the step that is still growing is left out: browsers limit how often an address changes.

    Raises:
        LinkError: A link with these steps would be rejected.
    """
    last = playground.current
    while last.children:
        last = last.children[-1]
    steps = [step for step in last.path_from_root if not step.error]
    back = len(steps) - sum(not step.error for step in playground.current.path_from_root)
    if is_running and not back and last.played_s:
        steps.pop()
    if sum(len(step.transcript) + 1 for step in steps[: len(steps) - back]) > MAX_TRANSCRIPT_LINES:
        raise LinkError(f"its script causes more than {MAX_TRANSCRIPT_LINES:,} messages and state changes")
    if any(len(step.held_messages) > MAX_HELD_MESSAGES for step in steps[: len(steps) - back]):
        raise LinkError(f"its script has more than {MAX_HELD_MESSAGES} messages in flight")
    lines = tuple(step.line for step in steps)
    if back and isinstance(_try_encode(lines), LinkError):  # The current moment may fit without the undone steps.
        lines, back = lines[:-back], 0
    return _encode(lines), back


def describe_moves(playground: Playground, start: HistoryStep) -> tuple[int, str]:
    """Return the way from `start` to the current step: the number of steps to undo, and the encoded steps to run."""
    old, new = start.path_from_root, playground.current.path_from_root
    shared = sum(one is other for one, other in zip(old, new, strict=False))
    return len(old) - shared, _encode(tuple(step.line for step in new[shared:] if not step.error))


def _encode(steps: tuple[str, ...]) -> str:
    encoded = _try_encode(steps)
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


def undo_steps(playground: Playground, count: int) -> None:
    for done in range(count):
        if not playground.undo():
            raise LinkError(f"it undoes {format_count(count, 'step')}, but only {done} can be undone")
