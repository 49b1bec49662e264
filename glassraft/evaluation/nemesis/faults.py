"""The faults that the nemesis injects. Each is a context manager that injects on entry and heals on exit."""

from collections.abc import Callable, Iterator, Mapping
from contextlib import AbstractContextManager, contextmanager
from typing import Final

from glassraft.evaluation.nemesis.cluster import Arena
from glassraft.evaluation.nemesis.fault_control import GIB
from glassraft.evaluation.nemesis.plan import Stroke
from glassraft.events.link_faults import CUT, LinkFault

LITTLE_FREE: Final = GIB // 2
"""Free disk space in bytes on a nearly full disk. It is below a node's threshold for low disk space."""

MOST_DELAY_MS: Final = 300
MOST_LOSS: Final = 60
MOST_AHEAD_MS: Final = 600_000
MOST_DRIFT: Final = 0.1

ToANode = Callable[[Arena, int, Stroke], AbstractContextManager[None]]
ToTheCluster = Callable[[Arena, Stroke], AbstractContextManager[None]]


@contextmanager
def _killed(arena: Arena, node: int, stroke: Stroke) -> Iterator[None]:
    arena.kill(node)
    yield


@contextmanager
def _restarted(arena: Arena, node: int, stroke: Stroke) -> Iterator[None]:
    arena.cluster.supervisor.stop(node)
    yield


@contextmanager
def _paused(arena: Arena, node: int, stroke: Stroke) -> Iterator[None]:
    arena.cluster.supervisor.pause(node)
    yield
    arena.cluster.supervisor.resume(node)


@contextmanager
def _cut_off(arena: Arena, node: int, stroke: Stroke) -> Iterator[None]:
    there, back = arena.links_of(node)
    with arena.disturbed([*there, *back], CUT):
        yield


@contextmanager
def _cut_off_one_way(arena: Arena, node: int, stroke: Stroke) -> Iterator[None]:
    there, back = arena.links_of(node)
    with arena.disturbed(there if stroke.force < 0.5 else back, CUT):
        yield


@contextmanager
def _disk_nearly_full(arena: Arena, node: int, stroke: Stroke) -> Iterator[None]:
    with arena.machine(node, free_bytes=LITTLE_FREE):
        yield


@contextmanager
def _disk_full(arena: Arena, node: int, stroke: Stroke) -> Iterator[None]:
    with arena.machine(node, free_bytes=0, failure="full"):
        yield
        arena.see_it_end(node)


@contextmanager
def _fsync_fails(arena: Arena, node: int, stroke: Stroke) -> Iterator[None]:
    with arena.machine(node, failure="fsync"):
        yield
        arena.see_it_end(node)


@contextmanager
def _slow_links(arena: Arena, node: int, stroke: Stroke) -> Iterator[None]:
    there, back = arena.links_of(node)
    with arena.disturbed([*there, *back], LinkFault(delay_ms=1 + int(MOST_DELAY_MS * stroke.force))):
        yield


@contextmanager
def _lossy_links(arena: Arena, node: int, stroke: Stroke) -> Iterator[None]:
    there, back = arena.links_of(node)
    with arena.disturbed([*there, *back], LinkFault(loss=1 + int(MOST_LOSS * stroke.force))):
        yield


@contextmanager
def _clock_wrong(arena: Arena, node: int, stroke: Stroke) -> Iterator[None]:
    much = 2 * stroke.force - 1  # Positive is fast and ahead, negative is slow and behind.
    with arena.machine(node, ahead_ms=int(MOST_AHEAD_MS * much), rate=1 + MOST_DRIFT * much):
        yield


@contextmanager
def _members_change(arena: Arena, node: int, stroke: Stroke) -> Iterator[None]:
    arena.add()
    yield
    arena.remove(node)


@contextmanager
def _slow_network(arena: Arena, stroke: Stroke) -> Iterator[None]:
    with arena.disturbed(arena.all_links(), LinkFault(delay_ms=1 + int(MOST_DELAY_MS * stroke.force))):
        yield


@contextmanager
def _lead_handed_over(arena: Arena, stroke: Stroke) -> Iterator[None]:
    arena.hand_over()
    yield


@contextmanager
def _worker_killed(arena: Arena, stroke: Stroke) -> Iterator[None]:
    workers = arena.workers.numbers
    arena.workers.kill_and_restart(workers[int(stroke.aim * len(workers))])
    yield


TO_A_NODE: Final[Mapping[str, ToANode]] = {
    "killed": _killed,
    "restarted": _restarted,
    "paused": _paused,
    "cut off": _cut_off,
    "cut off one way": _cut_off_one_way,
    "disk nearly full": _disk_nearly_full,
    "disk full": _disk_full,
    "fsync fails": _fsync_fails,
    "members change": _members_change,
}
"""The faults that reserve their node, so that no other such fault affects it at the same time."""

TO_A_NODE_BESIDE: Final[Mapping[str, ToANode]] = {
    "slow links": _slow_links,
    "lossy links": _lossy_links,
    "clock wrong": _clock_wrong,
}
"""The faults that may affect a node at the same time as any other fault."""

TO_THE_CLUSTER: Final[Mapping[str, ToTheCluster]] = {
    "slow network": _slow_network,
    "lead handed over": _lead_handed_over,
    "worker killed": _worker_killed,
}


@contextmanager
def fault(arena: Arena, stroke: Stroke) -> Iterator[str]:
    """Inject a fault for the duration of the block, then heal it. Yield the victim's name, such as "n2", or ""."""
    if stroke.kind in TO_THE_CLUSTER:
        with TO_THE_CLUSTER[stroke.kind](arena, stroke):
            yield ""
    elif stroke.kind in TO_A_NODE_BESIDE:
        members = sorted(arena.members)
        node = members[int(stroke.aim * len(members))]
        with TO_A_NODE_BESIDE[stroke.kind](arena, node, stroke):
            yield f"n{node}"
    else:
        with arena.victim(stroke.aim) as node:
            with TO_A_NODE[stroke.kind](arena, node, stroke):
                yield f"n{node}"
            if node in arena.members:
                arena.bring_back(node)
