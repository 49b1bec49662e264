"""Tests that the list of workers distinguishes a request to be quiet from its acknowledgement."""

from glassraft import JobQueue
from glassraft.cli.commands.workers import fetch_workers
from glassraft.cli.format.jobs import format_workers


def test_quiet_and_resume_are_listed_as_requested_until_the_worker_repeats_them() -> None:
    with JobQueue.embedded() as queue:
        queue.take("w1", about={"quiet": False})
        queue.workers.quiet("w1")
        assert "w1 (quiet requested)" in format_workers(fetch_workers(queue))
        queue.take("w1", about={"quiet": True})
        queue.workers.quiet("w1")  # It is quiet already.
        assert "w1 (quiet)" in format_workers(fetch_workers(queue))
        queue.workers.resume("w1")
        assert "w1 (resume requested)" in format_workers(fetch_workers(queue))
        queue.take("w1", about={"quiet": False})
        assert "quiet_pending" not in queue.workers.list()[0]
