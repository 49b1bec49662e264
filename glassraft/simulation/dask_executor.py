"""Seeds on the machines of an existing Dask cluster: `--executor dask://host:port`."""

from collections.abc import Iterator
from contextlib import contextmanager

from glassraft.simulation.seed_runner import Pool
from glassraft.util.dask_cluster import NoDask, dask_client


@contextmanager
def dask_cluster(address: str) -> Iterator[Pool]:
    """The workers of the cluster whose scheduler is at `address`, dask://host:port. Raises NoDask."""
    with dask_client(address) as client:
        width = sum(client.nthreads().values())
        if not width:
            raise NoDask(f"the Dask cluster at {address} has no workers")
        with client.get_executor(pure=False) as executor:
            yield Pool(executor, width)
