"""Functions that jobs can name, and what runs around them. Programs import what is named here."""

from glassraft.errors import BadArgument
from glassraft.tasks.job import Job
from glassraft.tasks.options import CallOptions, TaskOptions
from glassraft.tasks.outcomes import GiveUp
from glassraft.tasks.registry import TASKS, Errors, Submittable, Task, load, modules_of, task

__all__ = [
    "TASKS",
    "BadArgument",
    "CallOptions",
    "Errors",
    "GiveUp",
    "Job",
    "Submittable",
    "Task",
    "TaskOptions",
    "load",
    "modules_of",
    "task",
]
