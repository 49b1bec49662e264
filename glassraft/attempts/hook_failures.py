"""The retry rules for an attempt that a before or around hook has failed.

If the task has not run, a retry is harmless. If it has returned, a retry would repeat its side effects, and the hook
may be at fault every time. The job is then dead, unless the task asks for a retry.
"""

from dataclasses import dataclass
from typing import TYPE_CHECKING, Any

from glassraft.tasks.exception_groups import find_decisive_error
from glassraft.tasks.outcomes import GiveUp

if TYPE_CHECKING:
    from glassraft.tasks.registry import Task


@dataclass(frozen=True, slots=True)
class HookFailure:
    """The hook whose exception ends an attempt."""

    hook: str
    has_task_returned: bool

    def describe(self) -> str:
        if self.has_task_returned:
            return f"The task had returned, but the hook {self.hook} failed."
        return f"The task did not run, because the hook {self.hook} failed."

    def may_retry(self, task: "Task[..., Any]", error: BaseException) -> bool:
        """Return True if the hook's exception allows another attempt."""
        if self.has_task_returned:
            return task.retry_on is not None and task.may_retry(error)
        return not isinstance(find_decisive_error(task, error), GiveUp)
