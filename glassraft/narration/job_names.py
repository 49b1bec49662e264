"""Short names for jobs, which the window shows in place of job IDs.

A job is named after the log entry that submitted it. Entry 7 submits job 7, and any further jobs are 7.1, 7.2 and
so on. The name is derived from the ID alone, so every window gives a job the same name, however late it opens.
"""

from glassraft.errors import BadArgument
from glassraft.events import ReplayedNode
from glassraft.jobqueue import ids
from glassraft.jobqueue.machine.cluster_ids import derive_log_index_to_job_id_offset


def shorten_job_id(job: int | str, node: ReplayedNode) -> str:
    """Return the short name of a job in one of the node's events. A name from a script is returned unchanged."""
    try:
        number = job if isinstance(job, int) else ids.parse_job_id(job)
        entry, position = divmod(number, ids.IDS_PER_LOG_ENTRY)
        index = entry - derive_log_index_to_job_id_offset(node.cluster_id)
    except (BadArgument, ValueError):
        return str(job)
    if not 0 < index <= node.last_index:  # A name such as "bread" only looks like an ID.
        return str(job)
    return f"{index}.{position}" if position else str(index)
