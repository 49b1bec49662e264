"""The entry point that `static/python_worker.js` calls when Pyodide has loaded."""

from typing import NamedTuple

from glassraft.site.app.bridge import Bridge, Host
from glassraft.site.app.html_parts import Appearance, HtmlParts
from glassraft.site.app.inspection import Inspector
from glassraft.site.app.lab import Lab
from glassraft.site.app.router import Router
from glassraft.site.app.surface import BrowserSurface


class App(NamedTuple):
    """The parts of the running application."""

    bridge: Bridge
    surface: BrowserSurface
    router: Router


def start(host: Host) -> App:
    """Create the application. No window opens until the page sends its address."""
    bridge = Bridge(host)
    surface = BrowserSurface(bridge)
    router = Router(bridge, surface)
    Appearance(bridge, surface, router)
    HtmlParts(bridge, router)
    Inspector(bridge, surface, router)
    Lab(bridge, surface, router)
    return App(bridge, surface, router)
