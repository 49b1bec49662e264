"""Measure the host's fsync, SQLite commit and empty RPC times.

These are lower bounds for any durable request. The RPC uses the standard library's XML-RPC. `peers` also gives
latencies as multiples of these times, which depend less on the hardware than milliseconds do.
"""

import argparse
import contextlib
import multiprocessing
import os
import sqlite3
import time
import xmlrpc.client
from collections.abc import Callable, Iterator, Sequence
from multiprocessing.connection import Connection
from pathlib import Path
from socketserver import ThreadingMixIn
from tempfile import TemporaryDirectory
from typing import Final, NamedTuple
from xmlrpc.server import SimpleXMLRPCRequestHandler, SimpleXMLRPCServer

from glassraft.evaluation.harness.event_metrics import Percentiles, percentiles

DEFAULT_SAMPLE_COUNT: Final = 300
TEST_WRITE_PAYLOAD: Final = "x" * 200
RPC_SERVER_START_TIMEOUT_S: Final = 30.0


class HostBaseline(NamedTuple):
    """The host's latencies for an fsync, a SQLite commit and an empty RPC, in milliseconds."""

    fsync: Percentiles
    sqlite_commit: Percentiles
    empty_call: Percentiles

    def format_relative_latency(self, ms: float) -> str:
        """Format a latency as multiples of the median fsync, SQLite commit and empty RPC, such as "12 / 7.6 / 7.5"."""
        multiples = [ms / each.p50 for each in self]
        return " / ".join(f"{each:.1f}" if each < 10 else f"{each:,.0f}" for each in multiples)


BASELINE_LABELS: Final = ("fsync of 200 B", "synced SQLite commit", "empty XML-RPC call")


def measure_host_baseline(samples: int = DEFAULT_SAMPLE_COUNT) -> HostBaseline:
    """Measure the host's fsync, SQLite commit and empty RPC times, on the disk that the benchmark clusters use."""
    with TemporaryDirectory(prefix="glassraft-evaluation-") as directory:
        return HostBaseline(
            percentiles(time_fsyncs_ms(Path(directory), samples)),
            percentiles(time_sqlite_commits_ms(Path(directory), samples)),
            percentiles(time_empty_rpcs_ms(samples)),
        )


def time_fsyncs_ms(directory: Path, samples: int) -> list[float]:
    """Return the milliseconds taken by each of `samples` short appends to a file, including the fsync."""
    with (directory / "floor.txt").open("ab", buffering=0) as file:

        def append(_: int) -> None:
            file.write(TEST_WRITE_PAYLOAD.encode())
            os.fsync(file.fileno())

        return time_calls_ms(append, samples)


def time_sqlite_commits_ms(directory: Path, samples: int) -> list[float]:
    """Return the milliseconds taken by each of `samples` one-row commits, with WAL and synchronous=FULL."""
    file = directory / "floor.db"
    file.unlink(missing_ok=True)
    with contextlib.closing(sqlite3.connect(file, isolation_level=None)) as connection:
        connection.execute("PRAGMA journal_mode=WAL")
        connection.execute("PRAGMA synchronous=FULL")
        connection.execute("CREATE TABLE log (idx INTEGER PRIMARY KEY, command TEXT)")

        def commit(number: int) -> None:
            connection.execute("BEGIN IMMEDIATE")
            connection.execute("INSERT INTO log VALUES (?, ?)", (number, TEST_WRITE_PAYLOAD))
            connection.execute("COMMIT")

        return time_calls_ms(commit, samples)


def time_empty_rpcs_ms(samples: int) -> list[float]:
    """Return the milliseconds taken by each of `samples` empty XML-RPC calls to another process, on one connection."""
    with _run_rpc_server() as port, xmlrpc.client.ServerProxy(f"http://127.0.0.1:{port}") as server:
        return time_calls_ms(lambda _: server.nothing(), samples)


def time_calls_ms(action: Callable[[int], object], count: int) -> list[float]:
    """Call `action` with each number in `range(count)`, and return the duration of each call in milliseconds."""
    times = []
    for number in range(count):
        started_at = time.perf_counter()
        action(number)
        times.append((time.perf_counter() - started_at) * 1000)
    return times


@contextlib.contextmanager
def _run_rpc_server() -> Iterator[int]:
    """Run an XML-RPC server in a child process for the duration of the block, and yield its port."""
    spawning = multiprocessing.get_context("spawn")
    parent_end, child_end = spawning.Pipe()
    process = spawning.Process(target=_serve_empty_rpcs, args=(child_end,), daemon=True)
    process.start()
    child_end.close()  # Closing this copy lets the parent see EOF if the child exits.
    try:
        if not parent_end.poll(RPC_SERVER_START_TIMEOUT_S):
            raise TimeoutError(f"the baseline RPC server did not start within {RPC_SERVER_START_TIMEOUT_S:g} s")
        try:
            port = parent_end.recv()
        except EOFError:
            raise ChildProcessError("the baseline RPC server exited during startup") from None
        yield port
    finally:
        process.terminate()
        process.join()


class _KeepAliveHandler(SimpleXMLRPCRequestHandler):
    protocol_version = "HTTP/1.1"


class _ThreadingRpcServer(ThreadingMixIn, SimpleXMLRPCServer):
    daemon_threads = True


def _serve_empty_rpcs(pipe: Connection) -> None:
    with _ThreadingRpcServer(("127.0.0.1", 0), _KeepAliveHandler, logRequests=False) as server:
        server.register_function(lambda: True, "nothing")
        pipe.send(server.server_address[1])
        server.serve_forever()


def result_table_rows(baseline: HostBaseline) -> Iterator[Sequence[str]]:
    """Yield a table row with the label, p50, p95 and p99 of each of the host's fsync, SQLite commit and RPC times."""
    for name, times in zip(BASELINE_LABELS, baseline, strict=True):
        yield name, *(f"{level:.3f} ms" for level in times.p50_p95_p99)


def add_options(parser: argparse.ArgumentParser) -> None:
    """Add no command-line options, because this benchmark has none."""


def run_from_cli(options: argparse.Namespace) -> int:
    print(f"{'':<28}{'p50':>12}{'p95':>12}{'p99':>12}")
    for name, *levels in result_table_rows(measure_host_baseline()):
        print(f"{name:<28}{''.join(f'{level:>12}' for level in levels)}")
    return 0
