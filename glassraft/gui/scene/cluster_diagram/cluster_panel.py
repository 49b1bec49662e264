"""The cluster panel: the nodes on a ring, their election timers, the messages in flight, and the workers.

A node's colour shows its term, and its shade and shape show its role. A leader is solid, with a crown and a dot per
copy of a pending request. A candidate is half-tone, with a thick dashed ring and a dot per vote. A follower is pale,
with its election timer as an arc. Paused nodes are hatched. Nodes that are down or are not members are grey and dotted.
A node with damaged files has an exclamation mark until it is repaired.
"""

from collections.abc import Iterable, Iterator, Sequence
from itertools import combinations

from glassraft.events import ReplayedNode
from glassraft.gui.drawing.layout import NARROW_PANEL_WIDTH, Annulus, Box, ClickableSegment, NodeRingLayout
from glassraft.gui.drawing.shapes import Arc, Circle, ClickableArea, DisplayList, Point, Rect, Shape, Text, ZOrder
from glassraft.gui.drawing.theme import Theme, blend_colours
from glassraft.gui.model.replication_progress import (
    find_confirmed_copies,
    find_request_in_progress,
    find_submission_in_progress,
)
from glassraft.gui.model.scripted_timers import ABOUT_TO_EXPIRE
from glassraft.gui.narration.configurations import describe_missing_vote
from glassraft.gui.narration.submission_steps import find_followed_submission
from glassraft.gui.playback.skipped_events import omit_outdated_entry
from glassraft.gui.scene import glyphs
from glassraft.gui.scene.cluster_diagram import (
    cluster_banner,
    moving_messages,
    network_links,
    node_badges,
    node_perspective,
    partition_sides,
    request_cards,
    undelivered_messages,
    worker_calls,
    worker_tiles,
)
from glassraft.gui.scene.cluster_diagram.panel_layout import find_node_ring, find_worker_strip
from glassraft.gui.scene.history.playback_controls import DISPLAY_LAG_WARNING_S
from glassraft.gui.scene.lessons.lesson_focus import find_lesson_focus
from glassraft.gui.scene.render_context import RenderContext
from glassraft.gui.view_state import OptionalPart
from glassraft.narration.node_and_job_wording import NODE_STATE_LABELS, REPAIR_STAGE_LABELS
from glassraft.util.plurals import format_count

FOLLOWER_FILL_OPACITY, CANDIDATE_FILL_OPACITY = 0.07, 0.36
LEADER_FILL_SATURATION = 0.6
"""The share of the term's colour in a leader's fill. The rest is ink, so that even a pale colour stands out."""

CANDIDATE_DASH = (9.0, 4.0)
LINK_CLICK_TOLERANCE_PX = 7.0

SHORT_USAGE_HINT = "click anything, or press ?"
VOTER_HIGHLIGHT_LEGEND_TEXT = "ringed: voted for the leader; bold: also has the entry"

TIMER_ARC_RESOLUTION = 1 / 120
"""Step in which the arc of an election timer shrinks: 1/120 of a circle, about its movement per frame."""


def draw(context: RenderContext) -> DisplayList:
    layout, strip = find_node_ring(context), find_worker_strip(context)
    shapes: list[Shape] = list(_draw_title_and_footer(context, has_footer=strip is None or strip.style.has_legend))
    are_held = context.is_message_delivery_manual or context.is_simulation_running
    message_list = (undelivered_messages if are_held else moving_messages).draw(context, layout)
    sides = partition_sides.find_sides(context.model)
    shapes += partition_sides.draw(context, layout, sides)
    areas = list(message_list.clickable_areas) if context.is_message_delivery_manual else []
    focused_nodes = find_lesson_focus(context).nodes
    for id, (x, y) in layout.centres.items():
        halo = context.theme.focus if id in focused_nodes else ""
        caption = _draw_node_caption(context, layout, id)
        if caption is not None:  # The mask precedes the halo, so that it cuts no notch into it.
            shapes += partition_sides.draw_mask(context, layout, sides, caption, margin_px=3)
        shapes += _draw_node(
            context, layout, id, x, y, context.theme.highlight if context.view.selected == id else halo
        )
        if caption is not None:
            shapes.append(caption)
        r = layout.timer_arc_radius
        if context.playground_step is not None:
            areas.append(ClickableArea(("timer", id), Annulus(x, y, layout.node_radius + 2, r + 4)))
        areas.append(ClickableArea(("node", id), Box(x - r, y - r, x + r, y + r)))
    if not context.is_message_delivery_manual:  # A passing message must not take a click that is meant for a node.
        areas += message_list.clickable_areas
    for link in combinations(layout.centres, 2):
        shapes += network_links.draw_link(context, layout, link, sides)
        if context.features.can_fault_links:
            ends = *layout.centres[link[0]], *layout.centres[link[1]]
            areas.append(ClickableArea(("link", *link), ClickableSegment(*ends, LINK_CLICK_TOLERANCE_PX)))
    shapes += node_badges.draw(context, layout)
    shapes += request_cards.draw(context, layout)
    shapes += message_list.shapes
    if strip is not None and context.peer_knowledge is None:  # A node's own view has no workers.
        placed = worker_tiles.place_workers(context, strip)
        tiles = worker_tiles.draw(context, strip, placed)
        shapes += (*tiles.shapes, *worker_calls.draw(context, layout, placed.tiles))
        areas += tiles.clickable_areas
    shapes += network_links.draw_selection_lasso(context, layout)
    fault_shapes, heal_areas = network_links.draw_fault_summary(context)
    shapes += fault_shapes
    areas[:0] = heal_areas
    return DisplayList(tuple(shapes), tuple(areas))


