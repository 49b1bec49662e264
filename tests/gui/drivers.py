"""Drivers that operate a cluster window by naming what to click. They work on either kind of screen."""

from collections.abc import Callable
from typing import Any

import pytest

from glassraft.events import Fold
from glassraft.gui.drawing.layout import Annulus
from glassraft.gui.view_state import ClickTarget
from glassraft.playground.playground import Playground
from tests.gui.screens import Button, Screen

on_tk = pytest.mark.usefixtures("display")
"""Marks a test whose window is shown by Tk and gets real input."""


class WindowDriver:
    """Starts a cluster window, and finds click targets in its panels."""

    def __init__(self, window: Any, screen: Screen) -> None:
        self.window, self.screen = window, screen
        self.wait_until, self.press = screen.wait_until, screen.press
        window.start()
        screen.focus(window)
        self.wait_for_frames(3)

    def wait_for_frames(self, count: int) -> None:
        wanted = self.window.frame_count + count
        self.wait_until(lambda: self.window.frame_count >= wanted)

    def click(self, panel: str, target: ClickTarget, button: Button = "left") -> None:
        """Wait for a clickable area to be drawn, and click its centre. A ring is clicked at its right edge."""
        areas = self.window.panels.clickable_areas
        self.wait_until(lambda: any(area.target == target for area in areas.get(panel, ())))
        region = next(area.region for area in areas[panel] if area.target == target)
        if isinstance(region, Annulus):
            x, y = region.x + (region.inner + region.outer) / 2, region.y + 1
        else:
            x, y = (region.x0 + region.x1) / 2, (region.y0 + region.y1) / 2
        self.screen.click(panel, x, y, button)

    def wait_for_menu(self) -> dict[str, bool]:
        """Wait for a menu to open. Return its labels, and whether each item is enabled."""
        self.wait_until(self.screen.menu_items)
        return self.screen.menu_items()

    def choose_menu_item(self, label: str) -> None:
        self.wait_for_menu()
        self.screen.choose_menu_item(label)


def panel_texts(driver: WindowDriver, panel: str) -> list[str]:
    """Return the strings that a panel currently displays."""
    return driver.screen.texts(panel)


class PlaygroundDriver(WindowDriver):
    """A driver for the playground window."""

    def perform_step(self, action: Callable[[], None]) -> None:
        """Perform an action, and wait until the playground is at a different step."""
        before = self.playground.current
        action()
        self.wait_until(lambda: self.playground.current is not before)
        self.wait_for_frames(2)

    @property
    def playground(self) -> Playground:
        return self.window.playground

    def fire_timer(self, id: int) -> None:
        self.perform_step(lambda: self.click("cluster", ("timer", id)))

    def act_on_message(self, selector: str, action: str) -> None:
        """Click the newest held message that matches `selector`, and choose `action` on its card."""
        held = self.playground.current.held_messages
        index = max(
            index for index, each in enumerate(held) if each.as_scenario_command_args.rpartition(" ")[0] == selector
        )

        def act() -> None:
            self.click("cluster", ("message", index))
            self.click_card_button(action)

        self.perform_step(act)

    def click_card_button(self, label: str) -> None:
        self.wait_until(lambda: self.window.panels.card is not None)
        self.click("overlay", ("answer", [text for text, _ in self.window.panels.card.buttons].index(label)))

    def click_control(self, key: str) -> None:
        """Click the button for `key` above the Runs panel."""
        self.perform_step(lambda: self.click("time", ("key", key)))

    def act_on_node(self, id: int, action: str) -> None:
        """Click a node, and choose `action` from its menu."""

        def act() -> None:
            self.click("cluster", ("node", id))
            self.choose_menu_item(f"{action} n{id}")

        self.perform_step(act)

    def elect(self, id: int, *voters: int) -> None:
        """Fire the node's election timer, and deliver only the requests to `voters` and their replies."""
        self.fire_timer(id)
        for voter in voters:
            self.act_on_message(f"n{id} -> n{voter} RequestVote", "Deliver")
            self.act_on_message(f"n{voter} -> n{id} RequestVoteReply", "Deliver")

    def log_terms(self, id: int) -> list[int]:
        """Return the term of each entry in the node's log."""
        fold = Fold()
        for event in map(vars, self.playground.events):
            fold.apply(event)
        return [term for first, last, term in fold.nodes[id].log for _ in range(first, last + 1)]
