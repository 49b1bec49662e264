"""The blueprint, and what all pages share: the template filters, the cluster's status and the error page."""

from contextlib import suppress
from typing import Any, Final

from flask import Blueprint, flash, g, redirect, render_template, request, url_for
from flask.blueprints import BlueprintSetupState
from werkzeug.exceptions import BadRequest, HTTPException, NotFound
from werkzeug.wrappers import Response

from glassraft.jobqueue import figures, states
from glassraft.jobqueue.error_patterns.rule_sets import remove_label
from glassraft.jobqueue.figures import format_exact_duration
from glassraft.jobqueue.validators import WORKER_UNRESPONSIVE_AFTER_MS
from glassraft.jobqueue.wording import (
    describe_skipped_runs,
    format_argument_preview,
    format_attempts_used,
    format_limits,
    summarise_settings,
)
from glassraft.util.console import format_duration_ms
from glassraft.util.plurals import format_count
from glassraft.web import charts, data, formatting

blueprint: Final = Blueprint("pages", __name__)

MAX_NAME_CHARS_IN_NOTICE: Final = 60
"""Maximum length of a name in a notice about an action. Notices travel in a cookie, whose size is limited."""

_ERROR_TITLES: Final = {
    400: "This request is not valid",
    403: "This is not permitted",
    404: "Not found",
    405: "This address belongs to a button",
    500: "The dashboard failed",
    503: "The cluster is unavailable",
}


@blueprint.record_once
def _configure_templates(setup: BlueprintSetupState) -> None:
    environment = setup.app.jinja_env
    environment.trim_blocks = environment.lstrip_blocks = True
    environment.globals.update(states=states, chart_width=charts.WIDTH, chart_height=charts.HEIGHT)
    environment.globals["unresponsive_after_ms"] = WORKER_UNRESPONSIVE_AFTER_MS
    environment.filters.update(
        line=formatting.format_line,
        lines=formatting.format_lines,
        json=formatting.format_json,
        number=formatting.format_number,
        short_number=formatting.format_short_number,
        duration=format_duration_ms,
        exact_duration=lambda ms: format_exact_duration(ms / 1_000),
        relative_time=formatting.format_relative_time,
        datetime=formatting.to_datetime,
        sentence=formatting.format_sentence,
        count_of=format_count,
        skipped_runs=describe_skipped_runs,
        pattern=remove_label,
        attempts=format_attempts_used,
        argument_preview=format_argument_preview,
        queue_settings=summarise_settings,
        limits=format_limits,
        percentage=figures.format_percentage,
        failure_rate=figures.format_failure_rate,
    )


def render_page(template: str, **values: Any) -> str:
    """Render a page with the cluster's status. Call it after the page's reads, which may find that data is stale."""
    source = data.current()
    if "now_ms" not in values:
        values["now_ms"] = source.stats()["now_ms"]
        values["obstacles"] = source.stats()["obstacles"]
    if "status" not in values:
        values["status"] = source.nodes(recent=True)
    return render_template(template, staleness=source.staleness, may=source.permissions, user=source.user, **values)


def get_required(name: str) -> str:
    """Return a parameter of the query string, or raise `BadRequest`."""
    if not request.args.get(name):
        raise BadRequest(f"the address has no {name!r} parameter: follow a link from one of the dashboard's pages")
    return request.args[name]


def redirect_to(endpoint: str, **values: Any) -> Response:
    """Redirect to a page after a form was submitted.

    The browser then loads the page with GET, so a reload does not repeat the action.
    """
    return redirect(url_for(endpoint, **values), code=303)


def redirect_back() -> Response | None:
    """Redirect to the page whose form was submitted. Return None unless the request is such a form of the dashboard."""
    return redirect(g.page_of_form, code=303) if g.get("page_of_form") else None


def report_success(message: str) -> None:
    """Show a notice on the next page."""
    flash(message, "good")


@blueprint.app_errorhandler(HTTPException)
def show_error(error: HTTPException) -> Response:
    """Render an error with its status and headers. This must succeed without the cluster, which may be the cause.

    The error of an action becomes a notice on the page of its button, because reloading an error page would repeat it.
    """
    if back := redirect_back():
        # After a timeout, the action may have taken effect. The error then says so.
        outcome = "Nothing was changed" if error.code and error.code < 500 else "The action ended with an error"
        flash(f"{outcome}: {formatting.format_line(error.description)}", "bad")
        return back
    staleness = None
    if isinstance(error, NotFound):  # Without a leader, the object may be missing only from the copy that was read.
        with suppress(HTTPException):
            data.current().nodes(recent=True)
            staleness = data.current().staleness
    response = Response(status=error.code, headers=error.get_headers())
    title = _ERROR_TITLES.get(response.status_code, error.name)
    response.set_data(render_template("error.html", title=title, error=error, staleness=staleness))
    return response
