"""Decoding of the messages from a job process, which may contain the application's objects."""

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
