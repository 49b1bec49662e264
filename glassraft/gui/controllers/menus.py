"""The contents of the context menus, as data that is independent of the surface that shows them."""

from collections.abc import Callable, Mapping, Sequence
from functools import partial
from typing import Final

from glassraft.gui.controllers import worker_actions
from glassraft.gui.controllers.base import SampleJob
from glassraft.gui.controllers.key_bindings import KEY_BINDINGS, KeyBinding
from glassraft.gui.controllers.node_and_network_actions import (
    CUT_LINK_ACTION,
    CUT_LINK_ONE_WAY_ACTION,
    HEAL_LINK_ACTION,
    LINK_DELAY_AND_LOSS_ACTIONS,
    UserActionRunner,
)
from glassraft.gui.model.workers import Worker
from glassraft.gui.surface import MenuItem

LABEL_BY_SAMPLE_JOB: Final[Mapping[SampleJob, str]] = {
    "payment": "Submit a payment",
    "idempotent_payment": "Submit an idempotent payment",
    "failing": "Submit a job that fails",
}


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


def worker_menu_items(worker: Worker, actions: worker_actions.WorkerActions) -> Sequence[MenuItem]:
    """Return the actions that suit a worker's state. One that is not possible is disabled, with the reason."""
    if worker.is_dead:
        offered = [worker_actions.RESTART_WORKER_ACTION]
    elif worker.state == "paused":
        offered = [worker_actions.RESUME_WORKER_ACTION, worker_actions.KILL_WORKER_ACTION]
    else:
        offered = [worker_actions.KILL_WORKER_ACTION, worker_actions.PAUSE_WORKER_ACTION]
    if actions.can_run(worker_actions.OPEN_WORKER_LOG_ACTION, worker)[0]:
        offered.append(worker_actions.OPEN_WORKER_LOG_ACTION)
    items = []
    for action in offered:
        is_possible, reason = actions.can_run(action, worker)
        label = f"{action.label} {worker.short_name}"
        items.append(MenuItem(label, partial(actions.run, action, worker), reason="" if is_possible else reason))
    return items


def sample_job_menu_items(submit: Callable[[SampleJob], None], press: Callable[[str], None]) -> Sequence[MenuItem]:
    items = [MenuItem(label, partial(submit, kind)) for kind, label in LABEL_BY_SAMPLE_JOB.items()]
    return [*items, MenuItem("Submit a burst of jobs", partial(press, "j"), "J")]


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
