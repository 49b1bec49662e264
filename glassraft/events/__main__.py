"""Command that checks Raft's invariants in a recorded run: `python -m glassraft.events logs`."""

import argparse
import sys
from pathlib import Path

from glassraft.events.decoder import decode_event
from glassraft.events.invariants import INVARIANTS, InvariantChecker
from glassraft.events.merge import read_all
from glassraft.events.reader import format_event_count
from glassraft.events.replay import Fold
from glassraft.util import console


@console.with_console_error_handling
def main(arguments: list[str] | None = None) -> int:
    """Print each invariant that the run violated. Return 1 if there are any, or 2 if no run could be read."""
    parser = argparse.ArgumentParser(
        prog="python -m glassraft.events",
        description="Check Raft's invariants in a recorded run. Events that cannot be read are reported and skipped.",
    )
    parser.add_argument(
        "directory",
        type=Path,
        nargs="?",
        default=Path("logs"),
        help="the directory with the node-N.jsonl files (default: logs)",
    )
    directory = parser.parse_args(arguments).directory
    if directory.is_file():
        print(f"{directory} is a file; specify the directory that contains it", file=sys.stderr)
        return 2
    fold, invariants, count, skipped = Fold(), InvariantChecker(), 0, list[str]()
    try:
        for event in map(decode_event, read_all(directory, unread=skipped)) if directory.is_dir() else ():
            try:
                fold.apply(event)
                violations = invariants.take(event, fold.nodes[event.node])
            except LookupError, TypeError, ValueError:  # A malformed event is treated as a missing one.
                skipped.append(f"event {event.seq} of n{event.node}, which is a malformed {event.event!r} event")
                continue
            count += 1
            for violation in violations:
                location = f"{INVARIANTS[violation.invariant].section}, event {event.seq} of n{event.node}"
                console.print_line(f"{violation.invariant} is violated ({location}): n{event.node} {violation.text}")
    except OSError as error:
        print(f"{error.filename or directory} cannot be read: {error.strerror or error}", file=sys.stderr)
        return 2
    if invariants.unchecked:
        skipped.append(f"{format_event_count(invariants.unchecked)} after a gap, where the node's state is unknown")
    for description in skipped:
        print(f"not checked: {description}", file=sys.stderr)
    if not count:
        print(f"{directory} has no events; specify a directory with node-N.jsonl files", file=sys.stderr)
        return 2
    names = ", ".join(f"n{id}" for id in sorted(fold.nodes))
    held = len(INVARIANTS) - len(invariants.broken)
    checked = f"{count - invariants.unchecked:,} events of {names}"
    print(f"{held} of {len(INVARIANTS)} invariants held in {checked}{' that could be read' if skipped else ''}")
    return 1 if invariants.broken else 0


if __name__ == "__main__":
    sys.exit(main())
