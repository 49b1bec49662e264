"""The `max_attempts` that the simulated tasks declare. Workers send these numbers, and clients rely on them."""

from collections.abc import Mapping
from typing import Any, Final

DECLARED_ATTEMPTS: Final[Mapping[str, int]] = {"work": 2, "fetch": 1}


def get_attempts_of_task(task: str) -> int:
    return DECLARED_ATTEMPTS.get(task, 10)


def omit_declared_attempts(item: dict[str, Any]) -> dict[str, Any]:
    """Return a job without its `max_attempts` if its task declares the same, as if it were submitted by name."""
    if item.get("max_attempts") != get_attempts_of_task(item["task"]):
        return item
    return {option: value for option, value in item.items() if option != "max_attempts"}
