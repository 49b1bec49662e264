"""Tests of the text in the Logs panel's cells, with which a viewer follows a job through the log."""

from pathlib import Path

import pytest

from glassraft.events import ReplayedNode
from glassraft.gui.drawing.theme import LIGHT_THEME
from glassraft.gui.event_sources.base import EntrySummary, JobQueueOverview
from glassraft.gui.export import svg
from glassraft.gui.pages.glossary import GLOSSARY_PATH, read_glossary
from glassraft.gui.scene import RenderContext, draw_panel
from glassraft.gui.view_state import ViewState
from glassraft.jobqueue.machine.state_machine import COMMAND_HANDLERS
from glassraft.narration.node_and_job_wording import shorten_job_id
from tests.gui.event_streams import EventScript
from tests.gui.sample_logs import CLUSTER_ID, job_id, load, start_cluster

SIMPLE_SIZE, DETAILED_SIZE, PHONE_SIZE = (620, 420), (615, 235), (374, 225)


def run_one_job(ticks=0):
    script, index = start_cluster(*["Tick"] * ticks, "Submit", "Take", "Complete"), ticks + 2
    script.commit(1, index + 2, 0, [1, 2, 3])
    causes = [[index, 1, "submitted", ""], [index + 1, 1, "taken", "w"]]
    script.apply(1, 1, index + 1, (job_id(index), "", "ready"), (job_id(index), "ready", "running"), causes=causes)
    script.apply(1, index + 2, index + 2, (job_id(index), "running", "succeeded"))
    return script


def draw(model, size=SIMPLE_SIZE, **view):
    context = RenderContext(model, ViewState(**view), LIGHT_THEME, svg.measure_text, *size)
    return {shape.key: shape for shape in draw_panel("logs", context).shapes}


def read_cells(model, size=SIMPLE_SIZE, **view):
    """Return the label of each visible cell in the leader's row, and check that no line of it is truncated."""
    shapes, cells = draw(model, size, **view), []
    while f"row 1 {len(cells)}" in shapes:
        lines = [shapes[key] for name in ("command", "job") if (key := f"row 1 {len(cells)} {name}") in shapes]
        assert all(svg.measure_text(line.text, line.font) <= line.max_width for line in lines)
        cells.append(" ".join(line.text for line in lines))
    return cells


@pytest.mark.sampled(4)
@pytest.mark.parametrize("size", [SIMPLE_SIZE, DETAILED_SIZE, PHONE_SIZE])
@pytest.mark.parametrize("ticks", [1, 70, 12_000])
def test_one_job_can_be_followed_however_long_the_log_is(size, ticks):
    script = start_cluster()
    script.append(1, ticks, "Tick")
    index = ticks + 2
    for operation in ("Submit", "Take", "Complete"):
        script.append(1, 1, operation)
    script.commit(1, index + 2, 0)
    changes = [("", "ready"), ("ready", "running"), ("running", "succeeded")]
    for at, change in enumerate(changes, start=index):
        script.apply(1, at, at, (job_id(index), *change))
    cells = read_cells(load(script), size, shows_details=False)
    assert [cell.replace("job ", "") for cell in cells[-3:]] == [f"submit {index}", f"claim {index}", f"done {index}"]


def test_cells_and_sentences_use_the_same_job_name():
    model = load(run_one_job())
    assert read_cells(model) == ["no-op", "submit job 2", "claim job 2", "done job 2"]
    texts = [sentence.text for sentence in model.sentences]
    assert "applies entries 1 to 4: job 2 is submitted, is claimed by worker w with token 3 and has succeeded" in texts


def test_task_is_shown_if_it_fits_and_hover_text_has_the_full_id():
    model = load(run_one_job())
    for task, cell in (("pi", "submit job 2 pi"), ("send_welcome_email", "submit job 2")):
        model.enqueue_event_source_items([JobQueueOverview({}, [{"id": job_id(2), "task": task}])])
        assert read_cells(model)[1] == cell
    assert draw(model, hovered=("cell", 1, 3, 2))["hover"].text == (
        f"index 3, term 1: claim job 2, committed on 1 of 5 · send_welcome_email · {job_id(2)}"
    )


