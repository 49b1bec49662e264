"""The moments in a running cluster's history that a picture must show while it catches up after a pause.

A milestone is the start of an episode, a copy of a submission's entry, or the end of a node. The time around milestones
is played, and the idle time between them is skipped.
"""

from typing import Final

from glassraft.gui.model.cluster_model import ClusterModel
from glassraft.gui.playback.slow_motion import find_next_episode

MAX_PLAYED_GAP_S: Final = 5.0
"""Seconds between two milestones above which the time is idle. The copies of a slow replication are closer."""

LEAD_IN_S: Final = 1.0
"""Seconds before a milestone at which the picture continues after it has skipped idle time."""

LINGER_S: Final = 2.0
"""Seconds after a milestone that are played in real time, so that the viewer sees its effect."""


def find_next_milestone(present: ClusterModel, after: float) -> float | None:
    """Return the wall-clock time of the first milestone that is later than `after`, if there is one."""
    times = [at for at in _list_copies_and_exits(present) if at > after]
    if (episode := find_next_episode(present, after)) is not None:
        times.append(episode.start)
    return min(times, default=None)


def is_lingering(present: ClusterModel, paused_at: float, at: float) -> bool:
    """Return whether the displayed time `at` closely follows a milestone that the pause had kept from the viewer."""
    milestone = find_next_milestone(present, max(paused_at, at - LINGER_S))
    return milestone is not None and milestone <= at


def _list_copies_and_exits(present: ClusterModel) -> list[float]:
    markers = (marker for timeline in present.timelines.values() for marker in timeline.markers)
    exits = [marker.ts for marker in markers if marker.kind != "candidate"]
    return [*present.submissions.copy_times, *exits]
