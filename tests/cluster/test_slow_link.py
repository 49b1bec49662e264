"""A real cluster whose nodes reach each other through a link with little bandwidth."""

import asyncio
import threading
from contextlib import closing, suppress

import pytest

from glassraft import JobQueue
from glassraft.events.reader import read_node
from glassraft.supervisor.leader_discovery import wait_for_leader
from tests.cluster.moved_nodes import start_moved_node
from tests.node.in_process import create_cluster_files
from tests.support.live_cluster import ELECTION_WAIT_S, eventually, write_config

pytestmark = pytest.mark.lengthy

BYTES_PER_S = 300_000


class SlowLink:
    """Relays from local ports to other local ports, which share one rate limit."""

    def __init__(self, targets_by_port):
        self.carried_bytes = 0
        self._targets_by_port = targets_by_port
        self._wire = asyncio.Lock()
        self._closed = threading.Event()
        self._thread = threading.Thread(target=asyncio.run, args=(self._serve(),), daemon=True)
        self._thread.start()

    def close(self):
        self._closed.set()
        self._thread.join()

    async def _serve(self):
        servers = [await asyncio.start_server(self._relay, "127.0.0.1", port) for port in self._targets_by_port]
        await asyncio.to_thread(self._closed.wait)
        for server in servers:
            server.close()

    async def _relay(self, reader, writer):
        target = self._targets_by_port[writer.get_extra_info("sockname")[1]]
        with closing(writer), suppress(OSError, asyncio.CancelledError):
            target_reader, target_writer = await asyncio.open_connection("127.0.0.1", target)
            await asyncio.gather(self._copy(reader, target_writer), self._copy(target_reader, writer))

    async def _copy(self, reader, writer):
        with closing(writer), suppress(OSError):
            while data := await reader.read(4096):
                async with self._wire:
                    await asyncio.sleep(len(data) / BYTES_PER_S)
                self.carried_bytes += len(data)
                writer.write(data)


def test_large_submission_is_acknowledged_and_sent_once_without_an_election(make_config, run_node, ports):
    """The entry travels for longer than the election timeout, a client's attempt and the timeout of a proposal."""
    config = make_config(3)
    create_cluster_files(config, 1, 2, 3)
    relay_ports = dict(zip(config.members(), ports.take(3), strict=True))
    with closing(SlowLink({port: config.node(id).port for id, port in relay_ports.items()})) as link:
        nodes = {}
        for id in config.members():
            seen_ports = [*(relay_ports | {id: config.node(id).port}).values()]
            own_config = write_config(
                config.path.parent, seen_ports, heartbeat_ms=250, election_timeout_ms=(2500, 3500)
            )
            nodes[id] = start_moved_node(run_node, own_config, id)
        leader = wait_for_leader(config, ELECTION_WAIT_S)
        with JobQueue([config.addresses()[leader.id]], timeout_s=90) as queue:
            queue.submit("small")
            before = nodes[leader.id].state()
            earlier_events = len(list(read_node(config.folders.logs, leader.id)))
            assert len(queue.submit_many(("large", ["x" * 10_000]) for _ in range(100))) == 100
        eventually(lambda: all(node.state()["commit_index"] > before["last_log_index"] for node in nodes.values()))
        assert {node.state()["term"] for node in nodes.values()} == {before["term"]}
        assert 2_000_000 < link.carried_bytes < 3_000_000
        events = list(read_node(config.folders.logs, leader.id))[earlier_events:]
        assert not [event for event in events if event["event"] == "lost"]
