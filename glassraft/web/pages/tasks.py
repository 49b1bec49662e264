"""The list of tasks, and the page of one task with its failures, timings and errors."""

from werkzeug.exceptions import NotFound

from glassraft.web import data
from glassraft.web.pages.layout import blueprint, get_required, render_page


@blueprint.get("/tasks")
def tasks() -> str:
    return render_page("tasks.html", report=data.current().task_stats())


@blueprint.get("/task")
def task() -> str:
    name = get_required("name")
    report = data.current().task_stats(name)
    if not report["tasks"]:
        raise NotFound(report["warning"])
    if not report["tasks"][0]["queues"]:
        raise NotFound(f"no stored job has the task {name!r}; a task's name usually begins with its module")
    return render_page("task.html", report=report, task=report["tasks"][0])
