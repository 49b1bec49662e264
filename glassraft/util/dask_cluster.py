"""A Dask cluster of the user's, named dask://host:port: it can run a worker's jobs, or the simulator's seeds.

Its workers must be able to import glassraft in this version. Dask is no part of Glassraft: it is asked for
only here, and only when somebody names a cluster.
"""

from typing import Any, Final

from glassraft.errors import GlassraftError

SCHEME: Final = "dask://"
_RUN: Final = "glassraft run "
CONNECT_S: Final = 10


class NoDask(GlassraftError):
    """The Dask cluster cannot be used: the message says why, and what to do."""


def dask_client(address: str) -> Any:
    """A distributed.Client of the cluster whose scheduler is at `address`; whoever asks closes it. Raises NoDask."""
    if not address.startswith(SCHEME):
        raise NoDask(f"{address!r} names no executor: write {SCHEME}host:port")
    try:
        from distributed import Client
    except ImportError as error:
        raise NoDask("Dask is not installed here: pip install 'dask[distributed]'") from error
    try:
        return Client(f"tcp://{address.removeprefix(SCHEME)}", timeout=CONNECT_S)
    except (OSError, ValueError) as error:
        raise NoDask(f"no Dask scheduler answers at {address}: {error}") from error


def begins_first(run: str) -> bool:
    """Called in a Dask worker: whether nobody began this run before. The scheduler remembers it until `forget_run`.

    Dask calls again what was under way in a worker that died, up to three times, and no client can have it otherwise.
    """
    from distributed import Event

    begun = Event(_RUN + run)
    if begun.is_set():
        return False
    begun.set()
    return True


def forget_run(client: Any, run: str) -> None:
    """It is over; returns at once."""
    from distributed import Event

    client.loop.add_callback(Event(_RUN + run, client).clear)
