"""Checks of the rules for logs, commitment and persistence (§5.3, §5.4), made after every call of a handler."""

from collections import defaultdict
from collections.abc import Mapping

from glassraft.lab.interface import AppendEntries, Entry
from glassraft.lab.runs.history import Call, ObservedNode, has_entry, whole_log
from glassraft.lab.runs.rules import Rule, Violation, name_nodes
from glassraft.lab.snapshot_interface import InstallSnapshot, Snapshot
from glassraft.lab.student_node import PLACEHOLDER, common_prefix_length


class LogChecks:
    """The entries of a run, and how far they have been replicated, committed and applied."""

    def __init__(self, nodes: Mapping[int, ObservedNode], majority: int, *, restricts_commits: bool) -> None:
        self._nodes = nodes
        self._majority = majority
        self._restricts_commits = restricts_commits
        self._entries: dict[tuple[int, int], tuple[Entry, int]] = {}
        """Every entry that was ever in a log, and the term before it, by index and term."""
        self._accepted: defaultdict[tuple[int, int], int] = defaultdict(int)
        """The last index that a follower has accepted, by its ID and the leader's term."""
        self._committed = [(PLACEHOLDER, 0)]
        """The committed entries, each with the term in which it was first committed."""
        self._applied = [(PLACEHOLDER, 0)]
        """The applied entries, each with the node that applied it first."""
        self.applied_counts: dict[int, int] = {}
        """The last index that each node has applied or restored since it started."""
        self.has_early_commit = False
        """Whether a leader has broken the rule of §5.4.2, in a stage that does not require it yet."""

    def check(self, call: Call) -> None:
        """Raise `Violation` if the call broke a rule."""
        before, after = call.before, call.after
        if call.handler == "on_start":
            self.applied_counts[call.node] = 0
        if call.handler == "on_append_entries":
            self._check_append_entries(call, call.message)
        elif call.handler == "on_install_snapshot":
            if call.message.term == after.term:
                self._accept(call, call.message.snapshot.last_included_index)
        elif call.handler == "on_command" or (after.log is not before.log and after.log != before.log):
            _check_own_change(call)
        if call.result.log_changed_from is not None:
            self._check_log_matching(call, call.result.log_changed_from)
        if after.role == "leader":
            if before.role != "leader":
                self._check_leader_completeness(call)
            self._check_match_index(call)
        for _, request, _ in call.result.sent:
            if isinstance(request, AppendEntries):
                _check_request(call, request)
        if after.commit_index > before.commit_index:
            self._check_commit(call)
        self._check_state_machine(call)
        self._check_saved(call)

    def record_applied(self, call: Call) -> None:
        """Update `applied_counts` without checking any rule, in a run that has no restarts or snapshots."""
        log = call.after.log
        indexes = [log.index(entry) for entry in call.result.applied if entry in log]
        self.applied_counts[call.node] = max([self.applied_counts.get(call.node, 0), *indexes])

    def _check_append_entries(self, call: Call, request: AppendEntries) -> None:
        node, old, new, prev = call.node, call.before.log, call.after.log, request.prev_log_index
        is_current = request.term == call.after.term
        is_matching = has_entry(old, prev, request.prev_log_term)
        # A follower need not accept a request that begins in its snapshot, because it cannot compare the terms.
        if is_current and call.result.reply.success != is_matching and prev >= call.before.snapshot_index:
            own = f"its entry there has term {old[prev].term}" if prev < len(old) else f"its log ends at {len(old) - 1}"
            text = (
                f"n{node} {'rejected' if is_matching else 'accepted'} a request with prev_log_index {prev} and "
                f"prev_log_term {request.prev_log_term}, but {own}."
            )
            raise Violation(Rule.CONSISTENCY_CHECK, text, "AppendEntriesReply")
        if not call.result.reply.success:
            # The entry at prev_log_index conflicts with the leader's, so a follower may delete it at once.
            if new != old and not (is_current and not is_matching and len(new) >= prev and new == old[: len(new)]):
                raise Violation(Rule.KEEP_ENTRIES, f"n{node} rejected the request, but changed its log.", "log")
            return
        last_new = prev + len(request.entries)
        stored = old[: prev + 1] + tuple(request.entries)
        if new[: last_new + 1] != stored:
            index = common_prefix_length(new, stored)
            text = f"n{node} accepted entries up to index {last_new}, but lacks the leader's entry at index {index}."
            raise Violation(Rule.STORE_ENTRIES, text, "log")
        if old[: last_new + 1] == stored and len(new) < len(old):
            text = (
                f"n{node} deleted its entries from index {len(new)} on, although none conflicts with the request. "
                "A request can arrive late, after the follower has acknowledged later entries."
            )
            raise Violation(Rule.KEEP_ENTRIES, text, "deletion")
        if new != (old if old[: last_new + 1] == stored else stored):
            text = f"n{node} has entries after index {last_new} that are not from this request, and must not be there."
            raise Violation(Rule.STORE_ENTRIES, text, "log")
        self._accept(call, last_new)

    def _accept(self, call: Call, index: int) -> None:
        """Record that a follower has confirmed its log up to `index`, and check that it has saved the log."""
        key, node = (call.node, call.after.term), self._nodes[call.node]
        self._accepted[key] = max(self._accepted[key], index)
        if node.saved_log == node.log:
            return
        saved_log = whole_log(node.saved_log)
        if saved_log[: index + 1] != call.after.log[: index + 1]:
            raise _explain_unsaved(call, "log", "have lost entries that it has acknowledged")
        # If this call changed nothing, the difference is an earlier deletion, on which no reply relies.
        if call.after.log != call.before.log and saved_log != call.after.log:
            raise _explain_unsaved(call, "log", f"have the obsolete entries after index {index} again")

    def _check_log_matching(self, call: Call, first: int) -> None:
        log = call.after.log
        for index in range(first, len(log)):
            here = log[index], log[index - 1].term
            if self._entries.setdefault((index, log[index].term), here) != here:
                text = f"n{call.node}'s log and an earlier one differ up to index {index}, term {log[index].term}."
                raise Violation(Rule.LOG_MATCHING, text, "log")

    def _check_leader_completeness(self, call: Call) -> None:
        for index, (entry, term) in enumerate(self._committed):
            if term < call.after.term and not has_entry(call.after.log, index, entry.term):
                text = (
                    f"n{call.node} leads term {call.after.term} without the entry at index {index}, term "
                    f"{entry.term}, which was committed in term {term}."
                )
                raise Violation(Rule.LEADER_COMPLETENESS, text, "role")

    def _has_stored(self, peer: int, leader: Call, index: int) -> bool:
        """Return whether a peer has the leader's entry, or had it before a later leader replaced it."""
        log = leader.after.log
        return index <= self._accepted[peer, leader.after.term] or (
            index < len(log) and has_entry(self._nodes[peer].state.log, index, log[index].term)
        )

    def _check_match_index(self, call: Call) -> None:
        for peer, (_, match) in call.after.progress.items():
            _, earlier = call.before.progress.get(peer, (0, 0))
            if match > earlier and not self._has_stored(peer, call, match):
                text = (
                    f"n{call.node} has match_index[{peer}] = {match} in term {call.after.term}, but n{peer} does not "
                    f"have the leader's entry at index {match}. match_index starts at 0 in every term, and a reply "
                    "confirms only the entries of its own request, if that was sent in the current term."
                )
                raise Violation(Rule.MATCH_INDEX, text, "match_index")

    def _check_commit(self, call: Call) -> None:
        node, after = call.node, call.after
        index = after.commit_index
        if after.role == "leader":
            self._check_leader_commit(call, index)
        elif index > after.snapshot_index:
            announced = _announced_commit_index(call.message)
            confirmed = self._accepted[node, after.term]
            if index > min(announced, confirmed):
                text = (
                    f"n{node} set commit_index to {index}. leader_commit is {announced}, and the requests that it has "
                    f"accepted in term {after.term} confirm its log only up to index {confirmed}."
                )
                raise Violation(Rule.FOLLOWER_COMMIT, text, "commit_index")
        self._committed += [(entry, after.term) for entry in after.log[len(self._committed) : index + 1]]

    def _check_leader_commit(self, call: Call, index: int) -> None:
        node, log, term = call.node, call.after.log, call.after.term
        if index >= len(log):
            text = f"n{node} set commit_index to {index}, but its log ends at index {len(log) - 1}."
            raise Violation(Rule.COMMIT_MAJORITY, text, "commit_index")
        holders = [id for id in self._nodes if id == node or self._has_stored(id, call, index)]
        if len(holders) < self._majority:
            text = (
                f"n{node} committed index {index}, which is stored only on {name_nodes(holders)}. A majority is "
                f"{self._majority} of {len(self._nodes)} nodes."
            )
            raise Violation(Rule.COMMIT_MAJORITY, text, "commit_index")
        saved_log = whole_log(self._nodes[node].saved_log)
        if len(holders) == self._majority and not has_entry(saved_log, index, log[index].term):
            text = f"n{node} counted its own copy of index {index} towards a majority, but has not persisted it."
            raise Violation(Rule.PERSIST, text, "commit_index")
        # An entry that every node stores can never be replaced, so §5.4.2 allows a leader to commit it.
        if log[index].term != term and len(holders) < len(self._nodes) and index >= len(self._committed):
            self.has_early_commit = True
            if self._restricts_commits:
                text = (
                    f"n{node}, the leader of term {term}, committed index {index}, which has term {log[index].term}. "
                    "A majority stores it, but the leader cannot know whether another node has a later term's entry "
                    "there. In Figure 8, such a node is elected and overwrites it. An old entry is committed only "
                    "together with one of the current term."
                )
                raise Violation(Rule.COMMIT_CURRENT_TERM, text, "commit_index")

    def _check_state_machine(self, call: Call) -> None:
        for item in call.result.applied:
            if isinstance(item, Snapshot):
                self._check_restored(call, item.last_included_index)
            else:
                self._check_applied(call, item)
        node, after, applied = call.node, call.after, self.applied_counts[call.node]
        if applied < after.snapshot_index:
            text = f"n{node}'s snapshot ends at index {after.snapshot_index}, but its state machine is at {applied}."
            raise Violation(Rule.RESTORE, text, "log")
        if after.last_applied != applied:
            text = f"n{node} has last_applied {after.last_applied}, but its state machine is at index {applied}."
            raise Violation(Rule.LAST_APPLIED, text, "last_applied")
        if after.role == "follower" and after.commit_index > max(applied, call.before.commit_index):
            text = f"n{node} committed index {after.commit_index}, but applied entries only up to index {applied}."
            raise Violation(Rule.APPLY_IN_ORDER, text, "apply")

    def _check_restored(self, call: Call, index: int) -> None:
        restored = f"n{call.node} restored a snapshot up to index {index}"
        if index < (applied := self.applied_counts[call.node]):
            raise Violation(Rule.SNAPSHOT_ADVANCES, f"{restored}, after it had applied index {applied}.", "restore")
        if index > call.after.commit_index:
            raise Violation(Rule.RESTORE, f"{restored}, but its commit_index is {call.after.commit_index}.", "restore")
        self.applied_counts[call.node] = index
        # In a handler test, no node has applied the entries of the leader's snapshot.
        self._applied += [(entry, call.node) for entry in call.after.log[len(self._applied) : index + 1]]

    def _check_applied(self, call: Call, entry: Entry) -> None:
        node, log = call.node, call.after.log
        index = self.applied_counts[node] = self.applied_counts[node] + 1
        if index >= len(log) or entry != log[index]:
            given = f"the entry at index {log.index(entry)}" if entry in log else "an entry that is not in its log"
            raise Violation(Rule.APPLY_IN_ORDER, f"n{node} applied {given}, but the next index is {index}.", "apply")
        if index > call.after.commit_index:
            text = f"n{node} applied index {index}, but its commit_index is {call.after.commit_index}."
            raise Violation(Rule.APPLY_IN_ORDER, text, "apply")
        if index == len(self._applied):
            self._applied.append((entry, node))
        first, other = self._applied[index]
        if entry != first:
            text = f"At index {index}, n{node} applied an entry of term {entry.term}, and n{other} one of {first.term}."
            raise Violation(Rule.STATE_MACHINE_SAFETY, text, "apply")

    def _check_saved(self, call: Call) -> None:
        reply, after, node = call.result.reply, call.after, self._nodes[call.node]
        if reply is None and not call.result.sent:
            return
        if node.saved_term != after.term:
            raise _explain_unsaved(call, "current_term", f"be in term {node.saved_term} instead of {after.term}")
        if node.saved_vote != after.voted_for:
            raise _explain_unsaved(call, "voted_for", f"have voted_for {node.saved_vote} instead of {after.voted_for}")


