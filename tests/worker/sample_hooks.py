"""Hooks for the worker tests, in a module that child processes can import."""

from collections.abc import Iterator
from contextlib import contextmanager
from typing import Any

from glassraft.attempts.current_job_context import CurrentJob, current_job
from glassraft.tasks.registry import task


@task
def hooked(path: str, error: str = "") -> str:
    """Record the call in the file, and raise `error` if it is given."""
    append_line(path, "task")
    if error:
        raise ValueError(error)
    return current_job().id


def append_line(path: str, line: str) -> None:
    with open(path, "a", encoding="utf-8") as file:
        file.write(line + "\n")


def fail_to_commit(job: CurrentJob) -> Iterator[None]:
    yield
    raise OSError("the disk is full")


class RecordingHooks:
    """Hooks that record their calls in a file."""

    def __init__(self, path: str) -> None:
        self.path = path

    def before(self, job: CurrentJob) -> None:
        append_line(self.path, f"before {job.task} {job.attempt}")

    def after(self, job: CurrentJob) -> None:
        append_line(self.path, "after")

    def on_failure(self, job: CurrentJob, error: BaseException) -> None:
        append_line(self.path, f"failed with {error}")

    @contextmanager
    def around(self, job: CurrentJob) -> Iterator[Any]:
        append_line(self.path, "in")
        try:
            yield
        finally:
            append_line(self.path, "out")
