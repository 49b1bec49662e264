"""The router, which opens the window for an address and keeps the address up to date. See `static/address.js`.

Opening another window or page adds an entry to the browser's history. Anything that happens within one, such as a
step of a lesson, replaces the current entry, so the back button leads to the previous page as it was left.

The modules of the windows are imported when they are first needed, so that the landing page starts quickly.
"""

from collections.abc import Callable
from dataclasses import replace
from typing import TYPE_CHECKING, Final, Literal

from glassraft.errors import GlassraftError
from glassraft.gui.drawing.theme import Theme
from glassraft.gui.surface import WindowRequest
from glassraft.gui.windows.base import Window
from glassraft.site.app.address import Address, EntryState, LinkError, parse_address
from glassraft.site.app.bridge import Bridge, Message
from glassraft.site.app.progress import BrowserProgress
from glassraft.site.app.surface import BrowserSurface
from glassraft.util.suggested_commands import format_command

if TYPE_CHECKING:
    from glassraft.site.app.opened_files import RecordedRun

HistoryAction = Literal["push", "replace", "keep"]
"""The effect on the page's history: add an entry, change the current one, or leave the address as it is."""

NEEDS_PROCESSES: Final = "This needs real processes, which a browser cannot start. Run this command on your computer:"
RUN_HAS_NO_LINK: Final = "A link cannot hold a recorded run. Send its files instead."


