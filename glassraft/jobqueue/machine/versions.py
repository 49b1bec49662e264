"""The versions of the replicated machine, and what each brought.

All nodes must apply a command alike, also while some run an older program. So what is done otherwise than in
an earlier one is done so only from the command on that raised the machine, once every member had said that it can;
a new cluster begins with the newest. `Store.since` asks.
"""

from typing import Final

V2: Final = 2
"""The first that was released: the oldest that a cluster can have."""

V3: Final = 3
"""A session's number that is used again for something else is refused, and a repeated command answered with the index
of the first. A Take that found nothing has not used its number. A command also handles what comes at once of what it
finds due, so that a chain of jobs is over in few. Jobs that run again are brought back by so many links a command. A
Take can name the jobs that it is to get. Jobs that are completed together are written together. A queue that stands
since it remembers too many buckets goes on with the same command on every node, also on one that was started
meanwhile. A job that returned nothing has no row for its result. The digest has arguments and results as they are, and
removed jobs by ranges. Jobs that a queue has too many of are removed more at a time. A filter can mean a batch. A job
that had not succeeded lets its key go when it is removed. A command removes so many links at most. What a job's own row
tells of its history has no row there. Jobs that succeed together are kept as runs."""

VERSION: Final = V3
"""What this program can apply. A leader uses only what every member knows."""
