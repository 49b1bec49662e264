"""A check of whether enough voters can reach each other to elect a leader and commit entries."""

from collections.abc import Collection
from typing import NamedTuple

from glassraft.gui.narration import phrases
from glassraft.gui.state.model import Model


class Quorum(NamedTuple):
    """The voters, and the largest group of them that one running voter can reach, including itself."""

    voters: Collection[int]
    together: Collection[int]
    unknown: int
    """Number of voters that have not reported yet and may be running."""

    @property
    def is_lost(self) -> bool:
        """Whether no voter can reach a majority, even if all unknown voters are running."""
        return bool(self.voters) and len(self.together) + self.unknown <= len(self.voters) // 2


def quorum(model: Model) -> Quorum:
    """Return the quorum status at the model's current time."""
    running = [id for id in model.voters if model.runs(id)]
    reach = [[other for other in running if _answers(model, id, other)] for id in running]
    unknown = sum(model.state(id) == "unknown" for id in model.voters)
    return Quorum(model.voters, max(reach, key=len, default=[]), unknown)


def _answers(model: Model, id: int, other: int) -> bool:
    """Return whether the link between two nodes is uncut in both directions, so that an RPC can complete."""
    return not (model.way(id, other).is_cut or model.way(other, id).is_cut)


def reason(model: Model, lost: Quorum) -> str:
    """Describe why voters are missing from the quorum, for example "n1 and n2 killed, n4 cut off"."""
    missing: dict[str, list[int]] = {}
    for id in sorted(set(lost.voters) - set(lost.together)):
        state = model.state(id)
        missing.setdefault("cut off" if state == "running" else phrases.STATES[state], []).append(id)
    return ", ".join(f"{phrases.names(ids)} {why}" for why, ids in missing.items())