def _draw_title_and_footer(context: RenderContext, *, has_footer: bool) -> Iterable[Shape]:
    """Draw the top and bottom rows. A banner replaces the legend, or the title if the panel has none."""
    title, displaced_notice = _draw_title(context)
    texts = _list_banner_texts(context, displaced_notice)
    if not has_footer:
        return cluster_banner.draw(context, texts, is_at_top=True) if texts else title
    return (*title, *(cluster_banner.draw(context, texts) if texts else _draw_legend(context)))


def _draw_title(context: RenderContext) -> tuple[Sequence[Shape], str]:
    """Draw the top row. Return it, and the notice if that does not fit next to the badge."""
    theme = context.theme
    title = "Cluster" if context.playground_step is None else "Simulated cluster"
    if context.view.perspective_node is not None:
        title += f", as n{context.view.perspective_node} sees it"
    title = context.comparison_title or title
    shapes: list[Shape] = [Text("title", 15, 20, title, theme.ink, "panel")]
    left = 15 + context.measure(title, "panel") + 14
    notice, note = context.view.notice, _message_animation_notice(context)
    available = context.width - 17 - left
    hint, colour = notice or _usage_hint_text(context), theme.ink if notice else theme.muted
    note_width = context.measure(note, "label") + 14 if note else 0
    is_too_long = context.measure(hint, "label") + note_width > available
    if is_too_long and not notice and not _hovered_element_has_hint(context):
        hint = SHORT_USAGE_HINT if context.shows("details") else ""
    badge = _slow_motion_text(context)
    badge_width = context.measure(badge, "strong") + 20
    if badge:
        shapes.append(Rect("slow motion", left, 8, left + badge_width, 32, fill=theme.highlight, radius=5))
        shapes.append(Text("slow motion text", left + badge_width / 2, 20, badge, theme.ink, "strong", "center"))
        hint = notice if badge_width + 10 + context.measure(notice, "label") <= available else ""
    elif context.measure(hint, "label") + note_width <= available:
        shapes.append(Text("sampled", left, 20, note, theme.muted, "label"))
    text = context.word_hint(hint)
    shapes.append(Text("hint", context.width - 17, 20, text, colour, "label", "e", max_width=available))
    return shapes, "" if hint else notice


def _list_banner_texts(context: RenderContext, displaced_notice: str) -> Sequence[str]:
    skipped = context.view.skipped_events
    texts = [] if skipped is None else [omit_outdated_entry(skipped, context.model).text]
    if context.view.moved_on is not None:
        texts.append(context.view.moved_on.text)
    texts += filter(None, (displaced_notice, context.view.warning))
    return texts


def _slow_motion_text(context: RenderContext) -> str:
    """Return the text of the badge that is shown in slow motion and whenever the picture is behind, or ""."""
    playback = context.playback
    if playback is None or playback.lag_s is None:
        return "slow motion" if playback is not None and playback.is_in_slow_motion else ""
    if context.view.shows_held_entry:
        return "paused · the entry is held"
    if playback.is_in_slow_motion:
        text = "slow motion"
    elif playback.is_showing_present:
        text = "catching up"
    else:
        text = "replay" if playback.is_playing else "paused"
    return f"{text} · {playback.lag_s:.0f} s behind"


