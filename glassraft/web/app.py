"""`create_app`, which assembles the dashboard as a Flask application, and the checks that precede every view."""

import base64
import json
from collections.abc import Iterable
from typing import Final

from flask import Flask, Request, current_app, g, request
from flask.sessions import SecureCookieSession, SessionInterface, SessionMixin
from werkzeug.exceptions import Forbidden, HTTPException, RequestEntityTooLarge, ServiceUnavailable
from werkzeug.wrappers import Response

from glassraft.client.addresses import ClusterLocation
from glassraft.client.client import JobQueue
from glassraft.errors import GlassraftError
from glassraft.queue_choice import is_test_running
from glassraft.web import security
from glassraft.web.authentication import Authenticator, Authorize, Visitor
from glassraft.web.data import DashboardData
from glassraft.web.files import load_files
from glassraft.web.history import History, Sampler
from glassraft.web.hosts import HostPolicy
from glassraft.web.models import Settings
from glassraft.web.security import cookie_options

MESSAGES_COOKIE: Final = "glassraft_messages"
MAX_MESSAGE_LENGTH: Final = 600
"""Browsers drop a cookie of more than 4 KiB. A character takes up to 4 bytes, and base64 adds a third."""


def create_app(
    queue_or_addresses: JobQueue | ClusterLocation | None = None,
    *,
    read_only: bool = False,
    hide_arguments: bool = False,
    login: str | None = None,
    authorize: Authorize | None = None,
    allowed_hosts: Iterable[str] = (),
    public_url: str | None = None,
    trust_loopback: bool = False,
) -> Flask:
    """Create the dashboard as a WSGI application, which can be mounted under any path.

    This opens no connection and starts no thread, so it is safe to call before a server forks. Without `login` or
    `authorize`, visitors log in with an account of the cluster. If the cluster has no accounts either, every
    request gets status 403.

    Args:
        queue_or_addresses: A `JobQueue`, or anything that its constructor accepts. None uses the default cluster.
        read_only: Reject all changes.
        hide_arguments: Hide arguments and results, and the error messages, keys and notes that may quote them.
        login: The `NAME:SECRET` that visitors must enter. The secret needs at least 16 characters.
        authorize: A function that receives each Flask request. It returns True to allow the request, `"read"` to
            allow only reading, False to reject it, or a response such as a redirect to a login page.
        allowed_hosts: Names that the Host header may have in addition to localhost and IP addresses.
            `.example.org` includes subdomains, and `*` allows every name.
        public_url: The URL at which a reverse proxy publishes the dashboard, such as `https://example.org/jobs`.
        trust_loopback: Without a login, admit every user of this host. That can include all visitors of a reverse
            proxy on this host.

    Raises:
        BadArgument: Neither a queue nor addresses are given, and no cluster is configured.
        ConfigError: An option or the cluster's config.json is invalid.
    """
    from glassraft.web.pages import blueprint

    if isinstance(queue_or_addresses, JobQueue):
        queue = queue_or_addresses
    else:
        queue = JobQueue(queue_or_addresses)
        _ = queue.cluster  # This raises `BadArgument` if no cluster is configured.
    settings, hosts = Settings(read_only, hide_arguments), HostPolicy(allowed_hosts, public_url, trust_loopback)
    dashboard = Dashboard(settings, hosts, Authenticator(queue, login, authorize))
    app = Flask("glassraft.web", static_folder=None)
    load_files(app)
    app.extensions["glassraft"] = dashboard
    app.config["MAX_CONTENT_LENGTH"] = security.MAX_REQUEST_BYTES
    app.debug = False  # FLASK_DEBUG is meant for the application in which the dashboard is mounted.
    app.session_interface = MessageSessionInterface()
    app.wsgi_app = hosts.wrap(app.wsgi_app)  # type: ignore[method-assign, assignment]
    app.before_request(dashboard.admit_request)
    app.after_request(security.protect_response)
    app.jinja_env.globals.update(
        csrf_token=security.csrf_token, current_url=security.current_url, read_only=read_only, settings=settings
    )
    app.register_blueprint(blueprint)
    return app


class Dashboard:
    """The state that the requests of one application share, available as `app.extensions["glassraft"]`."""

    def __init__(self, settings: Settings, hosts: HostPolicy, authenticator: Authenticator) -> None:
        self._settings = settings
        self._hosts = hosts
        self.authenticator = authenticator
        self.history = History()
        self.sampler = Sampler(authenticator.get_own_source, self.history)

    def close(self) -> None:
        """Stop sampling and close the connections to the nodes. A `JobQueue` that was passed in stays open."""
        self.sampler.stop()
        self.authenticator.close()

    def admit_request(self) -> Response | None:
        """Prepare the request's data, or return the response that rejects the request."""
        try:
            visitor = self._identify_visitor()
        except HTTPException as error:  # The error page's template is not for strangers.
            response = error.get_response()
            response.set_data(f"{error.description}\n")
            response.mimetype = "text/plain"
            return response
        if isinstance(visitor, Response):
            g.is_application_response = True
            return visitor
        g.glassraft_data = DashboardData(
            visitor.source, self.history, self._settings, visitor.name, visitor.permissions
        )
        # The sampler's thread would outlive a test, and then poll the real cluster.
        if not (current_app.testing or is_test_running()):
            self.sampler.start()
        if request.method not in security.SAFE_METHODS:
            security.check_form_is_ours(self._hosts.public_origin)
            g.page_of_form = security.local_url(request.form.get("page"), default="")
            if self._settings.read_only:
                raise Forbidden("this dashboard is read-only")
        return None

    def _identify_visitor(self) -> Visitor | Response:
        self._hosts.check_host(request)
        if (request.content_length or 0) > security.MAX_REQUEST_BYTES:
            raise RequestEntityTooLarge(f"a request may have at most {security.MAX_REQUEST_BYTES:,} bytes")
        try:
            return self.authenticator.admit(request, self._hosts)
        except GlassraftError as error:
            raise ServiceUnavailable(str(error)) from error


class MessageSessionInterface(SessionInterface):
    """Keeps the latest flashed message in a cookie until a page has shown it.

    Flask's own session needs a secret key that all processes share, and its cookie would collide with that of an
    application in which the dashboard is mounted. The messages are plain text and grant nothing, so they are not
    signed.
    """

    def open_session(self, app: Flask, request: Request) -> SessionMixin:
        try:
            stored = json.loads(base64.urlsafe_b64decode(request.cookies.get(MESSAGES_COOKIE, "")))
        except ValueError, RecursionError:
            stored = None
        match stored:
            case [str(category), str(message)]:
                return SecureCookieSession({"_flashes": [(_shorten(category), _shorten(message))]})
        return SecureCookieSession()

    def save_session(self, app: Flask, session: SessionMixin, response: Response) -> None:
        if not session.modified:
            return
        if messages := session.get("_flashes"):
            text = json.dumps([_shorten(part) for part in messages[-1]], ensure_ascii=False)
            response.set_cookie(MESSAGES_COOKIE, base64.urlsafe_b64encode(text.encode()).decode(), **cookie_options())
        else:
            response.delete_cookie(MESSAGES_COOKIE, **cookie_options())


def _shorten(text: str) -> str:
    printable = "".join(character if character.isprintable() else " " for character in str(text))
    return printable if len(printable) <= MAX_MESSAGE_LENGTH else printable[: MAX_MESSAGE_LENGTH - 1] + "…"
