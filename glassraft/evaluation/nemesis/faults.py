"""The kinds of fault to inject into a real cluster. Each is a context manager that heals its fault on exit."""

from collections.abc import Callable, Iterator, Mapping
from contextlib import AbstractContextManager, contextmanager
from typing import Final

from glassraft.evaluation.nemesis.clock_disk_faults import GIB
from glassraft.evaluation.nemesis.cluster import FaultTestbed
from glassraft.evaluation.nemesis.fault_schedule import PlannedFault
from glassraft.events.network_fault_types import CUT_LINK_FAULT, LinkFault

LOW_DISK_FREE_BYTES: Final = GIB // 2
"""Free bytes to report for a simulated nearly full disk, few enough that the node treats its disk as low on space."""

MAX_MESSAGE_DELAY_MS: Final = 300
MAX_MESSAGE_LOSS_PERCENT: Final = 60
MAX_CLOCK_OFFSET_MS: Final = 600_000
MAX_CLOCK_DRIFT_FRACTION: Final = 0.1

ActiveFault = AbstractContextManager[None]
NodeFaultInjector = Callable[[FaultTestbed, int, PlannedFault], ActiveFault]
ClusterFaultInjector = Callable[[FaultTestbed, PlannedFault], ActiveFault]


@contextmanager
def _kill_node(testbed: FaultTestbed, node: int, planned: PlannedFault) -> Iterator[None]:
    testbed.kill_node(node)
    yield


@contextmanager
def _restart_node(testbed: FaultTestbed, node: int, planned: PlannedFault) -> Iterator[None]:
    testbed.cluster.supervisor.stop(node)
    yield


@contextmanager
def _pause_node(testbed: FaultTestbed, node: int, planned: PlannedFault) -> Iterator[None]:
    testbed.cluster.supervisor.pause(node)
    yield
    testbed.cluster.supervisor.resume(node)


def _fault_on_all_links_of_node(testbed: FaultTestbed, node: int, fault: LinkFault) -> ActiveFault:
    outbound, inbound = testbed.network_links_of_node(node)
    return testbed.inject_network_fault([*outbound, *inbound], fault)


def _choose_delay(planned: PlannedFault) -> LinkFault:
    return LinkFault(delay_ms=1 + int(MAX_MESSAGE_DELAY_MS * planned.severity))


def _isolate_node(testbed: FaultTestbed, node: int, planned: PlannedFault) -> ActiveFault:
    return _fault_on_all_links_of_node(testbed, node, CUT_LINK_FAULT)


def _isolate_node_one_way(testbed: FaultTestbed, node: int, planned: PlannedFault) -> ActiveFault:
    outbound, inbound = testbed.network_links_of_node(node)
    return testbed.inject_network_fault(outbound if planned.severity < 0.5 else inbound, CUT_LINK_FAULT)


def _inject_low_disk(testbed: FaultTestbed, node: int, planned: PlannedFault) -> ActiveFault:
    return testbed.inject_clock_or_disk_fault(node, free_bytes=LOW_DISK_FREE_BYTES)


@contextmanager
def _inject_full_disk(testbed: FaultTestbed, node: int, planned: PlannedFault) -> Iterator[None]:
    with testbed.inject_clock_or_disk_fault(node, free_bytes=0, failure="full"):
        yield
        testbed.wait_for_node_exit(node)


@contextmanager
def _inject_fsync_failure(testbed: FaultTestbed, node: int, planned: PlannedFault) -> Iterator[None]:
    with testbed.inject_clock_or_disk_fault(node, failure="fsync"):
        yield
        testbed.wait_for_node_exit(node)


def _delay_node_messages(testbed: FaultTestbed, node: int, planned: PlannedFault) -> ActiveFault:
    return _fault_on_all_links_of_node(testbed, node, _choose_delay(planned))


def _inject_message_loss(testbed: FaultTestbed, node: int, planned: PlannedFault) -> ActiveFault:
    loss = 1 + int(MAX_MESSAGE_LOSS_PERCENT * planned.severity)
    return _fault_on_all_links_of_node(testbed, node, LinkFault(loss=loss))


def _skew_clock(testbed: FaultTestbed, node: int, planned: PlannedFault) -> ActiveFault:
    skew = 2 * planned.severity - 1  # Positive is fast and ahead, negative is slow and behind.
    ahead_ms, rate = int(MAX_CLOCK_OFFSET_MS * skew), 1 + MAX_CLOCK_DRIFT_FRACTION * skew
    return testbed.inject_clock_or_disk_fault(node, ahead_ms=ahead_ms, rate=rate)


@contextmanager
def _replace_member(testbed: FaultTestbed, node: int, planned: PlannedFault) -> Iterator[None]:
    testbed.add_member()
    yield
    testbed.remove_member(node)


def _delay_all_messages(testbed: FaultTestbed, planned: PlannedFault) -> ActiveFault:
    return testbed.inject_network_fault(testbed.all_network_links(), _choose_delay(planned))


@contextmanager
def _transfer_leadership(testbed: FaultTestbed, planned: PlannedFault) -> Iterator[None]:
    testbed.transfer_leadership()
    yield


@contextmanager
def _kill_worker(testbed: FaultTestbed, planned: PlannedFault) -> Iterator[None]:
    workers = testbed.workers.worker_numbers
    testbed.workers.kill_and_restart(workers[int(planned.target * len(workers))])
    yield


NON_OVERLAPPING_FAULT_INJECTORS: Final[Mapping[str, NodeFaultInjector]] = {
    "killed": _kill_node,
    "restarted": _restart_node,
    "paused": _pause_node,
    "isolated": _isolate_node,
    "isolated one way": _isolate_node_one_way,
    "disk nearly full": _inject_low_disk,
    "disk full": _inject_full_disk,
    "fsync fails": _inject_fsync_failure,
    "membership change": _replace_member,
}
"""The injector of each fault, such as a kill or a pause, of which a node may have only one at a time."""

OVERLAPPING_FAULT_INJECTORS: Final[Mapping[str, NodeFaultInjector]] = {
    "slow links": _delay_node_messages,
    "lossy links": _inject_message_loss,
    "clock skew": _skew_clock,
}
"""The injector of each fault, such as a skewed clock, that a node may have along with any other fault."""

CLUSTER_FAULT_INJECTORS: Final[Mapping[str, ClusterFaultInjector]] = {
    "slow network": _delay_all_messages,
    "leadership transfer": _transfer_leadership,
    "worker killed": _kill_worker,
}


@contextmanager
def inject_fault(testbed: FaultTestbed, planned: PlannedFault) -> Iterator[str]:
    """Inject a fault during the block, then heal it. Yield the affected node's name, such as "n2", or ""."""
    if planned.kind in CLUSTER_FAULT_INJECTORS:
        with CLUSTER_FAULT_INJECTORS[planned.kind](testbed, planned):
            yield ""
    elif planned.kind in OVERLAPPING_FAULT_INJECTORS:
        members = sorted(testbed.members)
        node = members[int(planned.target * len(members))]
        with OVERLAPPING_FAULT_INJECTORS[planned.kind](testbed, node, planned):
            yield f"n{node}"
    else:
        with testbed.reserve_node_for_fault(planned.target) as node:
            with NON_OVERLAPPING_FAULT_INJECTORS[planned.kind](testbed, node, planned):
                yield f"n{node}"
            if node in testbed.members:
                testbed.ensure_node_running(node)
