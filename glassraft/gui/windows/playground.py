"""The playground window, in which time is frozen and the user delivers messages and fires timers by clicking.

Unlike the main window, it can undo steps, and it shows the branches of its history in place of the timeline.
"""

from collections.abc import Sequence
from dataclasses import replace
from functools import partial
from pathlib import Path

from glassraft.errors import GlassraftError
from glassraft.explain import ClusterState
from glassraft.gui.controllers import menus
from glassraft.gui.controllers.key_bindings import KEY_BINDINGS, KeyBinding
from glassraft.gui.controllers.playground import PlaygroundControls, SynchronousActionRunner
from glassraft.gui.drawing.layout import Box
from glassraft.gui.drawing.theme import LIGHT_THEME, Theme
from glassraft.gui.event_sources.base import EventBatchOrStatusUpdate
from glassraft.gui.lesson_catalog import EMPTY_WINDOW_LAUNCHERS, WindowLaunchers
from glassraft.gui.narration import explanation_popup_text
from glassraft.gui.scene import RenderContext, undelivered_messages
from glassraft.gui.state.playground_state import PlaygroundDisplayState
from glassraft.gui.state.view_state import DEFAULT_TABS
from glassraft.gui.surface import MenuItem, PointerPressed, Surface
from glassraft.gui.windows.main import MainWindow
from glassraft.playground.cluster_state_diff import compare_cluster_at_steps
from glassraft.playground.history_tree import list_branches
from glassraft.playground.playground import Playground


def _playground_key_bindings() -> Sequence[KeyBinding]:
    """Return the main window's key bindings, with the playback keys replaced by playground commands."""
    playback_keys = {" ", ",", ".", "[", "]", "n", "t"}
    kept = [key for key in KEY_BINDINGS if not playback_keys & set(key.handlers)]
    return (
        KeyBinding("Space", "deliver the oldest message", {" ": lambda window: window.deliver_next_message()}),
        KeyBinding(
            "F", "deliver all messages, and those they cause", {"f": lambda window: window.run_commands("flow")}
        ),
        KeyBinding("G", "drop all messages in flight", {"g": lambda window: window.run_commands("drop")}),
        KeyBinding("T", "fire the selected node's timer", {"t": lambda window: window.fire_selected_node_timer()}),
        KeyBinding(",", "undo one step", {",": lambda window: window.undo()}),
        KeyBinding(".", "redo one step", {".": lambda window: window.redo()}),
        KeyBinding("[", "previous branch", {"[": lambda window: window.cycle_history_branch(-1)}),
        KeyBinding("]", "next branch", {"]": lambda window: window.cycle_history_branch(1)}),
        KeyBinding("N", "name this branch", {"n": lambda window: window.rename_history_branch()}),
        KeyBinding("W", "save as a script", {"w": lambda window: window.save_script()}),
        *kept,
    )


class EmptyEventSource:
    """An event source that delivers nothing, because a playground's events result from user actions."""

    is_live = False

    def start(self) -> None: ...
    def take_pending_updates(self) -> list[EventBatchOrStatusUpdate]:
        return []

    def stop(self) -> None: ...


