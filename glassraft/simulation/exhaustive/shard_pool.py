"""Pools that run the shards of a search, either in the calling process or in one process per shard.

All shards advance one level at a time. The coordinator process owns the intern tables, so a state has the same
encoding in every process. Shards rarely need to query it, because few servers, messages and histories are
distinct.
"""

import multiprocessing
from collections.abc import Callable, Iterator, Sequence
from contextlib import contextmanager
from multiprocessing.connection import Connection, wait
from typing import Any, Protocol

from glassraft.simulation.exhaustive.cluster import Cluster
from glassraft.simulation.exhaustive.shard import Level, Packed, Plan, Share

Reached = list[tuple[Packed, Packed]]
Tell = Callable[[int], None]


class Crew(Protocol):
    """The interface through which the search controls all of its shards."""

    def take_in(self, reached: Sequence[Reached]) -> int:
        """Pass each shard its (state, parent) pairs, and return the total number of unvisited states."""

    def go_on(self, tell: Tell) -> list[Level]:
        """Expand the frontier of every shard, and return one result per shard."""

    def before(self, state: Packed) -> Packed | None:
        """Return the state from which `state` was first reached."""


class Alone:
    """A pool with a single shard that runs in the calling process."""

    def __init__(self, share: Share) -> None:
        self._share = share

    def take_in(self, reached: Sequence[Reached]) -> int:
        return self._share.take_in(reached[0])

    def go_on(self, tell: Tell) -> list[Level]:
        return [self._share.go_on(tell)]

    def before(self, state: Packed) -> Packed | None:
        return self._share.before(state)


class Processes:
    """A pool with one child process per shard, each controlled through a pipe."""

    def __init__(self, cluster: Cluster, connections: list[Connection]) -> None:
        self._tables = cluster.tables
        self._connections = connections

    def take_in(self, reached: Sequence[Reached]) -> int:
        return sum(self._ask_all("take_in", reached))

    def go_on(self, tell: Tell) -> list[Level]:
        return self._ask_all("go_on", [None] * len(self._connections), tell)

    def before(self, state: Packed) -> Packed | None:
        return next(filter(None, self._ask_all("before", [state] * len(self._connections))), None)

    def _ask_all(self, what: str, of_each: Sequence[Any], tell: Tell = lambda states: None) -> list[Any]:
        """Call a method on every shard, and serve intern table requests until all results have arrived."""
        for connection, given in zip(self._connections, of_each, strict=True):
            connection.send((what, given))
        answers: dict[Connection, Any] = {}
        while len(answers) < len(self._connections):
            heard = wait([connection for connection in self._connections if connection not in answers])
            for connection in [each for each in self._connections if each in heard]:
                kind, table, given = connection.recv()
                if kind == "number":
                    connection.send(self._tables[table].of(given))
                elif kind == "thing":
                    connection.send(self._tables[table][given])
                elif kind == "told":
                    tell(given)
                else:
                    answers[connection] = given
        return [answers[connection] for connection in self._connections]


class _AskBeginner:
    """A shard's proxy for one of the intern tables in the coordinator process."""

    def __init__(self, connection: Connection, table: int) -> None:
        self._connection = connection
        self._table = table

    def number(self, thing: Any) -> int:
        self._connection.send(("number", self._table, thing))
        return int(self._connection.recv())

    def thing(self, number: int) -> Any:
        self._connection.send(("thing", self._table, number))
        return self._connection.recv()


def _work(connection: Connection, plan: Plan, shares: int) -> None:
    """Serve the coordinator's requests in a shard process until the connection is closed."""
    share = Share(plan.cluster([_AskBeginner(connection, table) for table in range(4)]), plan.after, shares)
    does: dict[str, Callable[[Any], Any]] = {
        "take_in": share.take_in,
        "go_on": lambda _: share.go_on(lambda states: connection.send(("told", 0, states))),
        "before": share.before,
    }
    try:
        while True:
            what, given = connection.recv()
            connection.send(("done", 0, does[what](given)))
    except (EOFError, KeyboardInterrupt, BrokenPipeError):
        return


@contextmanager
def crew(plan: Plan, cluster: Cluster, jobs: int) -> Iterator[Crew]:
    """Yield a pool of `jobs` shards. A single shard runs in the calling process."""
    if jobs == 1:
        yield Alone(Share(cluster, plan.after, 1))
        return
    context = multiprocessing.get_context("spawn")
    pipes = [context.Pipe() for _ in range(jobs)]
    processes = [context.Process(target=_work, args=(end, plan, jobs), daemon=True) for _, end in pipes]
    for process, (_, end) in zip(processes, pipes, strict=True):
        process.start()
        end.close()
    try:
        yield Processes(cluster, [ours for ours, _ in pipes])
    finally:
        for ours, _ in pipes:
            ours.close()
        for process in processes:
            process.join()
