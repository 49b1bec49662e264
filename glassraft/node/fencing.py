"""Keeping the nodes out that a recovered cluster has left behind: one that comes back is told so, stores it, and stops.

Until it has heard that, a majority that was only cut off would serve on its own. Next: recovering.py.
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
    """On a thread of its own, for as long as the process lives or until all have heard it."""
    if nodes:
        threading.Thread(
            target=_tell, args=(list(nodes), successor, access), name="retiring", daemon=True
        ).start()


def _tell(nodes: Sequence[LeftBehind], successor: str, access: Access) -> None:
    while nodes:
        nodes = [node for node in nodes if not _has_heard(node, successor, access)]
        time.sleep(TELL_AGAIN_S)


def _has_heard(node: LeftBehind, successor: str, access: Access) -> bool:
    """Whether nobody of the old cluster is there any longer."""
    address = host_port.from_text(node.address)
    try:
        call_once(address, "Retire", node.cluster_id, successor, timeout_s=ASK_TIMEOUT_S, access=access)
    except ConnectionFailed:
        return False
    except Fault as fault:
        return fault.name == "wrong_cluster"  # it has joined this one, say
    log_info(f"n{node.node_id} at {node.address} has come back, and was told that its cluster is over")
    return True
