"""The check that a hint asks only for what is possible. It reads the hint's words, as the user does."""

import re
from collections.abc import Callable

from glassraft.gui.scene.simple.hints import Hint
from glassraft.gui.scene.simple.simple_view import choose_layout_options
from glassraft.replica.loop_inputs import CommandApplied
from tests.truth.leadership_checks import list_leaders
from tests.truth.registry import checks
from tests.truth.state import Truth
from tests.truth.summary_checks import find_latest_job


def _can_commit(truth: Truth) -> bool:
    if truth.leader is None:
        return False
    followers = [id for id in truth.reachable_from(truth.leader.id) if truth.nodes[id].term <= truth.leader.term]
    return len(followers) >= truth.majority


def _is_run_by_hand(truth: Truth) -> bool:
    return truth.history.setting == "by hand"


def _does_click_kill(truth: Truth) -> bool:
    return truth.context.does_click_kill_node and not _is_run_by_hand(truth)


def _can_replace_leader(truth: Truth) -> bool:
    return _does_click_kill(truth) and _is_leader_dispensable(truth)


def _can_stop_by_hand(truth: Truth, id: str) -> bool:
    return _is_run_by_hand(truth) and _is_leader_dispensable(truth) and truth.leader.id == int(id)


def _is_leader_dispensable(truth: Truth) -> bool:
    if truth.leader is None:
        return False
    others = {node.id for node in truth.running} - {truth.leader.id}
    return any(len(truth.reachable_from(id) & others) >= truth.majority for id in others)


def _can_kill_during_job(truth: Truth, name: str) -> bool:
    return _can_replace_leader(truth) and find_latest_job(name, truth)[-1].after == "running"


def _can_kill_next_submission(truth: Truth) -> bool:
    has_delay = any(state.paused_followers for states in truth.history.states.values() for state in states)
    return _can_commit(truth) and _can_replace_leader(truth) and (has_delay or truth.history.setting == "playground")


def _can_kill_before_commit(truth: Truth, id: str) -> bool:
    present = truth.history.at(truth.context.latest_cluster_model.now).steps(int(id))[0]
    is_still_uncommitted = present.commit_index < truth.leader.last_index
    return truth.leader.id == int(id) and _can_replace_leader(truth) and is_still_uncommitted


def _can_hold_entry(truth: Truth) -> bool:
    return truth.context.features.is_live and truth.history.setting not in ("playground", "landing")


def _can_isolate_leader(truth: Truth, id: str) -> bool:
    if _is_run_by_hand(truth) or _is_killed(truth, None):
        return False
    return truth.history.setting != "landing" and truth.leader.id == int(id) and len(truth.reachable_from(int(id))) > 1


def _can_finish_despite_failure(truth: Truth, name: str) -> bool:
    has_failure = len(truth.running) < len(truth.nodes)
    return has_failure and _can_commit(truth) and find_latest_job(name, truth)[-1].after == "running"


def _can_restart(truth: Truth, id: str | None, offers_kill: str | None) -> bool:
    if not _does_click_kill(truth) or (offers_kill and not truth.running):
        return False
    return _is_killed(truth, id)


def _can_restart_by_hand(truth: Truth, id: str | None) -> bool:
    return _is_run_by_hand(truth) and _is_killed(truth, id)


def _can_resume(truth: Truth, id: str) -> bool:
    return _does_click_kill(truth) and truth.nodes[int(id)].process == "paused"


def _must_resume_before_healing(truth: Truth, id: str) -> bool:
    if truth.history.setting == "playground":
        return False
    has_running_ends = any(all(truth.nodes[end].process == "running" for end in link) for link in truth.cut_links)
    return _can_resume(truth, id) and any(int(id) in link for link in truth.cut_links) and not has_running_ends


def _is_killed(truth: Truth, id: str | None) -> bool:
    return any(node.process == "killed" and id in (None, str(node.id)) for node in truth.nodes.values())


def _is_election_due(truth: Truth) -> bool:
    return truth.has_quorum and (truth.leader is None or _has_outdated_leader(truth))


def _has_outdated_leader(truth: Truth) -> bool:
    return any(truth.nodes[id].term > old.term for old in list_leaders(truth) for id in truth.reachable_from(old.id))


def _is_entry_on_its_way(truth: Truth) -> bool:
    if not _can_commit(truth):
        return False
    return any(term == truth.leader.term and index > truth.leader.commit_index for index, term in truth.history.entries)


def _is_commit_spreading(truth: Truth) -> bool:
    return _can_commit(truth) and any(node.commit_index < truth.leader.commit_index for node in truth.running)


def _is_retry_due(truth: Truth) -> bool:
    sent = [each for each in truth.history.requests if each.operation == "Submit" and each.arrived_at <= truth.ts]
    served = {each.request for each in sent if each.answered_at < truth.ts and isinstance(each.result, CommandApplied)}
    return _can_commit(truth) and any(each.request not in served for each in sent)


