"""How fast and how often the scrubs of a node and of an embedded queue read their files."""

from typing import Final

MAX_SCRUB_BYTES_PER_S: Final = 16 * 1024 * 1024

MIN_SCRUB_INTERVAL_S: Final = 5.0
INTERVAL_TO_DURATION_RATIO: Final = 5


def choose_scrub_interval_s(duration_s: float, longest_s: float) -> float:
    """Return the seconds between two passes that take `duration_s` each.

    Small files are verified every few seconds, because some of their fields are read before they are verified.
    """
    return min(longest_s, max(MIN_SCRUB_INTERVAL_S, INTERVAL_TO_DURATION_RATIO * duration_s))
