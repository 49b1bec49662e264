"""The timing of the grader's runs and the limits that a solution must meet. The handout quotes these values."""

from typing import Final

HEARTBEAT_S: Final = 0.1
ELECTION_TIMEOUT_S: Final = (0.6, 1.2)
NETWORK_DELAY_S: Final = (0.001, 0.01)

PROGRESS_TIMEOUT_S: Final = 10
"""The time in which a healthy cluster must elect a leader, and then apply a command on every node."""

CATCH_UP_HEARTBEATS_PER_ENTRY: Final = 2
"""The extra time for each entry of the longest log: one heartbeat to back up over it, and one to send it."""

MAX_STEPS_TO_RECOVER: Final = 40_000
"""The messages and timeouts within which a healthy cluster must apply a command on every node."""

LONG_LOG_ENTRIES: Final = 200
"""The length of the long logs in scenarios and seeds, for which most solutions need several requests."""

MAX_STEPS_PER_RUN: Final = 50_000
"""The messages and timeouts beyond which a run counts as a flood. The reference needs a few thousand at most."""

STABLE_LEADER_S: Final = 30
"""The time for which no new term may begin while nothing fails."""

MAX_IDLE_REQUESTS_PER_HEARTBEAT: Final = 2
"""The requests per follower and heartbeat interval while there are no commands."""

MAX_REQUESTS_PER_COMMAND: Final = 4
"""The requests per follower and command, in addition to those of an idle leader."""

MAX_SENDS_PER_ENTRY: Final = 4
"""How often an entry may be sent to a follower on average, if commands arrive one at a time and nothing is lost."""

BACKTRACKING_ENTRIES: Final = 200
MAX_BACKTRACKING_PROBES: Final = 12
"""The values of prev_log_index that a follower may reject, if it has `BACKTRACKING_ENTRIES` conflicting entries of
one term, or lacks that many."""
