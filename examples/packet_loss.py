"""An experiment to copy: how does packet loss between the nodes affect latency?

Run `python examples/packet_loss.py` in a checkout. docs/tutorials/packet-loss.md shows the result.
"""

import csv
import json
import re
import statistics
import sys
import time
from pathlib import Path
from urllib.request import ProxyHandler, build_opener
from xmlrpc.client import ServerProxy

from matplotlib.figure import Figure

if Path(__file__).parent.name == "examples":  # A copy next to node.py finds Glassraft without this.
    sys.path.insert(0, str(Path(__file__).resolve().parents[1]))

from glassraft import JobQueue
from glassraft.supervisor.local_cluster import LocalCluster

NAME = "packet-loss"
VALUES = [0, 10, 30]
DURATION_S = 30
HEARTBEAT_MS = 100


def measure(loss_percent: int) -> dict[str, float]:
    """Submit jobs to a new cluster that drops messages, and return one row of results."""
    settings = {"allow_faults": True, "timings": {"heartbeat_ms": HEARTBEAT_MS}}
    with LocalCluster(3, settings=settings) as cluster, JobQueue(cluster.config.path) as queue:
        urls = {node.id: f"http://{node.host}:{node.port}" for node in cluster.config.nodes}
        queue.submit("noop")  # The first call has to find the leader, so it is not timed.
        for node_id, url in urls.items():
            peers = [peer for peer in urls if peer != node_id]
            with ServerProxy(url) as node:
                node.SetLinks(json.dumps(peers), False, "both", 0, loss_percent)  # No cut and no delay.
        sent_before, lost_before = count_messages(urls, "sent"), count_messages(urls, "lost")
        latencies_ms: list[float] = []
        end = time.monotonic() + DURATION_S
        while time.monotonic() < end or len(latencies_ms) < 2:  # A percentile needs two samples.
            latencies_ms.append(time_submission_ms(queue))
        sent = count_messages(urls, "sent") - sent_before
        lost = count_messages(urls, "lost") - lost_before
    return {
        "Injected loss, %": loss_percent,
        "Lost messages, %": round(100 * lost / sent, 1),
        "Median latency, ms": round(statistics.median(latencies_ms), 1),
        "Mean latency, ms": round(statistics.mean(latencies_ms), 1),
        "99th percentile, ms": round(statistics.quantiles(latencies_ms, n=100, method="inclusive")[98], 1),
    }


def time_submission_ms(queue: JobQueue) -> float:
    start = time.perf_counter()
    queue.submit("noop")  # Returns when the job is committed, so no worker is needed.
    return 1000 * (time.perf_counter() - start)


def count_messages(urls: dict[int, str], outcome: str) -> int:
    """Sum a message counter of /metrics over all nodes and kinds of message."""
    opener = build_opener(ProxyHandler({}))  # The nodes are local, so ignore any HTTP proxy.
    pages = "".join(opener.open(f"{url}/metrics", timeout=10).read().decode() for url in urls.values())
    return sum(map(int, re.findall(rf"^glassraft_messages_{outcome}_total.* (\d+)$", pages, re.MULTILINE)))


def save(rows: list[dict[str, float]]) -> None:
    """Write the rows as CSV, and plot every other column against the first."""
    Path("results").mkdir(exist_ok=True)
    varied, *measured = rows[0]
    with open(f"results/{NAME}.csv", "w", newline="", encoding="utf-8") as file:
        csv.writer(file).writerows([rows[0].keys(), *(row.values() for row in rows)])
    figure = Figure(figsize=(3 * len(measured), 3), layout="constrained")
    for position, column in enumerate(measured, start=1):
        axes = figure.add_subplot(1, len(measured), position)
        axes.plot([row[varied] for row in rows], [row[column] for row in rows], marker="o")
        axes.set(xlabel=varied, ylabel=column, ylim=(0, None))
    figure.savefig(f"results/{NAME}.png")


if __name__ == "__main__":
    results = []
    for value in VALUES:
        results.append(measure(value))
        print(results[-1])
        save(results)  # If a later value fails, the earlier rows are kept.
    print(f"Wrote results/{NAME}.csv and results/{NAME}.png")
