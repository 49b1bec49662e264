"""Refusals: of a command whose items are all or none, which names each that is wrong; and of one item by itself."""

from collections.abc import Sequence
from typing import Any, Final

from glassraft.jobqueue.machine.store import Job, Rejection

TOLD: Final = 5
"""So many are told with the reason; who mends those sees the next ones."""
NAMED: Final = 100


def refuse(
    code_name: str, items: Sequence[Any], wrong: Sequence[tuple[int, str]], first: dict[str, Any]
) -> Rejection | None:
    """Why a command of these items is refused: some are `wrong`, each by position with its reason. None where none is.

    `first` is what else is told of the first of them.
    """
    if not wrong:
        return None
    if len(items) == 1:
        return Rejection(code_name, wrong[0][1], {"item": 0, **first})
    told = [f"item {position}: {reason}" for position, reason in wrong[:TOLD]]
    if len(wrong) > TOLD:
        told.append(f"and {len(wrong) - TOLD:,} more")
    detail = {"item": wrong[0][0], **first}
    if len(wrong) > 1:
        detail["items"] = [position for position, _ in wrong[:NAMED]]
    return Rejection(code_name, "; ".join(told), detail)


def refused_item(text: str, job: Job | None, why: str, message: str) -> dict[str, Any]:
    """The answer for one job of a command that answers each on its own; `why` is a fault's name."""
    return {"job": text, "ok": False, "why": why, "message": message, "state": job.state if job else ""}
