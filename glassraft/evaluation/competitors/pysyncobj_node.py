"""A node of PySyncObj with a replicated queue, and an XML-RPC server in front of it.

`python -m glassraft.evaluation.competitors.pysyncobj_node PORT FOLDER OWN OTHER...`: the server's port, where the
journal is,
and the ports by which the nodes reach each other. Next: pysyncobj.py, which starts them.
"""

import collections
import sys
from collections.abc import Sequence
from socketserver import ThreadingMixIn
from typing import Any, Final
from xmlrpc.client import Binary
from xmlrpc.server import SimpleXMLRPCRequestHandler, SimpleXMLRPCServer

import pysyncobj

CALL_S: Final = 30.0


class Queue(pysyncobj.SyncObj):
    """Jobs that wait, and those that were taken."""

    def __init__(self, own: str, others: Sequence[str], settings: Any) -> None:
        super().__init__(own, others, settings)
        self.waiting: collections.deque[tuple[int, bytes]] = collections.deque()
        self.taken: dict[int, bytes] = {}
        self.last = 0

    @pysyncobj.replicated
    def put(self, payload: bytes) -> int:
        """Its number."""
        self.last += 1
        self.waiting.append((self.last, payload))
        return self.last

    @pysyncobj.replicated
    def take(self) -> int | None:
        """The number of the first that waits."""
        if not self.waiting:
            return None
        number, self.taken[number] = self.waiting.popleft()
        return number

    @pysyncobj.replicated
    def complete(self, number: int) -> bool:
        """Whether it was taken."""
        return self.taken.pop(number, None) is not None


class Calls:
    """What clients may call."""

    def __init__(self, queue: Queue) -> None:
        self._queue = queue

    def is_ready(self) -> bool:
        """Whether the node has a leader and all that was committed."""
        return bool(self._queue.isReady() and self._queue.getStatus()["leader"])

    def leads(self) -> bool:
        """Whether this node does."""
        status = self._queue.getStatus()
        return bool(status["leader"] == status["self"])

    def put(self, payload: Binary, timeout_s: float) -> int:
        """Submit a job."""
        return int(self._queue.put(payload.data, sync=True, timeout=timeout_s))

    def take(self) -> int | None:
        """Take one, if there is any."""
        number: int | None = self._queue.take(sync=True, timeout=CALL_S)
        return number

    def complete(self, number: int) -> bool:
        """It is done."""
        return bool(self._queue.complete(number, sync=True, timeout=CALL_S))


class _KeptOpen(SimpleXMLRPCRequestHandler):
    protocol_version = "HTTP/1.1"


class _Server(ThreadingMixIn, SimpleXMLRPCServer):
    daemon_threads = True
    request_queue_size = 128


def main(port: str, folder: str, *ports: str) -> None:
    """Serve until killed."""
    own, *others = (f"127.0.0.1:{each}" for each in ports)
    files = f"{folder}/{ports[0]}"
    settings = pysyncobj.SyncObjConf(
        appendEntriesUseBatch=False, journalFile=f"{files}.journal", fullDumpFile=f"{files}.dump"
    )
    calls = Calls(Queue(own, others, settings))
    with _Server(("127.0.0.1", int(port)), _KeptOpen, logRequests=False, allow_none=True) as server:
        server.register_instance(calls)
        server.serve_forever()


if __name__ == "__main__":
    main(*sys.argv[1:])
