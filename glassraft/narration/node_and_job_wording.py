"""Shared wording for event descriptions: node states, lists of nodes, job names and Raft paper sections."""

__lazy_modules__ = ["glassraft.events"]

import re
from collections.abc import Collection, Mapping

from glassraft.errors import BadArgument
from glassraft.events import ReplayedNode
from glassraft.jobqueue.ids import IDS_PER_LOG_ENTRY, MAX_LOG_INDEX, make_job_id, parse_job_id
from glassraft.jobqueue.machine.cluster_ids import derive_log_index_to_job_id_offset
from glassraft.util.plurals import format_list

BOOKKEEPING_OPERATIONS = frozenset(("Tick", "Extend"))
"""The operations that recur while a job runs. They are too frequent to follow one by one."""

NODE_STATE_LABELS: Mapping[str, str] = {
    "unknown": "not seen yet",
    "down": "not running",
    "killed": "killed",
    "stopped": "stopped",
    "paused": "paused",
    "unreachable": "unreachable",
    "outside": "not a member",
    "waiting": "waiting for repair",
}
"""The display label for each node state other than "running", such as "paused" or "unreachable"."""

REPAIR_STAGE_LABELS: Mapping[str, str] = {
    "damaged": "damaged · checking its files",
    "waiting": "damaged · awaits removal",
    "rejoining": "rejoining as a learner",
    "snapshot": "votes · awaits a snapshot",
}
"""The display label for each stage of the repair of a node with damaged files."""

PAPER_SECTIONS_BY_RULE: Mapping[str, str] = {
    "term_is_stale": "§5.1",
    "term_is_newer": "§5.1",
    "election_timeout_elapsed": "§5.2",
    "may_grant_vote": "§5.2",
    "majority_would_vote": "diss. §9.6",
    "may_grant_pre_vote": "diss. §9.6",
    "leader_is_alive": "diss. §4.2.3",
    "leads_until": "diss. §6.2",
    "leader_wants_it": "diss. §3.10",
    "hands_over": "diss. §3.10",
    "changes_one_server": "diss. §4",
    "removed_leader_steps_down": "diss. §4.2.2",
    "is_majority": "§5.2",
    "heard_leader_of_its_term": "§5.2",
    "candidate_log_is_up_to_date": "§5.4.1",
    "knows_its_cluster": "diss. §4.2.1",
    "log_reaches_joining": "diss. §4.2.1",
    "opens_term_with_empty_entry": "§8",
    "log_holds_previous_entry": "§5.3",
    "entry_conflicts": "§5.3",
    "commit_index_by_majority": "§5.3",
    "older_term": "§5.4.2",
    "retried_for_ever": "§5.5",
    "applied_in_order": "§5.3",
    "no_quorum": "§5.3",
    "needs_snapshot": "§7",
    "snapshot_is_ahead": "§7",
    "snapshot_is_doubted": "§7",
    "highest_compactable": "§7",
}
"""The section of the Raft paper or dissertation that states each rule, by the name that events use for the rule."""

VOTE_DENIAL_TEMPLATES: Mapping[str, str] = {
    "term_is_stale": "denies n{candidate}'s RequestVote: the request's term is below {term}",
    "may_grant_vote": "denies n{candidate}'s RequestVote: it voted for {voted} in term {term}",
    "candidate_log_is_up_to_date": "denies n{candidate}'s RequestVote: its own log is more up to date",
    "leader_is_alive": "denies n{candidate}'s RequestVote: it still has a leader",
    "knows_its_cluster": "denies n{candidate}'s RequestVote: it does not know the membership yet",
    "log_reaches_joining": "denies n{candidate}'s RequestVote: it has not caught up since it joined",
}

PRE_VOTE_DENIAL_REASONS: Mapping[str, str] = {
    "term_is_stale": "the request's term is below {term}",
    "may_grant_pre_vote": "it is already in term {term}",
    "candidate_log_is_up_to_date": "its own log is more up to date",
    "leader_is_alive": "it still has a leader",
    "knows_its_cluster": "it does not know the membership yet",
    "log_reaches_joining": "it has not caught up since it joined",
}


def format_nodes(ids: Collection[int], self_id: int | None = None) -> str:
    """Format node IDs as in "n1, n2 and itself", where "itself" replaces `self_id` and comes last."""
    parts = [f"n{id}" for id in sorted(ids) if id != self_id]
    if self_id is not None and self_id in ids:
        parts.append("itself")
    return format_list(parts)


def format_entry_range(first: int, last: int) -> str:
    """Format a range of log indexes as "entry 17" or "entries 17 to 19"."""
    return f"entry {first}" if first >= last else f"entries {first} to {last}"


def shorten_job_id(job: int | str, node: ReplayedNode) -> str:
    """Return the short name of a job in one of the node's events."""
    return name_job(job, node.cluster_id, node.last_index)


def name_job(job: int | str, cluster_id: str, last_index: int = MAX_LOG_INDEX) -> str:
    """Return the short name of a job from an entry up to `last_index`. A name from a script is returned unchanged.

    A job is named after the log entry that submitted it. Entry 7 submits job 7, and any further jobs are 7.1, 7.2 and
    so on. The name is derived from the ID alone, so every window gives a job the same name, however late it opens.
    """
    origin = locate_job(job, cluster_id, last_index)
    if origin is None:
        return str(job)
    index, position = origin
    return f"{index}.{position}" if position else str(index)


def locate_job(job: int | str, cluster_id: str, last_index: int) -> tuple[int, int] | None:
    """Return the index of the entry that submitted a job and its position there, or None for a name from a script."""
    try:
        number = job if isinstance(job, int) else parse_job_id(job)
        entry, position = divmod(number, IDS_PER_LOG_ENTRY)
        index = entry - derive_log_index_to_job_id_offset(cluster_id)
    except BadArgument, ValueError:
        return None
    return (index, position) if 0 < index <= last_index else None  # A name such as "bread" only looks like an ID.


def is_job_name(text: str) -> bool:
    """Return whether `text` is a short name, such as "7" or "7.2". No ID is, because IDs start with a letter."""
    name = re.fullmatch(r"[1-9][0-9]{0,14}(?:\.([0-9]{1,4}))?", text)
    return name is not None and int(name[1] or 0) < IDS_PER_LOG_ENTRY


def parse_job_name(name: str, cluster_id: str) -> int:
    """Return the numeric ID that a short name has in a cluster. This is the inverse of `name_job`."""
    index, _, position = name.partition(".")
    return make_job_id(derive_log_index_to_job_id_offset(cluster_id) + int(index), int(position or 0))
