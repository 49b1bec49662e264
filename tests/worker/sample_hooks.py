"""Hooks for the worker's tests, which a worker's processes import: each writes a line to a file."""

from collections.abc import Iterator
from contextlib import contextmanager
from typing import Any

from glassraft.tasks.current import CurrentJob, current_job
from glassraft.tasks.registry import task


@task
def hooked(path: str, error: str = "") -> str:
    """Writes that it ran, and fails where it is told to."""
    note(path, "task")
    if error:
        raise ValueError(error)
    return current_job().id


def note(path: str, line: str) -> None:
    """Appends it."""
    with open(path, "a", encoding="utf-8") as file:
        file.write(line + "\n")


def before(job: CurrentJob) -> None:
    """Fails, which is no matter."""
    raise RuntimeError(f"before {job.task}")


class Noting:
    """Hooks that write to one file."""

    def __init__(self, path: str) -> None:
        self.path = path

    def before(self, job: CurrentJob) -> None:
        note(self.path, f"before {job.task} {job.attempt}")

    def after(self, job: CurrentJob) -> None:
        note(self.path, "after")

    def on_failure(self, job: CurrentJob, error: BaseException) -> None:
        note(self.path, f"failed with {error}")

    @contextmanager
    def around(self, job: CurrentJob) -> Iterator[Any]:
        note(self.path, "in")
        try:
            yield
        finally:
            note(self.path, "out")