def _hovered_element_has_hint(context: RenderContext) -> bool:
    """Return whether the pointer is over a message, a timer, a network link or a worker, which have their own hints."""
    return context.view.hovered is not None and context.view.hovered[0] in ("message", "timer", "link", "worker")


def _usage_hint_text(context: RenderContext) -> str:
    """Return the help text at the top of the cluster panel: what a click does, or why some nodes are circled."""
    if context.comparison_title:
        return ""
    if context.highlighted_majorities is not None and context.highlighted_majorities.electors:
        return VOTER_HIGHLIGHT_LEGEND_TEXT
    match context.view.hovered:
        case ("message" | "timer" as kind, int(index)) if context.playground_step is not None:
            return undelivered_messages.hover_text_for_timer_or_message(context, kind, index)
    if hint := network_links.hover_hint(context) or worker_tiles.hover_hint(context):
        return hint
    if not context.shows("details"):
        return "right-click a node for more" if context.invites_actions and context.features.has_menus else ""
    if context.playground_step is not None and not context.is_simulation_running:
        return "click a message, a timer, a node or a link, or press ?"
    return "click a node or a link, or press ?" if context.features.can_fault_links else "click a node, or press ?"


def _draw_node(
    context: RenderContext, layout: NodeRingLayout, id: int, x: float, y: float, halo: str
) -> Iterator[Shape]:
    """Draw a node on a disc of the colour `halo`, or directly on the panel if `halo` is empty."""
    x, y = round(x), round(y)
    node, state = context.model.node(id), context.model.node_availability(id)
    if halo:
        yield Circle(f"n{id} halo", x, y, layout.timer_arc_radius + 7, fill=halo, layer=ZOrder.MASKS)
    if context.peer_knowledge is not None and id in context.peer_knowledge:
        known = context.peer_knowledge[id]
        yield from node_perspective.draw_peer(context, layout, id, known, x, y)
        return
    yield from _circle_node_if_voted_for_leader(context, layout, id, x, y)
    if state in ("running", "paused", "waiting"):
        yield from _draw_running_node(context, layout, node, x, y, halo, paused=state == "paused")
    else:
        yield from _draw_inactive_node(context, layout, id, x, y, halo)
    if node.repair is not None:
        offset, radius = layout.node_radius * 0.76, 8 if layout.needs_small_fonts else 10
        yield from glyphs.draw_damage_mark(f"n{id} damage", x + offset, y - offset, radius, context.theme)


def _circle_node_if_voted_for_leader(
    context: RenderContext, layout: NodeRingLayout, id: int, x: float, y: float
) -> Iterator[Shape]:
    """Circle a node that voted for the leader.

    The circle is bold if the node also stores the log entry that the user asked about.
    """
    if context.highlighted_majorities is None or id not in context.highlighted_majorities.electors:
        return
    has_both, r = id in context.highlighted_majorities.both, layout.timer_arc_radius + 5
    width, dash = (2.5, None) if has_both else (1.5, (4.0, 3.0))
    yield Circle(f"n{id} elector", x, y, r, "", context.theme.ink, width, dash, layer=ZOrder.MASKS)


def _draw_running_node(
    context: RenderContext,
    layout: NodeRingLayout,
    node: ReplayedNode,
    x: float,
    y: float,
    background: str,
    *,
    paused: bool,
) -> Iterator[Shape]:
    theme, r, key = context.theme, layout.node_radius, f"n{node.id}"
    colour, fill = theme.term_colour(node.term), _choose_fill(theme, node)
    hatch = blend_colours(theme.muted, fill, 0.45) if paused else ""
    if node.role == "candidate":
        yield Circle(f"{key} body", x, y, r, fill, theme.ink, round(r / 9), CANDIDATE_DASH, hatch, background)
    else:
        yield Circle(f"{key} body", x, y, r, fill, colour, 3, None, hatch, background)
    if node.role == "leader":
        yield Circle(f"{key} second ring", x, y, layout.timer_arc_radius + 1, "", colour, 3, background=background)
        yield glyphs.draw_crown(
            f"{key} crown", x, y - layout.timer_arc_radius - 11, 13 if not layout.needs_small_fonts else 10, colour
        )
    elif fraction := _remaining_timer_fraction(context, node, paused):
        stands_out = context.view.hovered == ("timer", node.id) or node.id in node_badges.find_reset_timers(context)
        colour = theme.ink if stands_out else theme.timer
        yield Arc(f"{key} timer", x, y, layout.timer_arc_radius, fraction, colour, 4)
    yield from _draw_node_labels(context, layout, node, x, y, paused)


