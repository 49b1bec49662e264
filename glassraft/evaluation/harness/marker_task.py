"""The task of the endurance run, in a module of its own, which a worker's processes can import."""

from glassraft.tasks.registry import TASKS, task

NAME = "evaluation.mark"


@task(name=NAME)
def mark(number: int) -> int:
    """Gives its mark back, so that each job can be told from every other by its result."""
    return number


KNOWN = {NAME: TASKS[NAME]}
"""What a worker of the endurance run knows."""
