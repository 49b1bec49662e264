"""Checks of the cards of clients and workers, and of a playground's list of submissions."""

from dataclasses import replace
from random import Random

from glassraft.gui.scene.client_requests import ClientRequest
from glassraft.gui.scene.cluster_diagram import cluster_panel, request_cards
from glassraft.gui.scene.cluster_diagram.request_cards import ReplayedRequest
from glassraft.gui.scene.side_tabs import jobs_tab
from glassraft.replica.loop_inputs import CommandApplied, NoJobsReady
from glassraft.simulation.transcript_format import OUTCOME_UNKNOWN_REASONS
from tests.truth.entry_label_checks import find_own_changes
from tests.truth.registry import check, check_drawn, checks, each_frame
from tests.truth.state import Truth


def _check_title(request: ClientRequest | ReplayedRequest, operation: str) -> None:
    assert request.client == ("client" if operation in ("Submit", "Cancel", "Retry") else "worker")
    assert request.description.split()[0] == ("claim" if operation == "Take" else operation.lower())


@checks(ReplayedRequest)
def check_replayed_request(request: ReplayedRequest, truth: Truth) -> None:
    entry = truth.history.entries[request.entry_index, request.term]
    assert truth.history.leaders[entry.term] == request.node
    _check_title(request, entry.operation)
    count = len(find_own_changes(entry, truth))
    assert request.job_count in (None, count)
    assert request.description.endswith(f" {count:,} jobs" if request.job_count and count > 1 else " a job")
    leader = truth.nodes[request.node]
    is_committed = truth.history.committed.get(entry.log_index) is entry
    if request.text == "response: committed":
        assert is_committed
        assert leader.highest_applied_index >= entry.log_index
        return
    answers = [
        each
        for each in truth.history.requests
        if (each.node, each.operation) == (leader.id, entry.operation)
        and entry.appended_at <= each.answered_at <= truth.ts
    ]
    if request.text == "no response yet":
        applied = [
            each.result.index
            for each in answers
            if isinstance(each.result, CommandApplied) and each.answered_at < truth.ts
        ]
        assert not is_committed or entry.log_index not in applied
    else:
        assert any(not isinstance(each.result, CommandApplied) or each.result.outcome.rejection for each in answers)


@checks(ClientRequest)
def check_client_request(request: ClientRequest, truth: Truth) -> None:
    _check_title(request, request.operation)
    sent = [each for each in truth.history.requests if (each.node, each.operation) == (request.node, request.operation)]
    if request.is_submission:
        sent = [each for each in sent if each.arguments["jobs"][0]["task"] == request.description.split()[-1]]
    if not request.number:
        assert request.text == "not sent yet"
        assert not request.is_submission or all(each.arrived_at >= truth.ts for each in sent)
        return
    actual = sent[request.number - 1]
    if request.text == "no response":
        assert actual.answered_at >= truth.ts
        return
    assert actual.answered_at <= truth.ts
    node, verb, subject, *_ = request.text.split()
    assert node == f"n{actual.node}"
    if isinstance(actual.result, NoJobsReady):
        assert request.text.endswith("no job is ready")
        return
    if not isinstance(actual.result, CommandApplied):
        assert verb == ("reports" if actual.result.reason in OUTCOME_UNKNOWN_REASONS else "rejects")
        return
    changes = find_own_changes(truth.history.committed[actual.result.index], truth)
    if actual.operation == "Take" and changes:
        assert (verb, subject) == ("gives", changes[0].task)
        assert request.text.endswith(f"to {changes[0].worker}, token {changes[0].log_index}")
    elif actual.operation != "Take":
        assert verb == ("acknowledges" if changes else "rejects")


def _check_drawn_card(card: request_cards.Card, truth: Truth) -> None:
    request = card.request
    drawn = cluster_panel.draw(replace(truth.context, width=900, height=700, measure=lambda text, font: len(text)))
    text = f"{request.client} → n{request.node}: {request.description} {card.progress_text or request.text}"
    check_drawn(drawn.shapes, f"client {request.client} text", text)


@each_frame
def check_request_cards(truth: Truth) -> None:
    cards = request_cards.list_cards(truth.context)
    if cards and Random(truth.ts).random() < 0.1:  # The panel is expensive.
        _check_drawn_card(cards[-1], truth)
    for card in cards:
        check(card.request, truth)
        assert card.progress_text in (None, "…") or card.position is not None, "only a travelling message hides a fact"
        assert card.progress_text in (None, "…", "sending the request", "no response yet")
    for submission in jobs_tab.list_submissions(truth.context)[:5]:
        check(submission, truth)