class Router:
    """Decides which window the page shows. No window opens until the page sends its address."""

    def __init__(self, bridge: Bridge, surface: BrowserSurface) -> None:
        self.progress = BrowserProgress(bridge)
        self.address = Address()
        self.window: Window | None = None
        self._bridge, self._surface = bridge, surface
        self._run: RecordedRun | None = None
        """The latest run that was opened from files. It is kept for the back and forward buttons."""
        self._describe: Callable[[Address], tuple[Address, str]] | None = None
        """The window's `OpenPlace.follow`. None if the window does not determine the address."""
        self._listeners: list[Callable[[Window | None], None]] = []
        self._visit = 0
        self._link_problem = ""
        surface.on_open = self.open
        surface.on_close = lambda: self.go(Address("lessons"))
        bridge.on("address", self._on_address)
        bridge.on("run_files", self._on_files)
        bridge.after_batch(self._update_address)

    @property
    def theme(self) -> Theme:
        """The theme of the open window, which the next one inherits, or else that of the system."""
        return self._surface.system_theme if self.window is None else self.window.theme

    def on_change(self, callback: Callable[[Window | None], None]) -> None:
        """Call `callback` with each new window, or with None for a place that opens its own windows."""
        self._listeners.append(callback)

    def show_message(self, text: str, command: str = "") -> None:
        """Show a message above the page, with a command that the user can copy."""
        self._bridge.send("message", text=text, command=command)

    # Opening

    def go(self, address: Address | str) -> None:
        """Open an address, or the one with a given fragment, as a new entry of the history."""
        self._open_address(parse_address(address) if isinstance(address, str) else address, "push")

    def open(self, request: WindowRequest, theme: Theme, on_error: Callable[[str], None]) -> None:
        """Implement `Surface.open`. The window that asks stays open until it has finished handling its input."""
        if request.kind == "cluster":
            return self.show_message(NEEDS_PROCESSES, format_command("cluster run"))
        if request.kind == "real_cluster_lesson":
            return self.show_message(NEEDS_PROCESSES, format_command("cluster run --lesson", request.number))
        from glassraft.site.app.places import address_of_request

        try:
            address = address_of_request(request)
        except LinkError as error:
            problem = f"This state is too large for a playground in the browser: {error}."
            return self.show_message(f"{problem} Try the desktop window:", format_command("window --logs RUN"))
        self._surface.call_later(0, lambda: self.go(address))

    def show(self, window: Window | None, link_problem: str = "") -> None:
        """Start a window that a feature has created itself, without changing the address.

        `link_problem` explains why a link would not lead to that window.
        """
        self._describe = None
        if link_problem != self._link_problem:
            self._link_problem = link_problem
            self._send_route("keep")
        self._set_window(window)

    def close_window(self) -> None:
        self._surface.reset()
        self.show(None)

    def _on_address(self, message: Message) -> None:
        self._visit = message.get("visit", 0)
        try:
            address = parse_address(message["fragment"])
        except LinkError as error:
            self._show_landing_page("keep", self._release_window())
            return self._report_bad_link(error)
        self._open_address(replace(address, entry_state=EntryState(*message.get("entry_state") or ())), "replace")

    def _open_address(self, address: Address, history: HistoryAction) -> None:
        theme = self._release_window()
        try:
            window = self._create_window(address, theme)
        except GlassraftError as error:
            self._show_landing_page("push" if history == "push" else "keep", theme)
            return self._report_bad_link(error)
        self._enter(window, address, "keep" if window is None and history == "replace" else history)
        if address.place == "live":
            self.open(WindowRequest("real_cluster_lesson", int(address.value)), theme, self.show_message)

    def _create_window(self, address: Address, theme: Theme) -> Window | None:
        """Return the window for an address, or None for the lab, which opens its own. Raise `GlassraftError`."""
        if address.place == "lab":
            return None
        if not address.place:
            from glassraft.site.app.landing_window import LandingWindow

            return LandingWindow(self._surface, theme)
        if address.place == "run":
            if self._run is None:
                raise LinkError("a link cannot hold a recorded run; choose “Open a run”, or drop its files here")
            return self._run.create_window(self._surface, theme, self._on_unusable_run)
        from glassraft.site.app.places import Places

        place = Places(self._surface, self.progress, theme).open(address)
        self._describe = place.follow
        return place.window

    def _show_landing_page(self, history: HistoryAction, theme: Theme) -> None:
        self._release_window()
        self._enter(self._create_window(Address(), theme), Address(), history)

    def _report_bad_link(self, error: GlassraftError) -> None:
        """Explain a link's problem. The link stays in the address bar, where it can be corrected."""
        self.show_message(f"This link cannot be opened: {error}.")

    def _release_window(self) -> Theme:
        """Close the window, and return the theme for the next one."""
        theme = self.theme
        self._surface.reset()
        self.window = self._describe = None
        return theme

    def _enter(self, window: Window | None, address: Address, history: HistoryAction) -> None:
        self.address, self._link_problem = address, RUN_HAS_NO_LINK if address.place == "run" else ""
        if self._describe is not None:
            self.address, self._link_problem = self._describe(address)
        self._send_route(history)
        self._set_window(window)

    def _set_window(self, window: Window | None) -> None:
        self.window = window
        for listener in self._listeners:
            listener(window)
        if window is not None and window is self.window:
            window.start()

    # Files

    def _on_files(self, message: Message) -> None:
        from glassraft.site.app.opened_files import open_files

        opened = open_files(message, self.show_message, is_in_lab=self.address.view == "lab")
        if isinstance(opened, Address):
            self.go(opened)
        elif isinstance(opened, str):
            self._bridge.send("lab_script", script=opened)
        elif opened is not None:
            before, self._run = self._run, opened
            self.go(Address("run"))
            if before is not None:
                before.close()

    def _on_unusable_run(self, error: GlassraftError) -> None:
        from glassraft.site.app.opened_files import report_problem

        assert self._run is not None
        self._show_landing_page("replace", self._release_window())
        report_problem(self._run.name, error, self.show_message)

    # The address

    def _update_address(self) -> None:
        if self._describe is None:
            return
        before = self.address
        address, problem = self._describe(before)
        if (address, problem) != (before, self._link_problem):
            self.address, self._link_problem = address, problem
            is_same_page = address.place == before.place and (address.place != "rule" or address.value == before.value)
            self._send_route("replace" if is_same_page else "push")

    def _send_route(self, history: HistoryAction) -> None:
        self._bridge.send(
            "route",
            view=self.address.view,
            fragment=self.address.fragment,
            entry_state=self.address.entry_state,
            history=history,
            link_problem=self._link_problem,
            visit=self._visit,
        )
