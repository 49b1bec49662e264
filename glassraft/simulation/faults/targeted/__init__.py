"""Aimed faults of several steps, which chance alone seldom finds: coup.py says what one is.

Each is told in the file of its theme; faults.py begins them among everything else.
"""

from collections.abc import Callable, Mapping
from typing import Final

from glassraft.simulation.faults.targeted import elections, leases, membership, reads, replication, snapshots
from glassraft.simulation.faults.targeted.base import FaultScript, TargetedFault

STORIES: Final[Mapping[str, Callable[[TargetedFault], FaultScript]]] = {
    story.__name__: story
    for story in (
        elections.late_votes,
        elections.doubled_votes,
        elections.longer_log,
        replication.figure_8,
        replication.late_acknowledgements,
        replication.late_append,
        membership.several_removed_at_once,
        membership.lost_change,
        membership.change_before_the_first_commit,
        snapshots.cut_at_a_snapshot,
        snapshots.overtaken_snapshot,
        reads.earlier_rounds_answered,
        reads.read_before_the_first_commit,
        leases.forgetful_voters,
        leases.hand_over_unheard,
        leases.late_answers,
    )
}
"""By name, as faults.BeginCoup says it."""