def _choose_fill(theme: Theme, node: ReplayedNode) -> str:
    """Return a node's fill. Its darkness shows the role, so that the roles differ without colour too."""
    if node.role == "leader":
        return blend_colours(theme.term_colour(node.term), theme.ink, LEADER_FILL_SATURATION)
    opacity = CANDIDATE_FILL_OPACITY if node.role == "candidate" else FOLLOWER_FILL_OPACITY
    return theme.pale_term_colour(node.term, opacity)


def _find_copies_to_count(context: RenderContext, node: ReplayedNode) -> Sequence[int]:
    """Return the nodes that have confirmed the request which a leader is replicating, if there is one to show."""
    if node.role != "leader" or context.runs_student_code or context.is_traffic_too_heavy:
        return ()
    index = find_counted_index(context, node)
    return () if index is None else find_confirmed_copies(node, index)


def find_counted_index(context: RenderContext, leader: ReplayedNode) -> int | None:
    """Return the index of the entry whose copies a leader's caption counts. Later entries may be committed."""
    if context.shows("details") or context.lesson_runner is not None:
        return find_request_in_progress(context.model, leader)
    followed = find_followed_submission(context.model, context.latest_cluster_model, None)
    return find_submission_in_progress(context.model, leader, followed)


def _draw_node_labels(
    context: RenderContext, layout: NodeRingLayout, node: ReplayedNode, x: float, y: float, paused: bool
) -> Iterator[Shape]:
    theme, key, r = context.theme, f"n{node.id}", layout.node_radius
    small, ink = layout.needs_small_fonts, theme.panel if node.role == "leader" else theme.ink
    copies = _find_copies_to_count(context, node)
    has_dots = node.role == "candidate" or bool(copies)
    up, down = (0.19, 0.33) if not has_dots else (0.42, 0.1) if small else (0.3, 0.16)  # The dots need space below.
    yield Text(f"{key} name", x, y - r * up, key, ink, "node small" if small else "node", "center")
    text = "paused" if paused else "waiting" if node.is_waiting_for_removal else f"term {node.term}"
    yield Text(f"{key} term", x, y + r * down, text, ink, "term small" if small else "term", "center", r * 2)
    if has_dots and not paused:
        yield from _draw_dots(
            context, node, copies or node.votes_granted, ink, (x, y + r * (0.6 if small else 0.52)), r
        )


def _draw_dots(
    context: RenderContext, node: ReplayedNode, counted: Sequence[int], ink: str, centre: Point, r: float
) -> Iterator[Shape]:
    """Draw a candidate's votes or a leader's copies as one dot per member: solid if counted, grey if denied."""
    theme, members, background = context.theme, node.members or [node.id], _choose_fill(context.theme, node)
    step, kind = min(14.0, r * 0.32, r * 1.3 / len(members)), "copy" if node.role == "leader" else "pip"
    ordered = sorted(members, key=lambda id: (id not in counted, id not in node.votes_refused, id))
    for i, id in enumerate(ordered):
        x, outline = centre[0] + (i - (len(members) - 1) / 2) * step, theme.faint if id in node.votes_refused else ink
        fill = outline if id in counted or id in node.votes_refused else background
        key = f"n{node.id} {kind} {i}"
        yield Circle(key, x, centre[1], step * 0.4, fill, outline, 1.4, background=background, layer=ZOrder.TEXT)


def _draw_inactive_node(
    context: RenderContext, layout: NodeRingLayout, id: int, x: float, y: float, background: str
) -> Iterator[Shape]:
    theme, r, key = context.theme, layout.node_radius, f"n{id}"
    yield Circle(f"{key} body", x, y, r, theme.dead_fill, theme.dead_outline, 2, (2.0, 3.2), "", background)
    small = layout.needs_small_fonts
    yield Text(f"{key} name", x, y - r * 0.19, key, theme.faint, "node small" if small else "node", "center")
    state = context.model.node_availability(id)
    text = {"unknown": "…", "down": "down"}.get(state, NODE_STATE_LABELS[state])
    if _is_starting(context, id):
        text = "starting"
    font = "label" if context.width >= NARROW_PANEL_WIDTH else "term small"
    yield Text(f"{key} term", x, y + r * 0.33, text, theme.muted, font, "center")


