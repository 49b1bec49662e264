"""Whether enough voters can reach each other to elect a leader and to commit, and if not, why.

Next: scene/header.py, which says so.
"""

from collections.abc import Collection
from typing import NamedTuple

from glassraft.gui.narration import phrases
from glassraft.gui.state.model import Model


class Quorum(NamedTuple):
    """The voters, and the most of them of which one can reach all the others, itself among them."""

    voters: Collection[int]
    together: Collection[int]
    unknown: int
    """How many were not heard yet: they may be there."""

    @property
    def is_lost(self) -> bool:
        """Whether there is no majority, whoever is elected."""
        return bool(self.voters) and len(self.together) + self.unknown <= len(self.voters) // 2


def quorum(model: Model) -> Quorum:
    """As far as is known at the model's moment."""
    running = [id for id in model.voters if model.runs(id)]
    reach = [[other for other in running if _answers(model, id, other)] for id in running]
    unknown = sum(model.state(id) == "unknown" for id in model.voters)
    return Quorum(model.voters, max(reach, key=len, default=[]), unknown)


def _answers(model: Model, id: int, other: int) -> bool:
    """Whether the one can ask the other something and hear what it says."""
    return not (model.way(id, other).is_cut or model.way(other, id).is_cut)


def reason(model: Model, lost: Quorum) -> str:
    """Why the others are missing: "n1 and n2 killed, n4 cut off"."""
    missing: dict[str, list[int]] = {}
    for id in sorted(set(lost.voters) - set(lost.together)):
        state = model.state(id)
        missing.setdefault("cut off" if state == "running" else phrases.STATES[state], []).append(id)
    return ", ".join(f"{phrases.names(ids)} {why}" for why, ids in missing.items())
