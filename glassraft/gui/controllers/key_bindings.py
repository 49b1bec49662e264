"""The window's key bindings.

Key presses, buttons, playback controls, the help overlay, node menus, hover hints and the table in
docs/reference/window.md all use this one table.
"""

from collections.abc import Callable, Mapping, Sequence
from functools import partial
from types import MappingProxyType
from typing import Any, Final, NamedTuple

from glassraft.gui.controllers.node_and_network_actions import (
    ISOLATE_NODE_ACTION,
    KILL_NODE_ACTION,
    MAKE_NODE_LEADER_ACTION,
    OPEN_NODE_EVENT_LOG_ACTION,
    PAUSE_NODE_ACTION,
    RECONNECT_NODE_ACTION,
    REMOVE_NODE_ACTION,
    RESTART_NODE_ACTION,
    RESUME_NODE_ACTION,
    NodeAction,
)

KeyHandler = Callable[[Any], None]

ALL_EVENTS_KEY: Final = "b"


class KeyBinding(NamedTuple):
    """A binding for one key or a group of related keys, with its label and description for the help overlay."""

    label: str
    description: str
    handlers: Mapping[str, KeyHandler] = MappingProxyType({})
    """The handler for each Tk key name. The name of a printable key is its lower-case character."""
    node_actions: Sequence[NodeAction] = ()
    """Actions that the key tries on the selected node, in place of `handlers`. The first possible one runs."""
    present_only: bool = False
    """Whether the key is disabled while playback shows a past state of the cluster."""
    needs_shift: bool = False
    """Whether Shift must be held, because the plain letter has another meaning in this window."""

    @property
    def shortcut(self) -> str:
        """The keys to press, as menus and the help overlay show them."""
        return f"Shift+{self.label}" if self.needs_shift else self.label


def _make_select_node_handler(id: int) -> KeyHandler:
    return lambda window: window.select_node(id)


def _make_playback_step_handler(by: int, *, major_only: bool = False) -> KeyHandler:
    return lambda window: window.change_playback_position(
        partial(window.playback.step_to_next_or_previous_event, by, major_only=major_only)
    )


def _show_messages_tab(window: Any) -> None:
    window.view.tab = "messages"


KEY_BINDINGS: Final = (
    KeyBinding("1 … 9", "select a node", {str(id): _make_select_node_handler(id) for id in range(1, 10)}),
    KeyBinding("K", "kill the selected node (SIGKILL)", node_actions=(KILL_NODE_ACTION,), present_only=True),
    KeyBinding("R", "restart the selected node", node_actions=(RESTART_NODE_ACTION,), present_only=True),
    KeyBinding(
        "C",
        "isolate or reconnect the selected node",
        node_actions=(ISOLATE_NODE_ACTION, RECONNECT_NODE_ACTION),
        present_only=True,
    ),
    KeyBinding(
        "P",
        "pause (SIGSTOP) or resume the selected node",
        node_actions=(PAUSE_NODE_ACTION, RESUME_NODE_ACTION),
        present_only=True,
    ),
    KeyBinding(
        "L", "transfer leadership to the selected node", node_actions=(MAKE_NODE_LEADER_ACTION,), present_only=True
    ),
    KeyBinding("X", "remove the selected node from the cluster", node_actions=(REMOVE_NODE_ACTION,), present_only=True),
    KeyBinding("O", "open the selected node's log", node_actions=(OPEN_NODE_EVENT_LOG_ACTION,)),
    KeyBinding("H", "heal all links", {"h": lambda window: window.runner.heal_all_links()}, present_only=True),
    KeyBinding("S", "submit a job", {"s": lambda window: window.submit_job()}),
    KeyBinding("J", "submit many jobs", {"j": lambda window: window.runner.submit_many_jobs()}, present_only=True),
    KeyBinding("A", "add a node", {"a": lambda window: window.runner.add_node()}, present_only=True),
    KeyBinding(
        "Y", "explain why the selected node is not the leader", {"y": lambda window: window.explain_selected_node()}
    ),
    KeyBinding("E", "show only what the selected node knows", {"e": lambda window: window.toggle_node_perspective()}),
    KeyBinding("T", "try from here: continue in a playground", {"t": lambda window: window.open_playground()}),
    KeyBinding("M", "open the lessons", {"m": lambda window: window.open_course()}),
    KeyBinding("B", "show or hide all events so far", {ALL_EVENTS_KEY: lambda window: window.show_all_events()}),
    KeyBinding("Z", "show or hide the details", {"z": lambda window: window.toggle_details()}),
    KeyBinding(
        "← →",
        "previous or next tab",
        {"Left": lambda window: window.cycle_tab(-1), "Right": lambda window: window.cycle_tab(1)},
    ),
    KeyBinding("V", "show the Messages tab", {"v": _show_messages_tab}),
    KeyBinding(
        "↑ ↓",
        "scroll the tab; End jumps to the end",
        {
            "Up": lambda window: window.scroll(1),
            "Down": lambda window: window.scroll(-1),
            "Prior": lambda window: window.scroll(6),
            "Next": lambda window: window.scroll(-6),
            "Home": lambda window: window.scroll(len(window.model.sentences)),
            "End": lambda window: window.scroll(-len(window.model.sentences)),
        },
    ),
    KeyBinding(
        "Space",
        "pause or resume playback",
        {" ": lambda window: window.change_playback_position(window.playback.toggle_pause)},
    ),
    KeyBinding(",", "previous event", {",": _make_playback_step_handler(-1)}),
    KeyBinding(".", "next event, or next copy if held", {".": lambda window: window.step_forward()}),
    KeyBinding("[", "previous major event", {"[": _make_playback_step_handler(-1, major_only=True)}),
    KeyBinding("]", "next major event", {"]": _make_playback_step_handler(1, major_only=True)}),
    KeyBinding(
        "N",
        "return to the present",
        {"n": lambda window: window.change_playback_position(window.playback.go_to_present)},
    ),
    KeyBinding("I", "save a screenshot", {"i": lambda window: window.save_screenshot()}),
    KeyBinding("D", "switch between the dark and light themes", {"d": lambda window: window.toggle_theme()}),
    KeyBinding("?", "list the keys", {"?": lambda window: window.show_key_help()}),
    KeyBinding("Esc", "close the pop-up and clear the selection", {"Escape": lambda window: window.select_node(None)}),
)


def index_bindings_by_key_name(keys: Sequence[KeyBinding]) -> Mapping[str, KeyBinding]:
    return {name: key for key in keys for name in key.handlers or (key.label.lower(),)}


BINDINGS_BY_KEY_NAME: Final = index_bindings_by_key_name(KEY_BINDINGS)
