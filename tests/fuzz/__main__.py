"""Fuzz the parsers for a given time: `python -m tests.fuzz [SECONDS]`."""

import random
import sys
import time

from tests.fuzz.mutations import mutate
from tests.fuzz.parsers import PARSERS
from tests.fuzz.problems import find_problem


def main() -> int:
    """Print each input that a parser mishandles, so that it can become a test. Return 1 if there was any."""
    deadline = time.monotonic() + float(sys.argv[1] if len(sys.argv) > 1 else 60)
    rng, tries, found = random.Random(), 0, 0
    while time.monotonic() < deadline and found < 10:
        for name, parser in PARSERS.items():
            data = mutate(parser.corpus, rng)
            tries += 1
            if problem := find_problem(parser, data):
                found += 1
                print(f"{name}: {problem}\n    {data!r}")
    print(f"{tries:,} tries, {found} found")
    return int(found > 0)


if __name__ == "__main__":
    sys.exit(main())
