"""The submission of a named `map`, which a caller can repeat after a crash.

Every command states the map's owner and checksum, and the position of its first job. The queue creates only the jobs
that are missing (jobqueue/machine/workflows/named_maps.py).
"""

import hashlib
from collections.abc import Iterable, Iterator, Mapping
from typing import TYPE_CHECKING, Any, Final

from glassraft.attempts.current_job_context import get_map_owner
from glassraft.client.batches import Batch
from glassraft.client.command_sizes import split_jobs_into_commands
from glassraft.jobqueue.canonical_json import encode_json_without_validation
from glassraft.tasks.job_handle import Job
from glassraft.tasks.job_specs import normalise_job_spec
from glassraft.tasks.typed_calls import encode_job_arguments
from glassraft.tasks.wire_jobs import encode_job, encode_jobs

if TYPE_CHECKING:
    from glassraft.client.client import JobQueue

IDENTIFYING_FIELDS: Final = ("task", "args", "kwargs", "queue", "partition")
"""The fields that a repeat must not change. Times and trace contexts differ by attempt, and limits by deployment."""


class NamedMap:
    """The encoded jobs of one call of `map`. Call `open`, `submit_items`, `submit_then` and `close`, in that order."""

    def __init__(
        self, queue: "JobQueue", name: str, specs: Iterable[Mapping[str, Any]], then: Mapping[str, Any] | None
    ) -> None:
        self._queue = queue
        self._name = name
        self._owner, self._batches_of_attempt = get_map_owner()
        self._checksum = hashlib.sha256()
        self._commands = split_jobs_into_commands(encode_jobs(self._read_specs(specs)))
        if then is not None:
            encode_job(then)  # Rejects arguments that are not JSON.
            self._checksum.update(b"then")
            self._add_to_checksum(then)

    def _read_specs(self, specs: Iterable[Mapping[str, Any]]) -> Iterator[Mapping[str, Any]]:
        for spec in specs:
            job = {**encode_job_arguments(normalise_job_spec(spec)), "batch": self._name}
            yield job
            self._add_to_checksum(job)  # By now, the consumer has validated the arguments.

    def _add_to_checksum(self, job: Mapping[str, Any]) -> None:
        fields = [job.get(name) or None for name in IDENTIFYING_FIELDS]
        self._checksum.update(encode_json_without_validation(fields).encode())

    def open(self) -> None:
        """Open the map's batch, or find the one that an earlier call has opened."""
        response = self._queue._call_in_session("OpenMap", self._name, self._owner, self._checksum.hexdigest())
        if response["batch"] in self._batches_of_attempt:
            self._queue.batch(self._name)  # Raises `batch_closed`: a second map of one attempt is not a repeat.
        self.batch = Batch.of(self._queue, response["batch"], response["name"])

    def submit_items(self) -> list[Job[Any]]:
        return self._queue._submit_commands(self._commands, self._send)

    def submit_then(self, then: Mapping[str, Any]) -> Job[Any]:
        position = sum(map(len, self._commands))
        commands = split_jobs_into_commands(encode_jobs([then]))
        return self._queue._submit_commands(commands, lambda jobs, _: self._send(jobs, position))[0]

    def close(self) -> None:
        self.batch.close()
        self._batches_of_attempt.add(self.batch.id)

    def _send(self, jobs: str, position: int) -> dict[str, Any]:
        checksum = self._checksum.hexdigest()
        return self._queue._call_in_session("SubmitToMap", jobs, self.batch.id, self._owner, checksum, position)
