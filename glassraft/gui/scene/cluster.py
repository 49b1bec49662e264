"""The cluster panel: the nodes on a ring, their election timers and the messages in flight.

A node's colour shows its term and its shape shows its role. A leader has a double ring and a crown, a candidate
has a dashed ring and one dot per vote, and a follower has a plain ring with its election timer as an arc. Paused
nodes are hatched. Nodes that are down or are not members are grey and dotted.
"""

from collections.abc import Iterator
from itertools import combinations

from glassraft.events import NodeFold
from glassraft.gui.drawing.layout import Around, Box, Ring, Stretch, ring
from glassraft.gui.drawing.shapes import Arc, Circle, DisplayList, Layer, Rect, Shape, Spot, Text
from glassraft.gui.narration.phrases import STATES
from glassraft.gui.scene import glyphs, held_messages, links, messages, node_perspective
from glassraft.gui.scene.context import RenderContext
from glassraft.gui.scene.playback_controls import BEHIND_S

FILL = 0.17
LINK_REACH = 7.0
"""Maximum distance in pixels at which the pointer selects a link."""

SHORT_HINT = "click anything, or press ?"
RINGS = "ringed: voted for the leader; bold: has the entry, too"

ARC_STEP = 1 / 120
"""Resolution of the election timer's arc as a fraction of a circle: three degrees, its movement per frame."""


def picture(context: RenderContext) -> DisplayList:
    places = ring(context.width, context.height, context.model.ids)
    shapes: list[Shape] = list(_frame(context))
    sent = (held_messages if context.stands else messages).picture(context, places)
    spots = list(sent.spots)
    for id, (x, y) in places.centres.items():
        shapes += _node(context, places, id, x, y)
        r = places.timer_radius
        if context.here is not None:
            spots.append(Spot(("timer", id), Around(x, y, places.node_radius + 2, r + 4)))
        spots.append(Spot(("node", id), Box(x - r, y - r, x + r, y + r)))
    for link in combinations(places.centres, 2):
        shapes += links.shapes(context, places, link)
        if context.offer.links:
            ends = *places.centres[link[0]], *places.centres[link[1]]
            spots.append(Spot(("link", *link), Stretch(*ends, LINK_REACH)))
    shapes += sent.shapes
    shapes += links.drawn(context, places)
    in_force, to_heal = links.in_force(context)
    shapes += in_force
    spots[:0] = to_heal
    shapes += _legend(context)
    return DisplayList(tuple(shapes), tuple(spots))


def _frame(context: RenderContext) -> Iterator[Shape]:
    theme = context.theme
    title = "Cluster" if context.view.eyes is None else f"Cluster, as n{context.view.eyes} sees it"
    title = context.title or title
    yield Text("title", 15, 20, title, theme.ink, "panel")
    left = 15 + context.measure(title, "panel") + 14
    notice, sampled = context.view.notice, _sampled(context)
    room = context.width - 17 - left
    hint, colour = notice or _hint(context), theme.ink if notice else theme.muted
    taken = context.measure(sampled, "label") + 14 if sampled else 0
    if not notice and context.measure(hint, "label") + taken > room:
        hint = hint if _is_pointed_at(context) else SHORT_HINT
    if context.measure(hint, "label") + taken <= room:
        yield Text("sampled", left, 20, sampled, theme.muted, "label")
    yield Text("hint", context.width - 17, 20, hint, colour, "label", "e", max_width=room)


def _is_pointed_at(context: RenderContext) -> bool:
    """Return whether the pointer is over a message, a timer or a link, each of which has its own hint."""
    return context.view.over is not None and context.view.over[0] in ("message", "timer", "link")


def _hint(context: RenderContext) -> str:
    """Return the hint for the panel's title row: what a click does, or what the rings around voters mean."""
    if context.title:
        return ""
    if context.majorities is not None and context.majorities.electors:
        return RINGS
    match context.view.over:
        case ("message" | "timer" as what, int(at)) if context.here is not None:
            return held_messages.hint(context, what, at)
    if about_links := links.hint(context):
        return about_links
    if context.here is not None:
        return "click a message, a timer, a node or a link, or press ?"
    return "click a node or a link, or press ?" if context.offer.links else "click a node, or press ?"


def _node(context: RenderContext, places: Ring, id: int, x: float, y: float) -> Iterator[Shape]:
    x, y = round(x), round(y)
    node, state = context.model.node(id), context.model.state(id)
    if context.view.selected == id:
        yield Circle(f"n{id} halo", x, y, places.timer_radius + 7, fill=context.theme.halo, layer=Layer.MASKS)
    if context.sight is not None and id in context.sight:
        known = context.sight[id]
        yield from node_perspective.shapes(context, places, id, known, x, y)
        yield from _caption(context, places, id, node_perspective.caption(context, known), x, y)
        return
    yield from _elector(context, places, id, x, y)
    if state in ("running", "paused"):
        yield from _living(context, places, node, x, y, paused=state == "paused")
    else:
        yield from _gone(context, places, id, x, y)
    yield from _caption(context, places, id, caption(context, node, state), x, y)


