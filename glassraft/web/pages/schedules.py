"""The list of schedules and the page of one schedule, from which it can be run at once."""

from typing import Final

from flask import flash, request
from werkzeug.wrappers import Response

from glassraft.web import data
from glassraft.web.formatting import format_line
from glassraft.web.pages.layout import blueprint, get_required, redirect_to, render_page, report_success

SCHEDULES_PER_PAGE: Final = 100


@blueprint.get("/schedules")
def schedules() -> str:
    start = request.args.get("start", "")
    listed = sorted((each for each in data.current().schedules() if each["name"] >= start), key=lambda s: s["name"])
    shown, later = listed[:SCHEDULES_PER_PAGE], listed[SCHEDULES_PER_PAGE:]
    return render_page("schedules.html", schedules=shown, next=later[0]["name"] if later else "")


@blueprint.get("/schedule")
def schedule() -> str:
    return render_page("schedule.html", schedule=data.current().schedule(get_required("name")))


@blueprint.post("/schedule/run")
def run_schedule() -> Response:
    name = get_required("name")
    run = data.current().run_schedule(name)
    if run["job"]:
        report_success(f"Job {run['job']} was submitted.")
    else:
        flash(f"No job was submitted: {format_line(run['reason'], 250)}", "warning")
    return redirect_to(".schedule", name=name)
