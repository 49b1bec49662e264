"""The rules that a run can break, each with its source in the paper or the handout."""

from collections.abc import Sequence
from enum import Enum


class Rule(Enum):
    """A rule in one sentence, and the place where it is stated."""

    NEWER_TERM = "A node that sees a newer term adopts it and becomes a follower.", "§5.1"
    TERM_CHANGES = "current_term changes only for a new election or a newer term, and never decreases.", "§5.1"
    STALE_REQUEST = "A node rejects a request from an earlier term.", "§5.1"
    REPLY_TERM = "Every reply carries the node's current term.", "§5.1"
    START_ELECTION = "On election timeout, a node becomes a candidate in the next term and votes for itself.", "§5.2"
    RESET_TIMER = "Starting an election, granting a vote and hearing from the leader reset the election timer.", "§5.2"
    KEEP_TIMER = "A follower resets its election timer only for a granted vote or the current leader.", "§5.2"
    VOTE_ONCE = "A node votes for at most one candidate per term.", "§5.2"
    VOTE_CHANGES = "voted_for changes only when a node votes or enters a new term, which clears it.", "Figure 2"
    ROLE_CHANGES = "Only an election timeout makes a candidate, and only a candidate becomes leader.", "Figure 4"
    GRANT_VOTE = "A node that has not voted for another candidate in the term grants its vote.", "§5.2"
    MAJORITY_VOTES = "A candidate becomes leader when a majority has voted for it in its current term.", "§5.2"
    CANDIDATE_STEPS_DOWN = "A candidate that hears from the leader of its term becomes a follower.", "§5.2"
    ELECTION_SAFETY = "Election Safety: at most one leader can be elected in a term.", "§5.2, Figure 3"
    ONLY_LEADER_SENDS = "Only the leader of a term sends AppendEntries in that term.", "§5.2"
    LEADER_ELECTED = "A majority of nodes that can communicate elects a leader.", "§5.2"
    LEADER_STAYS = "A leader's heartbeats prevent elections while nothing fails.", "§5.2"

    APPEND_COMMAND = "A leader appends each command to its log, in its current term.", "§5.3"
    APPEND_ONLY = "Leader Append-Only: a leader never overwrites or deletes entries in its log.", "§5.3, Figure 3"
    REQUEST_FROM_LOG = "AppendEntries carries the entries that follow prev_log_index in the leader's log.", "§5.3"
    CONSISTENCY_CHECK = "A follower accepts AppendEntries exactly if its log matches at prev_log_index.", "§5.3"
    STORE_ENTRIES = "A follower that accepts AppendEntries stores its entries in place of conflicting ones.", "§5.3"
    KEEP_ENTRIES = "A follower changes its log only to store the leader's entries or to remove a conflict.", "§5.3"
    LOG_MATCHING = "Log Matching: logs that share an entry's index and term are identical up to it.", "§5.3, Figure 3"
    INITIAL_INDEXES = "A new leader sets next_index to its last index + 1, and match_index to 0.", "Figure 2"
    NEXT_INDEX = "next_index stays between 1 and the leader's last index + 1.", "Figure 2"
    MATCH_INDEX = "match_index is the highest index known to be replicated on a follower.", "§5.3"
    MATCH_INDEX_GROWS = "A leader's match_index never decreases during its term.", "Figure 2"
    COMMIT_MAJORITY = "A leader commits an entry only when a majority stores it.", "§5.3"
    LEADER_COMMITS = "A leader commits the last entry of its term that a majority has confirmed.", "Figure 2"
    FOLLOWER_COMMIT = "A follower commits no further than leader_commit and the last new entry.", "§5.3"
    COMMIT_INDEX_GROWS = "commit_index increases monotonically until the node restarts.", "Figure 2"
    LAST_APPLIED = "last_applied is the index of the last entry applied to the state machine.", "Figure 2"
    APPLY_IN_ORDER = "A node applies each committed entry once, in log order.", "§5.3"
    COMMANDS_APPLIED = "On a healthy network, every node eventually applies every command.", "§5.3"

    PERSIST = "current_term, voted_for and log are saved before a message or a commit relies on them.", "Figure 2"
    RESTART = "A node restarts as a follower with the current_term, voted_for and log that it saved.", "Figure 2"

    DESCRIBE_LOG = "RequestVote carries the index and term of the candidate's last entry.", "§5.4.1"
    ELECTION_RESTRICTION = "A node votes only for a candidate whose log is at least as up to date.", "§5.4.1"
    GRANT_UP_TO_DATE = "A node that is free to vote grants its vote if the candidate's log is up to date.", "§5.4.1"
    COMMIT_CURRENT_TERM = "A leader commits by counting replicas only entries of its current term.", "§5.4.2, Figure 8"
    LEADER_COMPLETENESS = "Leader Completeness: later leaders have every committed entry.", "§5.4, Figure 3"
    STATE_MACHINE_SAFETY = "State Machine Safety: all nodes apply the same entry at an index.", "§5.4.3, Figure 3"

    NO_FLOOD = "A node does not flood the network.", "handout"
    MESSAGE_BUDGET = "A leader stays within the budget for requests.", "handout"
    ENTRY_BUDGET = "A leader stays within the budget for sending each entry.", "handout"
    BACKTRACKING = "A leader skips a whole term, not one entry, after a rejection.", "end of §5.3"

    COMPACT = "A node replaces exactly the entries that its snapshot covers.", "§7"
    DISCARDED_ENTRY = "A node does not use an entry that its snapshot has replaced.", "§7"
    RESTORE = "After a restart or an installation, a node restores its snapshot and continues from its index.", "§7"
    INSTALL_SNAPSHOT = "A follower that lacks a snapshot's last entry replaces its whole log with it.", "Figure 13"
    KEEP_SUFFIX = "A follower that has a snapshot's last entry keeps the entries after it.", "Figure 13"
    SNAPSHOT_ADVANCES = "A snapshot never takes the log or the state machine back.", "§7"

    def __init__(self, text: str, section: str) -> None:
        self.text = text
        self.section = section


class Violation(Exception):
    """A broken rule, which ends a run.

    Attributes:
        rule: The rule.
        explanation: What happened.
        subject: The key of `StudentNode.lines` for the responsible line, if the last call broke the rule.
        nodes: The nodes concerned, if no single call broke the rule. Such a run cannot be shrunk by omitting steps,
            because omitting steps would prevent the progress of a correct solution too.
        stalled: The leader and the follower whose log it failed to repair, if that is the problem.
    """

    def __init__(
        self,
        rule: Rule,
        explanation: str,
        subject: str = "",
        nodes: Sequence[int] = (),
        stalled: tuple[int, int] | None = None,
    ) -> None:
        super().__init__(explanation)
        self.rule = rule
        self.explanation = explanation
        self.subject = subject
        self.nodes = tuple(nodes)
        self.stalled = stalled


def name_nodes(ids: Sequence[int]) -> str:
    """Return a phrase such as "n1, n2 and n3"."""
    names = [f"n{id}" for id in ids]
    return " and ".join(filter(None, (", ".join(names[:-1]), names[-1]))) if names else "no node"
