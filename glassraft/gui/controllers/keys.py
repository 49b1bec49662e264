"""The window's key bindings.

Key presses, buttons, playback controls, the help overlay, node menus, hover hints and the table in docs/window.md
all use this one table.
"""

from collections.abc import Callable, Mapping, Sequence
from functools import partial
from types import MappingProxyType
from typing import Any, Final, NamedTuple

from glassraft.gui.controllers.actions import (
    CONNECT,
    CUT,
    KILL,
    MAKE_LEADER,
    OPEN_LOG,
    PAUSE,
    REMOVE,
    RESTART,
    RESUME,
    NodeAction,
)

Act = Callable[[Any], None]
"""A key handler, which receives the window."""


class Key(NamedTuple):
    """A binding for one key or a group of related keys, with its label and description for the help overlay."""

    cap: str
    words: str
    acts: Mapping[str, Act] = MappingProxyType({})
    """The handler for each Tk key name. The name of a printable key is its lower-case character."""
    node: Sequence[NodeAction] = ()
    """Actions on the selected node, used instead of `handlers`. The first possible one runs."""
    only_now: bool = False
    """Whether the key is disabled while the past is shown."""


def _choose(id: int) -> Act:
    return lambda window: window.choose(id)


def _step(by: int, *, turns: bool = False) -> Act:
    return lambda window: window.travel(partial(window.playback.step, by, turns=turns))


def _show_messages(window: Any) -> None:
    window.view.tab = "messages"


KEYS: Final = (
    Key("1 … 9", "choose a node", {str(id): _choose(id) for id in range(1, 10)}),
    Key("K", "kill the chosen node (SIGKILL)", node=(KILL,), only_now=True),
    Key("R", "start it again", node=(RESTART,), only_now=True),
    Key("P", "pause it (SIGSTOP), or let it go on", node=(PAUSE, RESUME), only_now=True),
    Key("L", "hand the lead to it", node=(MAKE_LEADER,), only_now=True),
    Key("X", "let the cluster go on without it", node=(REMOVE,), only_now=True),
    Key("C", "cut it off from all others, or connect it", node=(CUT, CONNECT), only_now=True),
    Key("O", "open its log file", node=(OPEN_LOG,)),
    Key("H", "heal: make all links whole", {"h": lambda window: window.runner.heal()}, only_now=True),
    Key("S", "submit sample jobs", {"s": lambda window: window.runner.submit()}, only_now=True),
    Key("A", "add a node", {"a": lambda window: window.runner.add_node()}, only_now=True),
    Key("Y", "ask why the chosen node does not lead", {"y": lambda window: window.ask_about_chosen()}),
    Key("E", "see only what the chosen node can know", {"e": lambda window: window.see_as_chosen()}),
    Key("T", "try from here: a simulated cluster goes on", {"t": lambda window: window.try_out()}),
    Key("M", "lessons: see it happen, then say why", {"m": lambda window: window.learn()}),
    Key(
        "← →",
        "the tab before, the tab after",
        {"Left": lambda window: window.turn_tab(-1), "Right": lambda window: window.turn_tab(1)},
    ),
    Key("V", "messages over time: who told whom", {"v": _show_messages}),
    Key(
        "↑ ↓",
        "scroll the list; End: its end",
        {
            "Up": lambda window: window.scroll(1),
            "Down": lambda window: window.scroll(-1),
            "Prior": lambda window: window.scroll(6),
            "Next": lambda window: window.scroll(-6),
            "Home": lambda window: window.scroll(len(window.model.sentences)),
            "End": lambda window: window.scroll(-len(window.model.sentences)),
        },
    ),
    Key("Space", "stop time, or let it go on", {" ": lambda window: window.travel(window.playback.hold)}),
    Key(",", "one thing back", {",": _step(-1)}),
    Key(".", "one thing on", {".": _step(1)}),
    Key("[", "to the last turn of events", {"[": _step(-1, turns=True)}),
    Key("]", "to the next turn of events", {"]": _step(1, turns=True)}),
    Key("N", "now: back to live", {"n": lambda window: window.travel(window.playback.to_present)}),
    Key("I", "save what is shown as a picture", {"i": lambda window: window.save_picture()}),
    Key("D", "dark or light", {"d": lambda window: window.change_theme()}),
    Key("?", "this list", {"?": lambda window: window.open_keys()}),
    Key("Esc", "close; let the chosen node go", {"Escape": lambda window: window.choose(None)}),
)


def named(keys: Sequence[Key]) -> Mapping[str, Key]:
    return {name: key for key in keys for name in key.acts or (key.cap.lower(),)}


NAMED: Final = named(KEYS)