def _explain_unsaved(call: Call, name: str, loss: str) -> Violation:
    kind = type(call.result.reply or call.result.sent[0].request).__name__
    text = f"n{call.node} sent {kind} without persist() after changing {name}. After a crash, it would {loss}."
    return Violation(Rule.PERSIST, text, name)


def _announced_commit_index(message: object) -> int:
    if isinstance(message, InstallSnapshot):
        return message.snapshot.last_included_index
    return message.leader_commit if isinstance(message, AppendEntries) else 0


def _check_own_change(call: Call) -> None:
    node, old, new, term = call.node, call.before.log, call.after.log, call.after.term
    if "leader" not in (call.before.role, call.after.role):
        raise Violation(Rule.KEEP_ENTRIES, f"n{node} is not the leader, but changed its log in {call.handler}.", "log")
    if new[: len(old)] != old:
        raise Violation(Rule.APPEND_ONLY, f"n{node} changed existing entries while leading term {term}.", "log")
    added = [entry for entry in new[len(old) :] if entry != Entry(term, None)]
    if call.handler == "on_command" and added != [Entry(term, call.args[0])]:
        text = f"on_command must append Entry(self.current_term, command) once, but n{node} did not."
        raise Violation(Rule.APPEND_COMMAND, text, "log")
    if call.handler != "on_command" and added:
        text = f"n{node} appended an entry in {call.handler}. A no-op of your own is Entry(self.current_term, None)."
        raise Violation(Rule.APPEND_COMMAND, text, "log")


def _check_request(call: Call, request: AppendEntries) -> None:
    log, prev = call.after.log, request.prev_log_index
    if prev >= len(log):
        problem = f"its log ends at index {len(log) - 1}"
    elif log[prev].term != request.prev_log_term:
        problem = f"its entry at index {prev} has term {log[prev].term}"
    elif log[prev + 1 : prev + 1 + len(request.entries)] != request.entries:
        problem = f"the entries are not those from index {prev + 1} on in its log"
    elif request.leader_commit > call.after.commit_index:
        text = (
            f"n{call.node} sent leader_commit {request.leader_commit}, but has commit_index {call.after.commit_index}."
        )
        raise Violation(Rule.COMMIT_MAJORITY, text, "AppendEntries")
    else:
        return
    text = f"n{call.node} sent prev_log_index {prev} and prev_log_term {request.prev_log_term}, but {problem}."
    raise Violation(Rule.REQUEST_FROM_LOG, text, "AppendEntries")
