"""A simulated operator that submits a workflow of two jobs, cancels the first, and then retries one of them.

The rules for such retries apply only after all three steps, which independent random calls almost never make in this
order. The reference model checks the effect of every command.
"""

from collections.abc import Callable, Sequence
from functools import partial
from random import Random
from typing import TYPE_CHECKING, Any, Final

from glassraft.jobqueue.commands import commands
from glassraft.simulation.actors.clients import Session
from glassraft.simulation.actors.retrying_client_call import CallOutcome, ClientCall

if TYPE_CHECKING:
    from glassraft.simulation.random_world import RandomWorld

CLIENT_NAME: Final = "retrier"
MEAN_CALL_INTERVAL_S: Final = 0.4
DEPENDENCY_DELAY_MS: Final = 1_000
"""Delay of the first job, so that it is usually cancelled before it starts."""
DEPENDENT_DEADLINE_MS: Final = 400
"""Deadline of half of the second jobs. The retry comes before it in some workflows, and after it in others."""
DEPENDENT_TAG: Final = "second step"


class WorkflowRetrier:
    def __init__(self, world: "RandomWorld", random: Random) -> None:
        self._world = world
        self._known_nodes = world.make_client_node_list()
        self._random = random
        self._session = Session(random)
        self._workflow_count = 0
        self.stopped = False
        self._call_after_pause(self._submit_workflow)

    @property
    def is_done(self) -> bool:
        return self.stopped and not self._session.has_pending_commands

    def _call_after_pause(self, step: Callable[[], None]) -> None:
        self._world.call_later(self._random.expovariate(1 / MEAN_CALL_INTERVAL_S), step)

    def _submit_workflow(self) -> None:
        self._workflow_count += 1
        dependency = self._make_job(0) | {"delay_ms": DEPENDENCY_DELAY_MS}
        dependent = self._make_job(1) | {"after": [0], "tags": [DEPENDENT_TAG]}
        if self._random.random() < 0.5:
            dependent["start_within_ms"] = DEPENDENT_DEADLINE_MS
        items = [dependency, dependent]
        done = partial(self._on_submit_done, items, self._world.time.now)
        self._send_command("Submit", commands.check_submit_jobs_command(items), done)

    def _make_job(self, position: int) -> dict[str, Any]:
        return {"task": "work", "args": [CLIENT_NAME, self._workflow_count, position], "max_attempts": 1}

    def _on_submit_done(self, items: Sequence[dict[str, Any]], called_at: float, outcome: CallOutcome) -> None:
        self._world.history.record_submit(CLIENT_NAME, called_at, items, outcome)
        if outcome.value is None:
            return self._call_after_pause(self._submit_workflow)
        dependency, dependent = outcome.value["jobs"]
        retry = partial(self._retry, dependency, dependent)
        self._send_job_command("Cancel", commands.check_cancel_jobs_command([dependency]), dependency, retry)

    def _retry(self, dependency: str, dependent: str) -> None:
        """Retry one of the two jobs by its ID, or the second jobs of all workflows by a filter."""
        if self._random.random() < 0.3:
            arguments = commands.check_retry_jobs_command({"tag": DEPENDENT_TAG})
            self._send_command("Retry", arguments, lambda outcome: self._call_after_pause(self._submit_workflow))
        else:
            job = self._random.choice((dependency, dependency, dependent))
            self._send_job_command("Retry", commands.check_retry_jobs_command([job]), job, self._submit_workflow)

    def _send_job_command(self, op: str, arguments: str, job: str, next_step: Callable[[], None]) -> None:
        called_at = self._world.time.now

        def done(outcome: CallOutcome) -> None:
            self._world.history.record_admin_request(CLIENT_NAME, called_at, op, [job], None, outcome)
            self._call_after_pause(next_step)

        self._send_command(op, arguments, done)

    def _send_command(self, op: str, arguments: str, done: Callable[[CallOutcome], None]) -> None:
        if self.stopped:
            return
        number, make_input = self._session.make_numbered_request_factory(op, arguments)
        ClientCall(self._world, self._known_nodes, make_input, partial(self._on_command_done, number, done))

    def _on_command_done(self, number: int, done: Callable[[CallOutcome], None], outcome: CallOutcome) -> None:
        self._session.finish_command(number, was_answered=outcome.value is not None)
        if outcome.value is None:
            self._session = Session(self._random)
        done(outcome)
