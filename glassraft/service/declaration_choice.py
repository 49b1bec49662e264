"""The leader's choice of the declarations that the cluster stores, from those that the live workers report.

The most recently started worker wins, so a deployment takes effect with its first worker, and a trial ends with its
last. A declaration that no live worker contradicts stays. Only a difference from the stored state is proposed.
"""

import threading
import time
from collections.abc import Iterable, Mapping, Sequence
from functools import lru_cache
from typing import Final

from glassraft.errors import BadArgument
from glassraft.jobqueue.commands.declarations import (
    Declaration,
    Declarations,
    check_options_before_claim,
    encode_declare_commands,
)
from glassraft.jobqueue.machine.state_machine_versions import STATE_MACHINE_V13
from glassraft.jobqueue.validators import MAX_NAME_LENGTH, check_name, short_repr
from glassraft.replica.loop_inputs import CommandRequest, Completion
from glassraft.replica.replica import COMMIT_OR_READ_TIMEOUT_S
from glassraft.service.name_resolver import NameResolver
from glassraft.service.replica_access import QueueBackend, parse_json_param
from glassraft.service.rpc_response_builders import unwrap_command_result
from glassraft.service.task_modules import DeclarationsByTask, LiveDeclarations, TaskModule

MAX_DECLARED_TASKS: Final = 10_000
MAX_DECLARATIONS_PER_TASK: Final = 20

REPORT_CACHE_SIZE: Final = 16
"""Number of distinct reports that stay parsed. The workers of one deployment repeat the same text."""


def choose(task: str, stored: Declarations, reports: Iterable[LiveDeclarations]) -> Declarations:
    """Return a task's declarations, given the reports of the live workers in the order of their starts.

    Each replaces those of the same module or for the same queue. It also replaces another if the workers of either
    serve the other's queue. They run its jobs, so the task has moved, and does not belong to two services. A
    declaration without options is kept only next to another.
    """
    reported = [(each.by_task[task], each.queues) for each in reports if task in each.by_task]
    chosen = list(stored)
    for new, served in reported:
        replaced = {new.queue, *served, *(other.queue for other, queues in reported if new.queue in queues)}
        # A module's path can differ between hosts, which is no change.
        same = (each for each in stored if each.options == new.options and _is_same_module(each, new))
        chosen = [each for each in chosen if each.queue not in replaced and not _is_same_module(each, new)]
        chosen.append(next(same, new))
    return tuple(sorted(chosen, key=lambda each: each.queue)) if any(each.options for each in chosen) else ()


def _is_same_module(one: Declaration, other: Declaration) -> bool:
    return TaskModule(one.module, one.path).may_be(TaskModule(other.module, other.path))


class DeclarationUpdater:
    """The reader of workers' declarations, and the proposer of the changes. It is thread-safe."""

    def __init__(self, backend: QueueBackend) -> None:
        self._backend = backend
        self._names = NameResolver(backend)
        self._parse = lru_cache(REPORT_CACHE_SIZE)(self._parse_uncached)
        self._lock = threading.Lock()
        """Held until a change is applied, so that workers that start together append it once."""

    def parse(self, text: str) -> DeclarationsByTask:
        """Validate a worker's list of `[module, path, {task: options}]`. Before version 13, it counts as empty."""
        return self._parse(text) if self._backend.queue.machine.active_machine_version >= STATE_MACHINE_V13 else {}

    def _parse_uncached(self, text: str) -> DeclarationsByTask:
        modules = parse_json_param(text, "declarations")
        by_task = {}
        for item in modules if isinstance(modules, list) else [None]:
            match item:
                case [str(module), str(path), dict(tasks)]:
                    for task, options in self._names.resolve_declarations(tasks).items():
                        by_task[check_name(task, "task")] = Declaration(
                            module[-MAX_NAME_LENGTH:], path[-MAX_NAME_LENGTH:], check_options_before_claim(options)
                        )
                case _:
                    raise BadArgument(
                        f"declarations must be a list of [module, path, tasks], not {short_repr(modules)}"
                    )
        return by_task

    def update(self, tasks: Iterable[str]) -> Sequence[str]:
        """Store the live workers' declarations of these tasks, and return the tasks for which there is no room.

        Raise a `Fault` if a change is not committed.
        """
        changes, omitted = self._find_changes(tasks)
        if changes:
            with self._lock:
                changes, _ = self._find_changes(changes)
                for arguments in encode_declare_commands(changes):
                    completion = Completion()
                    self._backend.enqueue_loop_input(CommandRequest("Declare", arguments, completion))
                    unwrap_command_result(self._backend, completion.wait(2 * COMMIT_OR_READ_TIMEOUT_S))
        return omitted

    def _find_changes(self, tasks: Iterable[str]) -> tuple[Mapping[str, Declarations], Sequence[str]]:
        """Return the new declarations of the tasks that change, and the tasks whose change would exceed a limit."""
        stored = self._backend.queue.machine.declarations
        reports = self._backend.workers.list_live_declarations(time.monotonic())
        room = MAX_DECLARED_TASKS - len(stored)
        changes = {}
        omitted = []
        for task in tasks:
            old = stored.get(task, ())
            new = choose(task, old, reports)
            if new == old:
                continue
            if len(new) > MAX_DECLARATIONS_PER_TASK or (not old and room <= 0):
                omitted.append(task)
            else:
                changes[task] = new
                room -= not old
        return changes, omitted
