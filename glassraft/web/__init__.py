"""The web dashboard, a WSGI application that runs outside the nodes. It needs the `web` extra.

app.py assembles it and checks each request, using hosts.py, authentication.py, login_link.py and security.py. The views
in `pages` get everything from data.py, which reads through cluster_source.py and hides arguments with redaction.py. The
charts' data is in history.py, and files.py reads the templates. docs/how-to/dashboard.md is the user's guide.
"""

from importlib.util import find_spec

from glassraft.util.suggested_commands import format_install_command

if find_spec("flask") is None:
    raise ModuleNotFoundError(f"the dashboard needs Flask: run {format_install_command('web')}", name="flask")

from glassraft.web.app import create_app

__all__ = ["create_app"]
