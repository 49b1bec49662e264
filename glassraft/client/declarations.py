"""`Declarations`, the client API for the options of tasks that the cluster stores."""

import json
from collections.abc import Sequence

from glassraft.api_types import TaskDeclaration
from glassraft.client.schedules import RpcFunction


class Declarations:
    """A manager for the tasks' options that apply to jobs by name, available as `JobQueue.declarations`.

    Workers store and update them. Its methods can raise the errors listed on `JobQueue`.
    """

    def __init__(self, change: RpcFunction, read: RpcFunction) -> None:
        self._send_command = change
        self._read = read

    def list(self, *, stale: bool = False) -> Sequence[TaskDeclaration]:
        """Return all declarations, sorted by task and queue. A task that has several is ambiguous.

        Args:
            stale: Allow a possibly outdated response from any node, as in `JobQueue.get`.
        """
        declarations: list[TaskDeclaration] = []
        after = ""
        while True:
            response = self._read("ListDeclarations", after, stale)
            declarations += json.loads(response["declarations"])
            after = response["next"]
            if not after:
                return declarations

    def drop(self, task: str, queue: str = "") -> None:
        """Remove an obsolete declaration.

        Args:
            task: Name of the task.
            queue: The queue of the declaration, or `""` to remove all of the task's declarations.

        Raises:
            Fault: `not_found` if there is no such declaration, or `bad_argument` if a running worker still has it.
        """
        self._send_command("DropDeclaration", task, queue)
