"""Fuzz the parsers for a given time: `python -m tests.fuzz [SECONDS]`."""

import random
import sys
import time

from tests.fuzz.mutations import spoilt
from tests.fuzz.parsers import PARSERS
from tests.fuzz.test_parsers import fault_of


def main() -> int:
    """Print each input that a parser mishandles, so that it can become a test. Return 1 if there was any."""
    until = time.monotonic() + float(sys.argv[1] if len(sys.argv) > 1 else 60)
    chance, tries, found = random.Random(), 0, 0
    while time.monotonic() < until and found < 10:
        for name, parser in PARSERS.items():
            data = spoilt(parser.corpus, chance)
            tries += 1
            if fault := fault_of(parser, data):
                found += 1
                print(f"{name}: {fault}\n    {data!r}")
    print(f"{tries:,} tries, {found} found")
    return int(found > 0)


if __name__ == "__main__":
    sys.exit(main())