def _is_submission_unshown(truth: Truth) -> bool:
    shown = truth.applied_index
    return any(entry.operation == "Submit" and index > shown for index, entry in truth.history.committed.items())


def _is_old_leader(truth: Truth, id: str) -> bool:
    return truth.history.setting == "playground" and truth.nodes[int(id)] in list_leaders(truth)[:-1]


def _has_lessons_button(truth: Truth) -> bool:
    return truth.history.setting != "landing" and truth.context.features.has_lessons


def _can_deliver(truth: Truth) -> bool:
    return truth.context.is_message_delivery_manual and bool(truth.context.playground_step.held_messages)


def _can_fire_timer(truth: Truth) -> bool:
    return truth.context.is_message_delivery_manual and bool(truth.running)


def _is_paused(truth: Truth) -> bool:
    return not truth.context.shows_latest_state and not truth.context.playback.is_playing


def _can_kill_while_held(truth: Truth) -> bool:
    present = truth.history.at(truth.context.latest_cluster_model.now)
    return _is_paused(truth) and _does_click_kill(truth) and bool(present.leader.paused_followers)


def _can_hold_next_job(truth: Truth) -> bool:
    present = truth.history.at(truth.context.latest_cluster_model.now)
    return _is_paused(truth) and _can_hold_entry(truth) and len(present.nodes) >= 3 and present.has_quorum


def _replays_running_cluster(truth: Truth) -> bool:
    return truth.context.features.is_live and not truth.context.shows_latest_state


def _has_timeline(truth: Truth) -> bool:
    return "time" in choose_layout_options(truth.context)["shown"]


CONDITIONS_BY_PATTERN: dict[str, Callable[..., bool]] = {
    r"Click a message to deliver or drop it": _can_deliver,
    r"Click the ring of a node to fire its timer": _can_fire_timer,
    r"Paused. Click “Resume” to continue": _is_paused,
    r"The entry is held. Click “Next copy”, a node to kill it, or “Resume”": _can_kill_while_held,
    r"Paused. Click “Submit a job” to hold it at one copy, or “Resume”": _can_hold_next_job,
    r"This is a replay. Press N to return to the present": _replays_running_cluster,
    r"Click the timeline to go to another moment": _has_timeline,
    r"Watch the election": _is_election_due,
    r"Watch the old leader step down": _has_outdated_leader,
    r"Watch the entry reach a majority": _is_entry_on_its_way,
    r"Watch the commit take effect": _is_commit_spreading,
    r"Watch the client retry": _is_retry_due,
    r"Watch job (\S+) finish anyway": _can_finish_despite_failure,
    r"Watch which nodes still reach a majority": lambda truth: bool(truth.cut_links),
    r"Submit another job, and kill the leader at one copy": _can_kill_next_submission,
    r"Click n(\d+) now, to kill it before the commit": _can_kill_before_commit,
    r"Click “Pause”, submit a job, and kill the leader at one copy": lambda truth: (
        _can_hold_entry(truth) and _can_kill_next_submission(truth)
    ),
    r"Click “Pause”, and then n(\d+) to kill it before the commit": lambda truth, id: (
        _can_hold_entry(truth) and _can_kill_before_commit(truth, id)
    ),
    r"Right-click n(\d+) and isolate it, to partition the network": _can_isolate_leader,
    r"Right-click a node and open its log, to read what it did": lambda truth: (
        truth.history.setting in ("live", "late")
    ),
    r"Click “Lessons” to learn Raft's rules step by step": _has_lessons_button,
    r"Your job is next": _is_submission_unshown,
    r"Click “Submit a job”, and watch a majority store it": _can_commit,
    r"Right-click n(\d+) to submit a job to the old leader": _is_old_leader,
    r"Click the leader to kill it and see an election, or submit a job": _can_replace_leader,
    r"Click the leader to kill it before job (\S+) finishes": _can_kill_during_job,
    r"Click (?:n(\d+)|a grey node) to restart it(, or another node to kill it)?": _can_restart,
    r"Click n(\d+) to resume it": _can_resume,
    r"Click n(\d+) to resume it before you repair its links": _must_resume_before_healing,
    r"Stop n(\d+) in its terminal to see an election, or submit a job": _can_stop_by_hand,
    r"Start (?:n(\d+)|a grey node) again in its terminal": _can_restart_by_hand,
    r"Click “Heal all” to repair the network": lambda truth: bool(truth.cut_links) and not _is_run_by_hand(truth),
}
"""The condition under which each hint can be followed. It receives the truth and the groups of the pattern."""


@checks(Hint)
def check_hint(hint: Hint, truth: Truth) -> None:
    for pattern, is_possible in CONDITIONS_BY_PATTERN.items():
        if words := re.fullmatch(rf"{pattern}\.", hint.text):
            assert is_possible(truth, *words.groups())
            return
    raise AssertionError("the hint has no condition")
