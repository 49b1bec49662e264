"""Checks of the labels of the log panel's cells, and of their hover texts."""

import re
from dataclasses import replace
from random import Random

from glassraft.gui.scene.log_grid import log_panel
from glassraft.gui.scene.log_grid.log_labels import EntryCopies, EntryExpiry, EntryLabel, EntryRejection, count_copies
from glassraft.gui.scene.log_grid.visible_logs import find_visible_logs
from tests.truth.card_checks import find_name, read_texts
from tests.truth.registry import check, checks, each_frame
from tests.truth.state import EXPIRY_CAUSES, TrueChange, TrueEntry, Truth
from tests.truth.summary_checks import has_window_seen

CAUSE_BY_OPERATION = {
    "Submit": "submitted",
    "Take": "taken",
    "Complete": "completed",
    "Fail": "failed",
    "Release": "released",
}
IRREGULAR_NAMES = {
    "Take": "claim",
    "Complete": "done",
    "Noop": "no-op",
    "Tick": "clock",
    "Extend": "lease",
    "SetMachineVersion": "upgrade",
}


def find_own_changes(entry: TrueEntry, truth: Truth) -> list[TrueChange]:
    """Return the changes that an entry's command makes, as opposed to the timers that it fires."""
    if truth.history.committed.get(entry.log_index) is not entry:
        return []
    changes = truth.history.changes_by_index[entry.log_index]
    return [change for change in changes if change.cause == CAUSE_BY_OPERATION.get(entry.operation)]


@checks(EntryLabel)
def check_entry_label(label: EntryLabel, truth: Truth) -> None:
    entry = truth.history.entries[label.log_index, label.term]
    _check_outcomes(label, entry, truth)
    if not label.operation:
        assert label.text == "earlier entry"
        return
    if label.text == "report ignored":
        assert entry.operation in ("Complete", "Fail", "Release")
        assert not find_own_changes(entry, truth)
        return
    assert label.action == IRREGULAR_NAMES.get(entry.operation, entry.operation.lower())
    assert label.text == f"{label.action} {label.subject}".rstrip()
    if not label.subject:
        return
    changes = find_own_changes(entry, truth)
    names = [find_name(change, truth) for change in changes]
    if label.job_count is None:
        assert label.subject in [f"job {name}" for name in names or _name_requested_jobs(entry, truth)[:1]]
    elif (entry.log_index, entry.term) in truth.context.model.metrics.catalog.entries:  # A node read the command.
        assert label.subject in (_word_jobs(names), _word_jobs(_name_requested_jobs(entry, truth)))
    else:
        assert label.subject == _word_jobs(names)
        assert label.first_job == next(iter(names), "")
    assert not label.task or label.task == truth.changes_of(label.first_job_id)[0].task


def _check_outcomes(label: EntryLabel, entry: TrueEntry, truth: Truth) -> None:
    for outcome in filter(None, (label.expiry, label.rejection)):
        assert truth.history.committed[label.log_index] is entry
        check(outcome, truth)
    is_applied = truth.history.committed.get(label.log_index) is entry and label.log_index <= truth.applied_index
    if is_applied and has_window_seen(label.log_index, truth) and not truth.history.gaps:
        assert (label.expiry is not None) == bool(_find_expiries(label.log_index, truth))


def _find_expiries(index: int, truth: Truth) -> list[TrueChange]:
    return [change for change in truth.history.changes_by_index.get(index, ()) if change.cause in EXPIRY_CAUSES]


@checks(EntryExpiry)
def check_entry_expiry(expiry: EntryExpiry, truth: Truth) -> None:
    names = [find_name(change, truth) for change in _find_expiries(expiry.log_index, truth)]
    assert expiry.text == f"expired {_word_jobs(names)}"


@checks(EntryRejection)
def check_entry_rejection(rejection: EntryRejection, truth: Truth) -> None:
    check(rejection.first, truth)
    entry = truth.history.committed[rejection.first.log_index]
    assert 0 < rejection.job_count <= len(entry.arguments["items"]) - len(find_own_changes(entry, truth))


def _name_requested_jobs(entry: TrueEntry, truth: Truth) -> list[str]:
    """Return the names of the jobs in an entry's command, which may never take effect."""
    if entry.operation != "Submit":
        return [find_name(truth.history.changes_by_job[job][0], truth) for job, *_ in entry.arguments.get("items", ())]
    jobs = entry.arguments["jobs"]
    if truth.history.setting == "playground":
        return [job["task"] for job in jobs]
    return [f"{entry.log_index}.{position}".removesuffix(".0") for position in range(len(jobs))]


def _word_jobs(names: list[str]) -> str:
    if len(names) > 1:
        return f"{len(names):,} jobs"
    return f"job {names[0]}" if names else "no job"


@checks(EntryCopies)
def check_entry_copies(copies: EntryCopies, truth: Truth) -> None:
    holders = truth.holders(truth.history.entries[copies.log_index, copies.term])
    committed = sum(truth.nodes[id].commit_index >= copies.log_index for id in holders)
    if committed:
        assert copies.text == f"committed on {committed} of {len(truth.nodes)}"
    else:
        assert copies.text == f"on {len(holders)} of {len(truth.nodes)}, not committed"


@each_frame
def check_log_panel(truth: Truth) -> None:
    if Random(truth.ts).random() > 0.2:  # The panel is expensive, and a label stays for many frames.
        return
    context = replace(truth.context, width=700, height=600, measure=lambda text, font: len(text))
    logs = find_visible_logs(context)
    are_all_nodes_visible = all(map(context.model.is_node_running, truth.nodes))
    for label in logs.labels.values():
        check(label, truth)
        if are_all_nodes_visible:
            check(count_copies(context, label.log_index, label.term), truth)
    texts = read_texts(log_panel.draw(context))
    for id in filter(context.model.is_node_running, truth.nodes):
        for column, indexes in logs.find_cells(context.model.node(id)):
            term = truth.entry(id, indexes.start).term
            if logs.columns[column].kind == "gap":
                _check_gap(truth, id, logs.columns[column].indexes)
                continue
            label = logs.labels[indexes.start, term]
            subject = label.subject if len(indexes) == 1 else f"+{len(indexes) - 1:,} more"
            assert texts[f"row {id} {column} term"] in (str(term), f"t{term}")
            lines = [texts.get(f"row {id} {column} {part}", "") for part in ("command", "job")]
            wordings = [f"{label.action} {subject}".strip()]
            if label.has_outcome:
                assert len(indexes) == 1
                assert re.findall(r"\w+", " ".join(lines)) == re.findall(r"\w+", " ".join(label.effects))
                continue
            if truth.history.setting == "recorded":  # A script's cells may abbreviate, or show only the term.
                short_subject = label.job if len(indexes) == 1 else f"+{len(indexes) - 1:,}"
                wordings += [f"{label.action} {short_subject}", label.job, ""]
            assert " ".join(lines).strip() in wordings


def _check_gap(truth: Truth, id: int, indexes: range) -> None:
    """Check that a node has all entries of a gap, that they have one term, and that none is about a job's state."""
    entries = [truth.entry(id, index) for index in indexes]
    assert len({entry.term for entry in entries}) == 1
    assert not {entry.operation for entry in entries} & {"Noop", "Configuration", *CAUSE_BY_OPERATION}
    for entry in entries:
        if (
            entry.log_index <= truth.applied_index
            and has_window_seen(entry.log_index, truth)
            and not truth.history.gaps
        ):
            assert truth.history.committed[entry.log_index] is not entry or not _find_expiries(entry.log_index, truth)