def _elector(context: RenderContext, places: Ring, id: int, x: float, y: float) -> Iterator[Shape]:
    """While an entry is explained, circle a node that voted for the leader, in bold if it also has the entry."""
    if context.majorities is None or id not in context.majorities.electors:
        return
    has_both, r = id in context.majorities.both, places.timer_radius + 5
    width, dash = (2.5, None) if has_both else (1.5, (4.0, 3.0))
    yield Circle(f"n{id} elector", x, y, r, "", context.theme.ink, width, dash, layer=Layer.MASKS)


def _living(
    context: RenderContext, places: Ring, node: NodeFold, x: float, y: float, *, paused: bool
) -> Iterator[Shape]:
    theme, r, key = context.theme, places.node_radius, f"n{node.id}"
    colour, fill = theme.term(node.term), theme.tint(node.term, FILL)
    ground = theme.halo if context.view.selected == node.id else ""
    hatch = theme.tint(node.term, 0.38) if paused else ""
    dash = (9.0, 4.0) if node.role == "candidate" else None
    yield Circle(f"{key} body", x, y, r, fill, colour, 3, dash, hatch, ground)
    if node.role == "leader":
        yield Circle(f"{key} second ring", x, y, places.timer_radius + 1, "", colour, 3, ground=ground)
        yield glyphs.crown(
            f"{key} crown", x, y - places.timer_radius - 11, 13 if not places.small else 10, colour
        )
    elif share := _timer_share(context, node, paused):
        colour = theme.ink if context.view.over == ("timer", node.id) else theme.timer
        yield Arc(f"{key} timer", x, y, places.timer_radius, share, colour, 4)
    yield from _inside(context, places, node, x, y, paused)


def _inside(
    context: RenderContext, places: Ring, node: NodeFold, x: float, y: float, paused: bool
) -> Iterator[Shape]:
    theme, key, r = context.theme, f"n{node.id}", places.node_radius
    small = places.small
    pips = node.role == "candidate"
    up, down = (
        (0.19, 0.33) if not pips else (0.42, 0.1) if small else (0.25, 0.24)
    )  # The vote dots need space below the term.
    yield Text(f"{key} name", x, y - r * up, key, theme.ink, "node small" if small else "node", "center")
    words = "paused" if paused else f"term {node.term}"
    yield Text(
        f"{key} term",
        x,
        y + r * down,
        words,
        theme.ink,
        "term small" if small else "term",
        "center",
        max_width=r * 1.8,
    )
    if pips and not paused:
        yield from _pips(context, node, x, y + r * (0.68 if small else 0.63), r)


def _pips(context: RenderContext, node: NodeFold, x: float, y: float, r: float) -> Iterator[Shape]:
    """Draw a candidate's votes as one dot per member: coloured if granted, grey if denied, hollow if unknown."""
    theme, members = context.theme, node.members or [node.id]
    colour, ground = theme.term(node.term), theme.tint(node.term, FILL)
    step = min(11.0, r * 0.32, r * 1.42 / len(members))
    size = step * 0.4
    ordered = sorted(members, key=lambda id: (id not in node.votes_granted, id not in node.votes_refused, id))
    for at, id in enumerate(ordered):
        px = x + (at - (len(members) - 1) / 2) * step
        has_refused = id in node.votes_refused
        not_granted = theme.dead_line if has_refused else theme.panel
        fill = colour if id in node.votes_granted else not_granted
        line = theme.dead_line if has_refused else colour
        yield Circle(f"n{node.id} pip {at}", px, y, size, fill, line, 1.4, ground=ground, layer=Layer.TEXT)


def _gone(context: RenderContext, places: Ring, id: int, x: float, y: float) -> Iterator[Shape]:
    theme, r, key = context.theme, places.node_radius, f"n{id}"
    ground = theme.halo if context.view.selected == id else ""
    yield Circle(f"{key} body", x, y, r, theme.dead_fill, theme.dead_line, 2, (2.0, 3.2), "", ground)
    small = places.small
    yield Text(f"{key} name", x, y - r * 0.19, key, theme.faint, "node small" if small else "node", "center")
    state = context.model.state(id)
    words = {"unknown": "…", "down": "not up"}.get(state, STATES[state])
    yield Text(f"{key} term", x, y + r * 0.33, words, theme.muted, "label", "center", max_width=r * 1.9)


