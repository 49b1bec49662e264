"""Tests that the commands report a worker whose job processes do not start."""

import pytest

from glassraft import JobQueue
from glassraft.cli.commands.doctor import check_queues_without_workers

PROBLEM = "cannot start processes for sync jobs: \x1b[2Jno database"


@pytest.fixture
def queue():
    with JobQueue.embedded() as queue:
        queue.tell_problem("w1", ["default"], PROBLEM, about={"slots": 4, "running": 0})
        yield queue


def test_doctor_reports_the_problem_instead_of_healthy_workers(queue):
    [finding] = check_queues_without_workers(queue.stats(), queue.workers.list())
    assert (finding.about, finding.is_so) == ("worker w1", PROBLEM.replace("\x1b", "\\x1b"))
    assert "look in its log" in finding.to_do


@pytest.mark.parametrize("command", ["workers", "why"])
def test_command_prints_the_problem_as_text(queue, run, command):
    arguments = [queue.submit("anything").id] if command == "why" else []
    _, output = run(command, *arguments)
    assert "orker w1 cannot start processes for sync jobs: \\x1b[2Jno database" in output
