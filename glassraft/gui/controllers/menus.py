"""The contents of the context menus, as data that is independent of tkinter."""

from collections.abc import Callable, Mapping, Sequence
from functools import partial
from typing import NamedTuple

from glassraft.gui.controllers.actions import CUT_LINK, CUT_ONE_WAY, DISTURB, MAKE_WHOLE, ActionRunner
from glassraft.gui.controllers.keys import KEYS, Key


class Entry(NamedTuple):
    """A menu item and its callback. The item is disabled if `reason` is not empty."""

    label: str
    act: Callable[[], None] | None = None
    key: str = ""
    reason: str = ""


def of_node(id: int, runner: ActionRunner) -> Sequence[Entry]:
    """Return a menu item for each action on a node. Unavailable actions are disabled, with a reason."""
    entries = []
    for key in KEYS:
        for what in key.node:
            able, reason = runner.can(what, id)
            why = "" if able else reason or "not now"
            entries.append(Entry(f"{what.words} n{id}", partial(runner.do, what, id), key.cap, why))
    return entries


def of_sight(id: int, question: str, press: Callable[[str], None]) -> Sequence[Entry]:
    """Return the menu items that inspect a node. They are also available while the past is shown."""
    return [
        Entry(question, partial(press, "y"), "Y"),
        Entry(f"See what n{id} can know", partial(press, "e"), "E"),
    ]


def of_message(words: str, arguments: str, acts: Mapping[str, Callable[[], None]]) -> Sequence[Entry]:
    """Return the menu of a held playground message: its description and arguments, followed by `actions`."""
    what, _, said = words.partition(": ")
    return [
        Entry(what, reason=said),
        Entry("with", reason=arguments),
        *(Entry(label, act) for label, act in acts.items()),
    ]


def of_keys(keys: Sequence[Key], press: Callable[[str], None]) -> Sequence[Entry]:
    """Return menu items for the header buttons that do not fit into the window."""
    return [Entry(key.words.capitalize(), partial(press, key.cap.lower()), key.cap) for key in keys]


def of_link(one: int, other: int, runner: ActionRunner) -> Sequence[Entry]:
    """Return a menu item for each action on a link. Unavailable actions are disabled, with a reason."""
    whats = [(one, other, what) for what in (CUT_LINK, CUT_ONE_WAY, *DISTURB, MAKE_WHOLE)]
    whats.insert(2, (other, one, CUT_ONE_WAY))
    entries = []
    for src, dst, what in whats:
        able, reason = runner.can_change(src, dst, what)
        act = partial(runner.change_link, src, dst, what)
        entries.append(
            Entry(what.words.format(f"n{src}", f"n{dst}"), act, "", "" if able else reason or "not now")
        )
    return entries