class PlaygroundWindow(MainWindow):
    """A window in which the user steps through a simulated cluster. Raises `DisplayMissing` without a display."""

    key_bindings = _playground_key_bindings()

    def __init__(
        self,
        playground: Playground,
        launchers: WindowLaunchers = EMPTY_WINDOW_LAUNCHERS,
        label: str = "",
        theme: Theme = LIGHT_THEME,
        *,
        surface: Surface | None = None,
    ) -> None:
        self.set_playground(playground)
        title, members = "Glassraft: playground", tuple(playground.current.process_states)
        super().__init__(
            title,
            members,
            self._playground_controls,
            EmptyEventSource(),
            label,
            launchers,
            theme=theme,
            surface=surface,
        )
        self.view.tabs = (("script", "Script"), *DEFAULT_TABS)
        if playground.current.children:
            self._announce_redoable_steps()
        self._show_current_step()

    def set_playground(self, playground: Playground) -> None:
        self._playground_state = PlaygroundDisplayState(playground)
        self._playground_controls = self._controls = PlaygroundControls(playground, lambda: self.model)

    @property
    def playground(self) -> Playground:
        return self._playground_state.playground

    def _update_model_and_view(self) -> None:
        for notice in self.runner.drain_status_messages():
            self._show_notice(notice)
        if self.playground.current is not self._playground_state.step:
            self._playground_state.refresh()
            self._show_current_step()
        super()._update_model_and_view()

    def _show_current_step(self) -> None:
        """Switch the window to the model of the playground's current step, and redraw."""
        self.model, self.playback = self._playground_state.model, self._playground_state.playback
        self.runner = SynchronousActionRunner(self._playground_controls, self.model)
        self.view.event_list_scroll = self.view.logs_scroll = self.view.branch_list_scroll = 0
        if self.view.hovered and self.view.hovered[0] == "message":
            self.view.hovered = None  # Another message may have taken its index.
        self.panels.request_redraw()
        self._report_change()

    def _make_render_context(self, box: Box) -> RenderContext:
        return replace(super()._make_render_context(box), playground_step=self._playground_state.displayed_step)

    @property
    def cluster_state(self) -> ClusterState:
        """The displayed state of the cluster, including the undelivered messages that can still arrive."""
        return explanation_popup_text.build_cluster_state(
            self.model, [each.id for each in self.playground.current.held_messages]
        )

    @property
    def state_to_open_in_playground(self) -> ClusterState:
        """The displayed cluster state. It is already a playground's state, so nothing has to be removed from it."""
        return self.cluster_state

    # Pointer

    def _on_click(self, event: PointerPressed) -> None:
        self.panels.close_overlay()
        target = self.panels.clickable_element_at(event)
        match target:
            case ("message", int(index)):
                self._open_message_menu(index, event)
            case ("timer", int(id)):
                self.fire_node_timer(id)
            case ("step", int(serial)) if event.button == "right":
                answer = compare_cluster_at_steps(self.playground.current, self.playground.steps[serial])
                return self.panels.open_explanation_popup(
                    explanation_popup_text.ExplanationCard(answer), event.panel, target, self._make_render_context
                )
            case ("step", _) if event.is_double and event.panel == "time":
                self.rename_history_branch()
            case ("step", int(serial)):
                self.playground.go_to_step(self.playground.steps[serial])
            case _:
                return super()._on_click(event)
        self.panels.request_redraw()

    def _open_message_menu(self, index: int, event: PointerPressed) -> None:
        message = self.playground.current.held_messages[index]
        actions = {
            "Deliver": partial(self.run_commands, f"release {message.as_scenario_command_args}"),
            "Drop": partial(self.run_commands, f"drop {message.as_scenario_command_args}"),
            "Deliver twice": partial(
                self.run_commands,
                f"duplicate {message.as_scenario_command_args}",
                *[f"release {message.as_scenario_command_args}"] * 2,
            ),
            "Delay while others are delivered": partial(self.run_commands, f"aside {message.as_scenario_command_args}"),
        }
        card = explanation_popup_text.explain_message(self.cluster_state, message.id)
        if card is not None:
            actions[card.answer.question] = partial(
                self.panels.open_explanation_popup, card, "cluster", ("message", index), self._make_render_context
            )
        description, arguments = (
            undelivered_messages.describe_message(self.model, message),
            undelivered_messages.format_rpc_arguments(self.model, message),
        )
        items = menus.pending_message_menu_items(description, arguments, actions)
        self.panels.open_menu(items, event)

    # Actions

    def run_commands(self, *lines: str) -> None:
        """Execute scenario commands in the playground, and show a notice if they fail."""
        try:
            self.playground.run_without_delivering_messages(*lines)
        except GlassraftError as error:
            self._show_notice(str(error))

    def continue_in_playground(self, lines: Sequence[str], name: str = "") -> None:
        """Let the user step through the commands `lines`: add them as a history branch `name`, and rewind it."""
        before = self.playground.current
        for line in lines:
            self.playground.run_step(line, record_errors=True)
        run = self.playground.current.first_step_of_branch
        run.branch_name = run.branch_name or name
        self.playground.go_to_step(before)
        self._announce_redoable_steps()

    def _announce_redoable_steps(self) -> None:
        """Open the Script tab, and tell the user that there are steps ahead which can be redone one by one."""
        self.view.tab = "script"
        self._show_notice("press . or click ▶ to run the prepared steps")
        self.panels.request_redraw()

    def _node_menu_items(self, id: int) -> Sequence[MenuItem]:
        """Return a node's menu items, with one that fires the node's timer and those that damage its disk."""
        reason = "" if self.playground.current.process_states[id] == "running" else "it is not running"
        description = undelivered_messages.describe_timer_expiry(self.model, id).partition(";")[0]
        return [
            MenuItem(description, partial(self.fire_node_timer, id), "T", reason),
            *super()._node_menu_items(id),
            *(
                MenuItem(label, partial(self.run_commands, *lines))
                for label, lines in self._playground_controls.list_disk_faults(id).items()
                if self.model.node(id).repair is None
            ),
        ]

    def _on_mouse_wheel(self, name: str, notches_up: int) -> None:
        if name != "time":
            return super()._on_mouse_wheel(name, notches_up)
        limit = len(self.playground.steps)
        self.view.branch_list_scroll = max(-limit, min(limit, self.view.branch_list_scroll - notches_up))
        self.panels.request_redraw("time")

    def fire_node_timer(self, id: int) -> None:
        """Fire a node's timer: a leader's heartbeat, the next request of a repair, or else the election timeout."""
        self.run_commands(f"{undelivered_messages.choose_timer_command(self.model.node(id))} n{id}")

    def deliver_next_message(self) -> None:
        """Deliver the oldest pending message, skipping those that the user chose to delay."""
        first = next((each for each in self.playground.current.held_messages if not each.is_set_aside), None)
        if first is None:
            self._show_notice("no messages are in flight: click a node's timer, or submit a job")
        else:
            self.run_commands(f"release {first.as_scenario_command_args}")

    def fire_selected_node_timer(self) -> None:
        if (id := self._require_selected_node()) is not None:
            self.fire_node_timer(id)

    def undo(self) -> None:
        """Go back one step. The undone step remains in the playground's history tree."""
        if not self.playground.undo():
            self._show_notice("there is nothing to undo")

    def redo(self) -> None:
        """Redo one step along the most recently used branch of the playground's history."""
        if not self.playground.redo():
            self._show_notice("there is nothing to redo")

    def cycle_history_branch(self, by: int) -> None:
        """Go to the end of the next (`by=1`) or previous (`by=-1`) branch of the history, wrapping around."""
        ends = [run.steps[-1] for run in list_branches(self.playground.root)]
        index = ends.index(self.playground.current.last_step_of_branch)
        self.playground.go_to_step(ends[(index + by) % len(ends)])

    def rename_history_branch(self) -> None:
        run = self.playground.current.first_step_of_branch

        def rename(name: str) -> None:
            run.branch_name = name.strip()
            self.panels.request_redraw()

        self.surface.ask_text("Name of this branch:", run.branch_name, rename)

    def save_script(self) -> None:
        """Ask the user for a file name, and save the script that leads to the current step."""

        def announce(file: Path) -> None:
            self._show_notice(f"saved {file}; play it with: {self.playground.format_play_command(file)}")

        self.surface.offer_file("playground.txt", self._write_script, announce)

    def _write_script(self, file: Path) -> bool:
        try:
            self.playground.save(file)
        except (GlassraftError, OSError) as error:
            self._show_notice(f"could not write {file}: {error}")
            return False
        return True
