"""Record the runs of five real nodes that the tests of playback replay.

    python -m tests.gui.recordings

This is a script, not a test. The nodes have the settings of config.json.
"""

import gzip
import json
import tempfile
import time
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from contextlib import closing
from pathlib import Path

from glassraft.client.client import JobQueue
from glassraft.gui.controllers.slow_submitter import SlowSubmitter
from glassraft.supervisor.admin_client import set_network_faults
from tests.gui.simulated_viewing import FAULTY_NETWORK_RECORDING, JOB_DURATION_S, JOB_RECORDING, SLOW_RECORDING
from tests.support.live_cluster import Cluster, PortAllocator, write_config
from tests.support.scripts import ROOT

KILL_AFTER_S = 9.0


def run_job_through_leader_kill(cluster: Cluster, queue: JobQueue) -> None:
    """Submit a job for which a worker is waiting, kill the leader while the job runs, and complete it."""
    with ThreadPoolExecutor() as pool:
        claims = pool.submit(queue.take, "worker", lease=60, wait=20)
        time.sleep(4)
        queue.submit("nap", JOB_DURATION_S)
        [claim] = claims.result()
    time.sleep(KILL_AFTER_S)
    cluster.kill(cluster.leader().id)
    time.sleep(JOB_DURATION_S - KILL_AFTER_S)
    queue.complete(claim["id"], claim["token"], JOB_DURATION_S)
    time.sleep(7)


def kill_at_one_copy_and_at_three(cluster: Cluster, queue: JobQueue) -> None:
    """Kill the leader at one copy of a slow submission, and restart it. Kill the next at three copies of another."""
    job = {"task": "nap", "args": []}
    addresses = list(cluster.config.addresses().values())
    with ThreadPoolExecutor() as pool, closing(SlowSubmitter(addresses)) as button:
        first_leader = cluster.leader().id
        claims = pool.submit(queue.take, "worker", lease=60, wait=20)
        time.sleep(4)
        pool.submit(button.submit, job)
        time.sleep(1.8)
        cluster.kill(first_leader)
        [claim] = claims.result()
        time.sleep(3)
        queue.complete(claim["id"], claim["token"])
        time.sleep(9)  # The window replays the election and the retry.
        cluster.restart(first_leader)

        second_leader = cluster.leader().id
        claims = pool.submit(queue.take, "worker", lease=60, wait=20)
        time.sleep(6)
        button.submit(job)
        time.sleep(1.7)
        cluster.kill(second_leader)
        claims.result()
        time.sleep(11)


def submit_jobs_on_faulty_network(cluster: Cluster, queue: JobQueue) -> None:
    """Submit a job with a lossy and a slow link, one with a follower cut off, and then a burst."""
    addresses, leader = cluster.config.addresses(), cluster.leader().id
    lossy, slow, cut_off, _ = cluster.followers(leader)
    time.sleep(3)
    set_network_faults(addresses, [(leader, lossy)], cut=False, loss=30)
    set_network_faults(addresses, [(leader, slow)], cut=False, delay_ms=80)
    queue.submit("nap", 1)
    time.sleep(5)
    links = [(cut_off, other) for other in addresses if other != cut_off]
    set_network_faults(addresses, links, cut=True)
    time.sleep(3)
    queue.submit("nap", 1)
    time.sleep(5)
    set_network_faults(addresses, [*links, (leader, lossy), (leader, slow)], cut=False)
    time.sleep(6)
    for _ in range(30):
        queue.submit("nap", 1)
        time.sleep(0.1)
    time.sleep(2)


def record(run: Callable[[Cluster, JobQueue], None], destination: Path) -> None:
    ports = PortAllocator()
    with tempfile.TemporaryDirectory() as directory:
        shipped = json.loads((ROOT / "config.json").read_text(encoding="utf-8"))
        settings = {name: shipped[name] for name in ("timings", "raft", "allow_faults", "worker")}
        cluster = Cluster(write_config(Path(directory), ports.take(5), **settings))
        try:
            cluster.start()
            cluster.leader()
            with JobQueue(tuple(cluster.config.addresses().values())) as queue:
                run(cluster, queue)
        finally:
            cluster.close()
            ports.close()
        destination.mkdir(exist_ok=True)
        for file in map(cluster.config.log_file, cluster.config.members()):
            (destination / f"{file.name}.gz").write_bytes(gzip.compress(file.read_bytes(), mtime=0))


if __name__ == "__main__":
    record(run_job_through_leader_kill, JOB_RECORDING)
    record(kill_at_one_copy_and_at_three, SLOW_RECORDING)
    record(submit_jobs_on_faulty_network, FAULTY_NETWORK_RECORDING)
