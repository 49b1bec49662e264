"""The single-use link with which the user who started `glassraft web` logs in.

Opening the link only shows a form, so a program that prefetches it does not use it up. Submitting the form exchanges
the link's token for a cookie. Browsers send a host's cookies to all its ports, and so also to another user's server on
127.0.0.1. The cookie is therefore confined to a random path, /session/ID, under which its browser sees the pages.
"""

import hmac
import re
import secrets
import threading
import time
from collections.abc import Callable, Iterable
from typing import Final
from wsgiref.types import StartResponse, WSGIApplication, WSGIEnvironment

from flask import Request, current_app, redirect, render_template
from werkzeug.wrappers import Response

SESSION_COOKIE: Final = "glassraft_session"
LOGGED_LINK_LIFETIME_S: Final = 600
"""Seconds for which a link is valid if it may have been written to a log, which other users can often read."""

_LOGIN_PATH: Final = "/login"
_SESSION_PATH: Final = re.compile(r"/session/[0-9a-f]+(?=/|\Z)")


class LoginLink:
    """The current link of one dashboard, and the cookie of the browsers that have used a link."""

    def __init__(self, print_next: Callable[[], None] | None) -> None:
        """`print_next` is called when a new link replaces a used one. Without it, there is one link, which expires."""
        self._print_next = print_next
        self._token = secrets.token_hex(16)
        self._is_used = False
        self._expires_at = time.time() + LOGGED_LINK_LIFETIME_S
        self._session_path = f"/session/{secrets.token_hex(8)}"
        self._session_secret = secrets.token_hex(32)
        self._lock = threading.Lock()

    @property
    def path(self) -> str:
        return f"{_LOGIN_PATH}?token={self._token}"

    def has_admitted(self, request: Request) -> bool:
        """Return whether the request comes from a browser that has used a link."""
        return _is_equal(request.cookies.get(SESSION_COOKIE, ""), self._session_secret)

    def respond_to_stranger(self, request: Request, has_accounts: bool) -> Response | None:
        """Return the response for a visitor without the cookie, or None if the cluster's accounts are to decide."""
        if request.endpoint == "static":
            return current_app.make_response(current_app.dispatch_request())
        is_link = request.path == _LOGIN_PATH
        token = request.args.get("token", "")
        if is_link and request.method == "POST" and self._use(token):
            response = redirect(f"{self._session_path}/", code=303)
            response.set_cookie(
                SESSION_COOKIE, self._session_secret, path=self._session_path, httponly=True, samesite="Lax"
            )
            return response
        if has_accounts and not is_link and _wants_account(request):
            return None
        is_valid = is_link and self._is_valid(token)
        page = render_template(
            "login.html",
            is_link=is_link,
            is_valid=is_valid,
            has_accounts=has_accounts,
            has_next_link=self._print_next is not None,
        )
        return Response(page, 200 if is_valid else 403, mimetype="text/html")

    def _is_valid(self, token: str) -> bool:
        has_ended = self._is_used or time.time() >= self._expires_at
        return _is_equal(token, self._token) and (self._print_next is not None or not has_ended)

    def _use(self, token: str) -> bool:
        with self._lock:
            if not self._is_valid(token):
                return False
            if self._print_next is None:
                self._is_used = True
            else:
                self._token = secrets.token_hex(16)
                self._print_next()
            return True


def serve_under_session_paths(application: WSGIApplication) -> WSGIApplication:
    """Return a WSGI application that also serves `application` under every /session/ID. The path grants nothing."""

    def dispatch(environ: WSGIEnvironment, start_response: StartResponse) -> Iterable[bytes]:
        if match := _SESSION_PATH.match(environ["PATH_INFO"]):
            environ = environ | {"SCRIPT_NAME": match[0], "PATH_INFO": environ["PATH_INFO"][match.end() :]}
        return application(environ, start_response)

    return dispatch


def _wants_account(request: Request) -> bool:
    """Return whether to ask for an account. A browser must opt in, because its dialog would hide the login page."""
    is_browser = "text/html" in request.accept_mimetypes.values() or bool(request.script_root)
    return request.authorization is not None or "account" in request.args or not is_browser


def _is_equal(given: str, secret: str) -> bool:
    return hmac.compare_digest(given.encode(), secret.encode())
