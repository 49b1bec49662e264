"""Decoding of the messages from a job process, which may contain the application's objects.

A job process sends a follow-up job's arguments as objects if it cannot encode them as JSON. A worker that cannot import
their classes kills the job process and logs the cause, and the attempt counts as a crash. On Dask, the attempt fails
with that cause.
"""

import pickle
from typing import Any

from glassraft.errors import GlassraftError


class UndecodableMessage(GlassraftError):
    """A message from another process cannot be unpickled."""


def decode_message(data: bytes | bytearray) -> Any:
    """Unpickle a message, or raise `UndecodableMessage`."""
    try:
        return pickle.loads(data)
    except (Exception, SystemExit) as error:  # Unpickling can import modules and call the application's code.
        raise UndecodableMessage(f"a message cannot be decoded: {type(error).__name__}: {error}") from error
