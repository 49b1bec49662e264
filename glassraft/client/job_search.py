"""Paging through the jobs that match a filter."""

import time
from collections.abc import Callable, Iterator
from typing import Final

from glassraft.api_types import FullJobPage, JobPage

MAX_PAUSE_S: Final = 0.1


def iter_pages[PageT: JobPage | FullJobPage](fetch_page: Callable[[str], PageT], after: str = "") -> Iterator[PageT]:
    """Yield each page after a cursor. A long search pauses between its steps, to use half of a core at most."""
    while True:
        started_at = time.monotonic()
        page = fetch_page(after)
        elapsed_s = time.monotonic() - started_at
        yield page
        if not (after := page["next"]):
            return
        if "done" in page:
            time.sleep(min(elapsed_s, MAX_PAUSE_S))
