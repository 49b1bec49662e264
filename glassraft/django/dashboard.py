"""A Django view that serves the dashboard, which is a WSGI application, behind the project's own login."""

import sys
import threading
from collections.abc import Callable
from importlib.util import find_spec
from io import BytesIO
from typing import Any, Final, Literal

from django.contrib.auth.views import redirect_to_login
from django.core.exceptions import ImproperlyConfigured, PermissionDenied
from django.http import HttpResponse
from django.urls import re_path
from django.views.decorators.csrf import csrf_exempt

from glassraft.client.client import JobQueue
from glassraft.django.clients import get_queue
from glassraft.util.suggested_commands import format_install_command

_ACCESS_KEY: Final = "glassraft.django.access"
"""The key of the WSGI environment that passes the view's decision to the dashboard."""


def _is_superuser(request: Any) -> bool:
    return bool(request.user.is_active and request.user.is_superuser)


def dashboard_urls(
    *,
    authorize: Callable[[Any], bool | Literal["read"]] = _is_superuser,
    backend: str | None = None,
    read_only: bool = False,
    hide_arguments: bool = False,
) -> list[Any]:
    """Return the URL patterns of the dashboard. It needs the `web` extra.

    Example:

        urlpatterns = [path("jobs/", include(dashboard_urls()))]

    Args:
        authorize: A function that receives Django's request. It returns True to allow everything, `"read"` to allow
            only reading, or False. The default allows superusers. A rejected visitor who is not logged in is
            redirected to `LOGIN_URL`.
        backend: The entry of the `TASKS` setting whose cluster to show. The default is the first that uses Glassraft.
        read_only: Reject all changes.
        hide_arguments: Hide arguments and results, and the texts that may quote them.

    Raises:
        ImproperlyConfigured: The `web` extra is not installed.
    """
    if find_spec("flask") is None:
        raise ImproperlyConfigured(f"the dashboard needs Flask: run {format_install_command('web')}")
    applications: dict[JobQueue, Any] = {}
    lock = threading.Lock()

    def application() -> Any:
        """Create the dashboard on first use, so that loading the URLs needs no cluster."""
        from glassraft.web import create_app

        queue = get_queue(backend)
        with lock:
            if queue not in applications:
                applications[queue] = create_app(
                    queue,
                    read_only=read_only,
                    hide_arguments=hide_arguments,
                    authorize=lambda request: request.environ[_ACCESS_KEY],
                    allowed_hosts=["*"],  # `request.get_host` applies Django's ALLOWED_HOSTS.
                )
            return applications[queue]

    def view(request: Any, path: str = "") -> Any:
        access = authorize(request)
        if access is True or access == "read":
            return _call_application(application(), _build_environ(request, path) | {_ACCESS_KEY: access})
        if request.user.is_authenticated:
            raise PermissionDenied
        return redirect_to_login(request.get_full_path())

    exempt_view = csrf_exempt(view)  # The dashboard's forms have their own token.
    return [re_path(r"^$", exempt_view, name="glassraft-dashboard"), re_path(r"^(?P<path>(?s:.+))\Z", exempt_view)]


def _build_environ(request: Any, path: str) -> dict[str, Any]:
    """Build the WSGI environment for a Django request, which may have arrived through ASGI.

    `path` is the part of the URL that follows the dashboard's mount point.
    """
    return {name: value for name, value in request.META.items() if isinstance(value, str)} | {
        "SCRIPT_NAME": _to_wsgi_text(request.path.removesuffix(path).rstrip("/")),
        "PATH_INFO": _to_wsgi_text(f"/{path}"),
        "HTTP_HOST": request.get_host(),
        "CONTENT_LENGTH": str(len(request.body)),
        "wsgi.input": BytesIO(request.body),
        "wsgi.errors": sys.stderr,
        "wsgi.url_scheme": request.scheme,
    }


def _to_wsgi_text(text: str) -> str:
    return text.encode().decode("latin-1")


def _call_application(application: Any, environ: dict[str, Any]) -> Any:
    result = application.response_class.from_app(application, environ, buffered=True)
    response = HttpResponse(result.get_data(), status=result.status_code)
    for name, value in result.headers:
        if name.lower() == "set-cookie":
            response.cookies.load(value)
        else:
            response[name] = value
    return response
