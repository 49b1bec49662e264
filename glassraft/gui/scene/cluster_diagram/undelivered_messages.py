"""Drawing of a playground's messages, which travel while it runs, and otherwise wait for the user to deliver them."""

import math
from collections import Counter
from collections.abc import Iterable, Iterator, Sequence
from itertools import count
from typing import TYPE_CHECKING

from glassraft.events import ReplayedNode, records
from glassraft.gui.drawing.layout import Box, NodeRingLayout
from glassraft.gui.drawing.shapes import Circle, ClickableArea, DisplayList, Shape, ZOrder
from glassraft.gui.model.cluster_model import ClusterModel
from glassraft.gui.model.message_animation import MESSAGE_TRAVEL_TIME_S, MessageAnimation, find_place_of_loss
from glassraft.gui.narration.message_text import describe_message
from glassraft.gui.scene.cluster_diagram import moving_messages
from glassraft.gui.scene.render_context import RenderContext
from glassraft.gui.view_state import ClickTarget

if TYPE_CHECKING:
    from glassraft.playground.history_tree import UndeliveredMessage

PREFERRED_POSITIONS_ALONG_PATH = (0.44, 0.3, 0.58, 0.72, 0.17, 0.37, 0.51, 0.65, 0.24, 0.81)
"""Preferred places to draw an undelivered message, as fractions of the way from sender to receiver."""

MIN_MESSAGE_SPACING_PX = 27.0


def position_messages(
    context: RenderContext, ring: NodeRingLayout
) -> "Iterator[tuple[int, UndeliveredMessage, float, float]]":
    """Yield (index, message, x, y) for each undelivered message. A message moves only if a label would cover it."""
    waiting = context.playground_step.held_messages if context.playground_step else ()
    copies: Counter[str] = Counter()
    keys = []
    for message in waiting:
        copies[message.id] += 1
        keys.append((message.id, copies[message.id]))
    positions = context.view.held_message_positions
    for key in positions.keys() - set(keys):
        del positions[key]
    occupied: list[tuple[float, float]] = []
    obstacles = moving_messages.find_areas_covered_by_labels(context, ring)
    for key, index, message in sorted(
        zip(keys, count(), waiting, strict=False), key=lambda row: row[0] not in positions
    ):
        path = moving_messages.message_path(ring, message.sender, message.receiver)
        if path is None:
            continue
        is_travelling = context.is_simulation_running and not message.is_set_aside
        if is_travelling or (key not in positions and message.progress and key[1] == 1):
            positions[key] = min(message.progress, context.model.find_obstacle(message.sender, message.receiver) or 1)
        if key not in positions or (
            not is_travelling
            and any(box.contains(*moving_messages.point_on_path(path, positions[key])) for box in obstacles)
        ):
            positions[key] = _choose_message_position(path, occupied, obstacles)
        occupied.append(moving_messages.point_on_path(path, positions[key]))
        yield index, message, *occupied[-1]


def _choose_message_position(
    path: moving_messages.MessagePath, occupied: list[tuple[float, float]], obstacles: Sequence[Box]
) -> float:
    """Choose where on a path to draw a message: the first place clear of other messages, else the least crowded."""
    points = [moving_messages.point_on_path(path, fraction) for fraction in PREFERRED_POSITIONS_ALONG_PATH]
    scores = [_rate_position(point, occupied, obstacles) for point in points]
    index = next(
        (index for index, score in enumerate(scores) if score >= MIN_MESSAGE_SPACING_PX), scores.index(max(scores))
    )
    return PREFERRED_POSITIONS_ALONG_PATH[index]


def _rate_position(point: tuple[float, float], occupied: list[tuple[float, float]], obstacles: Sequence[Box]) -> float:
    """Return the distance to the nearest message, or a negative number that is lower the more a label covers."""
    x, y = point
    distance = _distance_to_nearest_message(point, occupied)
    depths = [min(x - box.x0, box.x1 - x, y - box.y0, box.y1 - y) for box in obstacles if box.contains(x, y)]
    return min(0.0, distance - MIN_MESSAGE_SPACING_PX) - max(depths) if depths else distance


def _distance_to_nearest_message(point: tuple[float, float], occupied: list[tuple[float, float]]) -> float:
    return min((math.dist(point, other) for other in occupied), default=math.inf)


