"""Checks of the cluster panel's texts that are not statements: node captions, the fault summary and message cards."""

from collections import Counter
from dataclasses import replace

from glassraft.events import Fold, records
from glassraft.gui.drawing.shapes import Text
from glassraft.gui.narration.message_text import describe_message
from glassraft.gui.scene.cluster_diagram import cluster_panel
from glassraft.gui.scene.render_context import RenderContext
from glassraft.raft import messages
from tests.truth.registry import Run, each_frame, each_run
from tests.truth.state import TrueNode, Truth


@each_frame
def check_captions_and_fault_summary(truth: Truth) -> None:
    """Drawing is slow, so look at two frames per second: one in the simple view, and one with details."""
    context = truth.context
    if context.animation_time % 0.5:
        return
    view = replace(context.view, shows_details=context.animation_time.is_integer(), commit_indexes={})
    context = replace(context, view=view, width=700, height=650)
    shapes = cluster_panel.draw(context).shapes
    texts = {shape.key: shape.text for shape in shapes if isinstance(shape, Text)}
    for id in filter(context.model.is_node_running, context.model.node_ids):
        role, _, detail = texts[f"n{id} caption"].partition(" · ")
        assert role == truth.nodes[id].role
        assert not detail or detail in _list_true_details(truth.nodes[id], truth, context)
    if "in force" in texts or not truth.unknown_nodes:
        assert texts.get("in force", "") == _word_faults(truth)


def _list_true_details(node: TrueNode, truth: Truth, context: RenderContext) -> list[str]:
    size = len(node.voters)
    if node.role == "leader":
        details = [f"commit {node.commit_index:,}"]
        if index := cluster_panel.find_counted_index(context, context.model.node(node.id)):
            count = f"{len(truth.confirmed_copies(node.id, index))} of {size} copies"
            details += [count, f"{count} of entry {index}"]
        return details
    if node.role == "candidate":
        votes = node.votes | {node.id}  # Its own vote follows in the same step as its change of role.
        return [f"{len(votes)} of {size} {'vote' if size == 1 else 'votes'}"]
    return [f"{len(node.pre_votes)} of {size} PreVotes", f"voted n{node.voted_for}", f"leader n{node.leader_id}"]


def _word_faults(truth: Truth) -> str:
    """Count the cut links. Nothing reports on a link between two killed nodes."""
    known = [link for link in truth.cut_links if any(truth.nodes[id].process != "killed" for id in link)]
    cut_directions = list(Counter(map(frozenset, known)).values())
    counts = {"cut": cut_directions.count(2), "one way": cut_directions.count(1)}
    return ", ".join(f"{count} {kind}" for kind, count in counts.items() if count)


@each_run
def check_message_cards(run: Run) -> None:
    fold = Fold()
    for event in run.events:
        fold.apply(event)
        if isinstance(event, records.Send | records.Receive):
            message = run.history.messages[event.id]
            title, summary = describe_message(fold.messages[event.id], runs_student_code=False)
            assert title == f"{type(message).__name__} n{message.sender} → n{message.receiver}"
            assert summary == _word_message(message)


def _word_message(message: messages.Message) -> str:
    match message:
        case messages.RequestVote():
            purpose = "PreVote for" if message.pre_vote else "candidate in"
            return f"{purpose} term {message.term}, log ends at {_word_position(message.last_log)}"
        case messages.RequestVoteReply():
            outcome = "granted" if message.vote_granted else "denied"
            return f"PreVote {outcome}" if message.pre_vote else f"vote {outcome} in term {message.term}"
        case messages.AppendEntries(entries=()):
            return f"heartbeat in term {message.term}, leaderCommit {message.leader_commit}"
        case messages.AppendEntries(entries=(only,)):
            return f"entry {only.index}, after {_word_position(message.prev_log)}"
        case messages.AppendEntries(entries=(first, *_, last)):
            return f"entries {first.index} to {last.index}, after {_word_position(message.prev_log)}"
        case messages.AppendEntriesReply():
            return f"log matches up to index {message.match_index}" if message.success else "rejected"
        case messages.InstallSnapshot():
            content = "snapshot" if message.data else "install snapshot" if message.done else "preparing snapshot"
            return f"{content} up to {_word_position(message.snapshot.last)}"
        case messages.InstallSnapshotReply(installed=False):
            return f"{message.offset:,} bytes received"
    return f"term {message.term}"


def _word_position(position: messages.LogPosition) -> str:
    return f"index {position.index} (term {position.term})" if position.index else "index 0"
