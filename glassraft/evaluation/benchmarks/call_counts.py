"""Count the Python function calls per committed submission on the client, the leader and a follower.

One producer submits jobs to three nodes, one job at a time. Every process counts the calls of Python functions in all
of its threads, including those of the standard library. Resuming a generator counts as a call.

The count leaves out the work of timers, so that it does not depend on the machine's load: heartbeats, the periodic
commit of the queue file, and the batches for the follower that the majority does not need. To this end, the nodes'
monotonic clocks are slowed down after the warm-up, and the median of many short rounds is reported.
"""

import argparse
import contextlib
import json
import socket
import subprocess
import sys
import tempfile
from collections import Counter
from pathlib import Path
from typing import Final

import glassraft
from glassraft.errors import GlassraftError
from glassraft.util.argparse_types import int_at_least

NODE_COUNT: Final = 3
WARM_UP_JOBS: Final = 50
JOBS_PER_ROUND: Final = 10

_COUNTER: Final = """
import collections, json, os, math, runpy, sys, threading, time

calls = collections.deque()

def record(frame, event, argument):
    if frame.f_code.co_name != "slow_monotonic":
        calls.append(frame.f_code)

def count_calls():
    threading.settrace(record)
    sys.settrace(record)

def print_counts():
    codes = [calls.popleft() for _ in range(len(calls))]
    print(json.dumps([f"{code.co_filename}:{code.co_qualname}" for code in codes]), flush=True)
"""
"""The start of both programs below. They are text so that they can also run in a checkout that lacks this module."""

_NODE: Final = """
real_monotonic, slowed_at = time.monotonic, math.inf

def slow_monotonic():
    now = real_monotonic()
    return min(now, slowed_at) + max(0, now - slowed_at) / 50

def answer_requests():
    global slowed_at
    for _ in sys.stdin:
        slowed_at = min(slowed_at, real_monotonic())
        print_counts()
    os._exit(0)

time.monotonic = slow_monotonic
threading.Thread(target=answer_requests, daemon=True).start()
count_calls()
sys.argv = sys.argv[1:]
runpy.run_path(sys.argv[0], run_name="__main__")
"""
"""Runs a node, and prints its calls since the previous request for each line of input."""

_CLIENT: Final = """
import socket
from glassraft import JobQueue

for port in sys.argv[2:]:
    for _ in range(300):
        if socket.socket().connect_ex(("127.0.0.1", int(port))) == 0:
            break
        time.sleep(0.1)
queue = JobQueue(sys.argv[1], timeout_s=60)
for line in sys.stdin:
    count_calls()
    for _ in range(int(line)):
        queue.submit("job", "x" * 100)
    sys.settrace(None)
    print_counts()
"""
"""Waits for the nodes. Then submits the number of jobs in each line of input, and prints the calls that this took."""


def add_options(parser: argparse.ArgumentParser) -> None:
    parser.add_argument("--rounds", type=int_at_least(1), default=41, help="number of rounds (default: %(default)s)")
    parser.add_argument("--functions", action="store_true", help="also list the calls of each function")
    parser.add_argument(
        "--checkout",
        type=Path,
        default=Path(glassraft.__file__).parent.parent,
        metavar="DIRECTORY",
        help="the checkout of Glassraft to measure (default: this one)",
    )


def run_from_cli(options: argparse.Namespace) -> int:
    calls_by_role = measure(options.checkout, options.rounds)
    for role, calls in calls_by_role.items():
        print(f"{role:<10}{calls.total() / JOBS_PER_ROUND:7.1f}")
        if options.functions:
            for function, count in calls.items():
                print(f"{count / JOBS_PER_ROUND:17.1f}  {function}")
    print(f"{'total':<10}{sum(calls.total() for calls in calls_by_role.values()) / JOBS_PER_ROUND:7.1f}")
    return 0


def measure(checkout: Path, rounds: int) -> dict[str, Counter[str]]:
    """Return the calls of each function in the median round of the client, the leader and the busier follower.

    The busiest node is the leader. The idle follower is the one that the majority does not need.
    """
    with tempfile.TemporaryDirectory() as directory, contextlib.ExitStack() as processes:

        def start(program: str, *arguments: object) -> subprocess.Popen[str]:
            command = [sys.executable, "-c", _COUNTER + program, *map(str, arguments)]
            pipe = subprocess.PIPE
            process = processes.enter_context(
                subprocess.Popen(command, cwd=checkout, stdin=pipe, stdout=pipe, text=True)
            )
            processes.callback(process.kill)
            return process

        config = Path(directory) / "config.json"
        ports = _write_config(config)
        nodes = [start(_NODE, "node.py", "--id", id, "--new", "--config", config) for id in range(1, NODE_COUNT + 1)]
        client = start(_CLIENT, config, *ports)

        def run_round(jobs: int) -> list[Counter[str]]:
            client_calls = _request_calls(client, jobs)
            return [client_calls, *(_request_calls(node) for node in nodes)]

        run_round(WARM_UP_JOBS)
        samples: dict[str, list[Counter[str]]] = {"client": [], "leader": [], "follower": []}
        for _ in range(rounds):
            client_calls, *node_calls = run_round(JOBS_PER_ROUND)
            *_, follower_calls, leader_calls = sorted(node_calls, key=Counter.total)
            samples["client"].append(client_calls)
            samples["leader"].append(leader_calls)
            samples["follower"].append(follower_calls)
    return {role: sorted(counts, key=Counter.total)[rounds // 2] for role, counts in samples.items()}


def _write_config(path: Path) -> list[int]:
    """Write the configuration of a cluster on free loopback ports, and return the ports."""
    with contextlib.ExitStack() as sockets:
        listeners = [sockets.enter_context(socket.create_server(("127.0.0.1", 0))) for _ in range(NODE_COUNT)]
        ports = [listener.getsockname()[1] for listener in listeners]
    nodes = [{"id": id, "host": "127.0.0.1", "port": port} for id, port in enumerate(ports, start=1)]
    path.write_text(json.dumps({"nodes": nodes}), encoding="utf-8")
    return ports


def _request_calls(process: subprocess.Popen[str], jobs: int = 0) -> Counter[str]:
    """Send a line to one of the programs above, and return the calls that it prints."""
    assert process.stdin
    assert process.stdout
    print(jobs, file=process.stdin, flush=True)
    for line in process.stdout:
        if line.startswith("["):  # a node also prints its log messages
            return Counter(json.loads(line))
    raise GlassraftError("a process of the benchmark exited early; see its error above")
