"""Construction of rejections, for a whole all-or-nothing command or for a single item."""

from collections.abc import Sequence
from typing import Any, Final

from glassraft.jobqueue.machine.store import Job, Rejection

TOLD: Final = 5
"""Maximum number of invalid items whose reasons appear in a rejection's message."""
NAMED: Final = 100


def refuse(
    code_name: str, items: Sequence[Any], wrong: Sequence[tuple[int, str]], first: dict[str, Any]
) -> Rejection | None:
    """Return the rejection of an all-or-nothing command, or None if it has no invalid items.

    `invalid` lists (position, reason) pairs. `first_detail` holds extra details about the first invalid item.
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
    """Return the failure response for one job of a command that responds per job. `code_name` names the fault."""
    return {"job": text, "ok": False, "why": why, "message": message, "state": job.state if job else ""}
