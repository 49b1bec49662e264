"""Fencing of the nodes that a forced recovery left behind (see recovery.py).

If such a node returns, it receives a Retire request, records it and stops. Until then, a majority of the old
cluster that was only partitioned away could still serve clients.
"""

import threading
import time
from collections.abc import Sequence
from typing import Final

from glassraft.rpc.client import ConnectionFailed, call_once
from glassraft.rpc.client_credentials import Access
from glassraft.rpc.faults import Fault
from glassraft.storage.recovery import LeftBehind
from glassraft.util import host_port
from glassraft.util.diagnostics import log_info

ASK_TIMEOUT_S: Final = 1.0
TELL_AGAIN_S: Final = 5.0


def tell_left_behind(nodes: Sequence[LeftBehind], successor: str, access: Access) -> None:
    """Start a daemon thread that keeps sending Retire to the old cluster's nodes until all are fenced."""
    if nodes:
        threading.Thread(
            target=_tell, args=(list(nodes), successor, access), name="retiring", daemon=True
        ).start()


def _tell(nodes: Sequence[LeftBehind], successor: str, access: Access) -> None:
    while nodes:
        nodes = [node for node in nodes if not _has_heard(node, successor, access)]
        time.sleep(TELL_AGAIN_S)


def _has_heard(node: LeftBehind, successor: str, access: Access) -> bool:
    """Send Retire to a node. Return True if no active member of the old cluster remains at its address."""
    address = host_port.from_text(node.address)
    try:
        call_once(address, "Retire", node.cluster_id, successor, timeout_s=ASK_TIMEOUT_S, access=access)
    except ConnectionFailed:
        return False
    except Fault as fault:
        return fault.name == "wrong_cluster"  # for example, it has joined the new cluster
    log_info(f"n{node.node_id} at {node.address} has come back, and was told that its cluster is over")
    return True
