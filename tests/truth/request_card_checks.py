"""Checks of the cards of clients and operators, and of a playground's list of submissions."""

from dataclasses import replace
from random import Random

from glassraft.gui.scene.client_requests import ClientRequest
from glassraft.gui.scene.cluster_diagram import cluster_panel, request_cards
from glassraft.gui.scene.cluster_diagram.request_cards import ReplayedRequest
from glassraft.gui.scene.side_tabs import jobs_tab
from glassraft.replica.loop_inputs import CommandApplied, ReadConfirmed
from glassraft.simulation.transcript_format import OUTCOME_UNKNOWN_REASONS
from tests.truth.entry_label_checks import find_own_changes
from tests.truth.registry import check, check_drawn, checks, each_frame
from tests.truth.state import TrueRequest, Truth

CLIENTS_BY_OPERATION = {"Submit": "client", "Cancel": "client", "Retry": "client", "Read": "reader"}


def _check_title(request: ClientRequest | ReplayedRequest, operation: str) -> None:
    if operation == "Configuration":
        assert request.client == "operator"
        return
    assert request.client == CLIENTS_BY_OPERATION.get(operation, "worker")
    assert request.description.replace("resubmit", "submit").split()[0] == (
        "claim" if operation == "Take" else operation.lower()
    )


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
    if request.operation == "Configuration":
        change, member = request.description.split()
        sent = [each for each in sent if each.arguments == {change: int(member.removeprefix("n"))}]
    if not request.number:
        assert request.text == "not sent yet"
        assert not request.is_submission or all(each.arrived_at >= truth.ts for each in sent)
        return
    actual = sent[request.number - 1]
    if request.text == "no response":
        assert actual.answered_at >= truth.ts
        return
    assert actual.answered_at <= truth.ts
    _check_response(request, actual, truth)


def _check_read(text: str, actual: TrueRequest, index: int, truth: Truth) -> None:
    jobs = [change.task for change in truth.changes_in(1, index) if not change.before]
    assert text.endswith(f": {', '.join(jobs)}" if jobs else "returns no jobs")
    assert not jobs or f"returns {len(jobs)} job" in text
    assert ("holds a lease" in text) == actual.is_answered_locally


def _check_response(request: ClientRequest, actual: TrueRequest, truth: Truth) -> None:
    node, verb, *_ = request.text.split()
    assert node == f"n{actual.node}"
    if isinstance(actual.result, ReadConfirmed):
        _check_read(request.text, actual, actual.result.index, truth)
        return
    if not isinstance(actual.result, CommandApplied):
        assert verb == ("reports" if actual.result.reason in OUTCOME_UNKNOWN_REASONS else "rejects")
        is_redirected = actual.result.reason == "not_leader" and actual.known_leader not in (None, actual.node)
        assert request.text.partition("; try ")[2] == (f"n{actual.known_leader}" if is_redirected else "")
        return
    entry = truth.history.committed[actual.result.index]
    changes = find_own_changes(entry, truth)
    if original := request.text.partition(" as a duplicate of entry ")[2]:
        assert (verb, changes) == ("acknowledges", [])
        assert truth.history.committed[int(original)].request == entry.request
        assert find_own_changes(truth.history.committed[int(original)], truth)
    elif actual.operation == "Configuration":
        assert verb == "acknowledges"
    else:
        assert verb == ("acknowledges" if changes else "rejects")


def _check_drawn_card(card: request_cards.Card, truth: Truth) -> None:
    request = card.request
    drawn = cluster_panel.draw(replace(truth.context, width=900, height=700, measure=lambda text, font: len(text)))
    check_drawn(drawn.shapes, f"client {request.client} text", card.text.replace(" · ", " "))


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
