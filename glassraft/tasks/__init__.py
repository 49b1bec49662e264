"""Tasks, which are the functions that jobs run, and the code that registers and invokes them.

Reading order: registry.py, options.py, job_specs.py and job_handle.py for submission; then invocation.py,
current_job_context.py, outcomes.py, exception_groups.py, hooks.py and hook_context.py for execution. typed_calls.py,
pydantic_codec.py and value_codec.py convert the arguments and results of typed tasks, and value_changes.py checks that
they arrive unchanged. The other modules support these.
"""

from glassraft.errors import BadArgument
from glassraft.tasks.job_handle import Job
from glassraft.tasks.options import CallOptions, TaskOptions
from glassraft.tasks.outcomes import GiveUp
from glassraft.tasks.registry import TASKS, OneOrMoreExceptionTypes, Submittable, Task, load, modules_of, task

__all__ = [
    "TASKS",
    "BadArgument",
    "CallOptions",
    "GiveUp",
    "Job",
    "OneOrMoreExceptionTypes",
    "Submittable",
    "Task",
    "TaskOptions",
    "load",
    "modules_of",
    "task",
]
