"""A run that was found, as a scenario: all messages are held back, and those of a move let go one by one.

So every line is one thing that happens, and whoever plays it with the rule kept sees at which line the two part. What
is written here is where a lesson begins; its words are for a person to find. Next: shortest.py.
"""

from collections.abc import Iterator, Sequence

from glassraft.simulation.exhaustive.cluster import Bounds
from glassraft.simulation.exhaustive.macro_steps import Move
from glassraft.simulation.exhaustive.report import told


def script(rule: str, bounds: Bounds, run: Sequence[Move]) -> str:
    """The lines of a scenario, with a comment before each move."""
    batch = f" batch={bounds.batch}" if bounds.batch != Bounds().batch else ""
    lines = [f"cluster {bounds.nodes} broken={rule}{batch}", "quiet", "hold * -> *"]
    for move in run:
        lines += ["", f"# {told(move)}.", *_lines(move)]
    return "\n".join([*lines, "logs"])


def _lines(move: Move) -> Iterator[str]:
    node = f"n{move.node}"
    if move.does == "crash":
        yield from (f"crash {node}", f"restart {node}")
        return
    if move.does == "late" and move.message is not None:
        yield f"release n{move.message.sender} -> {node} {type(move.message).__name__}"
        if move.answers:
            yield f"release {node} -> n{move.message.sender}"
        return
    if move.ends:
        yield f"crash n{move.ends} before {'save' if move.ends != move.node else 'save 2'}"
    yield f"propose {node} x" if move.does == "propose" else f"{move.does.removeprefix('empty ')} {node}"
    yield from (f"release {node} -> n{peer}" for peer in move.reaches)
    yield from (f"release n{peer} -> {node}" for peer in move.answers)
    if move.ends:
        yield f"restart n{move.ends}"
    if move.message is None:
        yield "drop"
        return
    kept = move.message
    yield f"# All are lost but: {type(kept).__name__} from n{kept.sender} to n{kept.receiver}."
