"""The panels of a cluster window: their layout, painting and hit testing, and the menus and overlays above them."""

import sys
import tkinter
from collections.abc import Callable, Iterator, Sequence
from pathlib import Path
from tkinter import filedialog, simpledialog

from glassraft.gui.controllers.menus import Entry
from glassraft.gui.drawing import layout
from glassraft.gui.drawing.layout import Around, Box, Stretch
from glassraft.gui.drawing.shapes import DisplayList, Spot
from glassraft.gui.drawing.theme import Theme
from glassraft.gui.narration.explanations import Card
from glassraft.gui.scene import RenderContext, framed
from glassraft.gui.scene import explanation_card as answers
from glassraft.gui.state.view_state import What
from glassraft.gui.windows.canvas import Fonts, Painter, Sprites, new_menu, zoomed

SLOWER = {"header": 0.2, "logs": 0.1, "tabs": 0.1, "time": 1 / 30, "cluster": 0.0}
"""Minimum seconds between repaints of each panel, unless a redraw is requested."""

MakeStage = Callable[[Box], RenderContext]
OnKey = Callable[["tkinter.Event[tkinter.Misc]"], None]

APART = 6
"""Pixels between a clicked element and its menu, so that a slight movement during the click selects nothing."""

READABLE = 420
"""Width in logical pixels at which the tooltip for a truncated text wraps."""


