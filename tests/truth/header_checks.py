"""Checks of the statistics and the safety status that the header draws."""

from collections.abc import Iterable
from dataclasses import replace
from statistics import median_high

from glassraft.events import INVARIANTS
from glassraft.gui.model.metrics import JOB_RATE_WINDOW_S, MAX_LATENCY_SAMPLES
from glassraft.gui.scene import header
from glassraft.jobqueue.states import FINISHED_STATES
from tests.truth.card_checks import read_texts
from tests.truth.leadership_checks import is_any_node_unknown, list_groups, word_faults
from tests.truth.registry import each_frame
from tests.truth.state import TrueNode, Truth
from tests.truth.summary_checks import has_window_seen

LATENCY_ROUNDING_MS = 0.052
"""The header rounds to a tenth of a millisecond, and events round their times to a microsecond."""


@each_frame
def check_header(truth: Truth) -> None:
    view = replace(truth.context.view, shows_details=True)
    context = replace(truth.context, view=view, width=2000, height=60, measure=lambda text, font: len(text))
    texts = read_texts(header.draw(context))
    values = {texts[key.replace(" value", " label")]: text for key, text in texts.items() if key.endswith(" value")}
    assert {"term", "commit"} <= values.keys()
    assert ("leader" in values) != ("no quorum:" in values)
    for label, value in values.items():
        if value == "…":
            assert is_any_node_unknown(truth)
        else:
            CHECKS_BY_LABEL[label](value, truth)
    if "no quorum:" in values:
        _check_missing_voters(texts["why"], truth)
    elif "commit p50" not in values:
        _check_commit_latency("-", truth)
    if context.model.fold.nodes:
        _check_safety_status(texts["invariants text"], truth)


def _list_reporting_nodes(truth: Truth) -> list[TrueNode]:
    """Return the nodes of which the window has an event. One that died before the window opened has sent none."""
    return [node for node in truth.nodes.values() if truth.context.model.node(node.id).last_seq]


def _check_leader(value: str, truth: Truth) -> None:
    assert truth.has_quorum
    assert value == (f"n{truth.leader.id}" if truth.leader else "none")


def _check_lost_quorum(value: str, truth: Truth) -> None:
    assert not truth.has_quorum
    assert value == f"{max(map(len, list_groups(truth)))} of {len(truth.nodes)} voters"


def _check_missing_voters(text: str, truth: Truth) -> None:
    groups = list_groups(truth)
    largest = [group for group in groups if len(group) == max(map(len, groups))]
    assert text in [word_faults(truth, sorted(truth.nodes.keys() - group)) for group in largest]


def _check_term(value: str, truth: Truth) -> None:
    highest = max((node.term for node in _list_reporting_nodes(truth)), default=0)
    assert value == str(truth.leader.term if truth.leader else highest)


def _check_commit_index(value: str, truth: Truth) -> None:
    highest = max((node.commit_index for node in _list_reporting_nodes(truth)), default=0)
    if truth.unknown_nodes:  # Only one of those may know of the latest commit.
        known = [node.commit_index for node in _list_reporting_nodes(truth) if node.id not in truth.unknown_nodes]
        assert max(known, default=0) <= int(value.replace(",", "")) <= truth.commit_index
    else:
        assert value == f"{highest:,}"


def _check_job_rate(value: str, truth: Truth) -> None:
    """The rate counts an entry from its first application. A window that missed it may count a later one, or none."""
    since = truth.ts - JOB_RATE_WINDOW_S
    new = range(truth.history.at(since).applied_index + 1, truth.applied_index + 1)
    seen = [index for index in new if has_window_seen(index, truth)]
    applied = {
        index for times in truth.history.applied_at.values() for index in times if since <= times[index] <= truth.ts
    }
    unseen = [index for index in applied if not has_window_seen(index, truth)]
    rate = float(value.removesuffix("/s"))
    assert _compute_job_rate(seen, truth) <= rate <= _compute_job_rate(seen + unseen, truth)


def _compute_job_rate(indexes: Iterable[int], truth: Truth) -> float:
    changes = [change for index in indexes for change in truth.changes_in(index, index)]
    submitted = sum(not change.before for change in changes)
    finished = sum(change.after in FINISHED_STATES for change in changes)
    rate = max(submitted, finished) / JOB_RATE_WINDOW_S
    return round(rate, 1 if rate < 10 else 0)


def _check_commit_latency(value: str, truth: Truth) -> None:
    """The median of a window that has seen only some commits can be the latency of any."""
    latencies_s = truth.history.commit_latencies_s
    indexes = [index for index in latencies_s if index <= truth.commit_index][-MAX_LATENCY_SAMPLES:]
    possible_ms = [latencies_s[index] * 1000 for index in indexes] or [0.0]
    if all(has_window_seen(index, truth) for index in indexes):
        possible_ms = [median_high(possible_ms)]
    elif value == "-":
        return
    shown_ms = 0.0 if value == "-" else float(value.removesuffix(" ms"))
    assert any(abs(shown_ms - each) < LATENCY_ROUNDING_MS for each in possible_ms), (value, possible_ms)


def _check_safety_status(text: str, truth: Truth) -> None:
    violations = truth.history.violations
    assert text == (f"{violations[0]} violated" if violations else f"{len(INVARIANTS)} invariants hold")


CHECKS_BY_LABEL = {
    "leader": _check_leader,
    "no quorum:": _check_lost_quorum,
    "term": _check_term,
    "commit": _check_commit_index,
    "jobs": _check_job_rate,
    "commit p50": _check_commit_latency,
}
