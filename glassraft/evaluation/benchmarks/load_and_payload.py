"""Compare numbers of submissions and payload sizes; write CSV and plots.

Each run uses a new cluster, so that none inherits another's jobs or files. All latencies and message counts are
computed from the nodes' event files.
"""

import argparse
import random
import sys
import threading
import time
from contextlib import ExitStack
from itertools import combinations
from pathlib import Path

from glassraft.client.client import JobQueue
from glassraft.evaluation.harness import plots
from glassraft.evaluation.harness.analysis import measure_folder
from glassraft.evaluation.harness.clients import Clients
from glassraft.evaluation.harness.options import add_nodes, add_quick, add_seed, check_writable
from glassraft.evaluation.harness.results import Point, Result, table, write_csv
from glassraft.supervisor.admin_client import set_links
from glassraft.supervisor.local_cluster import LocalCluster
from glassraft.util import console
from glassraft.util.progress_bar import Advance, Progress

DEFAULT_OUT = Path("docs") / "evaluation"
QUICK_OUT = Path("evaluation-report")
"""The default output directory with `--quick`, which must not overwrite the figures in the documentation."""

CSV_NAME = "evaluation.csv"
SMALL_BYTES = 64
KILL_PAYLOAD_BYTES = 10 * 1024
SUBMIT_TIMEOUT_S = 30.0
"""Seconds that a submission may take, enough for one or two elections. A submission that fails ends the run."""

ARRIVAL_S = 0.2
"""Seconds to wait after the last response, so that the messages in flight arrive."""


def points(quick: bool) -> list[Point]:
    """Return the runs that vary the number of submissions and the payload size. `quick` selects a few small ones."""
    counts = (300,) if quick else (10, 100, 1000, 5000)
    sizes = () if quick else (16, 1024, 10 * 1024, 100 * 1024)
    payload_submissions = 50 if quick else 200
    middle = 150 if quick else 1000
    return [
        *(Point("messages", count, SMALL_BYTES) for count in counts),
        Point("messages", middle, SMALL_BYTES, kill=True),
        *(Point("payload", payload_submissions, size) for size in sizes),
        Point("payload", payload_submissions, KILL_PAYLOAD_BYTES, kill=True),
    ]


def more_points(quick: bool) -> list[Point]:
    """Return the runs that the full report adds, which vary nodes, clients, message loss and message delay."""
    count = 30 if quick else 400
    disturbed = 20 if quick else 100
    sizes = (5,) if quick else (1, 3, 5, 7, 9)
    clients = (16,) if quick else (1, 4, 16, 64)
    losses = (20,) if quick else (0, 5, 10, 20, 30)
    delays = (20,) if quick else (0, 5, 10, 20, 50)
    return [
        *(Point("nodes", count, SMALL_BYTES, nodes=each) for each in sizes),
        *(Point("clients", 4 * count, SMALL_BYTES, clients=each) for each in clients),
        *(Point("loss", disturbed, SMALL_BYTES, loss=each) for each in losses),
        *(Point("delay", disturbed, SMALL_BYTES, delay_ms=each) for each in delays),
    ]


def run(point: Point, nodes: int, seed: int, advance: Advance) -> Result:
    """Perform one run on a new cluster, with payloads derived from `seed`. Report one progress step per submission.

    Raises `GlassraftError` if the cluster does not start or a submission fails.
    """
    nodes = point.nodes or nodes
    is_disturbed = bool(point.loss or point.delay_ms)
    with LocalCluster(nodes, settings={"allow_faults": is_disturbed}) as cluster:
        if is_disturbed:
            addresses = cluster.config.addresses()
            pairs = combinations(addresses, 2)
            set_links(addresses, pairs, cut=False, loss=point.loss, delay_ms=point.delay_ms)
        acknowledged = _Count()
        chance = random.Random(f"{seed} {point}")
        payloads = [payload(chance, point.payload_bytes) for _ in range(min(point.submissions, 50))]
        with ExitStack() as stack:
            mine = threading.local()

            def submit(number: int) -> None:
                if not hasattr(mine, "queue"):  # A shared client would coalesce the threads' requests.
                    mine.queue = stack.enter_context(
                        JobQueue(cluster.config.path, timeout_s=SUBMIT_TIMEOUT_S)
                    )
                mine.queue.submit("measured", payloads[number % len(payloads)])
                acknowledged.up()
                advance(1, str(point))

            clients = Clients(point.clients, range(point.submissions), submit)
            if point.kill:
                acknowledged.wait_for(point.submissions // 3, clients)
                killed = cluster.kill_leader()
                acknowledged.wait_for(2 * point.submissions // 3, clients)
                cluster.restart(killed)
            clients.join()
        time.sleep(ARRIVAL_S)
        cluster.stop()
        return Result(point, nodes, seed, acknowledged.value, measure_folder(cluster.logs))


def payload(chance: random.Random, count: int) -> str:
    """Return a random hexadecimal string of exactly `size` bytes, which does not compress well."""
    return f"{chance.getrandbits(4 * count):0{count}x}" if count else ""


class _Count:
    """A thread-safe counter that can be waited on."""

    def __init__(self) -> None:
        self._changed = threading.Condition()
        self.value = 0

    def up(self) -> None:
        with self._changed:
            self.value += 1
            self._changed.notify_all()

    def wait_for(self, value: int, clients: Clients) -> None:
        """Wait until the counter reaches `value`, or until a client fails."""
        with self._changed:
            while self.value < value and not clients.failed:
                self._changed.wait(0.1)


def add_options(parser: argparse.ArgumentParser) -> None:
    default = f"default {DEFAULT_OUT}; {QUICK_OUT} with --quick"
    parser.add_argument("--out", type=Path, help=f"output directory ({default})")
    add_quick(parser)
    add_nodes(parser)
    add_seed(parser, "the payloads")


def run_command(options: argparse.Namespace) -> int:
    planned = points(options.quick)
    out = options.out or (QUICK_OUT if options.quick else DEFAULT_OUT)
    numbers = out / CSV_NAME
    pictures = {point.scenario: out / f"{point.scenario}.png" for point in planned}
    out.mkdir(parents=True, exist_ok=True)
    check_writable(numbers, *pictures.values())
    try:
        with Progress("submissions", sum(point.submissions for point in planned)) as progress:
            results = [run(point, options.nodes, options.seed, progress.advance) for point in planned]
    except KeyboardInterrupt:
        print("evaluation: interrupted, nothing was written", file=sys.stderr)
        return console.INTERRUPTED
    console.print_line(table(results))
    write_csv(results, numbers)
    console.print_line(f"wrote {numbers}")
    for path in pictures.values():
        path.unlink(missing_ok=True)  # An old plot would not match the new CSV file.
    for scenario, path in pictures.items():
        plots.draw(results, scenario, path)
        console.print_line(f"wrote {path}")
    return 0