class Panels:
    """The panel canvases and overlays of one window. Use this class only on the Tk thread.

    Sizes and positions are in logical pixels, except for the values that are exchanged with Tk.
    """

    def __init__(self, root: tkinter.Tk, theme: Theme) -> None:
        self.scale = zoomed(root, theme.zoom)
        self.fonts = Fonts(root, self.scale)
        self.arrange: Callable[[float, float, int], dict[str, Box]] = layout.panels
        """The function that computes the panel boxes from the window's width, its height and the number of nodes."""
        self.boxes: dict[str, Box] = {}
        self.spots: dict[str, tuple[Spot, ...]] = {}
        self.drawn_at: dict[str, float] = {}
        self.menu: tkinter.Menu | None = None
        self.list: tkinter.Canvas | None = None
        self.card: Card | None = None
        """The explanation card in the overlay, or None if the overlay is closed or shows something else."""
        self._whole = tkinter.Label(root, justify="left", padx=8, pady=5, borderwidth=1, relief="solid")
        self._root, self._theme = root, theme
        self._images = Sprites(root)
        self.painters = {name: self._painter(name) for name in layout.PANELS}
        self.colour(theme)

    def _painter(self, name: str) -> Painter:
        canvas = tkinter.Canvas(self._root, highlightthickness=0, borderwidth=0)
        return Painter(canvas, self.fonts, self._images, self.scale, self._ground(name))

    def _ground(self, name: str) -> str:
        return self._theme.window if name == "header" else self._theme.panel

    def colour(self, theme: Theme) -> None:
        """Apply the theme's colours to all panels and redraw them."""
        self._theme = theme
        self._root.configure(background=theme.window)
        self._whole.configure(background=theme.panel, foreground=theme.ink, font=self.fonts.fonts["body"])
        for name, painter in self.painters.items():
            painter.lies_on(self._ground(name))
            painter.canvas.configure(background=theme.window)
        self.redraw()

    def lay_out(self, width: int, height: int, rows: int) -> None:
        """Position the panels in a window of the given size in physical pixels, with space for `node_count` nodes."""
        scale = self.scale
        self.boxes = self.arrange(width / scale, height / scale, rows)
        for name, box in self.boxes.items():
            self.painters[name].canvas.place(
                x=round(box.x0 * scale),
                y=round(box.y0 * scale),
                width=round(box.width * scale),
                height=round(box.height * scale),
            )
        self._images.forget()
        self.redraw()

    def redraw(self, *names: str) -> None:
        """Mark the named panels, or all panels, for repainting in the next frame."""
        for name in names or tuple(self.painters):
            self.drawn_at.pop(name, None)

    def paint(self, now: float, context: MakeStage, *, moves: bool) -> Iterator[None]:
        """Paint the panels that are due, in steps. Without `is_animating`, paint only the header and marked panels."""
        for name, painter in self.painters.items():
            last = self.drawn_at.get(name)
            if last is not None and (now - last < SLOWER[name] or (not moves and name != "header")):
                continue
            self.drawn_at[name] = now
            picture = framed(name, context(self.boxes[name]))
            yield
            self.spots[name] = picture.spots
            painter.paint(picture)
            yield

    def what_at(self, name: str, event: "tkinter.Event[tkinter.Misc]") -> What | None:
        """Return the element under the pointer in the named panel, or None."""
        x, y = event.x / self.scale, event.y / self.scale
        return next((spot.what for spot in self.spots.get(name, ()) if spot.box.holds(x, y)), None)

    # Dialogs, menus and overlays

    def ask_words(self, question: str, now: str) -> str | None:
        """Ask the user for a string in a dialog. Return None if the user cancels."""
        return simpledialog.askstring("Glassraft", question, initialvalue=now, parent=self._root)

    def ask_file(self, name: str) -> Path | None:
        """Ask the user for a file to save to. Return None if the user cancels or the window is closed first."""
        try:
            file = filedialog.asksaveasfilename(
                parent=self._root, initialfile=name, defaultextension=Path(name).suffix
            )
        except tkinter.TclError:
            if self.painters:
                raise
            return None  # Tk's dialog outlives its closed parent window, and then fails.
        return Path(file) if file else None

    def show_whole(self, name: str, event: "tkinter.Event[tkinter.Misc] | None") -> None:
        """Show a tooltip with the full text if the pointer is over a truncated text, and hide it otherwise."""
        text = self.painters[name].cut_off_at(event.x, event.y) if event is not None else ""
        if event is None or not text:
            self._whole.place_forget()
            return
        self._whole.configure(text=text, wraplength=round(READABLE * self.scale))
        x, y = self._root.winfo_rootx(), self._root.winfo_rooty()
        pointer = Box(*(value for _ in range(2) for value in (event.x_root - x, event.y_root - y)))
        room = Box(0, 0, self._root.winfo_width(), self._root.winfo_height())
        size = self._whole.winfo_reqwidth(), self._whole.winfo_reqheight()
        left, top = layout.beside(_widened(pointer, 2 * APART), *size, room)
        self._whole.place(x=round(left), y=round(top))
        self._whole.tkraise()

    def open_menu(self, entries: Sequence[Entry], name: str, what: What, on_key: OnKey) -> None:
        """Open a menu next to `target`, offset so that the same click selects no item. Keys go to `on_key`."""
        if self.menu is not None:
            self.menu.destroy()
        menu = self.menu = new_menu(self._root, entries, self._theme, self.fonts)
        menu.bind("<Key>", lambda event: self._key_in_menu(menu, event, on_key))
        menu.update_idletasks()
        place = self._on_screen(name, next(spot.box for spot in self.spots[name] if spot.what == what))
        screen = Box(0, 0, self._root.winfo_screenwidth(), self._root.winfo_screenheight())
        left, top = layout.beside(
            _widened(place, APART), menu.winfo_reqwidth(), menu.winfo_reqheight(), screen
        )
        menu.tk_popup(round(left), round(top))

    def _on_screen(self, name: str, place: Box | Stretch | Around) -> Box:
        """Convert a panel's hit area to screen pixels. If it is not a rectangle, use the pointer's position."""
        if not isinstance(place, Box):
            x, y = self._root.winfo_pointerxy()
            return Box(x, y, x, y)
        canvas, scale = self.painters[name].canvas, self.scale
        x, y = canvas.winfo_rootx(), canvas.winfo_rooty()
        return Box(*(at + value * scale for at, value in zip((x, y, x, y), place, strict=True)))

    def _key_in_menu(
        self, menu: tkinter.Menu, event: "tkinter.Event[tkinter.Misc]", on_key: OnKey
    ) -> str | None:
        """Close the menu and pass a printable key to the window. Arrows, Space, Enter and Esc stay with the menu."""
        if not event.char.strip() or not event.char.isprintable():
            return None
        self._root.tk.call("tk::MenuUnpost", menu)
        on_key(event)
        return "break"

    def open_list(self, width: float, height: float, draw: Callable[[Box], DisplayList]) -> None:
        """Show an overlay of the given size in the centre of the window until the user clicks it."""
        self.close_list()
        theme, scale = self._theme, self.scale
        self.list = tkinter.Canvas(
            self._root, highlightthickness=1, highlightbackground=theme.faint, background=theme.panel
        )
        self.list.bind("<Button-1>", self._clicked_list)
        self.list.place(
            relx=0.5, rely=0.5, anchor="center", width=round(width * scale), height=round(height * scale)
        )
        picture = draw(Box(0, 0, width, height))
        self.spots["list"] = picture.spots
        Painter(self.list, self.fonts, self._images, scale, theme.panel).paint(picture)

    def open_card(self, card: Card, name: str, what: What | None, context: MakeStage) -> None:
        """Show an explanation card next to `target`. A click closes it, and runs the action of any button hit."""
        words = [words for words, _ in card.buttons]
        width, height = answers.size(card.answer, card.also, words, self.fonts.measure)
        self.open_list(
            width, height, lambda box: answers.picture(context(box), card.answer, card.also, words)
        )
        assert self.list is not None
        self.card = card
        self.redraw("cluster", "logs")
        places = [
            self._on_screen(name, spot.box) for spot in self.spots.get(name, ()) if _belong(spot.what, what)
        ]
        if places:
            x, y = self._root.winfo_rootx(), self._root.winfo_rooty()
            place = Box(
                min(each.x0 for each in places) - x,
                min(each.y0 for each in places) - y,
                max(each.x1 for each in places) - x,
                max(each.y1 for each in places) - y,
            )
            room = Box(0, 0, self._root.winfo_width(), self._root.winfo_height())
            left, top = layout.beside(_widened(place, APART), width * self.scale, height * self.scale, room)
            self.list.place(relx=0, rely=0, anchor="nw", x=round(left), y=round(top))

    def _clicked_list(self, event: "tkinter.Event[tkinter.Misc]") -> None:
        match self.what_at("list", event):
            case ("answer", int(at)) if self.card is not None:
                _, act = self.card.buttons[at]
                self.close_list()
                return act()
        self.close_list()

    def close_list(self) -> None:
        if self.list is not None:
            self.list.destroy()
            self.redraw("cluster", "logs")
            self.list = self.card = None

    def forget(self) -> None:
        """Release the Tk objects on this thread after the window is closed.

        If another thread collected them, each would block it for a second while Tcl waits for the main loop.
        """
        self.painters.clear()
        self._images.forget()
        self.fonts.fonts.clear()


def is_shortcut(event: "tkinter.Event[tkinter.Misc]") -> bool:
    """Return whether Control or Command is held, in which case the window ignores the key."""
    return bool(int(event.state) & 0x4 or (sys.platform == "darwin" and int(event.state) & 0x8))


def is_up(event: "tkinter.Event[tkinter.Misc]") -> bool:
    return event.num == 4 or (event.num != 5 and event.delta > 0)


def _belong(place: What, asked: What | None) -> bool:
    """Return whether a card about `subject` must not cover `element`. A card about a log entry avoids all entries."""
    return place == asked or (asked is not None and asked[0] == place[0] == "cell")


def _widened(box: Box, by: float) -> Box:
    return Box(box.x0 - by, box.y0 - by, box.x1 + by, box.y1 + by)
