"""An operator's actions on one node's files. Maintenance runs in another process, so that file locks work as usual."""

import subprocess
import sys
from typing import Final

from glassraft.evaluation.disk_faults.cases import File
from glassraft.evaluation.disk_faults.file_damage import NodeDirectory
from glassraft.evaluation.disk_faults.operator_cases import Action, OperatorCase, list_files

STATEMENTS: Final = {
    Action.READ: "PRAGMA integrity_check",
    Action.COPY: "VACUUM INTO ':memory:'",
    Action.PASSIVE_CHECKPOINT: "PRAGMA wal_checkpoint(PASSIVE)",
    Action.FULL_CHECKPOINT: "PRAGMA wal_checkpoint(FULL)",
    Action.RESTART_CHECKPOINT: "PRAGMA wal_checkpoint(RESTART)",
    Action.TRUNCATE_CHECKPOINT: "PRAGMA wal_checkpoint(TRUNCATE)",
    Action.ANALYZE: "ANALYZE",
    Action.VACUUM: "VACUUM",
    Action.JOURNAL_MODE: "PRAGMA journal_mode = DELETE",
}
FOREIGN_WRITES: Final = {
    File.RAFT: "UPDATE hard_state SET term = 0, voted_for = NULL",
    File.QUEUE: "DELETE FROM jobs WHERE id = (SELECT min(id) FROM jobs)",
}

SQLITE_TOOL: Final = """
import contextlib, pathlib, sqlite3, sys
database, statement, *copied = sys.argv[1:]
for path in copied:
    with contextlib.suppress(PermissionError):  # Windows does not let it read locked bytes.
        pathlib.Path(path).read_bytes()
with contextlib.closing(sqlite3.connect(database, timeout=0.1, isolation_level=None)) as connection:
    connection.execute(statement).fetchall()
"""


def take_action(case: OperatorCase, directory: NodeDirectory) -> bool:
    """Take a case's action on one node. Return False if the node's lock on the database has prevented it."""
    known = {directory.path(file) for file in list_files(case.layout, case.moment)}
    if unknown := [path.name for path in directory.paths() if path not in known and ".db" in path.name]:
        raise AssertionError(f"the sweep does not cover the loss of {', '.join(unknown)}")
    paths = [directory.path(file) for file in case.files]
    if case.action is Action.LOSS:
        for path in paths:
            path.unlink(missing_ok=True)
        return True
    statement = FOREIGN_WRITES[case.files[0]] if case.action is Action.FOREIGN_WRITE else STATEMENTS[case.action]
    copied = directory.paths() if case.action is Action.COPY else []
    command = [sys.executable, "-I", "-S", "-c", SQLITE_TOOL, str(paths[0]), statement, *map(str, copied)]
    tool = subprocess.run(command, capture_output=True, text=True, check=False)
    if tool.returncode and "database is locked" not in tool.stderr:
        raise AssertionError(f"{statement} failed: {tool.stderr}")
    return not tool.returncode