def draw(context: RenderContext, ring: NodeRingLayout) -> DisplayList:
    """Draw the clickable undelivered messages. A dashed ring marks one that is hovered or that the user set aside."""
    shapes: list[Shape] = []
    centres: dict[int, tuple[float, float]] = {}
    targets: dict[int, ClickTarget] = {}
    for index, message, x, y in position_messages(context, ring):
        if context.view.perspective_node not in (None, message.sender):
            continue  # A node knows only about the messages that it sent.
        centres[index] = x, y
        # While the simulation runs, another message may have taken the index by the time of a click.
        targets[index] = ("flight", message.id) if context.is_simulation_running else ("message", index)
        flight = context.model.fold.messages.get(message.id)
        if flight is None:
            continue
        glide = MessageAnimation(flight, 0.0, flight.contents.count)
        shapes += moving_messages.draw_message(context.theme, glide, x, y, f"w {index}")
        if message.is_set_aside or context.view.hovered == ("message", index):
            colour = context.theme.muted if message.is_set_aside else context.theme.ink
            shapes.append(Circle(f"w {index} ring", x, y, 17, "", colour, 1.5, (4.0, 3.0), layer=ZOrder.MESSAGES))
    # The first matching area gets a click. If messages coincide, that must be the one on top, which was drawn last.
    areas = (ClickableArea(targets[index], _hit_box(*centres[index], centres.values())) for index in reversed(centres))
    return DisplayList((*_draw_losses(context, ring), *shapes), tuple(areas))


def _draw_losses(context: RenderContext, ring: NodeRingLayout) -> Iterator[Shape]:
    """Mark the latest message that the displayed step has lost on each link. While the simulation runs, marks fade."""
    events = context.playground_step.events if context.playground_step else ()
    flights = (context.model.fold.messages.get(event.id) for event in events if isinstance(event, records.Lost))
    for flight in {(each.src, each.dst): each for each in flights if each and each.lost is not None}.values():
        age_s = 0.0
        if context.is_simulation_running:
            age_s = context.view.seconds_since_first_drawn(("lost", flight.id), context.animation_time)
        path = moving_messages.message_path(ring, flight.src, flight.dst)
        if path and age_s < MESSAGE_TRAVEL_TIME_S and context.view.perspective_node in (None, flight.src):
            reach, fraction = find_place_of_loss(flight.lost), age_s / MESSAGE_TRAVEL_TIME_S
            yield from moving_messages.draw_lost_message(context.theme, flight.id, path, reach, fraction)


def _hit_box(x: float, y: float, centres: Iterable[tuple[float, float]]) -> Box:
    """Return the clickable box of the message at (x, y). On a crowded link it ends halfway to each neighbour."""
    left = top = right = bottom = moving_messages.MESSAGE_CLICK_RADIUS_PX
    for dx, dy in ((other_x - x, other_y - y) for other_x, other_y in centres):
        if dx > abs(dy):
            right = min(right, dx / 2)
        elif -dx > abs(dy):
            left = min(left, -dx / 2)
        elif dy > 0:
            bottom = min(bottom, dy / 2)
        elif dy < 0:
            top = min(top, -dy / 2)
    return Box(x - left, y - top, x + right, y + bottom)


def hover_text_for_timer_or_message(context: RenderContext, kind: str, index: int) -> str:
    """Return the help text for the timer of node `index`, or for undelivered message `index`, depending on `kind`."""
    if kind == "timer":
        return f"click: {describe_timer_expiry(context.model, index)}"
    assert context.playground_step is not None
    flight = context.model.fold.messages.get(context.playground_step.held_messages[index].id)
    return "" if flight is None else ": ".join(describe_message(flight, context.runs_student_code))


def choose_timer_command(node: ReplayedNode) -> str:
    """Return the scenario command that fires a node's timer."""
    if node.repair is not None and node.repair.stage in ("waiting", "rejoining"):
        return "repair"
    return "heartbeat" if node.role == "leader" else "timeout"


def describe_timer_expiry(model: ClusterModel, id: int) -> str:
    """Describe what happens when a node's timer expires: a heartbeat, an election timeout or a step of a repair."""
    node = model.node(id)
    if choose_timer_command(node) == "repair":
        return f"n{id} asks the leader to {'remove' if node.is_waiting_for_removal else 'add'} it"
    if node.runs_student_code:
        return f"n{id}'s {'heartbeat' if node.role == 'leader' else 'election'} timer expires"
    if node.role == "leader":
        return f"n{id} sends a heartbeat"
    return f"n{id}'s election timer expires; each heartbeat resets it"
