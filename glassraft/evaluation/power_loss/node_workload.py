"""A recorded workload: node.py itself, as a single-node cluster under load.

    python -m glassraft.evaluation.power_loss.node_workload DIRECTORY

Threads submit jobs over RPC, and log each acknowledged job as a guarantee.
"""

import importlib
import json
import os
import sys
import threading
import traceback
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from typing import Final

from glassraft.client.client import JobQueue
from glassraft.config import load
from glassraft.evaluation.power_loss import durability_checks
from glassraft.storage.identity import Identity
from glassraft.supervisor import wait_for_leader
from glassraft.supervisor.local_cluster import KEEP_NOTHING_FREE, LEADER_TIMEOUT_S, free_ports
from glassraft.util.paths import PROGRAMS

CLIENTS: Final = 4
JOBS: Final = 60

CLUSTER: Final = "recorded"


def main(folder: Path) -> None:
    """Run the node and submit all jobs, then exit without a clean shutdown, as if the process were killed."""
    beside = folder.with_name(f"{folder.name}-beside")
    beside.mkdir()
    (port,) = free_ports(1)
    config = {
        "cluster": CLUSTER,
        "nodes": [{"id": 1, "host": "127.0.0.1", "port": port}],
        "folders": {"data": f"{folder / 'n1'}", "logs": f"{beside}"},
        "disk": KEEP_NOTHING_FREE,
    }
    file = beside / "config.json"
    file.write_text(json.dumps(config), encoding="utf-8")
    says = durability_checks.Teller(folder / "n1", Identity("", CLUSTER, 1, {1: f"127.0.0.1:{port}"}))
    threading.Thread(target=_submit_all, args=(file, says), daemon=True).start()
    sys.path.insert(0, str(PROGRAMS))
    sys.argv[1:] = ["--config", f"{file}", "--id", "1", "--new"]
    sys.exit(importlib.import_module("node").main())


def _submit_all(config: Path, says: durability_checks.Teller) -> None:
    try:
        wait_for_leader(load(config), LEADER_TIMEOUT_S)
        with JobQueue(config) as queue, ThreadPoolExecutor(CLIENTS) as clients:
            for _ in clients.map(lambda number: _submit(queue, number, says), range(JOBS)):
                pass
    except BaseException:
        traceback.print_exc()
        os._exit(1)
    os._exit(0)


def _submit(queue: JobQueue, number: int, says: durability_checks.Teller) -> None:
    says.acknowledged(queue.submit("nothing", number).id)


if __name__ == "__main__":
    durability_checks.short_logs()
    main(Path(sys.argv[1]))