def test_uncommitted_entries_show_what_is_known():
    assert read_cells(load(start_cluster("Submit", "Take"))) == ["no-op", "submit job 2", "claim"]


def test_entry_from_before_the_first_event_is_labelled_as_earlier():
    script = start_cluster("Submit")
    script.write(1, "state", role="leader", log=[[1, 3, 1], [4, 90, 2]])
    assert read_cells(load(script)) == ["no-op", "submit job 2", "earlier entry", "earlier +86 more"]


def test_entries_from_before_the_first_event_are_labelled_from_the_summary_of_a_node():
    script = EventScript()
    script.start(1)
    script.write(1, "state", log=[[1, 23, 1]], cluster_id=CLUSTER_ID)
    model = load(script)
    operations = ["Noop", "Submit", "Take", *["Tick"] * 19, "Complete"]
    entries = [
        EntrySummary(index, 1, operation, int(operation not in ("Noop", "Tick")), job_id(2))
        for index, operation in enumerate(operations, start=1)
    ]
    model.enqueue_event_source_items([JobQueueOverview({}, entries=entries)])
    assert read_cells(model) == ["no-op", "submit job 2", "claim job 2", "clock +18 more", "done job 2"]


def test_entries_that_were_applied_together_are_not_given_each_others_jobs():
    script = start_cluster("Submit", "Submit", "Take", "Take", "Complete")
    jobs = [job_id(2), job_id(3), job_id(3, 1)]
    changes = [*((job, "", "ready") for job in jobs), *((job, "ready", "running") for job in jobs)]
    script.apply(1, 1, 6, *changes)  # An older release records no causes.
    assert read_cells(load(script))[1:] == ["submit", "submit", "claim", "claim", "done"]

    causes = [[2, 1, "submitted", "pi"], [3, 2, "submitted", "pi"], [4, 2, "taken", "w"], [5, 1, "taken", "w"]]
    script.events[-1]["causes"] = causes
    cells = ["submit job 2 pi", "submit 2 jobs", "claim 2 jobs", "claim job 3.1", "report ignored"]
    assert read_cells(load(script))[1:] == cells


def test_partly_parsed_apply_event_names_no_jobs():
    script = start_cluster("Take")
    script.write(1, "apply", first=1, last=2, jobs=[[job_id(1), "ready", "running"]], counted={("ready", "running"): 9})
    assert read_cells(load(script)) == ["no-op", "claim"]


@pytest.mark.parametrize("operation", [*COMMAND_HANDLERS, "Configuration"])
def test_every_operation_has_a_plain_name_in_the_glossary(operation):
    entries = read_glossary(Path(__file__).parents[2] / GLOSSARY_PATH)
    names = {name for entry in entries if "Logs panel" in entry.heading for name in entry.term.split(", ")}
    assert read_cells(load(start_cluster("Submit", operation)))[2].split()[0] in names, (
        "If you added an operation, this failure is harmless. Add its name under Logs panel in docs/glossary.md."
    )


def test_operation_without_a_plain_name_keeps_its_own():
    assert read_cells(load(start_cluster("Put"))) == ["no-op", "Put"]


def test_bookkeeping_is_paler_than_a_job_but_still_filled_when_committed():
    shapes = draw(load(run_one_job(ticks=1)))
    clock, submit = shapes["row 1 0"], shapes["row 1 1"]
    assert not clock.outline
    assert LIGHT_THEME.panel > clock.fill > submit.fill


def test_simple_view_has_no_progress_markers_or_hint():
    model = load(run_one_job())
    progress = {"match 2", "next 2", "legend matchIndex words", "legend nextIndex words"}
    assert progress <= draw(model, shows_details=False, revealed=["progress"]).keys()
    shapes = draw(model, shows_details=False)
    assert not progress & shapes.keys()
    assert shapes["hover"].text == ""


@pytest.mark.parametrize("name", ["a", "bread", "pay (2)", ""])
def test_job_name_from_a_script_is_not_shortened(name):
    assert shorten_job_id(name, ReplayedNode(1, log=[[1, 9, 1]])) == name
