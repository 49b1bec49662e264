"""Queries on the tasks' declarations. `QueueReader` runs each in a read transaction."""

import sqlite3
from typing import Any, Final

from glassraft.jobqueue.commands.declarations import Declarations, parse_declarations
from glassraft.jobqueue.machine.state_machine_versions import STATE_MACHINE_V13

PAGE_BYTES: Final = 512 * 1024

MACHINE_VERSION_SQL: Final = "SELECT machine_version FROM applied WHERE one = 1"
LIST_DECLARATIONS_SQL: Final = "SELECT task, declared FROM declarations WHERE task > ? ORDER BY task"
DECLARATIONS_OF_TASK_SQL: Final = "SELECT task, declared FROM declarations WHERE task = ?"


def list_declarations(connection: sqlite3.Connection, after: str) -> dict[str, Any]:
    """Return the declarations of the tasks whose names follow `after`, as {"declarations", "next": name or ""}."""
    page: list[dict[str, Any]] = []
    size = 0
    for task, text in connection.execute(LIST_DECLARATIONS_SQL, (after,)) if _has_table(connection) else ():
        page += [
            {"task": task, "module": each.module, **each.options, "queue": each.queue}
            for each in parse_declarations(text)
        ]
        size += len(task) + len(text)
        if size >= PAGE_BYTES:
            return {"declarations": page, "next": task}
    return {"declarations": page, "next": ""}


def read_declarations(connection: sqlite3.Connection, task: str) -> dict[str, Declarations]:
    """Return the declarations of one task by its name, or {} if it has none."""
    rows = connection.execute(DECLARATIONS_OF_TASK_SQL, (task,)) if _has_table(connection) else ()
    return {name: parse_declarations(text) for name, text in rows}


def _has_table(connection: sqlite3.Connection) -> bool:
    return bool(connection.execute(MACHINE_VERSION_SQL).fetchone()[0] >= STATE_MACHINE_V13)
