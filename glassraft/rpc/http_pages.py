"""What a server shows to a plain GET, for those who watch it: monitoring, load balancers, a browser.

Next: handler.py, which serves them; service/http_pages.py, a node's.
"""

from collections.abc import Callable, Mapping
from typing import NamedTuple

PLAIN_TEXT = "text/plain; charset=utf-8"


class Page(NamedTuple):
    """An HTTP status, a text and its media type."""

    status: int
    text: str
    kind: str = PLAIN_TEXT


Pages = Mapping[str, Callable[[], Page]]
"""By path. Each is made when it is asked for."""