def _is_starting(context: RenderContext, id: int) -> bool:
    if not context.shows_latest_state:
        return False
    is_first_start = context.features.has_started_nodes and context.model.process_state(id) == "unknown"
    is_first_start &= not context.model.node(id).last_seq
    return is_first_start or context.latest_cluster_model.is_node_starting(id, context.model)


def _remaining_timer_fraction(context: RenderContext, node: ReplayedNode, paused: bool) -> float:
    """Return the time left on a node's election timer, as a fraction of the longest timeout seen."""
    model = context.model
    if node.is_waiting_for_removal and context.lesson_runner is not None:  # In a playground, the ring is a control.
        return 0.0
    if context.playground_step is not None or (context.playback is not None and context.playback.is_scripted_scenario):
        fraction = context.latest_cluster_model.scripted_timers.remaining_fraction(node.id, model.now)
        fraction = round(fraction / TIMER_ARC_RESOLUTION) * TIMER_ARC_RESOLUTION
        runner = context.lesson_runner if context.shows_latest_state else None
        return min(fraction, ABOUT_TO_EXPIRE) if runner and node.id in runner.nodes_about_to_time_out else fraction
    if node.timer_kind != "election" or not node.timer_duration:
        return 0.0
    now = model.now
    if paused:
        now -= model.seconds_since_node_activity(node.id) or 0.0
    started, duration_s = model.traffic.find_displayed_timer(node)
    if node.omits_heartbeats and node.leader_id and model.leader is not None and now > started + duration_s:
        started = now  # A heartbeat that was not recorded has reset the timer.
    fraction = min(started + duration_s - now, duration_s) / model.max_election_timeout_s
    return max(0, round(min(fraction, 1.0) / TIMER_ARC_RESOLUTION)) * TIMER_ARC_RESOLUTION


def _draw_node_caption(context: RenderContext, layout: NodeRingLayout, id: int) -> Text | None:
    node, state = context.model.node(id), context.model.node_availability(id)
    if context.peer_knowledge is not None and id in context.peer_knowledge:
        text = node_perspective.peer_caption_text(context, context.peer_knowledge[id])
    else:
        text = node_caption_text(context, node, state, is_short=layout.is_narrow)
    if not text:
        return None
    width = context.measure(text, "label")
    is_paused_leader = state == "paused" and node.role == "leader"
    has_crown = context.is_leader(id) or is_paused_leader
    x, y = layout.caption_centre(id, width, has_crown=has_crown)
    x = max(width / 2 + 9, min(context.width - 9 - width / 2, x))
    return Text(f"n{id} caption", x, y, text, context.theme.muted, "label", "center")


def node_caption_text(context: RenderContext, node: ReplayedNode, state: str, *, is_short: bool = False) -> str:
    """Return the caption below a node, such as "follower · voted n5". A short one omits the role."""

    def join(*parts: str) -> str:
        return parts[-1] if is_short else " · ".join(parts)

    if state == "outside":
        return ""
    if context.model.has_failed_to_start(node.id) and not _is_starting(context, node.id):
        return "failed to start · see terminal" if context.features.is_live and not is_short else "failed to start"
    if state == "stopped" and node.has_failed and not node.is_simulated and not _is_starting(context, node.id):
        return join("error", f"see node-{node.id}.log")
    if state in ("killed", "stopped", "down") and context.does_click_kill_node:
        return "" if _is_starting(context, node.id) else context.word_hint("click to restart")
    if state == "stopped":
        return join(f"term {node.term}", f"commit {context.commit_index(node.id):,}")
    if node is context.model.paused_old_leader and context.invites_actions:
        return f"leader of old term {node.term}"
    if state not in ("running", "waiting"):
        return context.format_last_contact(node.id, is_short=is_short) if context.shows("details") else ""
    if parts := describe_missing_vote(context.model, node):
        return join(*parts)
    if node.repair is not None:
        return join(*REPAIR_STAGE_LABELS[node.repair.stage].split(" · "))
    if node.role == "leader" and context.shows("commit index"):
        return join("leader", f"commit {context.commit_index(node.id):,}")
    if node.role == "leader":
        count = _describe_copies(context, node)
        return join("leader", count) if count else "leader"
    if node.role == "candidate" and not context.shows("details") and context.lesson_runner is None:
        return "candidate"  # The summary counts its votes.
    if node.role == "candidate":
        return join("candidate", f"{len(node.votes_granted)} of {format_count(len(node.members) or 1, 'vote')}")
    if node.pre_votes_granted:
        members = len(node.members) or 1
        return join("follower", f"{len(node.pre_votes_granted)} of {members} PreVotes")
    if node.leader_id and not context.shows("details"):
        return "follower"  # Its vote no longer matters.
    if node.voted_for:
        return join("follower", f"voted n{node.voted_for}")
    if node.leader_id:
        return join("follower", f"leader n{node.leader_id}")
    return "follower"


