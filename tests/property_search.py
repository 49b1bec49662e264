"""Lets the property tests look for examples that nobody has tried: `python -m tests.property_search [MINUTES]
[PATH ...]`.

Each round has new seeds. It ends with the first failure, which pytest shows with the smallest example that it found
and how to try it again, or when the time is over. Make a plain test of what it finds.
"""

import sys
import time
from collections.abc import Sequence

from tests.__main__ import main as run_tests

MINUTES = 10.0


def main(arguments: Sequence[str]) -> int:
    """0 where the time was over without a failure."""
    timed = bool(arguments) and arguments[0].replace(".", "", 1).isdigit()
    minutes = float(arguments[0]) if timed else MINUTES
    deadline = time.monotonic() + 60 * minutes
    rounds = 0
    while time.monotonic() < deadline:
        status = run_tests(["-m", "hypothesis", "--new-seeds", *arguments[timed:]])
        if status:
            return status
        rounds += 1
    print(f"{rounds} rounds with new seeds in {minutes:g} minutes: no failure")
    return 0


if __name__ == "__main__":
    sys.exit(main(sys.argv[1:]))
