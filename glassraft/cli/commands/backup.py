"""The `backup` command, which creates or verifies a backup. node.py and cluster.py restore backups."""

import argparse
import time
from dataclasses import asdict
from pathlib import Path
from typing import Any, Final

from glassraft.cli import options as args
from glassraft.cli.format.cluster import size
from glassraft.cli.format.jobs import table
from glassraft.cli.format.output import show
from glassraft.cli.options import Commands
from glassraft.jobqueue import backup_file
from glassraft.jobqueue.backup_file import Backup
from glassraft.jobqueue.queries.reader import QueueReader
from glassraft.util.progress_bar import Progress

SCHEDULES: Final = "SELECT count(*) FROM schedules"


def add_commands(commands: Commands) -> None:
    made = commands.add("backup", _backup, "write the whole queue to a file while its nodes go on")
    made.add_argument("file", type=Path, metavar="FILE", help="appears whole or not at all")
    made.add_argument("--check", action="store_true", help="see whether a backup is sound, and what is in it")


def _backup(options: argparse.Namespace) -> None:
    if options.check:
        backup = backup_file.read(options.file)
        backup.check()
    else:
        with args.queue_of(options) as queue, Progress("read", 100, in_percent=True, only_seen=True) as bar:
            backup = queue.backup(options.file, lambda come, size: bar.is_at(100 * come // size))
    show(options, _about(backup), _shown)


def _about(backup: Backup) -> dict[str, Any]:
    """Return a backup's metadata and its counts of queues, schedules and jobs."""
    with backup_file.opened(backup.path) as connection:
        applied = backup_file.applied(connection, backup.path)
        stats = QueueReader(connection).stats()
        (schedules,) = connection.execute(SCHEDULES).fetchone()
    queue = {"queues": len(stats["queues"]), "schedules": schedules, "jobs": stats["states"]}
    return {**asdict(backup), "path": str(backup.path), **asdict(applied), **queue}


def _shown(about: dict[str, Any]) -> str:
    made = time.strftime("%Y-%m-%d %H:%M:%S %z", time.localtime(about["made_ms"] / 1_000))
    jobs = ", ".join(f"{count:,} {state}" for state, count in about["jobs"].items() if count)
    rows = [
        ["made", f"{made}, by {about['release']}"],
        ["size", size(about["size"])],
        ["cluster", about["cluster_id"]],
        ["up to entry", f"{about['index']} of term {about['term']}"],
        ["machine version", str(about["machine_version"])],
        ["queues", f"{about['queues']:,}, and {about['schedules']:,} schedules"],
        ["jobs", jobs or "none"],
        ["SHA-256", about["sha256"]],
    ]
    return table(["BACKUP", str(about["path"])], rows)