def _describe_copies(context: RenderContext, leader: ReplayedNode) -> str:
    """Return a leader's count of copies, or "". A lesson names the entry if one of an earlier term is pending too."""
    copies, index = _find_copies_to_count(context, leader), find_counted_index(context, leader)
    if not copies or index is None:
        return ""
    count = f"{len(copies)} of {len(leader.members)} copies"
    is_ambiguous = context.lesson_runner is not None and 0 < leader.term_at(leader.commit_index + 1) < leader.term
    return f"{count} of entry {index}" if is_ambiguous else count


def _draw_legend(context: RenderContext) -> Iterator[Shape]:
    theme, y = context.theme, context.height - 26
    leader = context.model.leader
    term = leader.term if leader else max((node.term for node in context.model.fold.nodes.values()), default=0)
    colour, ink = (theme.term_colour(term), theme.text_colour_on_term(term)) if term else (theme.muted, theme.panel)
    x = 15.0
    is_wide = context.width > 620
    gap = 18 if is_wide else 10
    has_pre_vote = any(node.settings.get("pre_vote") for node in context.model.fold.nodes.values())
    items = [("pre-vote", "PreVote", 11.0)] * has_pre_vote + [item for item in _LEGEND_ITEMS if context.shows(item[0])]
    timer_label = "election timer" if is_wide else "timer"
    items.insert(len(items) if context.shows("details") else 0, ("timer", timer_label, 9.0))
    for key, text, half in items:
        x += half
        if x + half + 6 + context.measure(text, "label") > context.width - 6:
            break
        yield from _draw_legend_glyph(key, x, y, colour, ink, theme.panel, theme.timer)
        yield Text(f"legend {key} words", x + half + 6, y, text, theme.muted, "label")
        x += half + 6 + context.measure(text, "label") + gap


_LEGEND_ITEMS: Sequence[tuple[OptionalPart, str, float]] = (
    ("vote", "RequestVote", 11.0),
    ("append", "AppendEntries", 15.0),
    ("beat", "heartbeat", 5.0),
    ("reply", "replies", 9.0),
    ("lost", "lost", 9.0),
)


def _draw_legend_glyph(
    key: str, x: float, y: float, colour: str, ink: str, background: str, timer: str
) -> tuple[Shape, ...]:
    name = f"legend {key}"
    match key:
        case "vote":
            return glyphs.draw_vote_request(name, x, y, colour, ink)
        case "pre-vote":
            return glyphs.draw_vote_request(name, x, y, timer, background)
        case "append":
            return glyphs.draw_append_request(name, x, y, colour, ink, 3)
        case "lost":
            return glyphs.draw_append_reply(name, x, y, timer, False, background)
        case "beat":
            return glyphs.draw_heartbeat(name, x, y, colour)
        case "reply":
            return glyphs.draw_append_reply(name, x, y, colour, True, background)
    return (Arc(name, x, y, 8, 0.62, timer, 3),)


def _message_animation_notice(context: RenderContext) -> str:
    """Return a label that warns that the animated messages are sampled, slowed down, late or awaiting delivery."""
    if context.model.event_replay_lag_s > DISPLAY_LAG_WARNING_S:
        return f"the display is {context.model.event_replay_lag_s:.0f} s behind"
    if context.is_polling_slowly or context.is_traffic_too_heavy:
        return "too many messages to draw"
    if not context.shows("details"):
        return ""
    if context.playground_step is not None and context.is_message_delivery_manual:
        observer = context.view.perspective_node
        count = sum(observer in (None, message.sender) for message in context.playground_step.held_messages)
        return f"{format_count(count, 'message') if count else 'no messages'} in flight"
    if not context.features.is_live or (context.playback is not None and context.playback.is_in_slow_motion):
        return ""
    one_in = context.model.traffic.messages_per_animated_message(context.model.now)
    return f"1 in {one_in:,} messages shown, slowed down" if one_in > 1 else "messages slowed down"
