"""The shares of a search, in this process or each in one of its own.

All go on by one move at a time. Who began the search gives servers, messages and histories their numbers, so that a
state is the same few bytes everywhere; that is asked for rarely, since few of them differ. Next: search.py.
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
    """All shares."""

    def take_in(self, reached: Sequence[Reached]) -> int:
        """Give each share its states; how many of all are new."""

    def go_on(self, tell: Tell) -> list[Level]:
        """What each share makes of them."""

    def before(self, state: Packed) -> Packed | None:
        """The state from which this one was reached first."""


class Alone:
    """One share, in this process."""

    def __init__(self, share: Share) -> None:
        self._share = share

    def take_in(self, reached: Sequence[Reached]) -> int:
        """See Crew."""
        return self._share.take_in(reached[0])

    def go_on(self, tell: Tell) -> list[Level]:
        """See Crew."""
        return [self._share.go_on(tell)]

    def before(self, state: Packed) -> Packed | None:
        """See Crew."""
        return self._share.before(state)


class Processes:
    """A share for each process at the other end of these connections."""

    def __init__(self, cluster: Cluster, connections: list[Connection]) -> None:
        self._tables = cluster.tables
        self._connections = connections

    def take_in(self, reached: Sequence[Reached]) -> int:
        """See Crew."""
        return sum(self._ask_all("take_in", reached))

    def go_on(self, tell: Tell) -> list[Level]:
        """See Crew."""
        return self._ask_all("go_on", [None] * len(self._connections), tell)

    def before(self, state: Packed) -> Packed | None:
        """See Crew. One alone has it."""
        return next(filter(None, self._ask_all("before", [state] * len(self._connections))), None)

    def _ask_all(self, what: str, of_each: Sequence[Any], tell: Tell = lambda states: None) -> list[Any]:
        """Ask each, and give numbers meanwhile to whoever needs some."""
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
    """Numbers come from the process that began the search."""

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
    """What each process does, until nobody asks any more."""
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
    """So many shares; one is this very process."""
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
