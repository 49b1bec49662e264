"""What the menus offer, as data: app.py lets painters.py show it, actions.py does it."""

from collections.abc import Callable, Mapping, Sequence
from functools import partial
from typing import NamedTuple

from glassraft.gui.controllers.actions import CUT_LINK, CUT_ONE_WAY, DISTURB, MAKE_WHOLE, ActionRunner
from glassraft.gui.controllers.keys import KEYS, Key


class Entry(NamedTuple):
    """A line of a menu, and what it does. With a reason it is not possible now."""

    label: str
    act: Callable[[], None] | None = None
    key: str = ""
    reason: str = ""


def of_node(id: int, runner: ActionRunner) -> Sequence[Entry]:
    """All that can be done to a node, and why some of it cannot."""
    entries = []
    for key in KEYS:
        for what in key.node:
            able, reason = runner.can(what, id)
            why = "" if able else reason or "not now"
            entries.append(Entry(f"{what.words} n{id}", partial(runner.do, what, id), key.cap, why))
    return entries


def of_sight(id: int, question: str, press: Callable[[str], None]) -> Sequence[Entry]:
    """What can be asked about a node, and seen of it; the past may be asked, too."""
    return [
        Entry(question, partial(press, "y"), "Y"),
        Entry(f"See what n{id} can know", partial(press, "e"), "E"),
    ]


def of_message(words: str, arguments: str, acts: Mapping[str, Callable[[], None]]) -> Sequence[Entry]:
    """What can become of a message that waits; `words` say which it is, and what it says with its `arguments`."""
    what, _, said = words.partition(": ")
    return [
        Entry(what, reason=said),
        Entry("with", reason=arguments),
        *(Entry(label, act) for label, act in acts.items()),
    ]


def of_keys(keys: Sequence[Key], press: Callable[[str], None]) -> Sequence[Entry]:
    """What the header's buttons do for which there is no room."""
    return [Entry(key.words.capitalize(), partial(press, key.cap.lower()), key.cap) for key in keys]


def of_link(one: int, other: int, runner: ActionRunner) -> Sequence[Entry]:
    """All that can be done to the link between two nodes, and why some of it cannot."""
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
