"""A check of whether enough voters can reach each other to elect a leader and commit entries."""

from collections.abc import Collection
from typing import NamedTuple

from glassraft.gui.state.cluster_model import ClusterModel
from glassraft.narration import node_and_job_wording


class QuorumStatus(NamedTuple):
    """The result of a quorum check: all voters, and the largest group of running voters that one of them can reach."""

    voters: Collection[int]
    reachable: Collection[int]
    unreported_voter_count: int
    """Number of voters that have not reported yet and may be running."""

    @property
    def is_lost(self) -> bool:
        """Whether no voter can reach a majority, even if all unknown voters are running."""
        return bool(self.voters) and len(self.reachable) + self.unreported_voter_count <= len(self.voters) // 2


def compute_quorum_status(model: ClusterModel) -> QuorumStatus:
    running = [id for id in model.voters if model.is_node_running(id)]
    groups = [[other for other in running if model.can_communicate(id, other)] for id in running]
    unknown = sum(model.node_availability(id) == "unknown" for id in model.voters)
    return QuorumStatus(model.voters, max(groups, key=len, default=[]), unknown)


def describe_missing_voters(model: ClusterModel, status: QuorumStatus) -> str:
    """Describe why voters are missing from the quorum, for example "n1 and n2 killed, n4 cut off"."""
    missing: dict[str, list[int]] = {}
    for id in sorted(set(status.voters) - set(status.reachable)):
        state = model.node_availability(id)
        missing.setdefault(
            "cut off" if state == "running" else node_and_job_wording.NODE_STATE_LABELS[state], []
        ).append(id)
    return ", ".join(f"{node_and_job_wording.format_nodes(ids)} {cause}" for cause, ids in missing.items())