def _timer_share(context: RenderContext, node: NodeFold, paused: bool) -> float:
    """Return the time left on a node's election timer, as a fraction of the longest timeout seen."""
    model = context.model
    if context.here is not None or (context.playback is not None and context.playback.is_scenario):
        # In playgrounds and scenarios, timers do not run down. A new server has reported no timeout yet.
        return (node.timer_duration or model.longest_timer_s) / model.longest_timer_s
    if node.timer_kind != "election" or not node.timer_duration:
        return 0.0
    now = model.now
    if paused:
        now -= model.last_heard_s(node.id) or 0.0
    left = node.timer_started + node.timer_duration - now
    share = min(left, node.timer_duration) / model.longest_timer_s
    return max(0, round(min(share, 1.0) / ARC_STEP)) * ARC_STEP


def _caption(context: RenderContext, places: Ring, id: int, text: str, x: float, y: float) -> Iterator[Shape]:
    if not text:
        return
    width = context.measure(text, "label")
    middle = y + places.caption_drop
    half = width / 2 + 3
    edge = context.width - 6
    x = max(half + 6, min(edge - half, x))
    key = f"n{id} caption"
    yield Rect(
        f"{key} mask",
        x - half,
        middle - 8,
        x + half,
        middle + 8,
        fill=context.theme.panel,
        layer=Layer.CAPTION_MASKS,  # Messages pass beneath the caption.
    )
    yield Text(key, x, middle, text, context.theme.muted, "label", "center", layer=Layer.TOP)


def caption(context: RenderContext, node: NodeFold, state: str) -> str:
    """Return the caption below a node, such as "follower · voted n5"."""
    if state == "outside":
        return ""
    if state == "stopped":
        return f"term {node.term} · commit {context.commit_index(node.id):,}"
    if state != "running":
        return context.last_heard(node.id)
    if node.role == "leader":
        return f"leader · commit {context.commit_index(node.id):,}"
    if node.role == "candidate":
        members = len(node.members) or 1
        return f"candidate · {len(node.votes_granted)} of {members} votes"
    if node.pre_votes_granted:
        members = len(node.members) or 1
        return f"{len(node.pre_votes_granted)} of {members} would vote for it"
    if node.voted_for:
        return f"follower · voted n{node.voted_for}"
    if node.leader_id:
        return f"follower · hears n{node.leader_id}"
    return "follower"


def _legend(context: RenderContext) -> Iterator[Shape]:
    theme, y = context.theme, context.height - 26
    leader = context.model.leader
    term = (
        leader.term if leader else max((node.term for node in context.model.fold.nodes.values()), default=0)
    )
    colour, ink = (theme.term(term), theme.on_term(term)) if term else (theme.muted, theme.panel)
    x = 24.0
    roomy = context.width > 620
    gap = 22 if roomy else 9
    for key, words, half in _LEGEND:
        if not roomy:
            words = words.removeprefix("election ")
        if x + half + 6 + context.measure(words, "label") > context.width - 6:
            break
        yield from _sample(key, x, y, colour, ink, theme.panel, theme.timer)
        yield Text(f"legend {key} words", x + half + 6, y, words, theme.muted, "label")
        x += half + 6 + context.measure(words, "label") + gap + half


_LEGEND = (
    ("vote", "RequestVote", 11.0),
    ("append", "AppendEntries", 15.0),
    ("beat", "heartbeat", 5.0),
    ("reply", "replies", 9.0),
    ("timer", "election timer", 9.0),
)


def _sample(
    key: str, x: float, y: float, colour: str, ink: str, ground: str, timer: str
) -> tuple[Shape, ...]:
    name = f"legend {key}"
    match key:
        case "vote":
            return glyphs.vote_request(name, x, y, colour, ink)
        case "append":
            return glyphs.append_request(name, x, y, colour, ink, 3)
        case "beat":
            return glyphs.heartbeat(name, x, y, colour)
        case "reply":
            return glyphs.append_reply(name, x, y, colour, True, ground)
    return (Arc(name, x, y, 8, 0.62, timer, 3),)


def _sampled(context: RenderContext) -> str:
    """Return a note on how the displayed messages differ from the real ones: sampled, slowed, late or held."""
    if context.here is not None and context.stands:
        eyes = context.view.eyes
        count = sum(eyes in (None, each.sender) for each in context.here.waiting)
        return f"{count or 'no'} message{'s wait' if count != 1 else ' waits'}"
    if not context.offer.live:
        return ""
    if context.model.behind_s > BEHIND_S:
        return f"the picture is {context.model.behind_s:.0f} s behind"
    if context.glances:
        return "messages are not shown"
    share = context.model.traffic.one_in(context.model.now)
    return f"1 in {share:,} messages shown, slowed down" if share > 1 else "messages slowed down"
