"""The contents of the context menus, as data that is independent of the surface that shows them."""

from collections.abc import Callable, Sequence
from functools import partial

from glassraft.gui.controllers.key_bindings import KEY_BINDINGS, KeyBinding
from glassraft.gui.controllers.node_and_network_actions import (
    CUT_LINK_ACTION,
    CUT_LINK_ONE_WAY_ACTION,
    HEAL_LINK_ACTION,
    LINK_DELAY_AND_LOSS_ACTIONS,
    UserActionRunner,
)
from glassraft.gui.surface import MenuItem


def node_action_menu_items(id: int, runner: UserActionRunner) -> Sequence[MenuItem]:
    """Return a menu item for each action that is possible on a node. A key runs the first of its possible actions."""
    items = []
    for key in KEY_BINDINGS:
        possible = [action for action in key.node_actions if runner.can_run_on_node(action, id)[0]]
        for action in possible:
            shortcut = key.label if action is possible[0] else ""
            items.append(MenuItem(f"{action.label} n{id}", partial(runner.run_on_node, action, id), shortcut))
    return items


def node_inspection_menu_items(id: int, question: str, press: Callable[[str], None]) -> Sequence[MenuItem]:
    """Return the menu items that show information about a node. They also work during playback of the past."""
    return [
        MenuItem(question, partial(press, "y"), "Y"),
        MenuItem(f"Show only what n{id} knows", partial(press, "e"), "E"),
    ]


def with_window_shortcuts(items: Sequence[MenuItem], keys: Sequence[KeyBinding]) -> Sequence[MenuItem]:
    """Return the menu items with the shortcuts that apply in a window that has the bindings `keys`."""
    shortcuts = {key.label: key.shortcut for key in keys}
    return [item._replace(key=shortcuts.get(item.key, item.key)) for item in items]


def header_overflow_menu_items(keys: Sequence[KeyBinding], press: Callable[[str], None]) -> Sequence[MenuItem]:
    """Return menu items for the header buttons that do not fit into the window."""
    return [
        MenuItem(key.description.capitalize(), partial(press, next(iter(key.handlers))), key.shortcut) for key in keys
    ]


def network_link_menu_items(one: int, other: int, runner: UserActionRunner) -> Sequence[MenuItem]:
    """Return a menu item for each action that would change a network link."""
    choices = [
        (one, other, action)
        for action in (CUT_LINK_ACTION, CUT_LINK_ONE_WAY_ACTION, *LINK_DELAY_AND_LOSS_ACTIONS, HEAL_LINK_ACTION)
    ]
    choices.insert(2, (other, one, CUT_LINK_ONE_WAY_ACTION))
    return [
        MenuItem(action.label.format(f"n{src}", f"n{dst}"), partial(runner.change_network_link, src, dst, action))
        for src, dst, action in choices
        if runner.can_change_network_link(src, dst, action)[0]
    ]
