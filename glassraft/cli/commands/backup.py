"""The `backup` command, which creates or verifies a backup. node.py and cluster.py restore backups."""

import argparse
import time
from dataclasses import asdict
from pathlib import Path
from typing import Any, Final

from glassraft.cli import exit_codes
from glassraft.cli import options as args
from glassraft.cli.format.cluster import format_size
from glassraft.cli.format.jobs import format_table
from glassraft.cli.format.output import print_as_json_or_text, print_notice
from glassraft.cli.options import CommandRegistry
from glassraft.jobqueue import backup_file
from glassraft.jobqueue.backup_file import Backup, BackupWrittenBeside
from glassraft.jobqueue.queries.reader import QueueReader
from glassraft.util.progress_bar import Progress

COUNT_SCHEDULES_SQL: Final = "SELECT count(*) FROM schedules"


def add_commands(commands: CommandRegistry) -> None:
    parser = commands.add("backup", _backup_command)
    parser.add_argument("file", type=Path, metavar="FILE", help="the backup file, which is written atomically")
    parser.add_argument("--check", action="store_true", help="verify an existing backup and summarise its contents")


def _backup_command(options: argparse.Namespace) -> int:
    if options.check:
        backup = backup_file.read(options.file)
        backup.verify()
    else:
        try:
            backup = _download(options)
        except BackupWrittenBeside as error:
            print_notice(str(error))
            return exit_codes.JOB_FAILED
    print_as_json_or_text(options, _summarise_backup(backup), _format_backup_summary)
    return 0


def _download(options: argparse.Namespace) -> Backup:
    with args.open_queue(options) as queue, Progress("read", 100, in_percent=True, tty_only=True) as bar:
        return queue.backup(options.file, lambda received, size: bar.set_completed_count(100 * received // size))


def _summarise_backup(backup: Backup) -> dict[str, Any]:
    """Return a backup's metadata and its counts of queues, schedules and jobs."""
    with backup_file.open_database(backup.path) as connection:
        applied = backup_file.read_backup_metadata(connection, backup.path)
        stats = QueueReader(connection).stats()
        (schedules,) = connection.execute(COUNT_SCHEDULES_SQL).fetchone()
    queue = {"queues": len(stats["queues"]), "schedules": schedules, "jobs": stats["states"]}
    return {**asdict(backup), "path": str(backup.path), **asdict(applied), **queue}


def _format_backup_summary(summary: dict[str, Any]) -> str:
    created = time.strftime("%Y-%m-%d %H:%M:%S %z", time.localtime(summary["made_ms"] / 1_000))
    jobs = ", ".join(f"{count:,} {state}" for state, count in summary["jobs"].items() if count)
    rows = [
        ["created", f"{created}, by {summary['release']}"],
        ["size", format_size(summary["size"])],
        ["cluster", summary["cluster_id"]],
        ["last log entry", f"index {summary['index']}, term {summary['term']}"],
        ["state machine version", str(summary["machine_version"])],
        ["queues", f"{summary['queues']:,}"],
        ["schedules", f"{summary['schedules']:,}"],
        ["jobs", jobs or "none"],
        ["SHA-256", summary["sha256"]],
    ]
    return format_table(["BACKUP", str(summary["path"])], rows)
